"""MIGRATE between nokv-redis and redis-server, in both directions.

Usage: run redis_migrate_test NOKV_REDIS_BINARY
"""

import sys
import unittest

from harness import redis_server
from harness.redis_server import Nokv, RealRedis

BINARY = sys.argv[1] if len(sys.argv) > 1 else ""

# By key: the command that stores it, and one that reads it.
VALUES = {
    "string": (("SET", "string", b"\x00\xff text"), ("GET", "string")),
    "list": (("RPUSH", "list", *range(1000)), ("LRANGE", "list", 0, -1)),
    "hash": (("HSET", "hash", "field", "value"), ("HGETALL", "hash")),
    "set": (("SADD", "set", 3, 1, 2), ("SORT", "set")),
    "zset": (("ZADD", "zset", 1.5, "a", "-inf", "b"), ("ZRANGE", "zset", 0, -1, "WITHSCORES")),
    "stream": (("XADD", "stream", "1-1", "f", "v"), ("XRANGE", "stream", "-", "+")),
}


class Migrate(unittest.TestCase):
    def setUp(self):
        if not RealRedis.available():
            self.skipTest("no redis-server 7.0 on this machine")
        scratch = redis_server.scratch()
        self.addCleanup(scratch.cleanup)
        nokv = Nokv(BINARY, redis_server.workdir(scratch.name))
        self.addCleanup(nokv.kill)
        redis = RealRedis()
        self.addCleanup(redis.stop)
        self.ports = {"nokv": nokv.port, "redis": redis.port}
        self.clients = {"nokv": nokv.connect(), "redis": redis.connect()}
        for client in self.clients.values():
            self.addCleanup(client.close)

    def move(self, source, target):
        replies = {}
        for key, (store, read) in VALUES.items():
            self.assertNotIn(b"-", self.clients[source].ask(*store)[:1])
            replies[key] = self.clients[source].ask(*read)
        self.assertEqual(self.clients[source].ask("PEXPIRE", "hash", 100_000), b":1\r\n")
        self.assertEqual(self.clients[source].ask(
            "MIGRATE", "127.0.0.1", self.ports[target], "", 0, 5000, "KEYS", *VALUES), b"+OK\r\n")
        self.assertEqual(self.clients[source].ask("DBSIZE"), b":0\r\n")
        for key, (_, read) in VALUES.items():
            self.assertEqual(self.clients[target].ask(*read), replies[key])
            self.assertEqual(self.clients[target].ask("PERSIST", key), b":%d\r\n" % (key == "hash"))
        self.assertEqual(self.clients[target].ask("FLUSHALL"), b"+OK\r\n")

    def test_to_redis(self):
        self.move("nokv", "redis")

    def test_from_redis(self):
        self.move("redis", "nokv")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
