"""Pub/sub, keyspace events and functions on a cluster of real processes with two gateways.

Usage: run redis_cluster_messages_test PROGRAMS
"""

import select
import time

import redis_events_test
import redis_pubsub_test
import redis_transcript
from harness import cluster_case, cluster_processes as processes, redis_server
from harness.redis_server import encode

STEPS = [redis_pubsub_test.BASICS, redis_pubsub_test.SHARD_CHANNELS, redis_pubsub_test.RESTRICTED,
         redis_pubsub_test.BLOCKS_AND_SCRIPTS, redis_events_test.BLOCKS_AND_SCRIPTS]
TTL_MS = 3000  # Outlasts the next command, also on a busy machine.


class Messages(cluster_case.Case):
    def setUp(self):
        super().setUp()
        self.cluster.start()
        self.other, self.other_port = self.cluster.new_gateway("other-gateway")
        self.other.start()
        self.addCleanup(self.other.kill)
        self.wait_for_other()

    def wait_for_other(self):
        self.wait_for("the other gateway serves",
                      lambda: processes.ask(self.other_port, "PING") == b"+PONG\r\n")

    def connect(self, port=None):
        client = redis_server.Raw(port or self.cluster.port)
        self.addCleanup(client.close)
        return client

    def subscribe(self, port, pattern):
        """A subscriber that all gateways know."""
        client = self.connect(port)
        client.ask("PSUBSCRIBE", pattern)
        for other in (self.cluster.port, self.other_port):
            self.wait_for("the gateways are connected",
                          lambda: (processes.ask(other, "PUBSUB", "NUMPAT") or b":0")[1:2] != b"0")
        return client

    def test_replies_and_messages_are_those_of_redis(self):
        if not redis_server.RealRedis.available():
            self.skipTest("no redis-server 7.0 on this machine")
        redis = redis_server.RealRedis()
        self.addCleanup(redis.stop)
        for steps in STEPS:
            found = redis_transcript.difference(self.cluster, redis, steps)
            self.assertIsNone(found, found)
        found = redis_events_test.compare_random_events(self.cluster, redis, 2000)
        self.assertIsNone(found, found)

    def test_gateways_share_functions(self):
        clients = self.connect(), self.connect(self.other_port)
        for i in range(10):
            loader, caller = clients[i % 2], clients[1 - i % 2]
            source = "#!lua name=lib\nredis.register_function('f', function() return %d end)" % i
            self.assertEqual(loader.ask("FUNCTION", "LOAD", "REPLACE", source), b"$3\r\nlib\r\n")
            self.assertEqual(caller.ask("FCALL", "f", "0"), b":%d\r\n" % i)

    def test_messages_and_counts_include_all_gateways(self):
        here = self.subscribe(self.cluster.port, "c*")
        there = self.subscribe(self.other_port, "c*")
        for port in (self.cluster.port, self.other_port):
            sender = self.connect(port)
            self.wait_for("both subscribers count",
                          lambda: sender.ask("PUBLISH", "c", "first") == b":2\r\n")
            sender.send(b"".join(encode("PUBLISH", "c", i) for i in range(1000)))
            self.assertEqual([sender.reply() for _ in range(1000)], [b":2\r\n"] * 1000)
            self.assertEqual(sender.ask("EVAL", "return redis.call('publish', 'c', 'end')", 0),
                             b":2\r\n")
            for subscriber in (here, there):
                found = []
                while not found or not found[-1].endswith(b"\r\nend\r\n"):
                    found.append(subscriber.reply())
                wanted = [encode("pmessage", "c*", "c", i) for i in range(1000)]
                self.assertEqual(found[-1001:-1], wanted)

    def test_publish_fails_while_a_gateway_hangs_but_not_after_its_death(self):
        subscriber = self.subscribe(self.other_port, "c")
        sender = self.connect()
        self.wait_for("they are connected", lambda: sender.ask("PUBLISH", "c", "x") == b":1\r\n")
        processes.pause(self.other.process)
        try:
            # If each one waited, the gateway's record would expire, and the last ones would succeed.
            for _ in range(100):
                self.assertRegex(sender.ask("PUBLISH", "c", b"x" * 100_000), b"^-UNKNOWN")
        finally:
            self.other.process.send_signal(processes.signal.SIGCONT)
        for _ in range(101):
            self.assertIn(b"pmessage", subscriber.reply())
        self.wait_for("it confirms again", lambda: sender.ask("PUBLISH", "c", "x") == b":1\r\n")
        self.other.kill()
        self.assertRegex(sender.ask("PUBLISH", "c", "x"), b"^:")
        self.assertEqual(sender.ask("PUBLISH", "c", "x"), b":0\r\n")
        self.other.start()
        self.wait_for_other()
        self.subscribe(self.other_port, "c")

    def test_a_new_gateway_misses_no_message(self):
        here = self.subscribe(self.cluster.port, "here")
        for publishes in (True, False):
            self.other.stop()
            self.other.start()
            self.wait_for_other()
            new = self.connect(self.other_port)
            if not publishes:
                new.ask("PSUBSCRIBE", "there")
            sender, receiver, channel = (new, here, "here") if publishes else (self.connect(), new, "there")
            self.assertEqual(sender.ask("PUBLISH", channel, "x"), b":1\r\n")
            self.assertEqual(receiver.reply(), encode("pmessage", channel, channel, "x"))

    def test_events_reach_all_gateways_and_each_expired_key_is_reported_once(self):
        setting = redis_events_test.SETTING
        self.assertEqual(self.connect(self.other_port).ask("CONFIG", "SET", setting, "Ex$"), b"+OK\r\n")
        here = self.subscribe(self.cluster.port, "__key*")
        there = self.subscribe(self.other_port, "__key*")
        writer = self.connect()

        def reaches_all():
            writer.ask("SET", "probe", "x")
            return all(redis_transcript.until(client, "end") for client in (here, there))

        self.wait_for("both gateways send events", reaches_all)
        count = 50
        self.assertEqual(writer.ask("SET", "deleted", "v", "PX", TTL_MS), b"+OK\r\n")
        self.assertEqual(writer.ask("DEL", "deleted"), b":1\r\n")
        for i in range(count):
            self.assertEqual(writer.ask("SET", f"k{i}", "v", "PX", TTL_MS + i), b"+OK\r\n")
        for client in (here, there):
            expired = []
            while len(expired) < count:
                reply = client.reply()
                if b":expired" in reply:
                    expired.append(reply.split(b"\r\n")[8])
            self.assertEqual(sorted(expired), sorted(b"k%d" % i for i in range(count)))
        time.sleep(0.5)
        for client in (here, there):
            self.assertEqual(redis_transcript.until(client, "end"), [])

    def track(self, port):
        """A client that tracks keys, at a gateway that hears of all changes."""
        self.subscribe(port, "c")
        client = self.connect(port)
        client.ask("HELLO", "3")
        client.ask("CLIENT", "TRACKING", "ON")
        self.wait_for("the gateways tell each other which keys change", lambda: redis_server.is_remembered(client))
        return client

    def test_clients_hear_of_keys_that_change_at_another_gateway(self):
        reader = self.track(self.cluster.port)
        writer = self.connect(self.other_port)
        for i in range(100):
            reader.ask("MGET", "k", "other")
            writer.ask("SET", "k", i)
            self.assertTrue(select.select([reader.socket], [], [], 0)[0], "the reply came before the invalidation")
            self.assertIn(b"invalidate\r\n*1\r\n$1\r\nk\r\n", reader.reply())
        reader.ask("GET", "k")
        writer.ask("FLUSHALL")
        self.assertTrue(reader.reply().endswith(b"invalidate\r\n_\r\n"))
        writer.ask("SET", "e", "v", "PX", TTL_MS)
        self.assertEqual(reader.ask("GET", "e"), b"$1\r\nv\r\n")
        # The news of the SET may arrive after that read, and invalidate it before the key expires.
        for _ in range(10):
            self.assertIn(b"invalidate\r\n*1\r\n$1\r\ne\r\n", reader.reply())
            value = reader.ask("GET", "e")
            if value != b"$1\r\nv\r\n":
                break
        self.assertEqual(value, b"_\r\n")
        self.other.kill()
        self.assertTrue(reader.reply().endswith(b"invalidate\r\n_\r\n"))

    def test_a_cache_is_dropped_when_another_gateway_falls_silent(self):
        reader = self.track(self.cluster.port)
        processes.pause(self.other.process)  # Its connections stay open.
        self.assertTrue(reader.reply().endswith(b"invalidate\r\n_\r\n"))
        self.assertFalse(redis_server.is_remembered(reader))

    def test_a_cached_value_is_never_old_for_long(self):
        reader = self.track(self.cluster.port)
        writer = self.connect(self.other_port)
        for count in range(1, 100):
            writer.send(encode("INCR", "n"))  # At the same time as the read.
            cached = reader.ask("GET", "n")
            while cached.startswith(b">"):  # These invalidate what was read before.
                cached = reader.reply()
            self.assertEqual(writer.reply(), b":%d\r\n" % count)
            if not cached.endswith(b"\r\n%d\r\n" % count):
                self.assertIn(b"invalidate", reader.reply())


if __name__ == "__main__":
    cluster_case.main(__doc__)
