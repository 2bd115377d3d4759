"""Real clients use the Redis port over TLS, and `nokv import` copies a Redis that has TLS.

usage: run redis_tls_test FOLDER_OF_PROGRAMS [unittest's arguments]
"""

import ctypes
import fcntl
import os
import resource
import shutil
import socket
import ssl
import struct
import subprocess

from harness import cluster_case, follow_case, npm_packages, port_forward, redis_server
from harness.daemons import free_port, listens
from harness.follow_case import PATIENCE, read, wait_until
from harness.redis_server import bulk, encode
from harness.secured_cluster import Authority, Caller, SecuredCluster, SecuredDatabase

import redis  # follow_case skips the test without this module.

OK = b"+OK\r\n"
SIOCSIFADDR = 0x8916


def settings_of(caller):
    """The arguments of redis-py's clients."""
    return {"ssl": True, "ssl_ca_certs": caller.ca, "ssl_certfile": caller.cert,
            "ssl_keyfile": caller.key, "ssl_check_hostname": True, "username": caller.user,
            "password": caller.password, "socket_timeout": PATIENCE}


def redis_cli(caller, port, *words):
    flags = {"--cacert": caller.ca, "--cert": caller.cert, "--key": caller.key, "--user": caller.user}
    return subprocess.run(
        ["redis-cli", "-p", str(port), *(["--tls"] if caller.ca else []),
         *(word for flag, value in flags.items() if value for word in (flag, value)), *words],
        env={**os.environ, **({"REDISCLI_AUTH": caller.password} if caller.password else {})},
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=PATIENCE, check=False)


class Case(cluster_case.Case):
    def need(self, program):
        if shutil.which(program) is None:
            self.skipTest(f"there is no {program}")

    def connect(self, caller, port):
        client = caller.redis(port)
        client.socket.settimeout(PATIENCE)
        self.addCleanup(client.close)
        return client


class Embedded(Case):
    def setUp(self):
        super().setUp()
        self.db = self.enter(SecuredDatabase(cluster_case.PROGRAMS, self.scratch))
        self.port = self.db.port

    def start_with_users(self):
        """Returns alice with her password, and with her certificate."""
        alice = self.db.add_user("alice", ("readwrite", "alice/"))
        self.db.enable_checking()
        self.db.start()
        return alice, self.db.authority.client("alice")

    def wait_for_log(self, words):
        wait_until(lambda: f"{words} in {read(self.db.gateway.log)}",
                   lambda: words in read(self.db.gateway.log))

    def test_redis_cli_and_redis_py_sign_in(self):
        self.need("redis-cli")
        for caller in self.start_with_users():
            self.assertEqual(redis_cli(caller, self.port, "SET", "alice/1", "a").stdout, "OK\n")
            self.assertIn("NOPERM", redis_cli(caller, self.port, "GET", "bob/1").stdout)
            with redis.Redis("localhost", self.port, **settings_of(caller)) as client:
                self.assertEqual(client.get("alice/1"), b"a")
                self.assertRaises(redis.exceptions.NoPermissionError, client.get, "bob/1")
        self.assertIn("NOAUTH", redis_cli(self.db.anonymous, self.port, "GET", "alice/1").stdout)
        self.assertIn("requires TLS", redis_cli(Caller(), self.port, "GET", "alice/1").stdout)
        self.assertEqual(redis_cli(self.db.admin, self.port, "CONFIG", "GET", "tls-port").stdout,
                         f"tls-port\n{self.port}\n")

    def test_ioredis_signs_in(self):
        modules = os.path.join(os.path.dirname(cluster_case.PROGRAMS), "npm")
        if reason := npm_packages.install(modules):
            self.skipTest(reason)
        alice, holder = self.start_with_users()
        result = subprocess.run(
            ["node", "ioredis_tls.js"], cwd=npm_packages.APPLICATIONS, text=True, check=False,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=PATIENCE,
            env={**os.environ, "NODE_PATH": os.path.join(modules, "node_modules"),
                 "PORT": str(self.port), "CA": alice.ca, "CERT": holder.cert, "KEY": holder.key,
                 "PASSWORD": alice.password})
        self.assertEqual(result.returncode, 0, result.stdout)

    def test_only_administrators_see_keys_in_the_variables(self):
        alice, _ = self.start_with_users()
        port = self.db.metrics_port
        self.assertEqual(self.db.anonymous.page(port, "/debug/vars")[0], 401)
        self.assertIn("HotKeys", self.db.admin.page(port, "/debug/vars")[1])
        status, text = alice.page(port, "/debug/vars")
        self.assertEqual((status, "HotKeys" in text), (200, False))
        self.assertEqual(alice.metric(port, "nokv_checks_users"), 1)

    def test_the_password_comes_from_a_file(self):
        path = os.path.join(self.scratch, "password")
        with open(path, "wb") as file:
            file.write(b"open sesame\r\n")
        self.db.gateway.command += ["--requirepass-file", path]
        self.db.start()
        client = self.connect(self.db.anonymous, self.port)
        self.assertIn(b"NOAUTH", client.ask("GET", "k"))
        self.assertEqual(client.ask("AUTH", "open sesame"), OK)
        self.refused(["nokv-redis", "--requirepass-file", path, "--requirepass", "x"],
                     "two passwords", codes=(cluster_case.USAGE,))

    def test_long_pipelines_large_values_and_sync(self):
        self.need("redis-cli")
        self.db.start()
        client = self.connect(self.db.anonymous, self.port)
        # The client sends 100 MB before it reads the first reply.
        words = [b"%010d" % i * 1000 for i in range(10_000)]
        client.send(b"".join(encode("ECHO", word) for word in words))
        self.assertTrue(all(client.reply() == bulk(word) for word in words))
        value = os.urandom(100_000_000)
        self.assertEqual(client.ask("SET", "large", value), OK)
        self.assertTrue(client.ask("GET", "large") == bulk(value))
        path = os.path.join(self.scratch, "copy.rdb")
        result = redis_cli(self.db.anonymous, self.port, "--rdb", path)
        self.assertEqual(result.returncode, 0, result.stdout)
        with open(path, "rb") as file:
            self.assertTrue(value in file.read())

    def test_monitor_shows_commands_until_the_gateway_stops(self):
        self.db.start()
        monitor, client = (self.connect(self.db.anonymous, self.port) for _ in range(2))
        self.assertEqual(monitor.ask("MONITOR"), OK)
        self.assertEqual(client.ask("SET", "k", "v"), OK)
        self.assertIn(b'"SET" "k" "v"', monitor.reply())
        monitor.socket.suppress_ragged_eofs = False
        self.assertEqual(self.db.gateway.stop(), 0)
        self.assertEqual(monitor.rest(), b"")

    def test_new_connections_get_a_new_certificate(self):
        self.db.start()
        old = self.connect(self.db.anonymous, self.port)
        successor = self.db.authority.node("successor", "--host", "renewed.example")
        os.replace(successor.cert, self.db.node.cert)
        os.replace(successor.key, self.db.node.key)

        def is_renewed():
            with self.db.anonymous.redis(self.port).socket as connection:
                return ("DNS", "renewed.example") in connection.getpeercert()["subjectAltName"]
        wait_until("the certificate is new", is_renewed)
        self.assertEqual(old.ask("PING"), b"+PONG\r\n")

    def test_wrong_certificates_get_no_data_and_are_logged(self):
        self.need("openssl")
        self.db.start()
        other = Authority(cluster_case.PROGRAMS, os.path.join(self.scratch, "other"))
        with self.assertRaisesRegex(ssl.SSLError, "UNKNOWN_CA"):
            self.connect(other.client("eve").but(ca=self.db.node.ca), self.port).ask("PING")
        self.wait_for_log("the client's certificate")
        holder, folder = self.db.authority.client("late"), self.db.authority.folder
        expired = holder.but(cert=os.path.join(folder, "expired.pem"))
        request = subprocess.check_output(["openssl", "req", "-new", "-key", holder.key,
                                           "-subj", "/CN=late"])
        subprocess.run(["openssl", "x509", "-req", "-CA", holder.ca, "-CAkey",
                        os.path.join(folder, "ca-key.pem"), "-days", "0", "-out", expired.cert],
                       input=request, capture_output=True, check=True)
        with self.assertRaisesRegex(ssl.SSLError, "CERTIFICATE_EXPIRED"):
            wait_until("it expires", lambda: not self.connect(expired, self.port).ask("PING"))
        self.wait_for_log("expired")
        with socket.create_connection(("127.0.0.1", self.port)) as plain:
            self.assertRaises(ssl.SSLCertVerificationError, other.anonymous.context().wrap_socket,
                              plain, server_hostname="127.0.0.1")
        wait_until("three refusals are counted",
                   lambda: self.db.node.metric(self.db.metrics_port, "nokv_refusals_total") == 3)

    def resident_bytes(self):
        pages = read(f"/proc/{self.db.gateway.process.pid}/statm").split()[1]
        return int(pages) * resource.getpagesize()

    def test_unfinished_handshakes_keep_nobody_out(self):
        files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if files_max < 4096:
            self.skipTest("this process may open too few files")
        resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
        self.db.gateway.command += ["--maxclients", "50"]
        self.db.start()
        served = self.connect(self.db.anonymous, self.port)
        outgoing = ssl.MemoryBIO()
        handshake = self.db.anonymous.context().wrap_bio(ssl.MemoryBIO(), outgoing,
                                                         server_hostname="127.0.0.1")
        self.assertRaises(ssl.SSLWantReadError, handshake.do_handshake)
        hello = outgoing.read()
        before = self.resident_bytes()
        for i in range(3000):
            unfinished = self.enter(socket.create_connection(("127.0.0.1", self.port)))
            unfinished.sendall((b"", hello[:20], hello)[i % 3])
            if i % 100 == 99:
                self.assertEqual(served.ask("INCR", "n"), b":%d\r\n" % (i // 100 + 1))
                self.assertEqual(self.connect(self.db.anonymous, self.port).ask("QUIT"), OK)
        grown = self.resident_bytes() - before
        print(f"(memory grew by {grown >> 20} MiB) ", end="", flush=True)
        self.assertLess(grown, 100 << 20)
        self.wait_for_log("TLS handshake")


class OtherMachines(Case):
    """The gateway listens on all addresses of a network that only this test is in."""

    OUTSIDE = "192.0.2.1"

    def setUp(self):
        super().setUp()
        libc = ctypes.CDLL(None)
        home = self.enter(open("/proc/thread-self/ns/net", "rb"))
        if libc.unshare(port_forward.CLONE_NEWNET) != 0:
            self.skipTest("this process may not have a network of its own")
        self.addCleanup(libc.setns, home.fileno(), port_forward.CLONE_NEWNET)
        with socket.socket() as control:
            fcntl.ioctl(control, port_forward.SIOCSIFFLAGS,
                        struct.pack("16sH22x", b"lo", port_forward.IFF_UP))
            fcntl.ioctl(control, SIOCSIFADDR, struct.pack("16sH2x4s16x", b"lo:1", socket.AF_INET,
                                                          socket.inet_aton(self.OUTSIDE)))
        self.db = self.enter(SecuredDatabase(cluster_case.PROGRAMS, self.scratch))
        command = self.db.gateway.command
        host = "[::]" if os.path.exists("/proc/net/if_inet6") else "0.0.0.0"
        command[command.index("--addr") + 1] = f"{host}:{self.db.port}"
        self.db.start()

    def outsider(self, caller=None):
        plain = socket.create_connection(("127.0.0.1", self.db.port), PATIENCE, (self.OUTSIDE, 0))
        context = (caller or self.db.anonymous).context()
        return self.enter(context.wrap_socket(plain, server_hostname="127.0.0.1"))

    @staticmethod
    def ask(connection, *words):
        """Returns a short reply, or no bytes if the connection has ended."""
        try:
            connection.sendall(encode(*words))
            return connection.recv(1000)
        except (ConnectionError, ssl.SSLError):
            return b""

    def test_they_are_served_only_while_a_password_protects_the_port(self):
        self.assertRegex(self.outsider().recv(1000), b"^-DENIED .*nokv auth enable")
        self.assertEqual(self.ask(self.outsider(self.db.node), "PING"), b"+PONG\r\n")
        local = self.connect(self.db.anonymous, self.db.port)
        self.assertEqual(local.ask("ACL", "SETUSER", "default", ">secret"), OK)
        waiting = self.outsider()
        self.assertIn(b"NOAUTH", self.ask(waiting, "GET", "k"))
        self.assertEqual(self.ask(self.outsider(), "AUTH", "secret"), OK)
        self.assertEqual(local.ask("ACL", "SETUSER", "default", "nopass"), OK)
        self.assertEqual(self.ask(waiting, "GET", "k"), b"")
        self.assertIn(b"-DENIED", self.outsider().recv(1000))

    def test_a_gateway_that_waits_for_pd_does_not_ask_for_a_password(self):
        gateway = self.db.gateway
        gateway.kill()
        gateway.command[1:3] = "--pd-addr", f"127.0.0.1:{free_port()}"
        gateway.start()
        wait_until("the gateway listens", lambda: listens(self.db.port))
        self.assertRegex(self.outsider().recv(1000), b"^-DENIED .*try again later")
        wait_until("the log has the reason", lambda: "until the users have been read" in gateway.end_of_log())


class Cluster(Case):
    def test_gateways_share_messages_and_users_and_name_each_other(self):
        cluster = self.enter(SecuredCluster(cluster_case.PROGRAMS, os.path.join(self.scratch, "c"),
                                            stores=1))
        cluster.gateway.command.append("--cluster-mode")
        cluster.start()
        ports = [cluster.port, cluster.add_gateway("--cluster-mode")]
        alice = cluster.add_user("alice", ("readwrite", "alice/"))
        cluster.enable_checking()
        admin = cluster.admin
        wait_until("the second gateway checks",
                   lambda: b"NOAUTH" in self.connect(cluster.anonymous, ports[1]).ask("GET", "k"))

        subscriber, sender = (self.connect(admin, port) for port in ports)
        subscriber.ask("SUBSCRIBE", "news")
        wait_until("a message gets through", lambda: sender.ask("PUBLISH", "news", "x") == b":1\r\n")
        self.assertEqual(subscriber.reply(), encode("message", "news", "x"))

        wait_until("both have slots", lambda: sender.ask("CLUSTER", "SHARDS").count(b"tls-port") == 2)
        with redis.RedisCluster("127.0.0.1", ports[0], **settings_of(alice)) as client:
            for i in range(20):
                client.set(f"alice/{i}", i)
            self.assertEqual([int(client.get(f"alice/{i}")) for i in range(20)], list(range(20)))
        sentinel = redis.Sentinel([("127.0.0.1", port) for port in ports],
                                  sentinel_kwargs=settings_of(alice), **settings_of(alice))
        self.assertEqual(sentinel.master_for("nokv").get("alice/7"), b"7")

        self.refused(["nokv-redis", "--config", cluster.config,
                      *cluster.authority.client("alice").flags()], "not a node's")


class Import(follow_case.Case):
    def setUp(self):
        super().setUp()
        if not redis_server.RealRedis.available():
            self.skipTest("there is no redis-server 7.0")
        self.authority = Authority(cluster_case.PROGRAMS, self.new_folder())
        node, self.tls_port = self.authority.node(), free_port()
        self.start_source("redis-server", "--tls-port", str(self.tls_port), "--tls-ca-cert-file",
                          node.ca, "--tls-cert-file", node.cert, "--tls-key-file", node.key)
        holder = self.authority.client("copier")
        self.trust = ["--from-tls-ca", node.ca]
        self.holder = ["--from-tls-cert", holder.cert, "--from-tls-key", holder.key]

    def command(self, *flags, login="", scheme="rediss"):
        return [os.path.join(cluster_case.PROGRAMS, "nokv"), "import", "--from",
                f"{scheme}://{login}127.0.0.1:{self.tls_port}", "--workdir", self.workdir, *flags]

    def test_a_source_is_copied_and_followed(self):
        self.client.execute_command("ACL", "SETUSER", "copier", "on", ">secret", "+info",
                                    "+replconf", "+psync")
        self.client.set("large", os.urandom(5 << 20))
        running = follow_case.Import(self.command(*self.trust, *self.holder, login="copier:secret@"),
                                     self.new_folder())
        self.addCleanup(running.kill)
        running.wait_for("caught_up")
        self.client.client_kill_filter(_type="slave")
        self.client.set("later", os.urandom(1 << 20))
        wait_until("it is back", lambda: self.client.info("stats")["sync_partial_ok"] == 1)
        running.finish()
        self.assert_equals_source()

    def test_errors_name_the_cause(self):
        self.refused(self.command(*self.holder), "the server's certificate", "--from-tls-ca")
        self.refused(self.command(*self.trust), "certificate", "--from-tls-cert")
        self.refused(self.command(*self.trust, scheme="redis"), "rediss://",
                     codes=(cluster_case.USAGE,))
        self.refused(self.command(scheme="redis"), "rediss://")
        self.assertFalse(os.path.exists(self.workdir))


if __name__ == "__main__":
    cluster_case.main(__doc__)
