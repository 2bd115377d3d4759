"""`nokv store safe-to-stop` and a store's /readyz say when the next store may be restarted.

usage: run rolling_restart_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import concurrent.futures
import json
import os
import subprocess

from harness import cluster_case, cluster_load as load, cluster_operator, cluster_processes as processes

MIB = 1 << 20
LOG_BYTES_MAX = 64 * MIB
RESTARTS = 30 if os.environ.get("NOKV_TEST_SCALE") == "long" else 3


class RollingRestart(cluster_operator.OperatorCase):
    def setUp(self):
        self.start(3, processes.NO_SPLITS, ["--raft-log-bytes-max", str(LOG_BYTES_MAX)])
        self.cluster.wait_until_stores_are_ready()

    def await_safe(self, store):
        return self.succeeds("store", "safe-to-stop", store, "--wait", "80s")

    def unsafe(self, store):
        result = self.nokv("store", "safe-to-stop", store, "--json")
        self.assertEqual(result.returncode, 1, result.stdout + result.stderr)
        answer = json.loads(result.stdout)
        self.assertFalse(answer["is_safe"])
        return answer

    def positions(self, store, name):
        """The index `name` in the log of each region, as of the store's last report."""
        shown = processes.variables(self.cluster.metrics_of_store[store])
        return {region["id"]: region[name] for region in shown["NoKV.Regions"]}

    def test_a_killed_store_keeps_the_others_running_until_it_has_caught_up(self):
        self.check_refusals()
        self.succeeds("region", "balance", "--copy-rate", "1MiB")
        self.cluster.stores[3].kill()
        # PD takes seconds to miss the store, and so do the writes that make it need copies.
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            writing = thread.submit(
                load.Values(self.cluster.port, "missed", 5 * LOG_BYTES_MAX // 2).write)
            self.check_store_3_is_missed()
        self.check_store_3_copies(writing.result())

    def check_store_3_is_missed(self):
        self.unsafe(1)
        self.wait_for("PD names store 3", lambda: [[3]] * 3 == [
            region["silent_store_ids"] for region in self.unsafe(2)["at_risk"]])
        waited = self.nokv("store", "safe-to-stop", 1, "--wait", "300ms")
        self.assertEqual(waited.returncode, 1)
        self.assertIn("REGION AT RISK", waited.stdout)
        self.assertRegex(waited.stderr, r"store 1 is not safe to stop: .*\n  keep it running")

    def check_refusals(self):
        unknown = self.nokv("store", "safe-to-stop", 9, "--wait", "80s")
        self.assertEqual(unknown.returncode, 1)
        self.assertRegex(unknown.stderr, r"store 9.*\n  `nokv store list` shows all stores")
        self.assertEqual(self.nokv("store", "safe-to-stop", 1, "--wait", "soon").returncode, 2)
        # A store doesn't know the call, like an older PD.
        older = subprocess.run(
            [os.path.join(self.cluster.programs, "nokv"), "store", "safe-to-stop", "1", "--wait",
             "80s", "--pd-addr", self.cluster.topology["stores"][0]["addr"]],
            capture_output=True, text=True, timeout=self.patience_seconds, check=False)
        self.assertEqual(older.returncode, 1)
        self.assertIn("if PD has an older version, upgrade it", older.stderr)

    def check_store_3_copies(self, missed):
        cluster = self.cluster
        cluster.stores[3].start()

        def is_copying():
            self.assertFalse(self.is_ready(3))
            self.unsafe(1)
            return self.metric(3, "copied_in_bytes_total") > 0

        self.wait_for("store 3 copies", is_copying)
        self.assertIn("this store needs a Raft snapshot",
                      processes.page(cluster.metrics_of_store[3], "/readyz")[1])
        self.wait_for("PD names store 3", lambda: [3] in [
            region["behind_store_ids"] for region in self.unsafe(2)["at_risk"]])

        self.succeeds("region", "balance", "--copy-rate", "1GiB")
        self.assertIn("store 1 is safe to stop: it votes in 3 regions", self.await_safe(1).stdout)
        cluster.stores[1].kill()
        self.wait_for("store 3 is ready",
                      lambda: self.is_ready(3) and self.metric(3, "replicas_behind") == 0)
        self.assertGreater(self.metric(3, "region_copies_total"), 0)
        missed.check(lambda key: key.endswith("00"))

    def test_clients_notice_no_rolling_restart(self):
        cluster = self.cluster
        writers = [load.StrictWriter(cluster.port, f"writer-{n}") for n in range(2)]
        for writer in writers:
            writer.start()
            self.addCleanup(writer.stop)
        # Each restart waits either only for /readyz, or only for PD's answer.
        for turn in range(RESTARTS):
            store, following = 1 + turn % 3, 1 + (turn + 1) % 3
            self.stop(store)
            if turn % 2 == 0:
                self.start_until_ready(store, following)
            else:
                cluster.stores[store].start()
                self.await_safe(following)
        client = cluster.connect()
        self.addCleanup(client.close)
        for writer in writers:
            writer.stop()
            self.assertGreater(writer.acknowledged, 0)
            self.assertEqual(writer.errors + writer.check(client), [])

    def stop(self, store):
        self.assertEqual(self.cluster.stores[store].stop(), 0)
        # A write to each region proves its majority, and the store misses it.
        for key in self.cluster.keys:
            self.assertEqual(self.cluster.ask("SET", key, store), b"+OK\r\n")

    def start_until_ready(self, store, other):
        """The store may say that it is ready only when it has applied the writes that it missed."""
        rounds = self.metric(other, "rounds_total")
        self.wait_for("a new report", lambda: self.metric(other, "rounds_total") > rounds)
        committed = self.positions(other, "committed")
        self.cluster.stores[store].start()
        self.wait_for(f"store {store} is ready", lambda: self.is_ready(store))
        applied = self.positions(store, "applied")
        for region, index in committed.items():
            self.assertGreaterEqual(applied[region], index)


if __name__ == "__main__":
    cluster_case.main(__doc__)
