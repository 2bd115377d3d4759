"""A gateway with 512 MiB of memory refuses values that are too large, and goes on serving. Needs root
to limit the memory.

Usage: run redis_memory_limit_test PROGRAMS [unittest arguments]
"""

import struct

from harness import cluster_case, gateway_case, memory_group, redis_server

MIB = 1 << 20
MEMORY_BYTES = 512 * MIB
STRING_BYTES_MAX = 512 * MIB
REPLY_SECONDS = 300  # On a cluster, the APPEND writes 256 MiB to each of three stores.

TOO_LONG = b"-ERR string exceeds maximum allowed size (proto-max-bulk-len)\r\n"
BAD_OFFSET = b"-ERR bit offset is not an integer or out of range\r\n"


def dump_of(value):
    table = list(range(256))
    for _ in range(8):
        table = [crc >> 1 ^ (0x95ac9329ac4bc9b5 if crc & 1 else 0) for crc in table]
    data, crc = value + b"\x0a\0", 0
    for byte in data:
        crc = table[(crc ^ byte) & 255] ^ crc >> 8
    return data + struct.pack("<Q", crc)


def length(number):
    return b"\x80" + struct.pack(">I", number)


class Limits:
    """Each value would need all of the gateway's memory. So the gateway can survive only if it refuses
    the value before it has built it."""

    def setUp(self):
        reason = memory_group.missing()
        if reason:
            self.skipTest(reason)
        group = self.enter(memory_group.MemoryGroup("gateway", MEMORY_BYTES))
        self.prefix = group.limited([])
        super().setUp()
        gateway_case.wait_until_it_stores_large_values(self.port)

    def connect(self):
        client = redis_server.Raw(self.port)
        client.socket.settimeout(REPLY_SECONDS)
        self.addCleanup(client.close)
        return client

    def test_too_large_values_are_refused(self):
        client = self.connect()
        self.assertEqual(client.ask("SET", "kept", "yes"), b"+OK\r\n")
        for check in (self.check_long_arguments, self.check_growing_strings, self.check_scripts,
                      self.check_dumps, self.check_largest_values, self.check_request_above_the_memory):
            check()
            self.assertTrue(self.gateway.runs(), f"{check.__name__}\n{self.gateway.end_of_log()}")
            self.assertEqual(client.ask("GET", "kept"), b"$3\r\nyes\r\n")
        self.assertEqual(client.ask("EXISTS", "refused"), b":0\r\n")

    def check_long_arguments(self):
        """The error comes as soon as the length is known."""
        for words in (["SET", "refused"], ["SADD", "refused"], ["ZADD", "refused", 1], ["HSET", "refused", "f"]):
            client = self.connect()
            client.send(redis_server.encode(*words, "").removesuffix(b"$0\r\n\r\n") +
                        b"$%d\r\n" % (STRING_BYTES_MAX + 1))
            self.assertEqual(client.rest(), b"-ERR Protocol error: invalid bulk length\r\n", words)

    def check_growing_strings(self):
        client = self.connect()
        self.assertEqual(client.ask("SETRANGE", "refused", STRING_BYTES_MAX, "x"), TOO_LONG)
        self.assertEqual(client.ask("SETBIT", "refused", 8 * STRING_BYTES_MAX, 1), BAD_OFFSET)
        self.assertEqual(client.ask("BITFIELD", "refused", "SET", "u8", 8 * STRING_BYTES_MAX, 1), BAD_OFFSET)
        # Zeros are not stored, so the longest string fits.
        longest = b":%d\r\n" % STRING_BYTES_MAX
        self.assertEqual(client.ask("SETRANGE", "longest", STRING_BYTES_MAX - 1, "x"), longest)
        self.assertEqual(client.ask("APPEND", "longest", "y"), TOO_LONG)
        self.assertEqual(client.ask("STRLEN", "longest"), longest)
        self.assertEqual(client.ask("GETRANGE", "longest", -2, -1), b"$2\r\n\0x\r\n")

    def check_scripts(self):
        script = "return redis.call('SET', KEYS[1], string.rep(string.rep('x', 2^20), 513))"
        self.assertRegex(self.connect().ask("EVAL", script, 1, "refused"), b"^-(OOM|ERR) .*memory")

    def check_dumps(self):
        """A set with many members, and a list with one compressed element."""
        members = b"".join(b"\3" + number.to_bytes(3, "big") for number in range(1_000_000))
        repeats = MEMORY_BYTES // 264
        packed = b"\0x" + b"\xe0\xff\0" * repeats
        for value in (b"\2" + length(1_000_000) + members,
                      b"\1\1\xc3" + length(len(packed)) + length(1 + 264 * repeats) + packed):
            self.assertRegex(self.connect().ask("RESTORE", "refused", 0, dump_of(value)), b"^-OOM ")

    def check_largest_values(self):
        client, part = self.connect(), b"x" * (MEMORY_BYTES // 4)
        self.assertEqual(client.ask("SET", "large", part), b"+OK\r\n")
        self.assertEqual(len(client.ask("GET", "large")), len(part) + len(b"$%d\r\n\r\n" % len(part)))
        self.assertEqual(client.ask("APPEND", "large", part), b":%d\r\n" % (2 * len(part)))
        for words in (["GET", "large"], ["COPY", "large", "refused"]):
            self.assertRegex(client.ask(*words), b"^-OOM ")

    def check_request_above_the_memory(self):
        """Redis allows this length, but it is above this gateway's `proto-max-bulk-len`."""
        client = self.connect()
        client.send(b"*3\r\n$3\r\nSET\r\n$7\r\nrefused\r\n$%d\r\n" % STRING_BYTES_MAX)
        with self.assertRaises(ConnectionError):
            for _ in range(STRING_BYTES_MAX // MIB):
                client.send(bytes(MIB))


class Embedded(Limits, gateway_case.Embedded):
    flags = []


class OnCluster(Limits, gateway_case.OnCluster):
    flags = []


if __name__ == "__main__":
    cluster_case.main(__doc__)
