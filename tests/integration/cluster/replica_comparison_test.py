"""A value is changed in the directory of a stopped store. `nokv region compare` finds the replica,
and the store gets the right value back from the others.

usage: run replica_comparison_test FOLDER_OF_PROGRAMS CHANGE_VALUE [unittest arguments]
"""

import json
import subprocess
import sys

from harness import cluster_case, cluster_load as load, cluster_processes as processes
from harness.cluster_processes import page

CHANGE_VALUE = None  # The program, set below from the command line.
OK, FAILURE = 0, 1
RIGHT, WRONG = "the-right-value", "the-wrong-value"
DATA_BYTES = 16 << 20


class ReplicaComparison(cluster_case.Case):
    poll_seconds = 0.2

    def setUp(self):
        super().setUp()
        self.cluster.start()
        self.region = self.cluster.topology["regions"][-1]
        self.key = self.cluster.keys[-1]
        self.values = load.Values(self.cluster.port, "values", DATA_BYTES).write()
        client = load.PatientClient(self.cluster.port)
        client.expect(b"+OK\r\n", "SET", self.key, RIGHT)
        client.close()

    def nokv(self, *words):
        return self.run_program("nokv", *map(str, words), "--config", self.cluster.config)

    def compare(self, code, *region):
        """By ID: the regions as `nokv region compare` shows them."""
        result = self.nokv("region", "compare", *region, "--json")
        self.assertEqual(result.returncode, code, f"{result.stdout}\n{result.stderr}")
        return {shown["id"]: shown for shown in json.loads(result.stdout)["regions"]}

    def state(self):
        return self.nokv("region", "list").stdout

    def states(self):
        """The states of the region's replicas, by store."""
        regions = json.loads(self.nokv("region", "list", "--json").stdout)["regions"]
        shown = next(region for region in regions if region["id"] == self.region["id"])
        return {replica["store_id"]: replica["state"] for replica in shown["replicas"]}

    def damage(self, store):
        """Changes the value of `self.key` in the directory of the store."""
        self.assertEqual(self.cluster.stores[store].stop(), 0)
        changed = subprocess.run([CHANGE_VALUE, self.directory(store), RIGHT, WRONG],
                                 capture_output=True, text=True, check=False,
                                 timeout=processes.PATIENCE_SECONDS)
        self.assertEqual(changed.returncode, 0, changed.stdout)
        self.cluster.stores[store].start()
        self.wait_for("the store is ready", lambda: self.is_ready(store))

    def is_ready(self, store):
        return page(self.cluster.metrics_of_store[store], "/readyz")[0] == 200

    def lead(self, store):
        """Lets the store lead the region. PD may move the leader at any time."""
        def leads():
            if self.cluster.leader(self.region["id"]) == store:
                return True
            return self.nokv("region", "transfer", self.region["id"], store).returncode == OK
        self.wait_for(f"store {store} leads", leads)

    def value(self):
        """The value of `self.key`. Repeats the command until it succeeds."""
        answers = []

        def is_answered():
            answers.append(self.cluster.ask("GET", self.key))
            return answers[-1] is not None and answers[-1].startswith(b"$")
        self.wait_for("an answer", is_answered)
        return answers[-1].split(b"\r\n")[1].decode()

    def check_healed(self, damaged, compared):
        """The result names the replica, which then is as the others are."""
        self.assertFalse(compared["are_equal"])
        for replica in compared["replicas"]:
            is_damaged = replica["store_id"] == damaged
            self.assertEqual(replica["is_different"], is_damaged, compared)
            self.assertEqual(replica["is_quarantined"], is_damaged, compared)
        self.wait_for("the replica is healed",
                      lambda: self.is_ready(damaged) and set(self.states().values()) == {"voter"})
        self.assertTrue(all(shown["are_equal"] for shown in self.compare(OK).values()))
        logs = "".join(store.end_of_log(1000) for store in self.cluster.stores.values())
        self.assertIn(f"region {self.region['id']} on store {damaged} differs", logs)
        for store in self.cluster.stores:
            self.wait_for(f"all is read from store {store}", lambda: self.is_read_from(store))

    def is_read_from(self, store):
        """False if PD moved the leader to another store meanwhile."""
        self.lead(store)
        self.assertEqual(self.value(), RIGHT)
        self.values.check(lambda key: self.region["start_slot"] <= processes.slot_of(key)
                          < self.region["end_slot"])
        return self.cluster.leader(self.region["id"]) == store

    def test_a_replica_that_differs_is_found_and_replaced(self):
        equal = self.compare(OK)
        self.assertEqual(set(equal), {region["id"] for region in self.cluster.topology["regions"]})
        for shown in equal.values():
            self.assertEqual(len(shown["replicas"]), 3)
        self.damage(3)
        self.check_healed(3, self.compare(FAILURE, self.region["id"])[self.region["id"]])

    def test_a_leader_that_differs_is_replaced(self):
        self.compare(OK, self.region["id"])  # Then store 2 has applied the value.
        self.damage(2)

        def is_wrong():
            self.lead(2)
            return self.value() == WRONG
        self.wait_for("clients read the wrong value", is_wrong)
        compared = self.compare(FAILURE, self.region["id"])[self.region["id"]]
        self.assertEqual(self.value(), RIGHT)
        self.check_healed(2, compared)

    def test_a_comparison_needs_all_stores_and_a_known_region(self):
        self.refused(["nokv", "region", "compare", "99", "--config", self.cluster.config], "99")
        self.refused(["nokv", "region", "compare", "-1", "--config", self.cluster.config],
                     codes=(cluster_case.USAGE,))
        self.cluster.stores[1].kill()
        self.wait_for("a leader", lambda: self.cluster.leader(self.region["id"]) != 1)
        shown = self.compare(FAILURE, self.region["id"])[self.region["id"]]
        self.assertIn("store 1", shown["failure"])


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    CHANGE_VALUE = sys.argv.pop(2)
    cluster_case.main(__doc__)
