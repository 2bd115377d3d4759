"""`nokv certs`, and certificates of other authorities, which the program openssl makes here.

usage: run certs_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import concurrent.futures
import importlib.util
import json
import os
import pathlib
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
import unittest

from harness import cluster_processes as processes, redis_server
from harness.cluster_processes import PATIENCE_SECONDS
from harness.daemons import Daemon, free_port, wait_until
from harness.secured_cluster import Caller, run_nokv

PROGRAMS = None  # Set below from the command line.
OK, FAILURE, USAGE = 0, 1, 2
EC = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
RSA = ["-newkey", "rsa:2048"]
AUTHORITY = ["basicConstraints=critical,CA:TRUE", "keyUsage=keyCertSign"]
HOSTS = "subjectAltName=DNS:db.example.com,IP:127.0.0.1"


class Case(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="nokv-certs-"))
        self.addCleanup(shutil.rmtree, self.folder)

    def path(self, name):
        return str(self.folder / name)

    def read(self, *names):
        return b"".join((self.folder / name).read_bytes() for name in names)

    def write(self, name, content):
        (self.folder / name).write_bytes(content)
        return self.path(name)

    def openssl(self, *words):
        result = subprocess.run(["openssl", *words], cwd=self.folder, stdin=subprocess.DEVNULL,
                                capture_output=True, text=True, check=False)
        self.assertEqual(result.returncode, OK, result.stderr)

    def make(self, name, *extensions, by=None, key=EC, subject=None):
        """Writes NAME.pem and NAME-key.pem with openssl. The authority `by` signs them."""
        issuer = ["-CA", f"{by}.pem", "-CAkey", f"{by}-key.pem"] if by else []
        self.openssl("req", "-x509", "-config", os.devnull, "-noenc", *key, *issuer, "-days", "30",
                     "-subj", subject or f"/O=Example/CN={name}", "-out", f"{name}.pem",
                     "-keyout", f"{name}-key.pem",
                     *(word for each in extensions for word in ("-addext", each)))

    def holder(self, name, ca="root"):
        return Caller(self.path(f"{ca}.pem"), self.path(f"{name}.pem"), self.path(f"{name}-key.pem"))


class Command(Case):
    def certs(self, kind, *words, code=OK):
        folder = [] if kind == "show" or "--dir" in words else ["--dir", self.folder]
        result = run_nokv(PROGRAMS, "certs", kind, *folder, *words)
        self.assertEqual(result.returncode, code, result)
        return result

    def json(self, *words):
        return json.loads(self.certs(*words, "--json").stdout)

    def mode(self, name):
        return os.stat(self.path(name)).st_mode & 0o777

    def test_openssl_accepts_the_certificates_only_for_their_purposes(self):
        self.addCleanup(os.umask, os.umask(0))
        self.certs("ca")
        self.certs("node", "--host", "db1.example.com", "--host", "10.0.0.1")
        self.certs("client", "zoë")
        verify = ["verify", "-x509_strict", "-CAfile", "ca.pem", "-purpose"]
        self.openssl(*verify, "sslserver", "-verify_hostname", "db1.example.com", "node.pem")
        self.openssl(*verify, "sslclient", "-verify_ip", "10.0.0.1", "node.pem")
        self.openssl(*verify, "sslclient", "zoë.pem")
        with self.assertRaisesRegex(AssertionError, "purpose"):
            self.openssl(*verify, "sslserver", "zoë.pem")
        self.assertEqual(len(os.listdir(self.folder)), 6)
        for name in ("ca", "node", "zoë"):
            self.assertEqual((self.mode(f"{name}.pem"), self.mode(f"{name}-key.pem")), (0o644, 0o600))

        files = [self.path(name) for name in ("ca.pem", "node.pem", "zoë.pem")]
        shown = self.json("show", *files)["certificates"]
        self.assertEqual([each["kind"] for each in shown], ["authority", "node", "client"])
        self.assertEqual(shown[2]["common_name"], "zoë")
        self.assertIn("db1.example.com, 10.0.0.1, localhost", self.certs("show", *files).stdout)

    def test_a_renewal_keeps_the_hosts_and_the_mode_and_replaces_the_files(self):
        self.certs("ca", "--days", "30")
        first = self.json("node", "--host", "db1", "--days", "7")
        self.assertEqual((first["expiry_ms"] - first["begin_ms"]) // 3_600_000, 7 * 24 + 1)
        os.chmod(self.path("node-key.pem"), 0o640)
        old_key = self.read("node-key.pem")
        with open(self.path("node-key.pem"), "rb") as reader:
            renewal = self.certs("node", "--json")
            self.assertEqual(reader.read(), old_key)
        self.assertIn("until its CA expires", renewal.stderr)
        second = json.loads(renewal.stdout)
        self.assertEqual((second["renewed"], second["hosts"]), (True, first["hosts"]))
        self.assertNotEqual(self.read("node-key.pem"), old_key)
        self.assertEqual(self.mode("node-key.pem"), 0o640)
        self.assertNotIn("db1", self.json("node", "--host", "db2")["hosts"])

    def test_a_refused_command_changes_no_file(self):
        self.assertIn("nokv certs ca", self.certs("node", code=FAILURE).stderr)
        self.certs("ca")
        self.certs("node")
        before = {name: self.read(name) for name in os.listdir(self.folder)}
        for code, cause, *words in (
                (FAILURE, "ca.pem exists", "ca"), (FAILURE, "node.pem exists", "client", "node"),
                (USAGE, "a node's", "client", "nokv-node"), (USAGE, "reserved", "client", "ca"),
                (USAGE, "reserved", "node", "--name", "ca-key"), (USAGE, "slash", "client", "../x"),
                (USAGE, "64 characters", "client", "x" * 65), (USAGE, "space", "client", "a b"),
                (USAGE, "without a port", "node", "--host", "db1:2379"),
                (USAGE, "--days", "node", "--days", "0"), (USAGE, "--dir", "ca", "--dir", ""),
                (FAILURE, "no certificate", "show", self.path("ca-key.pem")),
                (FAILURE, "absent.pem", "show", self.path("absent.pem"))):
            self.assertIn(cause, self.certs(*words, code=code).stderr)
        self.assertEqual({name: self.read(name) for name in os.listdir(self.folder)}, before)

    def test_an_authority_of_openssl_can_sign(self):
        self.make("ca", *AUTHORITY, key=RSA)
        self.certs("client", "alice", "--days", "1")
        self.openssl("verify", "-CAfile", "ca.pem", "alice.pem")


class OtherAuthorities(Case):
    def setUp(self):
        super().setUp()
        self.make("root", *AUTHORITY)
        self.port = free_port()

    def command(self, own):
        return [os.path.join(PROGRAMS, "nokv-redis"), "--workdir", self.path("data"),
                "--addr", f"127.0.0.1:{self.port}", *own.flags()]

    def serve(self, own):
        gateway = Daemon("gateway", self.command(own), self.path("gateway.log"))
        self.addCleanup(gateway.kill)
        gateway.start()
        wait_until(lambda: "a handshake\n" + self.read("gateway.log"),
                   lambda: self.ping(Caller(self.path("root.pem"))) or gateway.has_failed())
        self.assertFalse(gateway.has_failed(), gateway.end_of_log())
        return gateway

    def ping(self, caller, version=ssl.TLSVersion.TLSv1_3):
        """The serial number of the server's certificate, if the server replies."""
        context = caller.context()
        context.maximum_version = version
        try:
            with socket.create_connection(("127.0.0.1", self.port), PATIENCE_SECONDS) as plain, \
                    context.wrap_socket(plain, server_hostname="db.example.com") as client:
                client.sendall(b"PING\r\n")
                self.assertFalse(client.session and client.session.has_ticket)
                return client.recv(100) and client.getpeercert()["serialNumber"]
        except OSError:
            return None

    def test_chains_and_all_formats_of_keys_work(self):
        self.make("other", *AUTHORITY)
        self.make("middle", *AUTHORITY, by="root", key=RSA)
        self.make("rsa", HOSTS, by="middle", key=RSA)
        self.make("ec", HOSTS, by="middle", subject="/CN=nokv-node",
                  key=["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-384"])
        self.make("alice", "extendedKeyUsage=clientAuth", by="middle")
        self.write("alice.pem", self.read("alice.pem", "middle.pem"))
        for name in ("rsa", "ec"):  # These are the formats PKCS#1 and SEC1.
            self.openssl("pkey", "-in", f"{name}-key.pem", "-traditional", "-out", f"{name}-old.pem")
        self.openssl("ecparam", "-name", "secp384r1", "-out", "curve.pem")
        self.openssl("x509", "-in", "root.pem", "-text", "-out", "text.pem")
        windows = b"\xef\xbb\xbf" + self.read("other.pem", "text.pem").replace(b"\n", b"\r\n")
        for ca, cert, key in (
                (windows, ["rsa.pem", "middle.pem"], ["rsa-old.pem"]),
                (windows, ["middle.pem", "rsa-key.pem", "rsa.pem"], ["rsa.pem", "rsa-key.pem"]),
                (self.read("middle.pem", "root.pem"), ["ec.pem"], ["curve.pem", "ec-old.pem"])):
            with self.subTest(cert=cert):
                gateway = self.serve(Caller(self.write("a", ca), self.write("b", self.read(*cert)),
                                            self.write("c", self.read(*key))))
                for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
                    self.assertTrue(self.ping(self.holder("alice"), version))
                gateway.kill()

    def test_unusable_files_are_named_with_the_cause(self):
        self.make("good", HOSTS, by="root")
        self.make("weak", HOSTS, by="root", key=["-newkey", "rsa:1024"])
        self.make("half", "extendedKeyUsage=serverAuth", by="root", subject="/CN=nokv-node")
        self.make("user", "extendedKeyUsage=clientAuth", by="root")
        self.make("middle", *AUTHORITY, by="root")
        self.make("nokv-node", HOSTS, by="middle")
        self.openssl("x509", "-in", "good.pem", "-outform", "der", "-out", "good.der")
        encrypt = ["pkey", "-in", "good-key.pem", "-aes128", "-passout", "pass:secret"]
        self.openssl(*encrypt, "-out", "new.key")
        self.openssl(*encrypt, "-traditional", "-out", "old.key")
        good = self.holder("good")
        for own, file, cause in (
                (good.but(cert=self.path("good.der")), "good.der", "is DER"),
                (good.but(key=self.path("new.key")), "new.key", "passphrase"),
                (good.but(key=self.path("old.key")), "old.key", "passphrase"),
                (good.but(key=self.path("weak-key.pem")), "weak-key.pem", "does not match"),
                (good.but(cert=good.key, key=good.cert), "good-key.pem", "swapped"),
                (good.but(ca=good.cert, cert=good.ca), "good.pem", "swapped"),
                (good.but(ca=self.path("absent")), "absent", "does not exist"),
                (good.but(ca=str(self.folder)), self.folder.name, "directory"),
                (self.holder("weak"), "weak.pem", "2048 bits"),
                (self.holder("half"), "half.pem", "clientAuth"),
                (self.holder("user"), "user.pem", "serverAuth"),
                (self.holder("nokv-node"), "nokv-node.pem", "intermediate")):
            result = subprocess.run(self.command(own), stdin=subprocess.DEVNULL, text=True,
                                    capture_output=True, timeout=PATIENCE_SECONDS, check=False)
            self.assertIn(result.returncode, (FAILURE, USAGE), result.stderr)
            self.assertRegex(result.stderr, f"{file}.*{cause}")
            self.assertNotIn("--workdir", result.stderr)

    def test_a_swapped_link_replaces_the_certificate_and_removes_an_authority(self):
        self.make("old", *AUTHORITY)
        self.make("alice", by="old")
        for version, authorities in (("1", ["root.pem", "old.pem"]), ("2", ["root.pem"])):
            os.mkdir(self.path(version))
            self.make(f"{version}/own", HOSTS, by="root", subject="/CN=db")
            self.write(f"{version}/ca.pem", self.read(*authorities))
        # Kubernetes mounts a secret in this way.
        os.symlink("1", self.path("..data"))
        for name in ("ca.pem", "own.pem", "own-key.pem"):
            os.symlink(f"..data/{name}", self.path(name))
        self.serve(self.holder("own", ca="ca"))
        first = self.ping(self.holder("alice"))
        self.assertTrue(first)

        os.symlink("2", self.path("..next"))
        os.replace(self.path("..next"), self.path("..data"))
        wait_until(lambda: "a handshake\n" + self.read("gateway.log"),
                   lambda: self.ping(Caller(self.path("root.pem"))) not in (None, first))
        self.assertIsNone(self.ping(self.holder("alice")))

    @unittest.skipUnless(importlib.util.find_spec("grpc"), "there is no python3-grpcio")
    def test_a_client_learns_why_a_server_of_grpc_refuses_it(self):
        if reason := processes.missing(PROGRAMS):
            self.skipTest(reason)
        import grpc
        self.make("other", *AUTHORITY)
        self.make("alice", by="other")
        self.make("db", HOSTS, by="root")
        self.make("far", "subjectAltName=DNS:far.example.com", by="root")
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(1))
        ports = {name: server.add_secure_port("127.0.0.1:0", grpc.ssl_server_credentials(
            [(self.read(f"{name}-key.pem"), self.read(f"{name}.pem"))], self.read("root.pem"), True))
            for name in ("db", "far")}
        ports["plain"] = server.add_insecure_port("127.0.0.1:0")
        server.start()
        self.addCleanup(server.stop, None)
        for name, caller, cause in (
                ("db", self.holder("alice"), "refuses the client's certificate"),
                ("db", Caller(self.path("root.pem")), "no certificate|demands a client certificate"),
                ("db", self.holder("db", ca="other"), "server's certificate.*unknown CA"),
                ("far", self.holder("db"), "only for far.example.com"),
                ("plain", self.holder("db"), "does not speak TLS")):
            result = run_nokv(PROGRAMS, "store", "list", "--pd-addr", f"127.0.0.1:{ports[name]}",
                              "--timeout", "30s", *caller.flags())
            self.assertEqual(result.returncode, FAILURE)
            self.assertRegex(result.stderr, cause)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    if shutil.which("openssl") is None:
        redis_server.skip("there is no openssl")
    unittest.main(verbosity=2)
