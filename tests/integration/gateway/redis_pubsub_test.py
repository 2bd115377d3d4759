"""Subscribers get the messages and replies that they would get from redis-server 7.0.

Usage: run redis_pubsub_test NOKV_REDIS_BINARY
"""

import sys
import time
import unittest

import redis_transcript
from harness import redis_server
from harness.redis_server import Nokv, RealRedis, encode

BINARY = sys.argv[1] if len(sys.argv) > 1 else ""

BASICS = [
    ["a", "SUBSCRIBE", "c1", "c2", "c1"], ["b", "PUBLISH", "c1", "hello"], ["b", "PUBLISH", "none", "x"],
    ["a", "PSUBSCRIBE", "c*", "[", "d?"], ["b", "PUBLISH", "c1", ""], ["b", "SUBSCRIBE", "c1"],
    ["p", "PUBLISH", "c1", "both"], ["p", "PUBSUB", "CHANNELS", "*2"],
    ["p", "PUBSUB", "CHANNELS", "a", "b"], ["p", "PUBSUB", "NUMSUB", "c1", "c2", "no"], ["p", "PUBSUB", "NUMSUB"],
    ["p", "PUBSUB", "NUMPAT"], ["p", "PUBSUB", "NUMPAT", "x"], ["p", "PUBSUB"], ["p", "PUBSUB", "NOSUCH"],
    ["p", "PUBSUB", "HELP"], ["a", "UNSUBSCRIBE", "c1", "no"], ["p", "PUBLISH", "c1", "one"],
    ["a", "UNSUBSCRIBE"], ["a", "PUNSUBSCRIBE"], ["a", "UNSUBSCRIBE"], ["a", "PUNSUBSCRIBE", "no"],
    ["p", "PUBLISH"], ["p", "SUBSCRIBE"], ["p", "PUBLISH", "c1", "x", "y"], ["a", "PUBSUB", "CHANNELS"],
]
SHARD_CHANNELS = [
    ["a", "SSUBSCRIBE", "c1", "c2"], ["a", "SUBSCRIBE", "c1"], ["a", "PSUBSCRIBE", "*"],
    ["p", "SPUBLISH", "c1", "shard"], ["p", "PUBLISH", "c1", "global"], ["p", "PUBSUB", "SHARDCHANNELS", "*1"],
    ["p", "PUBSUB", "SHARDNUMSUB", "c1", "no"], ["a", "SUNSUBSCRIBE", "c2"], ["a", "SUNSUBSCRIBE"],
    ["a", "SUNSUBSCRIBE"], ["p", "SPUBLISH", "c1", "x"], ["p", "PUBLISH", "c1", "x"],
]
RESTRICTED = [
    ["a", "SUBSCRIBE", "c"], ["a", "GET", "k"], ["a", "CLIENT", "GETNAME"], ["a", "PUBLISH", "other", "x"],
    ["a", "NOSUCH"], ["a", "GET"], ["a", "PING"], ["a", "PING", "a", "b"], ["a", "HELLO", "3"], ["a", "RESET"],
    ["a", "GET", "k"], ["p", "PUBLISH", "c", "x"], ["a", "SSUBSCRIBE", "c"], ["a", "GET", "k"],
    ["a", "SUNSUBSCRIBE", "c"], ["a", "GET", "k"],
]
BLOCKS_AND_SCRIPTS = [
    ["a", "PSUBSCRIBE", "*"], ["p", "MULTI"], ["p", "PUBLISH", "c", "1"], ["p", "SET", "k", "v"],
    ["p", "PUBLISH", "c", "2"], ["p", "EXEC"], ["p", "MULTI"], ["p", "PUBLISH", "c", "3"], ["p", "DISCARD"],
    ["p", "EVAL", "return redis.call('publish', KEYS[1], ARGV[1]) + redis.call('spublish', 'c', 'x')", "1", "c", "4"],
    ["p", "EVAL", "return redis.pcall('subscribe', 'c')", "0"],
    ["b", "MULTI"], ["b", "SUBSCRIBE", "x", "y"], ["b", "GET", "k"], ["b", "UNSUBSCRIBE", "x"], ["b", "EXEC"],
    ["b", "GET", "k"], ["p", "PUBLISH", "y", "5"],
]
KILLS = [
    ["a", "SUBSCRIBE", "c"], ["b", "PSUBSCRIBE", "c"], ["b", "PUNSUBSCRIBE"],
    ["p", "CLIENT", "KILL", "TYPE", "pubsub"], ["p", "PUBLISH", "c", "x"], ["b", "PING"],
    ["p", "CLIENT", "KILL", "TYPE", "normal"], ["p", "PING"],
]
# Pipelines of one client, with CLIENT REPLY: confirmations are sent nevertheless.
STREAMS = [
    b"CLIENT REPLY SKIP\r\nSUBSCRIBE c\r\nUNSUBSCRIBE c\r\nPING\r\n",
    b"HELLO 3 x\r\nCLIENT REPLY OFF\r\nPING\r\nPSUBSCRIBE c d\r\nPUNSUBSCRIBE\r\nPING\r\nCLIENT REPLY ON\r\nPING\r\n",
    b"SSUBSCRIBE c\r\nQUIT\r\nPING\r\n", b"SUBSCRIBE c\r\nMULTI\r\nRESET\r\nPING\r\n",
]


class PubSub(unittest.TestCase):
    def setUp(self):
        scratch = redis_server.scratch()
        self.addCleanup(scratch.cleanup)
        self.server = Nokv(BINARY, redis_server.workdir(scratch.name))
        self.addCleanup(self.server.stop)

    def connect(self):
        client = self.server.connect()
        self.addCleanup(client.close)
        return client

    def test_replies_and_messages_are_those_of_redis(self):
        if not RealRedis.available():
            self.skipTest("no redis-server 7.0 on this machine")
        redis = RealRedis()
        self.addCleanup(redis.stop)
        for steps in (BASICS, SHARD_CHANNELS, RESTRICTED, BLOCKS_AND_SCRIPTS, KILLS):
            names = sorted({step[0] for step in steps})
            for protocol in "23":
                hello = [[name, "HELLO", protocol] for name in names]
                found = redis_transcript.difference(self.server, redis, hello + steps)
                self.assertIsNone(found, found)
        for stream in STREAMS:
            replies = []
            for server in (self.server, redis):
                client = server.connect()
                client.send(stream)
                client.socket.shutdown(1)
                replies.append(client.rest())
                client.close()
            self.assertEqual(*replies, stream)

    def test_messages_keep_the_order_of_their_sender(self):
        subscribers = [self.connect() for _ in range(20)]
        for subscriber in subscribers:
            subscriber.ask("SUBSCRIBE", "c")
        sender = self.connect()
        sender.send(b"".join(encode("PUBLISH", "c", i) for i in range(5000)))
        self.assertEqual([sender.reply() for _ in range(5000)], [b":20\r\n"] * 5000)
        for subscriber in subscribers:
            for i in range(5000):
                self.assertEqual(subscriber.reply(), encode("message", "c", i))

    def test_a_subscriber_that_reads_nothing_is_disconnected_and_delays_nobody(self):
        slow, quick, sender = self.connect(), self.connect(), self.connect()
        for client in (slow, quick):
            client.ask("SUBSCRIBE", "c")
        message = b"x" * (1 << 20)
        begin = time.monotonic()
        for i in range(60):
            receivers = sender.ask("PUBLISH", "c", message)
            self.assertEqual(quick.reply(), encode("message", "c", message))
        self.assertEqual(receivers, b":1\r\n")
        self.assertLess(time.monotonic() - begin, 5)  # The slow one would hold it up for a minute.
        self.assertIn(b"pubsub 33554432 8388608 60", sender.ask("CONFIG", "GET", "client-output-buffer-limit"))
        self.assertLess(len(slow.rest()), 50 << 20)

    def test_a_connection_has_a_limit_of_subscriptions(self):
        client = self.connect()
        names = ["channel%d" % i for i in range(100_000)]
        client.send(encode("SUBSCRIBE", *names) + encode("PSUBSCRIBE", "one", "two") + encode("SUBSCRIBE", "channel7"))
        for i, name in enumerate(names):
            self.assertEqual(client.reply(), b"*3\r\n$9\r\nsubscribe\r\n$%d\r\n%s\r\n:%d\r\n" % (
                len(name), name.encode(), i + 1))
        refusal = b"-ERR NoKV: a connection can have at most 100000 subscriptions\r\n"
        self.assertEqual([client.reply(), client.reply()], [refusal, refusal])
        self.assertEqual(client.reply(), b"*3\r\n$9\r\nsubscribe\r\n$8\r\nchannel7\r\n:100000\r\n")
        client.close()
        other = self.connect()
        deadline = time.monotonic() + 10
        while other.ask("PUBSUB", "CHANNELS") != b"*0\r\n":
            self.assertLess(time.monotonic(), deadline)

    def test_a_client_that_publishes_to_itself_gets_the_reply_first(self):
        client = self.connect()
        client.ask("HELLO", 3)
        client.ask("SUBSCRIBE", "c")
        self.assertEqual(client.ask("PUBLISH", "c", "x"), b":1\r\n")
        self.assertEqual(client.reply(), b">" + encode("message", "c", "x")[1:])


if __name__ == "__main__":
    if not BINARY:
        sys.exit(__doc__)
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
