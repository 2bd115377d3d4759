"""Commands that create or remove millions of elements work on a cluster. A gateway that is killed
while it stores a large value leaves the old value, and the space comes back. Prints times, and checks
none of them.

NOKV_TEST_ELEMENTS is the number of elements, a multiple of 10,000; the default is 2,000,000.

Usage: run redis_cluster_large_values_test PROGRAMS [unittest arguments]
"""

import os
import random
import select
import time

from harness import cluster_case, cluster_operator, redis_server
from harness.redis_server import bulk, encode

ELEMENTS = int(os.environ.get("NOKV_TEST_ELEMENTS", 2_000_000))
HALF, LAST = ELEMENTS // 2, ELEMENTS - 1
FILL_ELEMENTS = 10_000  # For each command that fills a value.
REPLY_SECONDS = 900
OK = b"+OK\r\n"

# The value of the killed gateway is much larger than a segment of a store's log, which has 64 MiB.
FIELDS, FIELD_BYTES = 300_000, 1000
WRITTEN_BYTES_BEFORE_KILL = 240_000_000
LEFT_BYTES_MAX = 160_000_000


def member(number):
    return f"m{number:09}"


class Case(cluster_operator.OperatorCase):
    def connect(self, server):
        client = server.connect()
        self.addCleanup(client.close)
        client.socket.settimeout(REPLY_SECONDS)
        return client

    def fill(self, client, count, words_of):
        """Sends the command `words_of(numbers)` for each part of the numbers below `count`."""
        for first in range(0, count, FILL_ELEMENTS):
            self.assertRegex(client.ask(*words_of(range(first, first + FILL_ELEMENTS))), rb"^:\d")


class MillionsOfElements(Case):
    def setUp(self):
        self.client = self.connect(self.start())

    def expect(self, reply, *words):
        """Checks the reply, and prints the time of a slow command. A number means an integer reply."""
        shown = " ".join(str(word) for word in words if not isinstance(word, bytes))
        begin = time.monotonic()
        found = self.client.ask(*words)
        seconds = time.monotonic() - begin
        if seconds > 0.5:
            print(f"\n{seconds:6.1f} s  {shown}", end="", flush=True)
        self.assertEqual(found, b":%d\r\n" % reply if isinstance(reply, int) else reply, shown)

    def fill_board(self):
        self.fill(self.client, ELEMENTS, lambda numbers: [
            "ZADD", "board", *(word for number in numbers for word in (number, member(number)))])

    def expect_board(self, key, weight=1):
        self.expect(ELEMENTS, "ZCARD", key)
        for number in (0, HALF, LAST):
            self.expect(encode(member(number), weight * number), "ZRANGE", key, number, number, "WITHSCORES")

    def test_restore_copy_and_move(self):
        self.fill_board()
        header, dump = self.client.ask("DUMP", "board").split(b"\r\n", 1)
        self.assertRegex(header, rb"^\$\d")
        self.expect(OK, "RESTORE", "restored", 0, dump[:-2])
        self.expect_board("restored")
        self.expect(1, "COPY", "restored", "copy")
        self.expect_board("copy")
        self.expect(1, "MOVE", "copy", 1)
        self.expect(0, "EXISTS", "copy")
        self.expect(OK, "SELECT", 1)
        self.expect_board("copy")

    def test_sorted_sets_are_stored(self):
        self.fill_board()
        self.expect(ELEMENTS, "ZRANGESTORE", "range", "board", 0, -1)
        self.expect_board("range")
        self.expect(ELEMENTS, "ZUNIONSTORE", "result", 2, "board", "range")
        self.expect_board("result", weight=2)
        self.expect(ELEMENTS, "ZINTERSTORE", "result", 2, "board", "range", "WEIGHTS", 1, 2)
        self.expect_board("result", weight=3)
        self.expect(1, "ZADD", "first", 0, member(0))
        self.expect(LAST, "ZDIFFSTORE", "result", 2, "board", "first")
        self.expect(encode(member(1)), "ZRANGE", "result", 0, 0)

    def test_ranges_of_sorted_sets_are_removed(self):
        self.fill_board()
        self.expect(ELEMENTS, "ZUNIONSTORE", "names", 1, "board", "WEIGHTS", 0)
        self.expect(ELEMENTS - 2, "ZREMRANGEBYLEX", "names", "(" + member(0), "(" + member(LAST))
        self.expect(encode(member(0), member(LAST)), "ZRANGE", "names", 0, -1)
        self.expect(HALF, "ZREMRANGEBYSCORE", "board", HALF, "+inf")
        self.expect(HALF - 1, "ZREMRANGEBYRANK", "board", 0, -2)
        self.expect(encode(member(HALF - 1)), "ZRANGE", "board", 0, -1)

    def test_sets_are_stored(self):
        self.fill(self.client, ELEMENTS, lambda numbers: ["SADD", "set", *map(member, numbers)])
        self.expect(2, "SADD", "few", member(0), "other")
        probes = [member(0), member(LAST), "other"]
        self.expect(ELEMENTS + 1, "SUNIONSTORE", "union", "set", "few")
        self.expect(b"*3\r\n:1\r\n:1\r\n:1\r\n", "SMISMEMBER", "union", *probes)
        self.expect(ELEMENTS, "SINTERSTORE", "result", "set", "union")
        self.expect(b"*3\r\n:1\r\n:1\r\n:0\r\n", "SMISMEMBER", "result", *probes)
        self.expect(LAST, "SDIFFSTORE", "result", "set", "few")
        self.expect(b"*3\r\n:0\r\n:1\r\n:0\r\n", "SMISMEMBER", "result", *probes)

    def test_a_list_is_sorted_and_trimmed(self):
        self.fill(self.client, ELEMENTS, lambda numbers: ["LPUSH", "list", *numbers])
        self.expect(encode(HALF, HALF + 1), "SORT", "list", "LIMIT", HALF, 2)
        self.expect(ELEMENTS, "SORT", "list", "STORE", "sorted")
        self.expect(bulk(LAST), "LINDEX", "sorted", -1)
        self.expect(OK, "LTRIM", "sorted", HALF, HALF + 1)
        self.expect(encode(HALF, HALF + 1), "LRANGE", "sorted", 0, -1)

    def test_a_stream_is_trimmed(self):
        add = "for _, id in ipairs(ARGV) do redis.call('XADD', KEYS[1], id .. '-1', 'f', id) end return 0"
        self.fill(self.client, ELEMENTS, lambda numbers: ["EVAL", add, 1, "stream", *numbers])
        self.expect(LAST, "XTRIM", "stream", "MAXLEN", 1)
        self.expect(b"*1\r\n*2\r\n" + bulk(f"{LAST}-1") + encode("f", LAST), "XRANGE", "stream", "-", "+")


class KilledGateway(Case):
    # The lease of the unfinished value lasts 60 s, and the sweep runs once a minute.
    patience_seconds = 600

    def test_the_old_value_stays_and_the_space_comes_back(self):
        redis = self.redis_with_large_hash()
        cluster = self.start(pd_flags=["--gc-lag", "30s"])  # The sweep reads 10 s in the past.
        old = [member(number) for number in range(5000)]
        self.assertEqual(cluster.ask("RPUSH", "value", *old), b":5000\r\n")
        disk_before, written_before = max(self.of_stores("disk_bytes")), self.written_bytes()

        # MIGRATE sends RESTORE.
        redis.send(encode("MIGRATE", "127.0.0.1", cluster.port, "value", 0, 1000 * REPLY_SECONDS, "REPLACE"))
        deadline = time.monotonic() + self.patience_seconds
        while self.written_bytes() < written_before + WRITTEN_BYTES_BEFORE_KILL:
            self.assertLess(time.monotonic(), deadline, "the stores get too little of the value")
            if select.select([redis.socket], [], [], 0.02)[0]:
                self.fail(f"MIGRATE ended before the gateway was killed: {redis.reply()!r}")
        cluster.gateway.kill()
        self.assertRegex(redis.reply(), b"^-IOERR")
        cluster.gateway.start()
        cluster.wait_until_it_serves()
        self.assertEqual(cluster.ask("LRANGE", "value", 0, -1), encode(*old))

        disk_peak = max(self.of_stores("disk_bytes"))
        self.assertGreater(disk_peak, disk_before + LEFT_BYTES_MAX)
        seconds = self.wait_for("the records are deleted",  # Only the leader counts them.
                                lambda: max(self.of_stores("versions_deleted_total")) > FIELDS / 2)
        seconds += self.wait_for("the space comes back",
                                 lambda: max(self.of_stores("disk_bytes")) < disk_before + LEFT_BYTES_MAX)
        print(f"\na store had {disk_before / 1e6:.0f} MB before, {disk_peak / 1e6:.0f} MB after the kill, "
              f"and {max(self.of_stores('disk_bytes')) / 1e6:.0f} MB {seconds:.0f} s later", flush=True)
        self.assertEqual(cluster.ask("LRANGE", "value", 0, -1), encode(*old))

    def redis_with_large_hash(self):
        if not redis_server.RealRedis.available():
            self.skipTest("there is no redis-server 7.0")
        server = redis_server.RealRedis()
        self.addCleanup(server.stop)
        client = self.connect(server)
        self.fill(client, FIELDS, lambda numbers: [
            "HSET", "value", *(word for number in numbers for word in (number, random.randbytes(FIELD_BYTES)))])
        return client

    def of_stores(self, name):
        return [self.metric(store, name) for store in self.cluster.stores]

    def written_bytes(self):
        return max(self.of_stores("log_written_bytes_total"))


if __name__ == "__main__":
    cluster_case.main(__doc__)
