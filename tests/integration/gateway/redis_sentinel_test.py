"""The port of --sentinel-addr answers as Redis Sentinel does, and reaches no data.

Usage: run redis_sentinel_test PROGRAMS [unittest arguments]
"""

import os
import pathlib
import subprocess

from harness import cluster_case, npm_packages, redis_server, secured_cluster
from harness.cluster_processes import PATIENCE_SECONDS, ask
from harness.daemons import Daemon, free_port, free_ports
from redis_acl_rules import commands_of, decode, fields

OK = b"+OK\r\n"
SAME_REPLIES = """PING; ROLE; GET k; SELECT 1; MULTI; ECHO a; EVAL return 0; CONFIG GET dir; MONITOR; SYNC; RESET
PUBSUB CHANNELS; SSUBSCRIBE a; PUBLISH a b; AUTH x; AUTH default x; AUTH a b; ACL WHOAMI; CLIENT SETNAME a
CLIENT GETNAME; COMMAND INFO get; INFO keyspace sentinel; SENTINEL; SENTINEL nothing; SENTINEL MASTER other
SENTINEL get-master-addr-by-name nokv; SENTINEL get-master-addr-by-name other; SENTINEL REPLICAS nokv
SENTINEL SENTINELS nokv; SENTINEL CKQUORUM nokv; SENTINEL FAILOVER nokv; SENTINEL PENDING-SCRIPTS; SENTINEL RESET n*
SENTINEL FLUSHCONFIG; SENTINEL is-master-down-by-addr 127.0.0.1 1 0 *; SUBSCRIBE a; PING; UNSUBSCRIBE"""


def connect(test, port, caller=secured_cluster.Caller()):
    client = caller.redis(port)
    client.socket.settimeout(PATIENCE_SECONDS)
    test.addCleanup(client.close)
    return client


class Embedded(cluster_case.BaseCase):
    def setUp(self):
        self.scratch = pathlib.Path(self.enter(redis_server.scratch()))
        self.port = free_port()

    def start(self, *flags):
        gateway = redis_server.Nokv(os.path.join(cluster_case.PROGRAMS, "nokv-redis"), self.scratch / "db",
                                    "--sentinel-addr", f"127.0.0.1:{self.port}", *flags)
        self.addCleanup(gateway.kill)
        return gateway.port

    def test_replies_are_those_of_redis_sentinel(self):
        if not redis_server.RealRedis.available():
            self.skipTest("no redis-server 7.0 on this machine")
        port, config = free_port(), self.scratch / "sentinel.conf"
        config.write_text(f"bind 127.0.0.1\nport {port}\nsentinel monitor nokv 127.0.0.1 {self.start()} 1\n")
        real = Daemon("sentinel", ["redis-server", str(config), "--sentinel"], self.scratch / "sentinel.log")
        real.start()
        self.addCleanup(real.kill)
        self.wait_for("Sentinel serves", lambda: ask(port, "PING"))
        ours, theirs = connect(self, self.port), connect(self, port)
        for words in ["HELLO"], ["SENTINEL", "MASTER", "nokv"]:
            self.assertEqual(decode(ours.ask(*words))[::2], decode(theirs.ask(*words))[::2])
        self.assertEqual(commands_of(ours).keys() - commands_of(theirs).keys(), {"client|setinfo", "quit"})
        for protocol in 2, 3:
            for client in ours, theirs:
                self.assertIn(b"mode\r\n$8\r\nsentinel", client.ask("HELLO", protocol))
                self.assertIn(b"redis_mode:sentinel", client.ask("INFO"))
            for line in SAME_REPLIES.replace("\n", ";").split(";"):
                self.assertEqual(ours.ask(*line.split()), theirs.ask(*line.split()), line)

    def test_a_mistaken_port_is_named(self):
        def error_of(program, *flags):
            result = subprocess.run(
                [os.path.join(cluster_case.PROGRAMS, program), *flags, "--workdir", self.scratch / program],
                capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
            self.assertNotEqual(result.returncode, 0)
            return result.stderr

        address = f"127.0.0.1:{self.port}"
        self.assertIn(f"uses port {self.port} already; give --sentinel-addr another one",
                      error_of("nokv-redis", "--addr", address, "--sentinel-addr", address))
        self.start()
        self.assertIn("is a sentinel", error_of("nokv", "import", "--from", f"redis://{address}"))

    def test_its_password_and_the_users_get_in_over_tls_and_see_nothing_of_the_data(self):
        authority = secured_cluster.Authority(cluster_case.PROGRAMS, str(self.scratch / "certs"))
        (self.scratch / "password").write_text("own\n")
        port = self.start(*authority.node().flags(), "--sentinel-pass-file", self.scratch / "password")
        data = connect(self, port, authority.anonymous)
        self.assertEqual(data.ask(*"ACL SETUSER shop on >pw ~shop:* +@all -@dangerous".split()), OK)
        self.assertIn(b"requires TLS", connect(self, self.port).ask("PING"))
        own = connect(self, self.port, authority.anonymous)
        self.assertIn(b"-WRONGPASS", own.ask("AUTH", "any"))
        self.assertIn(b"-NOAUTH", own.ask("SENTINEL", "MASTERS"))
        self.assertEqual(own.ask("AUTH", "own"), OK)
        self.assertEqual(own.ask("CLIENT", "LIST").count(b"laddr="), 1)
        self.assertIn(b"unknown subcommand", own.ask("ACL", "LIST"))
        self.assertIn(b"-ERR", data.ask("CLIENT", "TRACKING", "on", "REDIRECT", decode(own.ask("CLIENT", "ID"))))
        users = [connect(self, self.port, caller)
                 for caller in (authority.anonymous.but(user="shop", password="pw"), authority.client("shop"))]
        for user in users:
            self.assertEqual(fields(decode(user.ask("SENTINEL", "MASTER", "nokv")))["port"], str(port))
            self.assertIn(b"-NOPERM", user.ask("SENTINEL", "FAILOVER", "nokv"))
            self.assertEqual(decode(user.ask("PSUBSCRIBE", "*")), ["psubscribe", "*", 1])
        self.assertEqual(data.ask("PUBLISH", "+switch-master", "private"), b":0\r\n")
        data.ask("ACL", "DELUSER", "shop")
        self.assertEqual([user.rest() for user in users], [b"", b""])
        self.assertEqual(data.ask("CLIENT", "PAUSE", 3_600_000), OK)
        self.assertEqual(own.ask("PING"), b"+PONG\r\n")
        self.assertIn(b"at most 100", [own.ask("SUBSCRIBE", number) for number in range(101)][-1])


class Cluster(cluster_case.Case):
    poll_seconds = 0.05
    with_password = secured_cluster.Caller(user="default", password="secret")

    def add_gateway(self, *flags):
        """Returns the daemon, its data port and its sentinel port."""
        port, sentinel = free_ports(2)
        gateway, _ = self.cluster.new_gateway(
            f"gateway-{port}", "--timeout", "30s", "--requirepass", "secret", "--sentinel-name", "main",
            "--sentinel-addr", f"127.0.0.1:{sentinel}", *flags, port=port)
        self.addCleanup(gateway.kill)
        gateway.start()
        self.wait_for("the sentinel serves", lambda: ask(sentinel, "PING"))
        return gateway, port, sentinel

    def wait_for_listed(self, sentinel, role, is_wanted):
        """Returns the (host, port) of each instance with the role."""
        listed = []

        def look():
            reply = ask(sentinel, "SENTINEL", role, "main") or b"*0\r\n"
            listed[:] = [(one["ip"], int(one["port"])) for one in map(fields, decode(reply))]
            return is_wanted(listed)
        self.wait_for(f"the sentinel lists the {role}", look)
        return listed

    def expect_event(self, subscriber, channel, part):
        while (event := decode(subscriber.reply()))[2] != channel or part not in event[3]:
            pass

    def read_with_ioredis(self, sentinel):
        modules = os.path.join(os.path.dirname(cluster_case.PROGRAMS), "npm")
        if reason := npm_packages.install(modules):
            self.skipTest(reason)
        return subprocess.check_output(
            ["node", "ioredis_replica.js", str(sentinel), "secret"], cwd=npm_packages.APPLICATIONS,
            env={**os.environ, "NODE_PATH": f"{modules}/node_modules"}, timeout=PATIENCE_SECONDS)

    def test_the_other_gateways_are_replicas_and_sentinels(self):
        _, first, sentinel = self.add_gateway()
        events = connect(self, sentinel)
        self.assertEqual(decode(events.ask("PSUBSCRIBE", "*"))[2], 1)  # PD has not started yet.
        self.cluster.start()
        gateway, second, other = self.add_gateway()
        self.expect_event(events, "+sentinel", f" 127.0.0.1 {other} @ main ")
        for port in first, second:
            self.wait_for("the gateway knows the users", lambda: b"WRONGPASS" in (ask(port, "AUTH", "x") or b""))
            data = connect(self, port, self.with_password)
            self.wait_for("the gateway writes", lambda: data.ask("SET", "k", "v") == OK)
            self.assertEqual(decode(data.ask("ROLE")), ["master", 0, []])
            self.assertEqual(decode(data.ask("SENTINEL", "REPLICAS", "main")), [])
        self.assertEqual([ask(sentinel, "AUTH", *words)[:3] for words in (["secret"], ["x"], ["default", "x"])],
                         [b"+OK", b"-WR", b"+OK"])
        (_, replica), = self.wait_for_listed(sentinel, "replicas", bool)
        self.assertIn(b"-NOAUTH", connect(self, replica).ask("GET", "k"))
        self.assertEqual(decode(connect(self, replica, self.with_password).ask("ROLE"))[0], "slave")
        with self.subTest("ioredis"):
            self.assertEqual(self.read_with_ioredis(sentinel), b"v\n")

        self.wait_for("a failover", lambda: ask(sentinel, "SENTINEL", "FAILOVER", "main") == OK)
        self.expect_event(events, "+switch-master", f" {second}")
        gateway.kill()
        self.expect_event(events, "+sdown", f" {other} @")

        self.add_gateway("--advertise-addr", "data.invalid:1", "--advertise-sentinel-addr", "sentinel.invalid:2",
                         "--replica-port", "0", "--advertise-replica-port", "3")
        self.wait_for_listed(sentinel, "sentinels", lambda listed: listed == [("sentinel.invalid", 2)])

        def is_replica(listed):  # On a busy machine, the new gateway can become the master.
            if listed and listed != [("data.invalid", 3)]:
                ask(sentinel, "SENTINEL", "FAILOVER", "main")
            return listed == [("data.invalid", 3)]
        self.wait_for_listed(sentinel, "replicas", is_replica)


if __name__ == "__main__":
    cluster_case.main(__doc__)
