"""The recipes of docs/operate/pd.md for a missing volume and for new addresses, `nokv init`, and
--expect-cluster-id.

usage: run pd_accidents_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import concurrent.futures
import json
import os
import shutil
import time

from harness import cluster_case, cluster_processes as processes, redis_server, secured_cluster
from harness.daemons import free_port


def directory_of(daemon):
    return daemon.command[daemon.command.index("--workdir") + 1]


def nokv(*words):
    return secured_cluster.run_nokv(cluster_case.PROGRAMS, *words)


class Accidents(cluster_case.BaseCase):
    poll_seconds = 0.1

    def start(self, pds, stores):
        cluster = self.cluster = self.enterContext(processes.PlainCluster(
            cluster_case.PROGRAMS, self.enterContext(redis_server.scratch()), pds=pds))
        for pd in cluster.pds.values():
            pd.start()
        self.assertEqual(cluster.pd.setup_process.wait(), 0)
        cluster.wait_for_pd_voters(pds)
        for _ in range(stores):
            cluster.join()
            cluster.wait_until_stores_are_ready()
        cluster.gateway.start()
        cluster.wait_until_it_serves(["kept"])
        return cluster

    def check_data(self):
        self.cluster.wait_until_it_serves()
        self.wait_for("the old key", lambda: self.cluster.ask("GET", "kept") == b"$6\r\nserved\r\n")

    def check_ends(self, daemon, why):
        self.wait_for(f"{daemon.name} ends", daemon.has_failed)
        self.assertIn(why, daemon.end_of_log(4))

    def check_waits(self, cluster, what):
        """The log, the readiness, the status and a client all say what PD waits for."""
        for number, pd in cluster.pds.items():
            self.wait_for("the log", lambda of=pd: f"waits for {what}" in of.end_of_log(3))
            code, text = cluster.page(cluster.metrics_of_pds[number], "/readyz")
            self.assertEqual(code, 503)
            self.assertIn(f"waits for {what}", text)
        for words in (["status"], ["kv", "get", "kept"], ["pd-member", "list"]):
            self.wait_for(words, lambda typed=words: f"waits for {what}" in nokv(
                *typed, "--pd-addr", cluster.pd_address).stderr)
        self.assertIn("PD has no cluster", cluster.nokv("status").stdout)

    def test_a_cluster_is_created_once_and_only_on_purpose(self):
        for pds in (1, 3):
            with self.subTest(pds=pds), processes.Cluster(
                    cluster_case.PROGRAMS, self.enterContext(redis_server.scratch()), 1, 1, pds=pds) as cluster:
                cluster.pd.setup = None
                late = cluster.nokv("init", "--timeout", "200ms")
                self.assertEqual(late.returncode, cluster_case.FAILURE)
                self.assertIn("does not answer", late.stderr)
                cluster.start_all()
                self.check_waits(cluster, "`nokv init`")
                self.assertNotIn(cluster.ask("GET", "kept"), (b"$-1\r\n", b"$6\r\nserved\r\n"))

                with concurrent.futures.ThreadPoolExecutor() as threads:
                    rivals = list(threads.map(lambda address: nokv("init", "--json", "--pd-addr", address),
                                              2 * list(cluster.pd_addresses.values())))
                created, = (json.loads(rival.stdout) for rival in rivals if rival.returncode == 0)
                cluster.wait_until_it_serves()
                self.assertEqual(created, {"is_created": True, "cluster_id": f"{cluster.cluster_id():016x}"})
                again = cluster.nokv("init")
                self.assertEqual(again.returncode, cluster_case.FAILURE)
                self.assertIn(f"cluster {created['cluster_id']} exists", again.stderr)
                self.assertFalse(cluster.shown("init", "--if-not-exists")["is_created"])

    def test_the_first_machine_boots_without_its_volume(self):
        cluster = self.start(pds=1, stores=3)
        machine = [cluster.pd, cluster.stores[1], cluster.gateway]
        volume = [directory_of(daemon) for daemon in machine[:2]]
        for daemon in cluster.daemons():
            daemon.kill()
        for directory in volume:
            os.rename(directory, directory + "-unmounted")
        for daemon in machine:
            daemon.start()
        self.check_waits(cluster, "`nokv init`")
        for number in (2, 3):
            cluster.stores[number].start()
        self.check_waits(cluster, "its volume")
        self.assertNotIn(cluster.ask("GET", "kept"), (b"$-1\r\n", b"$6\r\nserved\r\n"))
        self.assertNotEqual(cluster.ask("SET", "lost", "1"), b"+OK\r\n")

        for daemon in machine:
            daemon.kill()
        for directory in volume:
            shutil.rmtree(directory, ignore_errors=True)
            os.rename(directory + "-unmounted", directory)
        for daemon in machine:
            daemon.start()
        self.check_data()
        cluster.wait_until_stores_are_ready()

    def test_a_single_pd_restarts_with_a_new_disk(self):
        cluster = self.start(pds=1, stores=1)
        cluster_id = f"{cluster.cluster_id():x}"
        cluster.pd.kill()
        shutil.rmtree(directory_of(cluster.pd))
        cluster.pd.start()
        self.check_waits(cluster, "its volume")
        self.assertIn("its store 1 calls the empty PD", cluster.nokv("init").stderr)

        cluster.pd.kill()
        shutil.rmtree(directory_of(cluster.pd))
        cluster.pd.command += ["--cluster-id", cluster_id, "--id-start", "1000000",
                               "--ts-start", str(int(time.time() * 1000) << 18)]
        cluster.pd.start()
        self.check_data()

    def test_each_daemon_refuses_another_cluster_than_the_expected_one(self):
        cluster = self.start(pds=1, stores=1)
        cluster_id = f"{cluster.cluster_id():016x}"
        for daemon in (cluster.gateway, cluster.stores[1], cluster.pd):
            daemon.kill()
            daemon.command += ["--expect-cluster-id", "abc"]
            daemon.start()
            if daemon is cluster.gateway:
                self.wait_for("the refusal", lambda: "0abc" in cluster.gateway.end_of_log()
                              and str(cluster.ask("GET", "kept")).startswith("b'-"))
                self.assertEqual(cluster.ask("SET", "kept", "no")[:1], b"-")
            else:
                self.check_ends(daemon, "0abc")
            daemon.kill()
            daemon.command[-1] = cluster_id
            daemon.start()
            self.check_data()

        cluster.store_flags = ["--expect-cluster-id", "abc"]
        cluster.join()
        self.check_ends(cluster.stores[2], "0abc")
        cluster.pd.kill()
        shutil.rmtree(directory_of(cluster.pd))
        cluster.pd.start()
        self.check_ends(cluster.pd, "never bootstraps")

    def test_all_addresses_change(self):
        cluster = self.start(pds=3, stores=2)
        moved = {}
        for addresses in (cluster.pd_addresses, cluster.addresses):
            for number, old in addresses.items():
                addresses[number] = moved[old] = f"127.0.0.1:{free_port()}"
        survivor = cluster.pds[2]
        for daemon in cluster.daemons():
            daemon.kill()
            daemon.command = [",".join(moved.get(part, part) for part in word.split(","))
                              for word in daemon.command]
        survivor.start()
        self.check_ends(survivor, "If addresses change")

        secured_cluster.output_of(nokv("pd-member", "recover", "--workdir", directory_of(survivor)))
        for number in (1, 3):
            shutil.rmtree(directory_of(cluster.pds[number]))
        for daemon in cluster.daemons():
            daemon.start()
        cluster.wait_for_pd_voters(3)
        self.check_data()
        survivor.kill()
        self.check_data()

    def test_recover_notices_members_that_require_tls(self):
        cluster = self.enterContext(secured_cluster.SecuredCluster(
            cluster_case.PROGRAMS, self.enterContext(redis_server.scratch()), pds=3))
        for pd in cluster.pds.values():
            pd.start()
        cluster.wait_for_pd_voters(3)
        cluster.pds[1].kill()
        self.assertIn("still runs", nokv("pd-member", "recover", "--workdir",
                                         os.path.join(cluster.folder, processes.pd_name(1))).stderr)


if __name__ == "__main__":
    cluster_case.main(__doc__)
