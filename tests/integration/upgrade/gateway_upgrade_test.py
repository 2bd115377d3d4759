"""An old and a new gateway serve one cluster side by side. The new one writes format 4 of Redis data
only after the old one has gone, as docs/formats.md says.

usage: run gateway_upgrade_test FOLDER_OF_NEW_PROGRAMS FOLDER_OF_OLD_GATEWAY [unittest arguments]
"""

import os
import random
import sys

from harness import cluster_case, cluster_operator, cluster_processes as processes, redis_server
from harness.redis_server import bulk, encode

OLD = None  # The folder of a gateway that reads up to format 3. Set below from the command line.
OK = b"+OK\r\n"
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


class SideBySide(cluster_operator.OperatorCase):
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
        self.new = self.connect(port)

    def connect(self, port):
        client = redis_server.Raw(port)
        self.addCleanup(client.close)
        return client

    def write(self, client, name):
        for words in writes(name):
            self.assertRegex(client.ask(*words), b"^[+:]", words[:2])

    def check(self, client, words, reply):
        found = client.ask(*words)
        self.assertTrue(found == reply, f"{words[:2]}: {found[:200]!r}")  # Too large to print.

    def check_written(self, client):
        for words, reply in reads("old") + reads("new"):
            self.check(client, words, reply)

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


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    OLD = os.path.abspath(sys.argv.pop(2))
    cluster_case.main(__doc__)
