"""Runs the client example of examples/README.md, built outside the source tree, against a real cluster.

usage: run client_example_test FOLDER_OF_PROGRAMS EXAMPLE [unittest arguments]
"""

import os
import subprocess
import sys
import unittest

from harness import cluster_processes as processes, redis_server

PROGRAMS, EXAMPLE = None, None  # Set below from the command line.
TIMEOUT_SECONDS = 60


class ClientExample(unittest.TestCase):
    def test_each_run_counts_one_visit(self):
        with redis_server.scratch() as folder, processes.Cluster(PROGRAMS, folder) as cluster:
            cluster.start()
            for visits in (1, 2, 3):
                result = subprocess.run([EXAMPLE, cluster.topology["pd"]["addr"]],
                                        capture_output=True, text=True, timeout=TIMEOUT_SECONDS,
                                        check=False)
                self.assertEqual(result.returncode, 0, result.stderr)
                self.assertEqual(result.stdout, f"last-visit=number {visits}\n")

    def test_a_watch_and_a_mirror_see_a_transaction(self):
        watch = os.path.join(os.path.dirname(EXAMPLE), "..", "cpp", "watch")
        with redis_server.scratch() as folder, processes.Cluster(PROGRAMS, folder) as cluster:
            cluster.start()
            output = subprocess.check_output([watch, cluster.topology["pd"]["addr"]], text=True,
                                             timeout=TIMEOUT_SECONDS)
            self.assertEqual(output, "settings/color=blue\nsettings/size=12\nthe mirror has blue\n")


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    EXAMPLE = os.path.abspath(sys.argv.pop(1))
    REASON = processes.missing(PROGRAMS)
    if REASON:
        redis_server.skip(REASON)
    unittest.main(verbosity=2)
