"""An old and a new gateway serve one cluster side by side. The new one writes a newer format of Redis data
only after the old one has gone, as docs/formats.md says.

usage: run gateway_upgrade_test FOLDER_OF_NEW_PROGRAMS FOLDER_OF_OLD_GATEWAY CLASS...
The names of the classes have the newest format that the old gateway reads.
"""

import contextlib
import os
import random
import sys

from harness import cluster_case, cluster_operator, cluster_processes as processes, redis_server
from harness.redis_server import bulk, encode

OLD = None  # The folder of the old gateway. Set below from the command line.
OK = b"+OK\r\n"
ONE = b"*1\r\n:1\r\n"
TEXT = random.Random(1).randbytes(10_000_000)
LONG_MEMBER = TEXT[:100_000]
REFUSAL = b"^-ERR .*upgrade all gateways of the cluster"


def writes(name):
    """Commands for values that have pieces in format 4, and that format 3 can store too."""
    return [["SET", f"{name}:string", TEXT[:1_000_000]],
            ["SET", f"{name}:appended", TEXT[:50_000]],
            ["APPEND", f"{name}:appended", TEXT[50_000:100_000]],
            ["SETRANGE", f"{name}:range", 100_000, "x"],
            ["SETBIT", f"{name}:bits", 800_007, 1],
            ["HSET", f"{name}:hash", TEXT[:60_000], TEXT[:4_000_000]],
            ["RPUSH", f"{name}:list", TEXT[:4_000_000]],
            ["ZADD", f"{name}:jobs", 1, TEXT[:60_000]],
            ["COPY", f"{name}:string", f"{name}:copy"]]


def reads(name):
    """Commands that read those values, with their replies."""
    return [(["GET", f"{name}:string"], bulk(TEXT[:1_000_000])),
            (["GET", f"{name}:appended"], bulk(TEXT[:100_000])),
            (["GET", f"{name}:range"], bulk(bytes(100_000) + b"x")),
            (["GET", f"{name}:bits"], bulk(bytes(100_000) + b"\1")),
            (["HGETALL", f"{name}:hash"], encode(TEXT[:60_000], TEXT[:4_000_000])),
            (["LRANGE", f"{name}:list", 0, -1], encode(TEXT[:4_000_000])),
            (["ZRANGE", f"{name}:jobs", 0, -1], encode(TEXT[:60_000])),
            (["GET", f"{name}:copy"], bulk(TEXT[:1_000_000]))]


class Values(cluster_operator.OperatorCase):
    def write(self, client, name):
        for words in writes(name):
            self.assertRegex(client.ask(*words), b"^[+:]", words[:2])

    def check(self, client, words, reply):
        found = client.ask(*words)
        self.assertTrue(found == reply, f"{words[:2]}: {found[:200]!r}")  # Too large to print.

    def check_written(self, client):
        for words, reply in reads("old") + reads("new"):
            self.check(client, words, reply)


class SideBySide(Values):
    def setUp(self):
        """The stores are new already, because gateways are upgraded last."""
        cluster = self.cluster = self.enter(
            processes.Cluster(cluster_case.PROGRAMS, self.enter(redis_server.scratch())))
        cluster.gateway.command[0] = os.path.join(OLD, "nokv-redis")
        cluster.start()
        self.old = self.connect(cluster.port)
        gateway, port = cluster.new_gateway("new-gateway")
        self.addCleanup(gateway.kill)
        gateway.start()
        subscriber = self.connect(cluster.port)
        subscriber.ask("SUBSCRIBE", "channel")
        self.wait_for("the new gateway knows the old one",
                      lambda: processes.ask(port, "PUBLISH", "channel", "hello") == b":1\r\n")
        self.new_gateway, self.new = gateway, self.connect(port)

    def connect(self, port):
        client = redis_server.Raw(port)
        self.addCleanup(client.close)
        return client


class BesideFormat3(SideBySide):
    def test_the_new_format_waits_until_the_old_gateway_has_gone(self):
        self.write(self.old, "old")
        self.write(self.new, "new")
        self.assertRegex(self.new.ask("SET", "large", TEXT), REFUSAL)
        self.assertRegex(self.new.ask("SETRANGE", "large", len(TEXT), "x"), REFUSAL)
        self.assertRegex(self.new.ask("ZADD", "long", 1, LONG_MEMBER), REFUSAL)
        for client in (self.old, self.new):
            self.check_written(client)
            self.assertEqual(client.ask("EXISTS", "large", "long"), b":0\r\n")

        self.assertEqual(self.cluster.gateway.stop(), 0)
        self.wait_for("the new gateway accepts a long member",
                      lambda: self.new.ask("ZADD", "long", 1, LONG_MEMBER) == b":1\r\n")
        self.assertEqual(self.new.ask("SET", "large", TEXT), OK)
        self.check(self.new, ["GET", "large"], bulk(TEXT))
        self.check(self.new, ["ZRANGE", "long", 0, -1], encode(LONG_MEMBER))
        self.check_written(self.new)

        # A string of the old gateway gets pieces when it grows.
        self.assertEqual(self.new.ask("APPEND", "old:string", TEXT[1_000_000:]), b":%d\r\n" % len(TEXT))
        self.check(self.new, ["GET", "old:string"], bulk(TEXT))


class BesideFormat4(SideBySide):
    def test_both_serve_the_same_data_and_users(self):
        self.write(self.old, "old")
        self.write(self.new, "new")
        sha = self.new.ask("SCRIPT", "LOAD", "return 1").split()[1]
        self.assertRegex(self.old.ask("EVALSHA", sha, 0), b"^-NOSCRIPT")
        for client in (self.old, self.new):
            self.check_written(client)
        self.assertEqual(self.old.ask("KEYS", "*"), self.new.ask("KEYS", "*"))

        self.new.ask("WATCH", "brief")
        self.old.ask("CONFIG", "SET", "notify-keyspace-events", "Ex")
        subscriber = self.connect(self.cluster.port)
        subscriber.ask("SUBSCRIBE", "__keyevent@0__:expired")
        self.old.ask("SET", "brief", 1, "PX", 500)
        self.assertIn(b"brief", subscriber.reply())  # It has swept the records beside the scripts.
        self.new.ask("MULTI")
        self.assertEqual(self.new.ask("EXEC"), b"*-1\r\n")

        for name, changer, other in (("ann", self.new, self.old), ("bob", self.old, self.new)):
            self.assertEqual(changer.ask("ACL", "SETUSER", name, "on", "~*", "+@hash", "-@write"), OK)
            self.wait_for("the other gateway has the user", lambda: other.ask("ACL", "DRYRUN", name, "HLEN", "h") == OK)
            self.assertNotEqual(other.ask("ACL", "DRYRUN", name, "HDEL", "h", "f"), OK)
            self.assertNotEqual(self.new.ask("ACL", "DRYRUN", name, "HGETDEL", "h", "FIELDS", 1, "f"), OK)

        self.assertEqual(self.old.ask("FLUSHALL"), OK)
        port = self.new.socket.getpeername()[1]
        self.new_gateway.stop()
        self.new_gateway.start()
        self.wait_for("the script is still stored", lambda: processes.ask(port, "EVALSHA", sha, 0) == b":1\r\n")

    def test_the_old_gateway_neither_widens_nor_drops_newer_rules(self):
        self.assertEqual(self.new.ask("ACL", "SETUSER", "ann", "on", "~*", "+@all", "db=1"), OK)
        before = self.new.ask("ACL", "GETUSER", "ann")
        self.wait_for("the old gateway has the user", lambda: b"ann" in self.old.ask("ACL", "USERS"))
        self.assertIn(b"no permissions", self.old.ask("ACL", "DRYRUN", "ann", "GET", "a"))
        self.assertRegex(self.old.ask("ACL", "SETUSER", "ann", "+get"), b"^-ERR")
        self.assertEqual(self.new.ask("ACL", "GETUSER", "ann"), before)

    def test_the_old_gateway_neither_misreads_nor_damages_expiring_fields(self):
        sizes = {"small": 2, "large": 1000}
        for key, size in sizes.items():
            self.old.ask("HSET", key, *(word for i in range(size) for word in (i, "v")))
            self.assertRegex(self.new.ask("HEXPIRE", key, 9999, "FIELDS", 1, 0), REFUSAL)
        self.assertEqual(self.cluster.gateway.stop(), 0)
        for key in sizes:
            self.wait_for("fields can expire", lambda: self.new.ask("HEXPIRE", key, 9999, "FIELDS", 1, 0) == ONE)

        self.cluster.gateway.start()
        self.wait_for("the old gateway serves", lambda: processes.ask(self.cluster.port, "DEL", "none") == b":0\r\n")
        old = self.connect(self.cluster.port)
        for key, size in sizes.items():
            for name, *rest in (["HGETALL"], ["HLEN"], ["HSET", 0, "w"], ["HDEL", 1], ["TTL"], ["PERSIST"], ["INCR"],
                                ["RENAME", "x"], ["COPY", "x"], ["DUMP"], ["SETNX", 1]):
                self.assertRegex(old.ask(name, key, *rest), b"^-", name)
            self.assertEqual(self.new.ask("HVALS", key), encode(*"v" * size))
            self.assertRegex(self.new.ask("HTTL", key, "FIELDS", 2, 0, 1), rb":9\d\d\d\r\n:-1")


class EmbeddedFormat4(Values):
    def setUp(self):
        self.data = os.path.join(self.enter(redis_server.scratch()), "data")

    @contextlib.contextmanager
    def serving(self, programs, *flags):
        gateway = redis_server.Nokv(os.path.join(programs, "nokv-redis"), self.data, *flags)
        try:
            with contextlib.closing(gateway.connect()) as client:
                yield client
        finally:
            gateway.stop()

    def test_the_old_gateway_can_return_until_a_field_expires(self):
        with self.serving(OLD) as client:
            self.write(client, "old")
        with self.serving(cluster_case.PROGRAMS, "--maxmemory", "1GiB") as client:
            self.write(client, "new")
            self.check_written(client)
        with self.serving(OLD) as client:
            self.check_written(client)
            client.ask("HSET", "session", "f", "v")
        with self.serving(cluster_case.PROGRAMS) as client:
            self.assertEqual(client.ask("HEXPIRE", "session", 9999, "FIELDS", 1, "f"), ONE)
        with self.assertRaisesRegex(RuntimeError, "format"), self.serving(OLD):
            pass
        with self.serving(cluster_case.PROGRAMS) as client:
            self.check_written(client)
            self.assertEqual(client.ask("HPERSIST", "session", "FIELDS", 1, "f"), ONE)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    OLD = os.path.abspath(sys.argv.pop(2))
    cluster_case.main(__doc__)
