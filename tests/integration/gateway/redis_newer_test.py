"""Tests the commands of Redis 7.4 and the setting `timeout` where they need real connections.

Usage: run redis_newer_test PROGRAMS
"""

from harness import cluster_case, gateway_case
from harness.daemons import listens
from harness.redis_server import Raw, encode


class Connections:
    def connect(self):
        client = Raw(self.port)
        self.addCleanup(client.close)
        return client

    def test_timeout_closes_idle_clients_but_not_waiting_ones(self):
        subscriber, monitor, reader, idle = (self.connect() for _ in range(4))
        idle.send(encode("MSETEX", 2, "a", 1, "b", 2, "EX", 1000) + encode("SET", "a", 3, "IFEQ", 1)
                  + encode("WAITAOF", 1, 0, 0) + encode("MODULE", "LIST"))
        self.assertEqual([idle.reply() for _ in range(4)], [b":1\r\n", b"+OK\r\n", b"*2\r\n:1\r\n:0\r\n", b"*0\r\n"])
        subscriber.ask("HELLO", 3)
        subscriber.ask("SUBSCRIBE", "news")
        reader.send(encode("XREAD", "BLOCK", 0, "STREAMS", "s", "+"))
        self.wait_for("the reader waits", lambda: b"flags=b" in idle.ask("CLIENT", "LIST"))
        monitor.ask("MONITOR")

        self.assertEqual(idle.ask("CONFIG", "SET", "timeout", 1), b"+OK\r\n")
        self.assertEqual(idle.rest(), b"")
        self.assertIn(b"flags=O", subscriber.ask("CLIENT", "LIST"))
        subscriber.ask("XADD", "s", "7-1", "f", "v")
        self.assertIn(b"7-1", reader.reply())


class Embedded(Connections, gateway_case.Embedded):
    flags = []

    def setUp(self):
        super().setUp()
        self.wait_for("the gateway listens", lambda: listens(self.port))


class OnCluster(Connections, gateway_case.OnCluster):
    pass


if __name__ == "__main__":
    cluster_case.main(__doc__)
