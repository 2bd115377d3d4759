"""Measures reads that meet locks, and reads after many commits, on a cluster of real processes.
Prints how long they take.

usage: run transaction_reads_test FOLDER_OF_PROGRAMS TRANSACTION_READS [unittest arguments]
"""

import json
import os
import subprocess
import sys
import unittest

from harness import cluster_processes as processes, redis_server

PROGRAMS, READS = None, None  # Set below from the command line.
COMMITS = int(os.environ.get("NOKV_COMMITS", "5000"))
TIMEOUT_SECONDS = 60 + COMMITS / 100


class TransactionReads(unittest.TestCase):
    """Two regions: keys before "m", and from "m" on."""

    def setUp(self):
        scratch = redis_server.scratch()
        folder = scratch.__enter__()
        self.addCleanup(scratch.__exit__, None, None, None)
        self.cluster = processes.Cluster(PROGRAMS, folder, borders=("m",))
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.cluster.start()

    def run_reads(self, *words):
        result = subprocess.run([READS, self.cluster.topology["pd"]["addr"], *map(str, words)],
                                capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return json.loads(result.stdout)

    def test_a_locked_key_has_its_old_value_until_the_commit(self):
        print("while a lock lives for 10 s:", self.run_reads("locked", "key"))

    def test_the_first_rows_of_a_region_after_many_commits(self):
        print("ten rows:", self.run_reads("rows", COMMITS))


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    READS = os.path.abspath(sys.argv.pop(1))
    REASON = processes.missing(PROGRAMS)
    if REASON:
        redis_server.skip(REASON)
    unittest.main(verbosity=2)
