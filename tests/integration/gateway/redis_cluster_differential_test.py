"""Sends random commands to a cluster of real processes and to redis-server 7.0, also in MULTI
blocks. The same bytes must come back, also if each command goes to a random one of three gateways.

Usage: run redis_cluster_differential_test PROGRAMS
"""

import hashlib
import os
import random

import redis_comparison
from harness import cluster_case, redis_server
from redis_commands import VALUES, Source
from redis_gateways import Gateways
from redis_large_values import compare_large_values

COMMANDS = int(os.environ.get("NOKV_TEST_COMMANDS", "4000"))
SEED = int(os.environ.get("NOKV_TEST_SEED", "1"))


class WithoutStreams(Source):
    """On a cluster, WATCH also counts the changes of consumer groups."""

    stream_command = Source.key_command


class ScriptsAndUsers(Source):
    """There are no blocks: one that runs again sees the scripts of its first run."""

    def command(self):
        return self.pick([self.data_command, self.data_command, self.other_command])()

    def data_command(self):
        text = "return redis.call('INCRBY', 'sum', %d)" % self.random.randrange(8)
        sha = hashlib.sha1(text.encode()).hexdigest()
        return self.pick([["EVAL", text, 0], ["SCRIPT", "LOAD", text], ["EVALSHA", sha, 0], ["EVALSHA", sha.upper(), 0],
                          ["SCRIPT", "EXISTS", sha, "0" * 40]] * 4 + [["SCRIPT", "FLUSH"]])

    def other_command(self):
        user = self.pick(["ann", "bob"])
        return ["ACL"] + self.pick([["SETUSER", user, "~*", self.pick(["+get", "-get"])], ["DELUSER", user],
                                    ["USERS"], ["DRYRUN", user, "GET", "a"]])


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
        self.assertIsNone(compare_large_values(self.cluster, theirs, 7, 20))  # A scan resumes at a longest key.

        ours = Gateways(self, seed=SEED)
        with redis_comparison.Conversation(ours, theirs) as client:
            self.assertIsNone(client.ask("FLUSHALL"))
        self.assertIsNone(redis_comparison.compare_commands(ours, theirs, Source(SEED + 1), COMMANDS // 2))
        self.assertIsNone(redis_comparison.compare_watches(ours, theirs, WithoutStreams(SEED), COMMANDS // 20))
        self.assertIsNone(redis_comparison.compare_function_changes(ours, theirs, random.Random(SEED), COMMANDS // 20))
        self.assertIsNone(redis_comparison.compare_commands(ours, theirs, ScriptsAndUsers(SEED), COMMANDS // 10))


if __name__ == "__main__":
    cluster_case.main(__doc__)
