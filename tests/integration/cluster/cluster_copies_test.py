"""Copies of a cluster's directories run beside it: as they are, as a clone, and as a moved store.

usage: run cluster_copies_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import json
import os
import shutil
import subprocess

from harness import cluster_case, cluster_operator, cluster_processes as processes, redis_server
from harness.daemons import Daemon, free_port

CLONE_ID = "5a1e0001"


def directory(daemon):
    return daemon.command[daemon.command.index("--workdir") + 1]


def set_flag(daemon, flag, value):
    daemon.command[daemon.command.index(flag) + 1] = value


class Copies(cluster_operator.OperatorCase):
    def new_cluster(self, pds=1):
        return self.enter(processes.PlainCluster(
            cluster_case.PROGRAMS, self.enter(redis_server.scratch()), pds=pds))

    def start_original(self, pds):
        cluster = self.cluster = self.new_cluster(pds)
        for daemon in (*cluster.pds.values(), cluster.gateway):
            daemon.start()
        cluster.wait_for_pd_voters(pds)
        for _ in range(3):
            cluster.join()
        cluster.wait_until_it_serves(["before"])
        self.wait_for_replicas(3)
        cluster.wait_until_stores_are_ready()
        return cluster

    def copy_all(self):
        """Returns a cluster at other addresses, not started, with copies from one moment."""
        copy = self.new_cluster()
        daemons = [*self.cluster.pds.values(), *self.cluster.stores.values()]
        for daemon in daemons:
            daemon.kill()
        for daemon in daemons:
            shutil.copytree(directory(daemon), os.path.join(copy.folder, daemon.name))
        for daemon in daemons:
            daemon.start()
        self.cluster.wait_until_it_serves(["original"])
        return copy

    def check_apart(self, copy):
        copy.wait_until_it_serves(["copy"])
        self.cluster.wait_until_it_serves()
        for cluster, other in ((copy, "original"), (self.cluster, "copy")):
            self.assertEqual(cluster.ask("GET", "before"), b"$6\r\nserved\r\n")
            self.assertEqual(cluster.ask("GET", other), b"$-1\r\n")
        self.cluster.wait_until_stores_are_ready()
        for store in self.cluster.stores.values():
            self.assertNotIn("between stores was refused", store.end_of_log(1000))

    def clone(self, cluster, name, *flags, refusal=None):
        result = subprocess.run(
            [os.path.join(cluster.programs, "nokv"), "clone", "--cluster-id", CLONE_ID, "--json",
             "--workdir", os.path.join(cluster.folder, name), *flags],
            capture_output=True, text=True, timeout=self.patience_seconds, check=False)
        self.assertEqual(result.returncode, 1 if refusal else 0, result.stderr)
        self.assertIn(refusal or "", result.stderr)
        return not refusal and json.loads(result.stdout)["is_changed"]

    def test_a_part_of_a_copied_cluster_stays_apart(self):
        self.start_original(pds=1)
        copy = self.copy_all()
        copy.pd.start()
        copy.gateway.start()
        copy.join()
        self.wait_for("the gateway answers", lambda: copy.ask("PING"))
        self.assertNotEqual(copy.ask("SET", "copy", "early"), b"+OK\r\n")
        copy.join()
        self.check_apart(copy)
        for daemon in (*copy.stores.values(), copy.pd):
            self.assertEqual(daemon.stop(), 0)
            daemon.start()
        self.check_apart(copy)

    def test_a_clone_of_a_cluster_with_three_pds(self):
        original = self.start_original(pds=3)
        copy = self.copy_all()
        for name in ("pd", "store-1"):
            self.clone(copy, name, refusal="--yes")
        original.wait_until_stores_are_ready()
        self.clone(original, "store-1", "--yes", refusal="is locked")
        self.clone(copy, "pd-2", "--yes", refusal="--pd-member")
        for name in ("pd", "store-1", "store-2", "store-3"):
            self.assertTrue(self.clone(copy, name, "--yes"))
            self.assertFalse(self.clone(copy, name, "--yes"))
        copy.pd.start()
        copy.gateway.start()
        for _ in range(3):
            copy.join()
        for name in ("pd-2", "pd-3"):
            shutil.rmtree(os.path.join(copy.folder, name))
            copy.add_pd()
        copy.wait_for_pd_voters(3)
        self.assertEqual(copy.cluster_id(), int(CLONE_ID, 16))
        self.check_apart(copy)

    def test_a_store_moves_although_its_flag_names_only_a_dead_pd(self):
        cluster = self.start_original(pds=1)
        for _ in range(2):
            cluster.add_pd()
        cluster.wait_for_pd_voters(3)
        store = cluster.stores[3]
        old = Daemon("old", list(store.command), store.log + ".old")
        self.addCleanup(old.kill)
        self.wait_for("all stores know the members", lambda: all(
            os.path.exists(os.path.join(directory(each), "PD_MEMBERS")) for each in cluster.stores.values()))
        self.assertEqual(store.stop(), 0)
        cluster.pd.kill()
        set_flag(store, "--workdir", shutil.copytree(directory(store), directory(store) + "-moved"))
        set_flag(store, "--addr", f"127.0.0.1:{free_port()}")
        set_flag(old, "--metrics-addr", f"127.0.0.1:{free_port()}")
        store.start()
        cluster.wait_until_stores_are_ready()
        cluster.stores[1].kill()
        cluster.wait_until_it_serves()
        self.assertEqual(cluster.ask("GET", "before"), b"$6\r\nserved\r\n")
        old.start()
        self.wait_for("the old directory is refused", old.has_failed)
        self.assertIn("an old copy", old.end_of_log())


if __name__ == "__main__":
    cluster_case.main(__doc__)
