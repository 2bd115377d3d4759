"""Clients that wait for elements of lists, sorted sets and streams. Each test also runs with redis-server 7.0, if there
is one, to show that it behaves the same.

Usage: run redis_blocking_test NOKV_REDIS_BINARY
"""

import os
import sys
import time
import unittest

from harness import redis_server
from harness.daemons import wait_until
from harness.redis_server import Nokv, RealRedis, encode

BINARY = sys.argv[1] if len(sys.argv) > 1 else ""
NO_ARRAY = b"*-1\r\n"


def pair(key, element):
    return encode(key, element)


class Waiting:
    """The tests. Subclasses start a server. redis_cluster_test.py runs them on a cluster."""

    late_rounds_max = 0  # How often waiting clients may be served after the next command.

    def in_order(self, replies):
        """Takes the replies of clients that were woken together. Returns them in the order of the elements."""
        return replies

    def setUp(self):
        self.server = self.start()
        self.other = self.connect()

    def connect(self):
        client = self.server.connect()
        self.addCleanup(client.close)
        return client

    def wait_until_blocked(self, count):
        wait_until(f"{count} waiters", lambda: b"blocked_clients:%d\r" % count in self.other.ask("INFO", "clients"),
                   seconds=10, poll_seconds=0.002)

    def blocked(self, *words):
        """A client that waits."""
        client = self.connect()
        count = int(self.other.ask("INFO", "clients").split(b"blocked_clients:")[1].split(b"\r")[0])
        client.send(encode(*words))
        self.wait_until_blocked(count + 1)
        return client

    def assert_silent(self, client):
        client.socket.settimeout(0.05)
        with self.assertRaises(TimeoutError):
            client.reply()
        client.socket.settimeout(redis_server.REPLY_SECONDS)

    def test_an_element_is_taken_before_the_next_command(self):
        movers = [self.blocked("BLMOVE", source, target, "RIGHT", "LEFT", 0)
                  for source, target in (("a", "b"), ("b", "c"))]
        on_time = []
        while on_time[-3:] != [True] * 3:
            element = str(len(on_time))
            self.assertEqual(self.other.ask("RPUSH", "a", element), b":1\r\n")
            lists = [self.other.ask("LRANGE", key, 0, 0) for key in "abc"]
            on_time.append(lists == [encode(), encode(), encode(element)])
            self.assertLessEqual(on_time.count(False), self.late_rounds_max, lists)
            for mover, (source, target) in zip(movers, (("a", "b"), ("b", "c"))):
                self.assertEqual(mover.reply(), b"$1\r\n%s\r\n" % element.encode())
                mover.send(encode("BLMOVE", source, target, "RIGHT", "LEFT", 0))
            self.wait_until_blocked(2)

    def test_every_reader_of_a_stream_gets_the_next_entry(self):
        self.other.ask("XADD", "s", "1-1", "f", "old")
        readers = [self.blocked("XREAD", "BLOCK", 0, "STREAMS", "none", "s", 0, "$") for _ in range(3)]
        self.other.ask("RPUSH", "none", "x")
        self.other.ask("DEL", "none")
        self.assert_silent(readers[0])
        self.other.ask("XADD", "s", "2-1", "f", "new")
        entry = b"*2\r\n$3\r\n2-1\r\n" + encode("f", "new")
        for reader in readers:
            self.assertEqual(reader.reply(), b"*1\r\n*2\r\n$1\r\ns\r\n*1\r\n" + entry)
        self.assertEqual(self.other.ask("XREAD", "BLOCK", 20, "STREAMS", "s", "$"), NO_ARRAY)

    def test_consumers_of_a_group_share_the_entries_until_the_group_ends(self):
        self.other.ask("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
        wait = ["XREADGROUP", "GROUP", "g", "c", "BLOCK", 0, "STREAMS", "s", ">"]
        consumers = [self.blocked(*wait) for _ in range(4)]
        for i in range(2):
            self.other.ask("XADD", "s", "%d-1" % (i + 1), "f", i)
            self.assertIn(b"%d-1" % (i + 1), consumers[i].reply())
        self.assert_silent(consumers[2])
        self.other.ask("XGROUP", "DESTROY", "s", "g")
        for consumer in consumers[2:]:
            self.assertEqual(consumer.reply(),
                             b"-NOGROUP the consumer group this client was blocked on no longer exists\r\n")
        for command in (["DEL", "s"], ["SET", "s", "v"], ["RENAME", "s", "t"], ["FLUSHALL"]):
            self.other.ask("DEL", "s")
            self.other.ask("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
            consumer = self.blocked(*wait)
            self.other.ask(*command)
            self.assertEqual(consumer.reply(), b"-UNBLOCKED the stream key no longer exists\r\n")

    def test_clients_keep_their_turns_in_a_busy_queue(self):
        """On a cluster, the gateway also wakes clients in vain when it reads the keys that they wait for."""
        self.other.ask("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
        for wait, add in ((["XREADGROUP", "GROUP", "g", "c", "BLOCK", 0, "STREAMS", "s", ">"], ["XADD", "s", "*", "f"]),
                          (["BLPOP", "l", 0], ["RPUSH", "l"])):
            for _ in range(3):
                for i, client in enumerate([self.blocked(*wait) for _ in range(100)]):
                    self.other.ask(*add, "element %d" % i)
                    self.assertIn(b"element %d\r\n" % i, client.reply())
                    client.close()

    def test_a_consumer_leaves_entries_for_the_next_one(self):
        for i in (1, 2):
            self.other.ask("XADD", "s", "%d-1" % i, "f", "v")
        self.other.ask("XGROUP", "CREATE", "s", "g", "$")
        consumers = [self.blocked("XREADGROUP", "GROUP", "g", "c", "COUNT", 1, "BLOCK", 0, "STREAMS", "s", ">")
                     for _ in range(4)]
        self.other.ask("XGROUP", "SETID", "s", "g", 0)
        self.other.ask("XADD", "s", "3-1", "f", "v")
        for i in range(3):
            self.assertIn(b"%d-1" % (i + 1), consumers[i].reply())
        self.assert_silent(consumers[3])

    def test_clients_are_served_in_the_order_of_their_arrival(self):
        clients = [self.blocked("BLPOP", "none", "k", 0) for _ in range(5)]
        self.assertEqual(self.other.ask("RPUSH", "k", 0, 1, 2), b":3\r\n")
        self.assertEqual(self.in_order([client.reply() for client in clients[:3]]), [pair("k", i) for i in range(3)])
        self.assertEqual(self.other.ask("LPUSH", "none", 3), b":1\r\n")
        self.assertEqual(clients[3].reply(), pair("none", 3))
        self.assert_silent(clients[4])
        self.assertEqual(self.other.ask("RPUSH", "k", 4, 5), b":2\r\n")
        self.assertEqual(clients[4].reply(), pair("k", 4))
        self.assertEqual(self.other.ask("LRANGE", "k", 0, -1), encode(5))

    def test_a_wait_ends_at_its_timeout(self):
        for words in (["BLPOP", "k", 0.1], ["BRPOP", "k", "l", 0.1], ["BLMPOP", 0.1, 1, "k", "LEFT"],
                      ["BLMOVE", "k", "l", "LEFT", "LEFT", 0.1], ["BRPOPLPUSH", "k", "l", 0.1],
                      ["BZPOPMIN", "k", "l", 0.1], ["BZPOPMAX", "k", 0.1], ["BZMPOP", 0.1, 1, "k", "MIN"]):
            start = time.monotonic()
            self.assertEqual(self.other.ask(*words), NO_ARRAY)
            self.assertGreaterEqual(time.monotonic() - start, 0.09)
            self.assertLess(time.monotonic() - start, 5)

    def test_later_commands_of_the_client_wait_too(self):
        client = self.blocked("BLPOP", "k", 0)
        client.send(encode("RPUSH", "k", "x") + encode("BLPOP", "k", 0) + encode("BLPOP", "k", 0.05)
                    + encode("PING"))
        self.assert_silent(client)
        self.other.ask("RPUSH", "k", "y")
        self.assertEqual([client.reply() for _ in range(5)],
                         [pair("k", "y"), b":1\r\n", pair("k", "x"), NO_ARRAY, b"+PONG\r\n"])

    def test_a_pipeline_behind_a_waiting_command(self):
        client = self.connect()
        client.send(encode("PING") + encode("BLPOP", "k", 0) + encode("LLEN", "k") + encode("PING"))
        self.assertEqual(client.reply(), b"+PONG\r\n")
        self.assert_silent(client)
        self.other.ask("RPUSH", "k", "x", "y")
        self.assertEqual([client.reply() for _ in range(3)], [pair("k", "x"), b":1\r\n", b"+PONG\r\n"])

    def test_client_unblock(self):
        for words, expected in (([], NO_ARRAY), (["TIMEOUT"], NO_ARRAY),
                                (["ERROR"], b"-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n")):
            client = self.connect()
            number = client.ask("CLIENT", "ID")[1:-2]
            self.assertEqual(self.other.ask("CLIENT", "UNBLOCK", number, *words), b":0\r\n")
            client.send(encode("BLPOP", "k", 0))
            self.wait_until_blocked(1)
            self.assertIn(b"flags=b ", self.other.ask("CLIENT", "LIST", "ID", number))
            self.assertEqual(self.other.ask("CLIENT", "UNBLOCK", number, *words), b":1\r\n")
            self.assertEqual(client.reply(), expected)

    def test_an_element_is_not_lost_with_a_client_that_has_gone(self):
        clients = [self.blocked("BLPOP", "k", 0) for _ in range(3)]
        clients[0].close()
        self.wait_until_blocked(2)
        self.other.ask("RPUSH", "k", "x")
        self.assertEqual(clients[1].reply(), pair("k", "x"))

    def test_a_client_that_has_gone_is_noticed_behind_much_input(self):
        large = encode("SET", "large", "x" * 3_000_000)
        gone, staying = self.blocked("BLPOP", "k", 0), self.blocked("BLPOP", "k", 0)
        gone.send(large)
        staying.send(large + encode("STRLEN", "large"))
        gone.close()
        self.wait_until_blocked(1)
        self.other.ask("RPUSH", "k", "x")
        self.assertEqual([staying.reply() for _ in range(3)], [pair("k", "x"), b"+OK\r\n", b":3000000\r\n"])

    def test_nothing_waits_in_a_block(self):
        self.other.ask("MULTI")
        for words in (["BLPOP", "k", 0], ["BLMOVE", "k", "l", "LEFT", "LEFT", 0],
                      ["BLMPOP", 0, 1, "k", "LEFT"], ["BZPOPMIN", "k", 0], ["BZMPOP", 0, 1, "k", "MIN"],
                      ["RPUSH", "k", "x"], ["BRPOP", "k", 0]):
            self.assertEqual(self.other.ask(*words), b"+QUEUED\r\n")
        self.assertEqual(self.other.ask("EXEC"),
                         b"*7\r\n*-1\r\n$-1\r\n*-1\r\n*-1\r\n*-1\r\n:1\r\n" + pair("k", "x"))

    def test_elements_are_moved_from_client_to_client(self):
        last = self.blocked("BRPOP", "c", 0)
        middle = self.blocked("BRPOPLPUSH", "b", "c", 0)
        first = self.blocked("BLMOVE", "a", "b", "LEFT", "RIGHT", 0)
        self.other.ask("RPUSH", "a", "x")
        self.assertEqual([first.reply(), middle.reply(), last.reply()],
                         [b"$1\r\nx\r\n", b"$1\r\nx\r\n", pair("c", "x")])
        self.other.ask("SET", "s", "v")
        mover = self.blocked("BLMOVE", "a", "s", "LEFT", "RIGHT", 0)
        popper = self.blocked("BLPOP", "a", 0)
        self.other.ask("RPUSH", "a", "x")
        self.assertTrue(mover.reply().startswith(b"-WRONGTYPE"))
        self.assertEqual(popper.reply(), pair("a", "x"))

    def test_every_way_to_create_a_list_wakes(self):
        ways = [[["LPUSH", "k", "x"]], [["RPUSH", "l", "x"], ["RENAME", "l", "k"]],
                [["RPUSH", "l", "x"], ["COPY", "l", "k"]], [["RPUSH", "l", "x"], ["SORT", "l", "ALPHA", "STORE", "k"]],
                [["SELECT", 1], ["RPUSH", "k", "x"], ["MOVE", "k", 0], ["SELECT", 0]],
                [["SELECT", 1], ["RPUSH", "k", "x"], ["COPY", "k", "k", "DB", 0], ["SELECT", 0]],
                [["RPUSH", "l", "x"], ["LMOVE", "l", "k", "LEFT", "LEFT"]],
                [["EVAL", "redis.call('rpush', 'k', 'x')", 0]], [["MULTI"], ["RPUSH", "k", "x"], ["EXEC"]],
                [["MULTI"], ["EVAL", "redis.call('rpush', 'k', 'x')", 0], ["EXEC"]],
                [["MULTI"], ["SELECT", 0], ["RPUSH", "k", "x"], ["EXEC"]]]
        for commands in ways:
            self.assert_woken_by(commands, ["BLPOP", "k", 0], pair("k", "x"))

    def assert_woken_by(self, commands, waiting, reply):
        client = self.blocked(*waiting)
        for words in commands:
            self.assertNotEqual(self.other.ask(*words)[:1], b"-")
        self.assertEqual(client.reply(), reply)
        self.other.ask("FLUSHALL")

    def test_every_way_to_create_a_sorted_set_wakes(self):
        ways = [[["ZADD", "k", 7, "x"]], [["ZINCRBY", "k", 7, "x"]], [["ZADD", "z", 7, "x"], ["RENAME", "z", "k"]],
                [["ZADD", "z", 7, "x"], ["COPY", "z", "k"]], [["ZADD", "z", 7, "x"], ["ZUNIONSTORE", "k", 1, "z"]],
                [["ZADD", "z", 7, "x"], ["ZRANGESTORE", "k", "z", 0, -1]],
                [["EVAL", "redis.call('zadd', 'k', 7, 'x')", 0]]]
        for commands in ways:
            self.assert_woken_by(commands, ["BZPOPMIN", "k", 0], encode("k", "x", 7))

    def test_clients_wait_for_members_of_sorted_sets(self):
        popper = self.blocked("BLPOP", "k", 0)
        clients = [self.blocked("BZPOPMIN", "none", "k", 0) for _ in range(3)]
        self.other.ask("ZADD", "k", 1, "a", 2, "b")
        self.assertEqual(self.in_order([client.reply() for client in clients[:2]]),
                         [encode("k", "a", 1), encode("k", "b", 2)])
        self.assert_silent(clients[2])
        self.other.ask("RPUSH", "k", "x")
        self.assertEqual(popper.reply(), pair("k", "x"))
        self.other.ask("ZADD", "k", 3, "c")
        self.assertEqual(clients[2].reply(), encode("k", "c", 3))
        highest = self.blocked("BZPOPMAX", "k", 0)
        self.other.ask("ZADD", "k", 1, "a", 2, "b")
        self.assertEqual(highest.reply(), encode("k", "b", 2))
        several = self.blocked("BZMPOP", 0, 2, "none", "l", "MAX", "COUNT", 2)
        self.other.ask("ZADD", "l", 1, "a", 2, "b", 3, "c")
        self.assertEqual(several.reply(), b"*2\r\n$1\r\nl\r\n*2\r\n" + encode("c", 3) + encode("b", 2))

    def test_other_changes_wake_nobody(self):
        client = self.blocked("BLPOP", "k", 0)
        for commands in ([["SET", "k", "v"]], [["DEL", "k"]], [["HSET", "k", "f", "v"]], [["FLUSHALL"]],
                         [["MULTI"], ["RPUSH", "k", "x"], ["DEL", "k"], ["EXEC"]]):
            for words in commands:
                self.other.ask(*words)
        self.assert_silent(client)
        self.other.ask("RPUSH", "k", "x")
        self.assertEqual(client.reply(), pair("k", "x"))


class Redis(Waiting, unittest.TestCase):
    def start(self):
        if not RealRedis.available():
            self.skipTest("no redis-server 7.0 on this machine")
        server = RealRedis()
        self.addCleanup(server.stop)
        return server


class Embedded(Waiting, unittest.TestCase):
    def start(self):
        scratch = redis_server.scratch()
        self.addCleanup(scratch.cleanup)
        server = Nokv(BINARY, redis_server.workdir(scratch.name))
        self.addCleanup(server.stop)
        return server

    def processor_seconds(self):
        with open("/proc/%d/stat" % self.server.process.pid) as file:
            fields = file.read().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def test_many_waiting_clients_cost_little(self):
        count = 400
        clients = [self.connect() for _ in range(count)]
        for i, client in enumerate(clients):
            client.send(encode("BLPOP", "k", "own%d" % i, 0))
        self.wait_until_blocked(count)
        before = self.processor_seconds()
        time.sleep(1)
        self.assertLess(self.processor_seconds() - before, 0.2)
        self.other.ask("RPUSH", "k", *range(count))
        elements = sorted(int(client.reply().split(b"\r\n")[4]) for client in clients)
        self.assertEqual(elements, list(range(count)))
        self.assertEqual(self.other.ask("EXISTS", "k"), b":0\r\n")


if __name__ == "__main__":
    if not BINARY:
        sys.exit(__doc__)
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
