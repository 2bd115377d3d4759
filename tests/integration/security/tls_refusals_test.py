"""Wrong certificates and passwords at the command line and the HTTP ports of real processes. Each
must give a message that names the cause, and no data.

The cluster's certificates come from openssl: a chain with RSA keys, saved as on Windows.

usage: run tls_refusals_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import os
import pty
import shutil
import socket
import ssl
import subprocess
import termios
import threading
import unittest

from harness import cluster_case, cluster_processes as processes, grpc_client, redis_server
from harness.cluster_processes import PATIENCE_SECONDS
from harness.daemons import Daemon, free_port
from harness.secured_cluster import Authority, Caller, SecuredCluster, output_of, read_bytes, run_nokv

KEY, VALUE, BORDER = "alice/hidden-key", "hidden-value", "hidden-border"
WRONG_PASSWORDS = 20_000 if os.environ.get("NOKV_TEST_SCALE") == "long" else 400
PATIENT = ["--timeout", "30s"]
# The cluster that most tests share, and its callers. setUpModule() sets them.
scratch = chain = cluster = alice = None
cleanups = contextlib.ExitStack()


class OpenSslChain:
    """A root and an intermediate authority with RSA keys."""

    def __init__(self, folder):
        self.folder = folder
        os.makedirs(folder)
        for key in ("root", "middle", "leaf"):
            self.openssl("genrsa", "-out", key + ".key", "2048")
        self.openssl("req", "-x509", "-key", "root.key", "-subj", "/CN=Root", "-out", "root.pem")
        self.sign("middle", "middle", "root", "/CN=Middle", "basicConstraints=critical,CA:true", 30)
        self.ca = self.save_as_on_windows("ca.pem", "root.pem")
        self.key = self.save_as_on_windows("key.pem", "leaf.key")

    def openssl(self, *words):
        subprocess.run(["openssl", *words], cwd=self.folder, capture_output=True, check=True)

    def sign(self, name, key, signer, subject, extension, days):
        self.openssl("req", "-new", "-key", key + ".key", "-subj", subject, "-addext", extension,
                     "-out", "request")
        self.openssl("x509", "-req", "-in", "request", "-copy_extensions", "copy", "-days", str(days),
                     "-CA", signer + ".pem", "-CAkey", signer + ".key", "-out", name + ".pem")

    def save_as_on_windows(self, name, *parts):
        text = b"".join(read_bytes(os.path.join(self.folder, part)) for part in parts)
        with open(os.path.join(self.folder, name), "wb") as file:
            file.write(b"\xef\xbb\xbf" + text.replace(b"\n", b"\r\n"))
        return file.name

    def issue(self, name, common_name, host="IP:127.0.0.1", days=10):
        self.sign(name, "leaf", "middle", f"/CN={common_name}", f"subjectAltName={host}", days)
        return Caller(self.ca, self.save_as_on_windows(name + "-chain.pem", name + ".pem", "middle.pem"),
                      self.key)


def setUpModule():
    global scratch, chain, cluster, alice  # pylint: disable=global-statement
    if not shutil.which("openssl"):
        raise unittest.SkipTest("there is no openssl")
    unittest.addModuleCleanup(cleanups.close)
    scratch = cleanups.enter_context(redis_server.scratch())
    chain = OpenSslChain(os.path.join(scratch, "chain"))
    cluster = cleanups.enter_context(SecuredCluster(
        cluster_case.PROGRAMS, os.path.join(scratch, "cluster"), borders=[BORDER],
        node=chain.issue("node", "nokv-node")))
    cluster.start()
    alice = cluster.add_user("alice", ("readwrite", "alice/"))
    cluster.enable_checking()
    output_of(cluster.run(alice, "kv", "put", KEY, VALUE, *PATIENT))


def nokv(caller, *words, **options):
    return run_nokv(cluster_case.PROGRAMS, *words, *caller.flags(),
                    **{"variables": caller.variables(), **options})


def saved(name, content):
    with open(os.path.join(scratch, name), "wb") as file:
        file.write(content)
    return file.name


def http_ports():
    return [cluster.metrics_of_pd, cluster.metrics_of_store[1], cluster.metrics_of_gateway]


@contextlib.contextmanager
def server_with(caller):
    """The address of a server that only makes TLS handshakes."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(caller.cert, caller.key)

    def serve():
        with contextlib.suppress(OSError):
            while True:
                with listener.accept()[0] as client, contextlib.suppress(OSError):
                    context.wrap_socket(client, server_side=True).close()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        yield f"127.0.0.1:{listener.getsockname()[1]}"
        listener.shutdown(socket.SHUT_RDWR)


@contextlib.contextmanager
def grpc_server_with(caller, headers):
    """The address of a gRPC server that has no methods. It adds each call's headers to the list."""
    import grpc

    class Recorder(grpc.GenericRpcHandler):
        def service(self, handler_call_details):
            headers.extend(map(tuple, handler_call_details.invocation_metadata))

    server = grpc.server(concurrent.futures.ThreadPoolExecutor(1), [Recorder()])
    pair = [read_bytes(path).decode("utf-8-sig").encode() for path in (caller.key, caller.cert)]
    port = server.add_secure_port("127.0.0.1:0", grpc.ssl_server_credentials([pair]))
    server.start()
    try:
        yield f"127.0.0.1:{port}"
    finally:
        server.stop(0).wait()


class Case(unittest.TestCase):
    def refused(self, result, *words, code=1):
        self.assertEqual((result.returncode, result.stdout), (code, ""), result.stderr)
        for word in words:
            self.assertIn(word, result.stderr)
        self.assertNotRegex(result.stderr, f"secret|{VALUE}")

    def refused_everywhere(self, caller, *words, grpc=None, http=None, host="127.0.0.1"):
        """Tries PD, the client library and an HTTP port."""
        pd = (grpc or cluster.pd_address).replace("127.0.0.1", host)
        for command in (["status", "--pd-addr", pd, *PATIENT],
                        ["kv", "get", KEY, "--pd-addr", pd, *PATIENT],
                        ["stats", "--expvar", f"{host}:{http or cluster.metrics_of_store[1]}"]):
            with self.subTest(command=command):
                self.refused(nokv(caller, *command), *words)


class Certificates(Case):
    def test_plain_text_on_a_tls_port(self):
        self.refused_everywhere(Caller(), "requires TLS", "--tls-ca")
        for port in http_ports():
            for path in ("/metrics", "/debug/vars", "/"):
                self.assertEqual(Caller().page(port, path),
                                 (403, "this port requires TLS; use https://\n"))
            self.assertEqual(Caller().page(port, "/healthz"), (200, "ok\n"))

    def test_tls_on_a_plain_port(self):
        with processes.PlainCluster(cluster_case.PROGRAMS, os.path.join(scratch, "plain")) as plain:
            plain.pd.start()
            plain.wait_for_pd_voters(1)
            self.refused_everywhere(alice, "does not speak TLS", grpc=plain.pd_address,
                                    http=plain.metrics_of_pd)

    def test_no_certificate_and_no_password(self):
        self.refused_everywhere(cluster.anonymous, "authenticate with", "--user", "--tls-cert")
        self.refused_everywhere(cluster.node.but(cert=scratch + "/absent.pem"), "does not exist")

    def test_another_authority(self):
        other = Authority(cluster_case.PROGRAMS, os.path.join(scratch, "other"))
        self.refused_everywhere(alice.but(ca=other.ca), "unknown CA")
        stranger = other.client("alice")
        both = saved("both.pem", read_bytes(other.ca) + read_bytes(chain.folder + "/root.pem"))
        self.refused_everywhere(stranger.but(ca=both), "refuses", "unknown CA")

    def test_an_expired_certificate(self):
        expired = chain.issue("expired", "alice", days=-1)
        self.refused_everywhere(expired, "has expired")
        with server_with(expired) as address:
            self.refused_everywhere(alice, "server's certificate", "has expired", grpc=address,
                                    http=address.split(":")[1])
        for port in http_ports():
            status, reason = expired.page(port, "/metrics")
            self.assertEqual((status, "certificate expired" in reason), (None, True), reason)
        self.assertIn("has expired", cluster.gateway.end_of_log())

    @unittest.skipIf(grpc_client.missing(), grpc_client.missing())
    def test_grpc_ports_refuse_an_expired_certificate(self):
        """`nokv` would not even load it."""
        import grpc

        def outcome(caller, address, method):
            key, cert, ca = (read_bytes(path).decode("utf-8-sig").encode()
                             for path in (caller.key, caller.cert, caller.ca))
            with grpc.secure_channel(address, grpc.ssl_channel_credentials(ca, key, cert),
                                     [("grpc.enable_http_proxy", 0)]) as channel:
                return channel.unary_unary(method).future(b"", PATIENCE_SECONDS).code()

        valid, expired = chain.issue("valid", "alice"), chain.issue("expired", "alice", days=-1)
        for place in [(cluster.pd_address, "/nokv.pd.v1.PdGroup/GetMembers"),
                      (cluster.store_address(1), "/nokv.txn.v1.Transactions/Begin")]:
            self.assertEqual(outcome(valid, *place), grpc.StatusCode.OK)
            self.assertEqual(outcome(expired, *place), grpc.StatusCode.UNAVAILABLE)

    @unittest.skipIf(grpc_client.missing(), grpc_client.missing())
    def test_only_a_verified_server_gets_the_password(self):
        other = Authority(cluster_case.PROGRAMS, os.path.join(scratch, "foreign"))
        chain.sign("user", "leaf", "middle", "/CN=localhost", "extendedKeyUsage=clientAuth", 10)
        user = cluster.node.but(cert=chain.save_as_on_windows("user-chain.pem", "user.pem", "middle.pem"))
        for server, host, cause in [
                (chain.issue("expired", "nokv-node", days=-1), "127.0.0.1", "has expired"),
                (chain.issue("misnamed", "nokv-node", "DNS:db.invalid"), "127.0.0.1", "for the host"),
                (other.node(), "127.0.0.1", "unknown CA"),
                (user, "localhost", "server's certificate"),
                (cluster.node, "127.0.0.1", None)]:
            headers = []
            with self.subTest(cause=cause), grpc_server_with(server, headers) as address:
                result = nokv(alice, "status", "--pd-addr", address.replace("127.0.0.1", host), *PATIENT)
                if cause:
                    self.refused(result, cause)
                    self.assertEqual(headers, [])
                else:
                    self.assertIn(("authorization", alice.authorization()), headers)

    def test_a_wrong_host_name(self):
        self.refused_everywhere(alice, "not valid for the host localhost", host="localhost")

    def test_a_store_with_a_wrong_host_name(self):
        with SecuredCluster(cluster_case.PROGRAMS, os.path.join(scratch, "misnamed"), stores=1,
                            node=cluster.node) as own:
            own.stores[1].command += chain.issue("misnamed", "nokv-node", "DNS:db.invalid").flags()
            own.pd.start()
            own.stores[1].start()
            own.wait_until("the status names it",
                           lambda: "fails the probe" in own.run(own.node, "status").stdout)
            self.refused(own.run(own.anonymous, "kv", "get", KEY, *PATIENT),
                         own.store_address(1), "not valid for the host 127.0.0.1")

    def test_a_key_that_does_not_match(self):
        self.refused_everywhere(cluster.node.but(key=chain.folder + "/root.key"), "does not match")

    def test_a_daemon_does_not_start_with_wrong_files(self):
        workdir = ["--workdir", os.path.join(scratch, "never")]
        for caller, cause in [(chain.issue("old", "nokv-node", days=-1), "has expired"),
                              (chain.issue("user", "alice"), "is not a node's"),
                              (cluster.node.but(key=chain.folder + "/root.key"), "does not match"),
                              (cluster.node.but(ca=None), "--tls-ca is missing"),
                              (cluster.anonymous, "--tls-cert is missing")]:
            for daemon in (["pd"], ["serve", "--pd-addr", cluster.pd_address]):
                with self.subTest(daemon=daemon, cause=cause):
                    result = nokv(caller, *daemon, *workdir,
                                  "--addr", f"127.0.0.1:{free_port()}")
                    self.assertNotEqual(result.returncode, 0)
                    self.assertIn(cause, result.stderr)
                    self.assertNotIn("--workdir", result.stderr)

    def test_a_certificate_signs_in_as_its_user(self):
        self.assertEqual(output_of(cluster.run(chain.issue("alice", "alice"), "kv", "get", KEY)),
                         VALUE + "\n")
        self.refused_everywhere(chain.issue("bob", "bob"), '"bob"', "add the user")

    def test_a_new_certificate_of_ten_days_causes_no_warning(self):
        status = json.loads(cluster.manage("status", "--json").stdout)
        self.assertEqual((status["security"]["tls_mode"], status["security"]["checks_users"]),
                         ("require", True))
        self.assertNotIn("replace the certificate", "\n".join(status["warnings"]))
        for daemon in cluster.daemons():
            self.assertNotIn(b"expires at", read_bytes(daemon.log))


class Passwords(Case):
    def get(self, *words, **options):
        return nokv(alice, "kv", "get", KEY, "--pd-addr", cluster.pd_address, *words, **options)

    def test_a_wrong_password(self):
        self.refused_everywhere(alice.but(password="wrong-secret"), "wrong password")
        self.refused_everywhere(alice.but(user="nobody"), "wrong password")
        for port in http_ports():
            self.assertEqual(alice.but(password="wrong-secret").page(port, "/metrics")[0], 401)
            self.assertGreater(alice.metric(port, "nokv_sign_in_failures_total"), 0)
        self.assertNotIn("secret", cluster.logs())
        self.assertNotIn(alice.authorization().split()[1], cluster.logs())

    def test_a_password_comes_from_a_file_a_variable_or_standard_input(self):
        file = saved("password", b"\xef\xbb\xbf" + alice.password.encode() + b"\r\n")
        for result in (self.get("--password-file", file, variables={"NOKV_PASSWORD": "other"}),
                       self.get(variables={"NOKV_PASSWORD_FILE": file, "NOKV_USER": "other"}),
                       self.get("--password-file", "-", variables={}, stdin=alice.password),
                       nokv(Caller(), "kv", "get", KEY, "--pd-addr", cluster.pd_address, variables={
                           "NOKV_TLS_CA": alice.ca, "NOKV_USER": "alice", **alice.variables()})):
            self.assertEqual(output_of(result), VALUE + "\n")
        self.assertIn(VALUE, output_of(cluster.run(alice, "txn", "--password-file", "-",
                                                   stdin=f"{alice.password}\nget {KEY}\n")))
        self.refused(self.get(variables={}), "--password-file", "NOKV_PASSWORD", code=2)

    def test_a_terminal_asks_once_and_shows_no_password(self):
        terminal, device = pty.openpty()
        self.addCleanup(os.close, terminal)
        self.addCleanup(os.close, device)
        command = [os.path.join(cluster_case.PROGRAMS, "nokv"), "backup", "create", "--config",
                   cluster.config, "--user", "admin", "--backups", os.path.join(scratch, "backups")]
        with subprocess.Popen(command, stdin=device, stdout=subprocess.DEVNULL, text=True,
                              stderr=subprocess.PIPE) as process:
            self.addCleanup(process.kill)
            prompt = 'Password of "admin": '
            self.assertEqual(process.stderr.read(len(prompt)), prompt)
            self.assertFalse(termios.tcgetattr(device)[3] & termios.ECHO)
            os.write(terminal, cluster.admin.password.encode() + b"\n")
            errors = process.communicate(timeout=PATIENCE_SECONDS)[1]
        self.assertEqual(process.returncode, 0, errors)
        self.assertTrue(termios.tcgetattr(device)[3] & termios.ECHO)

    def test_the_topology_supplies_the_authority_and_a_readable_certificate(self):
        listing = ["region", "list", *PATIENT, "--config"]
        self.assertIn(BORDER, output_of(nokv(Caller(), *listing, cluster.config)))
        topology = {**cluster.topology, "tls": {**cluster.topology["tls"], "key_file": "/absent"}}
        self.refused(nokv(Caller(), *listing, saved("far.json", json.dumps(topology).encode())),
                     "authenticate with")
        self.refused(nokv(alice.but(ca=None), "status", "--config", cluster.config),
                     'user "alice" may not')

    def test_every_command_for_a_cluster_signs_in(self):
        backups = ["--backups", os.path.join(scratch, "copies")]
        for command in (["status"], ["hot"], ["store", "list"], ["pd-member", "list"],
                        ["region", "balance"], ["region", "compare", "1"], ["mvcc", KEY],
                        ["backup", "create", *backups]):
            with self.subTest(command=command):
                self.refused(cluster.run(cluster.anonymous, *command), "authenticate with")
                self.assertNotIn("authenticate with", cluster.run(cluster.admin, *command).stderr)
        self.refused(cluster.run(alice, "region", "compare", "1"), "may not")
        rdb = saved("empty.rdb", b"REDIS0009\xff" + bytes(8))
        for command in (["backup", "restore", "1", *backups],
                        ["import", "--rdb", rdb, "--staging", os.path.join(scratch, "staging")]):
            with self.subTest(command=command):
                self.refused(cluster.run(cluster.anonymous, *command), "authenticate with")
                self.refused(cluster.run(cluster.admin, *command), "not empty")


class Pages(Case):
    def test_only_administrators_see_keys(self):
        ports = cluster.metrics_ports().values()
        with contextlib.closing(alice.redis(cluster.port)) as client:
            def shows_keys():
                client.send(redis_server.encode("GET", KEY) * 200)
                for _ in range(200):
                    client.reply()
                return any(b"hidden-key".hex() in cluster.admin.page(port, "/debug/vars")[1]
                           for port in ports)
            cluster.wait_until("a key is hot", shows_keys)
        for port, path, caller in itertools.product(
                ports, ["/metrics", "/debug/vars", "/healthz", "/readyz"], [alice, cluster.node]):
            status, text = caller.page(port, path)
            self.assertIn(status, (200, 503), text)
            self.assertNotRegex(text, f"hidden|{b'hidden'.hex()}")
        address = f"https://127.0.0.1:{cluster.metrics_of_store[1]}"
        output_of(nokv(cluster.admin, "hot", "--expvar", address))
        output_of(nokv(alice, "stats", "--expvar", address))
        self.refused(nokv(alice, "hot", "--expvar", address), "only administrators")

    @unittest.skipUnless(shutil.which("prometheus"), "there is no Prometheus")
    def test_prometheus_scrapes_as_a_user(self):
        port = free_port()
        job = {"job_name": "nokv", "scheme": "https", "scrape_interval": "1s",
               "tls_config": {"ca_file": chain.folder + "/root.pem"},
               "basic_auth": {"username": alice.user, "password": alice.password},
               "static_configs": [{"targets": [f"127.0.0.1:{own}" for own in http_ports()]}]}
        config = saved("prometheus.yml", json.dumps({"scrape_configs": [job]}).encode())
        prometheus = Daemon("prometheus", [
            "prometheus", f"--config.file={config}", f"--storage.tsdb.path={scratch}/prometheus",
            f"--web.listen-address=127.0.0.1:{port}"], scratch + "/prometheus.log")
        prometheus.start()
        self.addCleanup(prometheus.kill)

        def series(query):
            status, text = processes.page(port, "/api/v1/query?query=" + query)
            return len(json.loads(text)["data"]["result"]) if status == 200 else 0
        cluster.wait_until("Prometheus has scraped", lambda: series("nokv_checks_users==1") == 3)
        self.assertEqual(series("nokv_tls_certificate_expiry_timestamp_seconds"), 6)


def memory_bytes(port):
    return cluster.metric(port, "process_resident_memory_bytes")


class Floods(Case):
    def test_connections_that_never_finish_their_handshake(self):
        port = cluster.metrics_of_pd
        before = memory_bytes(port)
        with contextlib.ExitStack() as sockets:
            for number in range(1000):
                stalled = sockets.enter_context(socket.create_connection(("127.0.0.1", port)))
                stalled.sendall(b"\x16\x03\x01\x3f\x00\x01\x00\x3e\x00")
                if number % 100 == 99:
                    self.assertEqual(alice.page(port, "/metrics")[0], 200)
            self.assertLess(memory_bytes(port) - before, 32 << 20)

    @unittest.skipIf(grpc_client.missing(), grpc_client.missing())
    def test_a_stream_of_wrong_passwords(self):
        import grpc
        newcomer = cluster.add_user("newcomer", ("readwrite", "new/"))
        cluster.wait_for_users()
        ports = [cluster.metrics_of_pd, cluster.metrics_of_store[1]]
        before = [memory_bytes(port) for port in ports]
        outcomes, numbers, is_over = collections.Counter(), itertools.count(), threading.Event()

        def guesses():
            while not is_over.is_set():
                yield alice.but(password=f"secret-{next(numbers)}")

        def by_grpc(address, method):
            with cluster.anonymous.channel(address) as channel:
                calls = collections.deque()
                for guess in guesses():
                    calls.append(channel.unary_unary(method).future(
                        b"", PATIENCE_SECONDS, [("authorization", guess.authorization())]))
                    # More calls wait than a server accepts for one user.
                    for call in [call for call in calls if call.done()]:
                        calls.remove(call)
                        outcomes[call.code()] += 1
                    is_over.wait(0.005)

        def by_http(port):
            for guess in guesses():
                outcomes[guess.page(port, "/metrics")[0]] += 1
                is_over.wait(0.02)

        threads = [threading.Thread(target=by_http, args=(port,)) for port in ports] + [
            threading.Thread(target=by_grpc, args=place) for place in
            [(cluster.pd_address, "/nokv.pd.v1.Pd/Tso"),
             (cluster.store_address(1), "/nokv.txn.v1.Transactions/Begin")]]
        for thread in threads:
            thread.start()
        try:
            cluster.wait_until("sign-ins wait", lambda: outcomes[grpc.StatusCode.RESOURCE_EXHAUSTED])
            for turn in itertools.count():
                output_of(cluster.run(newcomer, "kv", "put", "new/1", turn, *PATIENT))
                self.assertEqual([newcomer.page(port, "/metrics")[0] for port in ports], [200, 200])
                if sum(dict(outcomes).values()) >= WRONG_PASSWORDS:
                    break
            for port, old in zip(ports, before):
                self.assertLess(memory_bytes(port) - old, 96 << 20)
        finally:
            is_over.set()
            for thread in threads:
                thread.join()
        self.assertLessEqual(set(outcomes), {401, 503, grpc.StatusCode.UNAUTHENTICATED,
                                             grpc.StatusCode.RESOURCE_EXHAUSTED})
        self.assertNotIn("secret", cluster.logs())


if __name__ == "__main__":
    cluster_case.main(__doc__)
