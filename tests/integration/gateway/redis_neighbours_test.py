"""Redis clients beside others that are many, slow, busy or stuck, on real processes.

Usage: run redis_neighbours_test PROGRAMS
"""

import concurrent.futures
import os
import resource

from harness import cluster_case, cluster_processes as processes, redis_server
from harness.daemons import free_port
from harness.redis_server import encode

OK = b"+OK\r\n"


class Case(cluster_case.Case):
    poll_seconds = 0.02

    def connect(self, port):
        client = redis_server.Raw(port)
        client.socket.settimeout(processes.PATIENCE_SECONDS)
        self.addCleanup(client.close)
        return client

    def threads(self, count):
        return self.enter(concurrent.futures.ThreadPoolExecutor(count))


class Embedded(Case):
    def start(self, *flags):
        server = redis_server.Nokv(os.path.join(cluster_case.PROGRAMS, "nokv-redis"),
                                   redis_server.workdir(self.scratch), *flags)
        self.addCleanup(server.kill)
        return server

    @staticmethod
    def memory_mib(server, field):
        with open(f"/proc/{server.process.pid}/status", encoding="ascii") as status:
            return next(int(line.split()[1]) for line in status if line.startswith(field)) / 1024

    def test_ten_thousand_idle_connections_need_little_memory(self):
        limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if limit < 12_000:
            self.skipTest(f"a process may open only {limit} files")
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
        server = self.start()
        before = self.memory_mib(server, "RssAnon")
        for _ in range(10_000):
            client = self.connect(server.port)
            self.assertEqual(client.ask("PING"), b"+PONG\r\n")
        self.assertLess(self.memory_mib(server, "RssAnon") - before, 64)
        self.assertEqual(self.connect(server.port).reply(), b"-ERR max number of clients reached\r\n")
        self.assertEqual(client.ask("SET", "k", "v"), OK)

    def test_a_reply_with_too_many_elements_is_refused(self):
        server = self.start()
        client = self.connect(server.port)
        client.ask("SADD", "s", "a", "b")
        self.assertRegex(client.ask("SRANDMEMBER", "s", -2**62), b"^-OOM ")
        self.assertLess(self.memory_mib(server, "VmHWM"), 256)
        self.assertEqual(client.ask("SRANDMEMBER", "s", 2**62).count(b"$1"), 2)


class LostRegion(Case):
    """Keys with the tag `healthy` are on store 1 alone, and those with `lost` on store 2, which is down."""

    def setUp(self):
        super().setUp()
        for region, store in zip(self.cluster.topology["regions"], (1, 1, 2)):
            region["peers"] = [peer for peer in region["peers"] if peer["store_id"] == store]
            region["leader_store_id"] = store
        self.cluster.write_config()
        metrics = free_port()
        self.cluster.gateway.command += ["--timeout", "60s", "--metrics-addr", f"127.0.0.1:{metrics}"]
        self.cluster.start()
        self.healthy, self.lost = (f"{{{key}}}" for key in self.cluster.keys)
        self.wait_for("the gateway is ready", lambda: processes.page(metrics, "/readyz")[0] == 200)
        self.cluster.stores[2].kill()
        self.wait_for("the gateway misses the region", lambda: processes.page(metrics, "/readyz")[0] != 200)

    def test_others_are_served_while_writes_wait_for_it(self):
        port, jobs = self.cluster.port, self.healthy + "jobs"
        other = self.connect(port)
        waiting = [self.connect(port) for _ in range(84)]
        waiting[0].send(encode("SET", self.lost, 1))
        for client in waiting[1:4]:
            client.send(encode("RPUSH", jobs, "late") + encode("SET", self.lost + "small", 1))
        large = encode("SET", self.lost + "large", "x" * 1_000_000)
        threads = self.threads(len(waiting))
        sent = [threads.submit(client.send, large) for client in waiting[4:]]
        self.wait_for("the gateway has read the limit of open commands", lambda: int(
            other.ask("INFO", "stats").split(b"total_net_input_bytes:")[1].split()[0]) >= 68_000_000)
        for number in range(1, 101):
            self.assertEqual(other.ask("RPUSH", jobs, "early"), b":%d\r\n" % number)
        self.cluster.stores[2].start()
        concurrent.futures.wait(sent)
        self.assertEqual(sorted(client.reply() for client in waiting[1:4]), [b":101\r\n", b":102\r\n", b":103\r\n"])
        self.assertEqual({client.reply() for client in waiting}, {OK})


class OnCluster(Case):
    def setUp(self):
        super().setUp()
        self.cluster.gateway.command += ["--timeout", "8s"]
        self.cluster.start()
        self.client = self.connect(self.cluster.port)

    def add_gateway(self, name):
        gateway, port = self.cluster.new_gateway(name, "--timeout", "8s")
        self.addCleanup(gateway.kill)
        gateway.start()
        self.wait_for("the gateway serves", lambda: processes.ask(port, "GET", "none") == b"$-1\r\n")
        return gateway, port

    def elements(self, key):
        return self.client.ask("LRANGE", key, 0, -1).decode().split()[2::2]

    def test_endless_scripts_have_no_effect_and_make_nobody_fail(self):
        scripts = [self.connect(self.cluster.port) for _ in range(8)]
        for client in scripts:
            client.send(encode("EVAL", "redis.call('set', 'k', 1) while true do end", 0))
        self.assertEqual(self.client.ask("RPUSH", "list", "v"), b":1\r\n")
        replies = sorted(client.reply() for client in scripts)
        self.assertRegex(replies[0], b"^-ERR ")
        for reply in replies:
            self.assertRegex(reply, b"^-ERR NoKV: the (script took|command .* run for) too long|^-TRYAGAIN ")
        self.assertEqual(self.client.ask("EXISTS", "k"), b":0\r\n")

    def test_more_keys_than_a_transaction_takes_are_flushed(self):
        for first in range(0, 105_000, 5000):
            words = [word for key in range(first, first + 5000) for word in (key, "v")]
            self.assertEqual(self.client.ask("MSET", *words), OK)
        self.assertEqual(self.client.ask("COPY", 7, "kept", "DB", 1), b":1\r\n")
        self.client.send(encode("FLUSHDB") + encode("SET", "after", 1) + encode("KEYS", "*"))
        self.assertEqual([self.client.reply() for _ in range(3)], [OK, OK, encode("after")])
        self.client.send(encode("SELECT", 1) + encode("DBSIZE") + encode("FLUSHALL") + encode("DBSIZE"))
        self.assertEqual([self.client.reply() for _ in range(4)], [OK, b":1\r\n", OK, b":0\r\n"])

    def test_pushes_through_several_gateways_happen_once_while_one_is_killed(self):
        victim, victim_port = self.add_gateway("victim")
        ports = [self.cluster.port, self.add_gateway("third")[1], victim_port]
        script = "redis.call('rpush', KEYS[1], ARGV[1]) return redis.call('rpush', KEYS[2], ARGV[1])"
        first, second = (f"{{{key}}}list" for key in self.cluster.keys)

        def push(number):
            """Returns the elements that were acknowledged, and the one that may have been added."""
            client, done = self.connect(ports[number % 3]), []
            for element in (f"{number}-{i}" for i in range(10_000 if number % 3 == 2 else 40)):
                block = [("MULTI",), ("RPUSH", first, element), ("RPUSH", second, element), ("EXEC",)]
                commands = block if number % 2 else [("EVAL", script, 2, first, second, element)]
                try:
                    client.send(b"".join(encode(*words) for words in commands))
                    reply = [client.reply() for _ in commands][-1]
                except (OSError, EOFError):
                    return done, [element]
                self.assertNotRegex(reply, b"^-")
                done.append(element)
            return done, []

        results = self.threads(12).map(push, range(12))
        self.wait_for("clients push", lambda: len(self.elements(first)) >= 100)
        victim.kill()
        done, unknown = (set(sum(lists, [])) for lists in zip(*results))
        found = self.elements(first)
        self.assertEqual(found, self.elements(second))
        self.assertEqual(len(found), len(set(found)))
        self.assertEqual(set(found) - unknown, done)
        self.assertEqual(len(unknown), 4)


if __name__ == "__main__":
    cluster_case.main(__doc__)
