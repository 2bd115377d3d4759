"""Keyspace events are those of redis-server 7.0, for random commands, blocks, scripts and expired keys.

Usage: run redis_events_test NOKV_REDIS_BINARY
The environment variables NOKV_TEST_SEED and NOKV_TEST_COMMANDS choose other random commands.
"""

import os
import sys
import time
import unittest

import redis_transcript
from harness import redis_server
from harness.redis_server import Nokv, RealRedis, encode
from redis_commands import Source

BINARY = sys.argv[1] if len(sys.argv) > 1 else ""
SETTING = "notify-keyspace-events"
SEED = int(os.environ.get("NOKV_TEST_SEED", "1"))
COMMANDS = int(os.environ.get("NOKV_TEST_COMMANDS", "10000"))

BLOCKS_AND_SCRIPTS = [
    ["p", "CONFIG", "SET", SETTING, "KEAn"], ["s", "PSUBSCRIBE", "__key*"],
    ["p", "MULTI"], ["p", "SET", "a", "1", "EX", "100"], ["p", "INCR", "a"], ["p", "LPUSH", "a", "x"],
    ["p", "SELECT", "3"], ["p", "RPUSH", "b", "x"], ["p", "PUBLISH", "__key", "mine"], ["p", "DEL", "b"], ["p", "EXEC"],
    ["p", "SELECT", "0"], ["p", "MULTI"], ["p", "SET", "a", "1"], ["p", "NOSUCH"], ["p", "EXEC"],
    ["p", "WATCH", "a"], ["q", "SET", "a", "2"], ["p", "MULTI"], ["p", "SET", "a", "3"], ["p", "EXEC"],
    ["p", "EVAL", "redis.call('sadd', KEYS[1], 'x') redis.pcall('incr', KEYS[1]) return redis.call('spop', KEYS[1])",
     "1", "set"], ["p", "FLUSHALL"], ["p", "CONFIG", "SET", SETTING, ""], ["p", "SET", "a", "4"],
    ["p", "CONFIG", "SET", SETTING, "Kl"], ["p", "SET", "a", "5"], ["p", "RPUSH", "l", "x"],
    ["p", "CONFIG", "SET", SETTING, "Em"], ["p", "GET", "none"], ["p", "MGET", "none", "a", "no"],
    ["p", "EXISTS", "none"], ["p", "TTL", "none"], ["p", "HGET", "none", "f"],
]


def compare_random_events(ours, theirs, count, make_source=Source):
    """Describes the first command that causes other events than in Redis; None if there is none."""
    clients = [server.connect() for server in (ours, theirs)]
    subscribers = [server.connect() for server in (ours, theirs)]
    try:
        for client, subscriber in zip(clients, subscribers):
            # Redis notices expired keys at other moments.
            client.ask("CONFIG", "SET", SETTING, "KEg$lshztn")
            subscriber.ask("PSUBSCRIBE", "__key*")
        source = make_source(SEED)
        for number in range(count):
            words = source.watched_command()
            replies = [client.ask(*words)[:100] for client in clients]
            events = [redis_transcript.until(subscriber, "mark%d" % number) for subscriber in subscribers]
            if events[0] != events[1]:
                return "seed %d, command %d: %r\n  replies: %r\n  nokv-redis:   %r\n  redis-server: %r" % (
                    SEED, number, words[:20], replies, *events)
        return None
    finally:
        for client in clients + subscribers:
            client.close()


class Events(unittest.TestCase):
    def setUp(self):
        scratch = redis_server.scratch()
        self.addCleanup(scratch.cleanup)
        self.server = Nokv(BINARY, redis_server.workdir(scratch.name))
        self.addCleanup(self.server.stop)

    def redis(self):
        if not RealRedis.available():
            self.skipTest("no redis-server 7.0 on this machine")
        redis = RealRedis()
        self.addCleanup(redis.stop)
        return redis

    def connect(self, server=None):
        client = (server or self.server).connect()
        self.addCleanup(client.close)
        return client

    def subscribe(self, pattern):
        client = self.connect()
        client.ask("PSUBSCRIBE", pattern)
        return client

    def test_random_commands_cause_the_events_of_redis(self):
        found = compare_random_events(self.server, self.redis(), COMMANDS)
        self.assertIsNone(found, found)

    def test_blocks_and_scripts(self):
        found = redis_transcript.difference(self.server, self.redis(), BLOCKS_AND_SCRIPTS)
        self.assertIsNone(found, found)

    def test_the_setting_is_read_and_shown_as_in_redis(self):
        clients = [self.connect(), self.connect(self.redis())]
        for value in ("", "A", "KEA", "AKE", "gKE", "$lshzxeKE", "KAn", "Kn", "mKEA", "ExKg", "x", "KEtd", "q", "KE ",
                      "g$lshzxetd"):
            for words in (["CONFIG", "SET", SETTING, value], ["CONFIG", "GET", SETTING]):
                mine, expected = [client.ask(*words) for client in clients]
                self.assertEqual(mine, expected, words)

    def test_expired_keys_are_reported_once_and_soon(self):
        self.connect().ask("CONFIG", "SET", SETTING, "Ex")
        subscriber = self.subscribe("__keyevent@*__:expired")
        client = self.connect()
        client.send(b"".join(encode("SET", "k%d" % i, "v", "PX", 50 + i % 50) for i in range(1000)))
        for _ in range(1000):
            client.reply()
        client.ask("SELECT", 5)
        client.ask("HSET", "hash", "f", "v")
        begin = time.monotonic()
        client.ask("PEXPIRE", "hash", 100)
        found = [subscriber.reply() for _ in range(1001)]
        self.assertLess(time.monotonic() - begin, 5)
        self.assertEqual(len(set(found)), 1001)
        self.assertIn(encode("pmessage", "__keyevent@*__:expired", "__keyevent@5__:expired", "hash"), found)
        client.ask("SET", "hash", "new")
        self.assertEqual(redis_transcript.until(subscriber, "end"), [])

    def test_an_expired_key_that_is_overwritten_is_reported_first(self):
        client = self.connect()
        client.ask("CONFIG", "SET", SETTING, "E$x")
        subscriber = self.subscribe("__key*")
        # More than a batch removes at once.
        client.send(b"".join(encode("SET", "k%d" % i, "v", "PX", 100) for i in range(3000)))
        for _ in range(3000):
            client.reply()
        time.sleep(0.15)
        client.send(b"".join(encode("SET", "k%d" % i, "w") for i in range(3000)))
        for _ in range(3000):
            client.reply()
        events = [reply.split(b"\r\n")[6].split(b":")[1] + b" " + reply.split(b"\r\n")[8]
                  for reply in redis_transcript.until(subscriber, "end")]
        for i in range(3000):
            key = b"k%d" % i
            self.assertEqual([event.split()[0] for event in events if event.endswith(b" " + key)][:4],
                             [b"set", b"expired", b"set"], key)


if __name__ == "__main__":
    if not BINARY:
        sys.exit(__doc__)
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
