"""Several gateways behave as one server, also while they come and go.

Usage: run redis_gateways_test PROGRAMS [unittest arguments]
"""

import hashlib
import itertools
import os
import time

from harness import cluster_case, cluster_processes
from harness.daemons import wait_until
from harness.redis_server import Nokv, Raw, bulk
from redis_comparison import elements
from redis_gateways import Gateways

OK = b"+OK\r\n"
KEYS = [b"key-%d" % i for i in range(100)]
PEERS_WAIT_SECONDS = 2  # After this time, a gateway acknowledges a change that others may still lack.


def ask(port, *words):
    """Repeats the command until it is served. After a stall, a gateway may refuse it or disconnect."""
    def served():
        reply = cluster_processes.ask(port, *words)
        return None if reply is None or reply.startswith(b"-TRYAGAIN") else reply

    return wait_until(f"port {port} serves {words[0]}", served)


def run_by_sha(port, text):
    return ask(port, "EVALSHA", hashlib.sha1(text.encode()).hexdigest(), 0)


def scan(port):
    """Yields the keys. Each page has a new connection."""
    cursor = None
    while cursor != 0:
        number, keys = elements(ask(port, "SCAN", cursor or 0, "MATCH", "key-*"))
        cursor = int(number.split()[1])
        yield from elements(keys)


class OneServer(cluster_case.Case):
    poll_seconds = 0.02

    def start(self, *flags):
        self.cluster.gateway.command += ["--timeout", "30s", *flags]  # The machine may be slow.
        self.cluster.start()
        self.gateways = Gateways(self, count=2, flags=flags)
        return list(self.gateways.daemons)

    def connect(self, port):
        client = Raw(port)
        self.addCleanup(client.close)
        return client

    def check_change(self, port, command, probe, wanted, reply=OK):
        """The reply of `probe` must begin with `wanted` at once, unless the gateway's wait has run out."""
        start = time.monotonic()
        self.assertEqual(ask(port, *command.split()), reply)
        if time.monotonic() - start >= 0.9 * PEERS_WAIT_SECONDS:
            self.wait_for(f"{command} reaches the other gateway", lambda: probe().startswith(wanted))
        self.assertEqual(probe()[:len(wanted)], wanted)

    def check_user(self, changer, other):
        client, auth = self.connect(other), ("AUTH", "ann", "secret")
        self.check_change(changer, "ACL SETUSER ann on >secret ~* +@all", lambda: client.ask(*auth), OK)
        self.check_change(changer, "ACL SETUSER ann -get", lambda: client.ask("GET", "a"), b"-NOPERM")
        self.check_change(changer, "ACL DELUSER ann", lambda: ask(other, *auth), b"-WRONGPASS", reply=b":1\r\n")
        self.assertEqual(client.rest(), b"")

    def check_watch(self, port, other):
        watcher, writer = self.connect(port), self.connect(other)
        for steps in ("SET k 1,DEL k", "MULTI,SET k 1,DEL k,EXEC", "RPUSH k 1,LPOP k", "SET k 1 PX 1",
                      "SET k 1,FLUSHALL", "MULTI,SET k 1,FLUSHALL,EXEC", "SET k 1,RENAME k l", "DEL k"):
            self.assertEqual(watcher.ask("WATCH", *KEYS, "k"), OK)
            for step in steps.split(","):
                writer.ask(*step.split())
            self.wait_for("the key is gone", lambda: writer.ask("EXISTS", "k") == b":0\r\n")
            watcher.ask("MULTI")
            self.assertEqual(watcher.ask("EXEC"), b"*0\r\n" if steps == "DEL k" else b"*-1\r\n", steps)

    def test_scripts_users_and_watched_keys(self):
        first, second = self.start()
        ask(first, "SCRIPT", "LOAD", "return 0")
        self.assertEqual(run_by_sha(second, "return 0"), b":0\r\n")
        self.check_change(first, "SCRIPT FLUSH", lambda: run_by_sha(second, "return 0"), b"-NOSCRIPT")
        self.check_user(first, second)
        self.check_watch(first, second)

        ask(second, "SCRIPT", "LOAD", "return 1")
        ask(second, "EVAL", "return 2", 0)
        self.gateways.daemons[second].stop()
        third = self.gateways.add()
        self.assertEqual([run_by_sha(third, f"return {n}")[:2] for n in range(3)], [b"-N", b":1", b":2"])
        self.gateways.wait_until_linked()
        self.check_user(third, first)

    def test_watched_keys_of_an_embedded_database(self):
        gateway = Nokv(os.path.join(cluster_case.PROGRAMS, "nokv-redis"), os.path.join(self.scratch, "data"))
        self.addCleanup(gateway.kill)
        self.check_watch(gateway.port, gateway.port)

    def test_a_client_with_old_slots_finds_each_key_once(self):
        known = self.start("--cluster-mode")
        wanted = sorted(map(bulk, KEYS))

        def check(ports):
            self.assertEqual(sorted(key for port in ports for key in elements(ask(port, "KEYS", "key-*"))), wanted)
            self.assertEqual(sorted(key for port in ports for key in scan(port)), wanted)
            self.assertEqual(sum(int(ask(port, "DBSIZE")[1:]) for port in ports), len(wanted))

        self.assertEqual(ask(known[0], "FLUSHALL"), OK)
        self.assertEqual(ask(known[0], "MSET", *(word for key in KEYS for word in (key, 1))), OK)
        scans = [scan(port) for port in known]
        ask(known[0], "CLUSTER", "SLOTS")
        found = [key for each in scans for key in itertools.islice(each, 1)]
        third = self.gateways.add()
        self.gateways.wait_until_linked()
        self.assertEqual(sorted(itertools.chain(found, *scans)), wanted)
        check(known)

        for daemon in self.gateways.daemons.values():
            daemon.stop()
        for daemon in reversed(self.gateways.daemons.values()):
            daemon.start()
        self.gateways.wait_until_linked()
        ask(third, "CLUSTER", "SLOTS")  # Another client.
        check(known)
        check([*known, third])
        self.assertEqual(ask(third, "FLUSHALL"), OK)
        self.assertEqual([ask(port, "KEYS", "*") for port in known], [b"*0\r\n"] * 2)


if __name__ == "__main__":
    cluster_case.main(__doc__)
