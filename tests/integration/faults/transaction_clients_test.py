"""Many clients of the C++ library at once, on a cluster of real processes.

usage: run transaction_clients_test FOLDER_OF_PROGRAMS TRANSACTION_CLIENTS [unittest arguments]
"""

import json
import os
import subprocess
import sys
import time
import unittest

import cluster_history_faults as faults
from harness import cluster_processes as processes, redis_server

PROGRAMS, CLIENTS = None, None  # Set below from the command line.
TIMEOUT_SECONDS = 120


class TransactionClients(unittest.TestCase):
    """Four regions: keys before "g", from "g" to "m", from "m" to "t", and from "t" on."""

    @classmethod
    def setUpClass(cls):
        scratch = redis_server.scratch()
        folder = scratch.__enter__()
        cls.addClassCleanup(scratch.__exit__, None, None, None)
        cls.cluster = processes.Cluster(PROGRAMS, folder, borders=("g", "m", "t"))
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)
        cls.cluster.start()

    def run_clients(self, *words):
        result = subprocess.run([CLIENTS, self.cluster.topology["pd"]["addr"], *map(str, words)],
                                capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return json.loads(result.stdout)

    def test_clients_of_a_hot_key_take_turns(self):
        seconds = 4
        alone = self.run_clients("increment", "alone", 1, seconds)
        many = self.run_clients("increment", "hot", 64, seconds)
        for result in (alone, many):
            self.assertEqual(result["value"], sum(result["commits"]))  # No update is lost.
        print(f"in {seconds} s, 1 client: {alone['value']} commits; 64 clients: {many['value']}, "
              f"{min(many['commits'])} to {max(many['commits'])} each, {many['runs']} attempts")
        mean = many["value"] / 64
        self.assertGreater(min(many["commits"]), mean / 3)
        self.assertLess(max(many["commits"]), mean * 3)

    def test_a_client_that_dies_after_the_commit_leaves_all_or_nothing(self):
        keys = 10_000
        self.assertTrue(self.run_clients("die", "+", keys)["is_committed"])
        counted = self.run_clients("count", "+")
        print(f"{keys} keys were read {counted['ms']} ms after their client's death")
        self.assertEqual(counted["keys"], keys)

    def test_lost_replies_of_killed_leaders_are_found_out_and_nothing_is_applied_twice(self):
        # A reply is lost only if a leader dies at the right moment.
        self.assertTrue(any(self.count_lost_replies() > 0 for _ in range(3)))

    def count_lost_replies(self):
        """Kills leaders under load, and checks that the clients learn every outcome."""
        kills = 3
        with subprocess.Popen([CLIENTS, self.cluster.topology["pd"]["addr"], "pairs", "64",
                               str(5 * kills)], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as clients:
            for _ in range(kills):
                time.sleep(2)
                leader = self.cluster.stores[self.cluster.leader(region=1)]
                # The clients recognise a lost reply by its late answer, so the election must wait.
                follower = next(each for each in self.cluster.stores.values() if each is not leader)
                with faults.paused([follower]):
                    leader.kill()
                    clients.stdin.write(".")
                    clients.stdin.flush()
                    time.sleep(0.6)
                time.sleep(1.4)
                leader.start()
            told, _ = clients.communicate(timeout=TIMEOUT_SECONDS)
        print(f"{kills} leaders killed under load: {told}", end="")
        result = json.loads(told)
        self.assertEqual((result["wrong"], result["unknown"]), (0, 0))
        return result["lost_replies"]


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    CLIENTS = os.path.abspath(sys.argv.pop(1))
    REASON = processes.missing(PROGRAMS)
    if REASON:
        redis_server.skip(REASON)
    unittest.main(verbosity=2)
