"""Redis clients find another gateway, through Sentinel and in cluster mode. Real clients go on
without a restart when their gateway ends, and no acknowledged write is lost.

With NOKV_TEST_SCALE=long it ends five times as many gateways.

Usage: run redis_failover_test PROGRAMS [unittest arguments]
"""

import logging
import os
import signal

import job_queues
from harness import cluster_case, cluster_processes, npm_packages, redis_server
from harness.cluster_processes import ask
from harness.daemons import Daemon, free_port
from harness.redis_server import encode

try:
    import redis
except ImportError:
    redis_server.skip("python3-redis is not installed")

logging.getLogger("redis.cluster").disabled = True  # It logs each error that it handles.

ROUNDS = 5 if os.environ.get("NOKV_TEST_SCALE") == "long" else 1
WRITERS = {"redis-py": [job_queues.PYTHON, "redis_py_writer.py"], "ioredis": ["node", "ioredis_writer.js"]}
MASTER = ("SENTINEL", "get-master-addr-by-name", "nokv")

# Sidekiq takes a job from its list before it runs it, so a job is gone if that reply is. Each worker has
# two threads that fetch jobs, and one that moves delayed ones.
SIDEKIQ_TAKERS = 3 * job_queues.WORKERS


class Writer(Daemon):
    """A client that writes keys, and ends at the first error that its library doesn't handle."""

    def __init__(self, name, mode, folder, variables):
        self.path = os.path.join(folder, name + ".written")
        with open(self.path, "w", encoding="utf-8"):
            pass
        super().__init__(name, ["env", "--chdir", npm_packages.APPLICATIONS, f"WRITTEN={self.path}", *variables,
                                *WRITERS[name], mode], os.path.join(folder, name + ".log"))

    def written(self):
        with open(self.path, encoding="utf-8") as file:
            return file.read().split("\n")[:-1]


class TwoGateways(cluster_case.Case):
    """`gateways` has the daemons by port. All have `flags`."""

    poll_seconds = 0.02
    flags = []

    def setUp(self):
        super().setUp()
        self.writers, self.gateways = [], {}
        self.cluster.gateway.command += ["--timeout", "30s", *self.flags]  # The machine may be slow.
        self.gateways[self.cluster.port] = self.cluster.gateway
        self.cluster.start()
        self.add_gateway()
        self.modules = os.path.join(os.path.dirname(cluster_case.PROGRAMS), "npm")
        self.variables = [f"NODE_PATH={self.modules}/node_modules",
                          "GATEWAY_PORTS=" + " ".join(map(str, self.gateways))]
        self.wait_for_agreement()

    def add_gateway(self, *flags):
        port = free_port()
        gateway, _ = self.cluster.new_gateway(f"gateway-{port}", "--timeout", "30s", *self.flags, *flags, port=port)
        self.gateways[port] = gateway
        self.addCleanup(gateway.kill)
        gateway.start()
        return port

    def watched(self):
        return [*self.gateways.values(), *self.writers]

    def wait_for_agreement(self, ports=None):
        """Waits until these gateways know exactly each other, and name one master. Returns its reply."""
        ports, named = ports or list(self.gateways), set()

        def agree():
            named.clear()
            for port in ports:
                if not (ask(port, "SENTINEL", "CKQUORUM", "nokv") or b"").startswith(b"+OK %d " % len(ports)):
                    return False
                named.add(ask(port, *MASTER))
            return len(named) == 1

        self.wait_for("the gateways agree", agree)
        return named.pop()

    def master(self, ports=None):
        return int(self.wait_for_agreement(ports).split()[-1])

    def other_than(self, port):
        return next(other for other in self.gateways if other != port)

    def connect(self, port):
        client = redis_server.Raw(port)
        client.socket.settimeout(cluster_processes.PATIENCE_SECONDS)
        self.addCleanup(client.close)
        return client

    def start_writers(self, mode):
        for name in WRITERS:
            with self.subTest(name):
                reason = npm_packages.install(self.modules) if name == "ioredis" else None
                if reason:
                    self.skipTest(reason)
                writer = Writer(name, mode, self.scratch, self.variables)
                self.addCleanup(writer.kill)
                writer.start()
                self.writers.append(writer)
        self.wait_for_writes()

    def wait_for_writes(self):
        wanted = {writer: len(writer.written()) + 50 for writer in self.writers}
        self.wait_for("the clients write", lambda: all(
            len(writer.written()) >= count for writer, count in wanted.items()))

    def end(self, port, sig):
        """Ends the gateway, and waits until the writers go on without it."""
        self.assertEqual(self.gateways[port].stop(sig), 0 if sig == signal.SIGTERM else -sig)
        self.wait_for_writes()

    def start_again(self, port):
        self.gateways[port].start()
        self.wait_for_agreement()

    def check_writes(self):
        client = self.connect(self.cluster.port)
        for writer in self.writers:
            self.assertTrue(writer.runs(), writer.end_of_log(40))
            writer.kill()
            numbers = writer.written()
            for start in range(0, len(numbers), 1000):
                part = numbers[start:start + 1000]
                self.assertEqual(client.ask("MGET", *(f"{writer.name}:{n}" for n in part)), encode(*part))


class Sentinel(TwoGateways):
    def subscribe(self, port):
        client = self.connect(port)
        client.ask("SUBSCRIBE", "+switch-master")
        return client

    def expect_switch(self, subscriber, old, new):
        """An overloaded machine can cause other changes before."""
        wanted = encode("message", "+switch-master", f"nokv 127.0.0.1 {old} 127.0.0.1 {new}")
        while subscriber.reply() != wanted:
            pass

    def test_gateways_replace_the_master(self):
        old = self.master()
        new = self.other_than(old)
        subscriber = self.subscribe(new)
        sentinel = redis.Redis(port=new)
        self.addCleanup(sentinel.close)
        self.wait_for("there is a term", lambda: sentinel.sentinel_master("nokv")["config-epoch"] > 0)
        term = sentinel.sentinel_master("nokv")["config-epoch"]
        cluster_processes.pause(self.gateways[old].process)
        self.expect_switch(subscriber, old, new)
        # A new term shows that the successor has claimed the place.
        self.wait_for("there is a new term", lambda: sentinel.sentinel_master("nokv")["config-epoch"] > term)
        self.gateways[old].process.send_signal(signal.SIGCONT)
        self.assertEqual(self.master(), new)

        # A gateway that leaves tells its own subscribers too, before it closes their connections.
        witness = self.subscribe(old)
        self.assertEqual(self.gateways[new].stop(), 0)
        self.expect_switch(subscriber, new, old)
        self.expect_switch(witness, new, old)
        self.start_again(new)
        self.assertEqual(self.master(), old)

        # Clients get the advertised address, but gateways reach each other without it.
        third = self.add_gateway("--advertise-addr", "gateway.invalid:7000")
        self.wait_for_agreement()
        self.gateways[old].kill()
        self.gateways[new].kill()
        self.assertEqual(self.wait_for_agreement([third]), encode("gateway.invalid", 7000))
        self.gateways[old].start()
        self.assertEqual(self.wait_for_agreement([third, old]), encode("gateway.invalid", 7000))

    def start_queues(self):
        queues = []
        for name in ("BullMQ", "Sidekiq"):
            with self.subTest(name):
                reason = job_queues.missing(name, self.modules)
                if reason:
                    self.skipTest(reason)
                # REDIS_URL has no gateway, so that only Sentinel can lead to one.
                queues.append(self.enter(job_queues.JobQueue(
                    name, os.path.join(self.scratch, name), free_port(), self.variables)))
        return queues

    def end_master(self, sig, queues):
        """Ends it while jobs are added. New jobs must be added before it is back."""
        master = self.master()
        for queue in queues:
            queue.want(40)
        for queue in queues:
            queue.wait("added", queue.wanted - 39)
        self.end(master, sig)
        for queue in queues:
            queue.want(4)
        for queue in queues:
            queue.wait("added")
        return master

    def test_clients_continue(self):
        queues = self.start_queues()
        self.start_writers("sentinel")
        self.start_again(self.end_master(signal.SIGKILL, queues))
        for queue in queues:
            queue.work()
        for _ in range(ROUNDS):
            for queue in queues:
                queue.wait("done")
            ended = self.end_master(signal.SIGTERM, queues)
            for queue in queues:
                queue.wait("done")
            self.start_again(ended)
        for kills in range(1, ROUNDS + 1):
            ended = self.end_master(signal.SIGKILL, queues)
            for queue in queues:
                queue.want(2 * SIDEKIQ_TAKERS)  # More than may be missing, so workers must go on.
            for queue in queues:
                queue.wait("done", queue.wanted - (kills * SIDEKIQ_TAKERS if queue.name == "Sidekiq" else 0))
            self.start_again(ended)
        self.check_writes()


class ClusterMode(TwoGateways):
    flags = ["--cluster-mode"]

    def test_commands_for_all_gateways(self):
        client = redis.RedisCluster(host="127.0.0.1", port=self.cluster.port)
        self.addCleanup(client.close)
        self.assertEqual({node.port for node in client.get_primaries()}, set(self.gateways))
        self.assertEqual(len(client.cluster_nodes()), 2)
        self.assertEqual(len(client.cluster_shards()), 2)
        self.assertEqual(client.cluster_info()["cluster_state"], "ok")
        client.flushall()
        keys = sorted(b"key-%d" % i for i in range(100))
        # One gateway takes the keys of all slots.
        self.assertEqual(self.cluster.ask("MSET", *(word for key in keys for word in (key, 1))), b"+OK\r\n")
        self.assertEqual(client.dbsize(target_nodes=client.PRIMARIES), len(keys))
        self.assertEqual(sorted(client.keys(target_nodes=client.PRIMARIES)), keys)
        self.assertEqual(sorted(client.scan_iter(count=7)), keys)
        script = client.script_load("return redis.call('GET', KEYS[1])")
        self.assertEqual({client.evalsha(script, 1, key) for key in keys[:10]}, {b"1"})
        client.function_load("#!lua name=library\nredis.register_function('f', function() return 1 end)")
        client.function_delete("library")

        first, second = (self.connect(port) for port in self.gateways)
        first.send(encode("BLPOP", "list", 0))
        self.assertEqual(second.ask("RPUSH", "list", "x"), b":1\r\n")
        self.assertEqual(first.reply(), encode("list", "x"))
        first.ask("SSUBSCRIBE", "channel")
        second.ask("SPUBLISH", "channel", "x")
        self.assertEqual(first.reply(), encode("smessage", "channel", "x"))

    def lasting_client(self):
        """Returns a client with the settings that the manual gives for redis-py 4.3.4."""
        nodes = [redis.cluster.ClusterNode("127.0.0.1", port,
                                           redis_connection=redis.Redis("127.0.0.1", port, decode_responses=True))
                 for port in self.gateways]
        client = redis.RedisCluster(startup_nodes=nodes, dynamic_startup_nodes=False)
        self.addCleanup(client.close)
        return client

    def test_clients_continue(self):
        client = self.lasting_client()
        keys = {b"key-%d" % i for i in range(8)}
        for key in keys:
            client.set(key, 1)

        def use_keys(gateways):
            self.assertEqual([client.get(key) for key in keys], [b"1"] * len(keys))
            self.assertEqual(len(client.get_primaries()), gateways)

        def list_keys():
            self.assertEqual(sorted(client.scan_iter(match="key-*", count=1000)), sorted(keys))
            self.assertEqual(sorted(client.keys("key-*", target_nodes=client.PRIMARIES)), sorted(keys))

        self.start_writers("cluster")
        for sig in (signal.SIGKILL, signal.SIGTERM) * ROUNDS:
            ended = self.master()
            self.assertEqual(self.gateways[ended].stop(sig), 0 if sig == signal.SIGTERM else -sig)
            use_keys(gateways=1)
            self.wait_for_writes()
            self.start_again(ended)
            list_keys()  # The client knows only the gateway that has stayed.
            use_keys(gateways=2)
            list_keys()
        self.check_writes()


class Embedded(cluster_case.Case):
    def setUp(self):
        self.scratch = self.enter(redis_server.scratch())

    def start(self, *flags):
        gateway = redis_server.Nokv(os.path.join(cluster_case.PROGRAMS, "nokv-redis"),
                                    redis_server.workdir(self.scratch), *flags)
        self.addCleanup(gateway.kill)
        return gateway.port

    def test_it_names_itself(self):
        port = self.start("--sentinel-name", "cache", "--cluster-mode")
        through_sentinel = redis.Sentinel([("127.0.0.1", port)]).master_for("cache")
        self.assertTrue(through_sentinel.set("key", "value"))
        self.assertEqual(redis.RedisCluster(host="127.0.0.1", port=port).get("key"), b"value")
        self.assertEqual(ask(port, *MASTER), b"*-1\r\n")

    def test_sentinel_needs_the_password(self):
        port = self.start("--requirepass", "secret")
        self.assertEqual(ask(port, *MASTER), b"-NOAUTH Authentication required.\r\n")
        sentinel = redis.Sentinel([("127.0.0.1", port)], sentinel_kwargs={"password": "secret"}, password="secret")
        self.assertTrue(sentinel.master_for("nokv").set("key", "value"))

    def test_bad_flags_are_refused(self):
        for flag, value in (("--advertise-addr", "0.0.0.0:6380"), ("--advertise-addr", "host"),
                            ("--sentinel-name", "two words")):
            self.refused(["nokv-redis", "--workdir", redis_server.workdir(self.scratch), flag, value],
                         flag, codes=(cluster_case.USAGE,))
        self.assertEqual(os.listdir(self.scratch), [])


if __name__ == "__main__":
    cluster_case.main(__doc__)
