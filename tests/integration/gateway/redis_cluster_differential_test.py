"""Sends random commands to a cluster of real processes and to redis-server 7.0, also in MULTI
blocks. The same bytes must come back.

Usage: run redis_cluster_differential_test PROGRAMS
"""

import os

import redis_comparison
from harness import cluster_case, redis_server
from redis_commands import VALUES, Source
from redis_large_values import compare_large_values

COMMANDS = int(os.environ.get("NOKV_TEST_COMMANDS", "4000"))
SEED = int(os.environ.get("NOKV_TEST_SEED", "1"))


class Differential(cluster_case.Case):
    def test_replies_are_those_of_redis(self):
        if not redis_server.RealRedis.available():
            self.skipTest("no redis-server 7.0 on this machine")
        theirs = redis_server.RealRedis()
        self.addCleanup(theirs.stop)
        self.cluster.start()
        self.assertEqual(self.cluster.ask("FLUSHALL"), b"+OK\r\n")
        self.assertIsNone(redis_comparison.compare_dumps(self.cluster, theirs, VALUES))
        self.assertIsNone(redis_comparison.compare_collection_dumps(self.cluster, theirs))
        self.assertIsNone(
            redis_comparison.compare_commands(self.cluster, theirs, Source(SEED), COMMANDS))
        self.assertIsNone(redis_comparison.compare_scripts(self.cluster, theirs))
        self.assertIsNone(compare_large_values(self.cluster, theirs, SEED, 400))


if __name__ == "__main__":
    cluster_case.main(__doc__)
