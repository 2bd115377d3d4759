#!/usr/bin/env python3
"""`nokv store safe-to-stop` and a store's /readyz say when the next store may be restarted.

usage: rolling_restart_test.py FOLDER_OF_PROGRAMS [unittest arguments]
"""

import json
import os
import subprocess

import cluster_case
import cluster_load as load
import cluster_operator
import cluster_processes as processes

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
        cluster = self.cluster
        self.assertIn("store 1 is safe to stop: it votes in 3 regions", self.await_safe(1).stdout)
        self.check_refusals()

        cluster.stores[3].kill()
        self.unsafe(1)
        self.wait_for("PD names store 3", lambda: [[3]] * 3 == [
            region["silent_store_ids"] for region in self.unsafe(2)["at_risk"]])
        waited = self.nokv("store", "safe-to-stop", 1, "--wait", "300ms")
        self.assertEqual(waited.returncode, 1)
        self.assertIn("REGION AT RISK", waited.stdout)
        self.assertRegex(waited.stderr, r"store 1 is not safe to stop: .*\n  keep it running")

        load.Values(cluster.port, "few", 24 * MIB).write()
        rounds = self.metric(1, "rounds_total")
        self.wait_for("store 1 reports again", lambda: self.metric(1, "rounds_total") > rounds)
        committed = self.positions(1, "committed")
        cluster.stores[3].start()
        cluster.wait_until_stores_are_ready()
        for region, applied in self.positions(3, "applied").items():
            self.assertGreaterEqual(applied, committed[region])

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

    def test_a_store_that_needs_a_copy_keeps_the_others_running(self):
        cluster = self.cluster
        self.succeeds("region", "balance", "--copy-rate", "1MiB")
        cluster.stores[3].kill()
        missed = load.Values(cluster.port, "missed", 5 * LOG_BYTES_MAX // 2).write()
        cluster.stores[3].start()

        def is_copying():
            self.assertFalse(self.is_ready(3))
            self.unsafe(1)
            return self.metric(3, "copied_in_bytes_total") > 0

        self.wait_for("store 3 copies", is_copying)
        self.assertIn("this store needs a copy",
                      processes.page(cluster.metrics_of_store[3], "/readyz")[1])
        self.wait_for("PD names store 3", lambda: [3] in [
            region["behind_store_ids"] for region in self.unsafe(2)["at_risk"]])

        self.succeeds("region", "balance", "--copy-rate", "1GiB")
        self.await_safe(1)
        cluster.stores[1].kill()
        self.wait_for("store 3 is ready", lambda: self.is_ready(3))
        self.assertEqual(self.metric(3, "replicas_behind"), 0)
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
            store = 1 + turn % 3
            if turn % 2 == 0:
                cluster.wait_until_stores_are_ready()
            else:
                self.await_safe(store)
            self.restart(store)
        client = cluster.connect()
        self.addCleanup(client.close)
        for writer in writers:
            writer.stop()
            self.assertGreater(writer.acknowledged, 0)
            self.assertEqual(writer.errors + writer.check(client), [])

    def restart(self, store):
        self.assertEqual(self.cluster.stores[store].stop(), 0)
        # A write to each region proves its majority, and the store misses it.
        for key in self.cluster.keys:
            self.assertEqual(self.cluster.ask("SET", key, store), b"+OK\r\n")
        self.cluster.stores[store].start()


if __name__ == "__main__":
    cluster_case.main(__doc__)
