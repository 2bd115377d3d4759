"""A cluster works with the certificates of other issuers: an intermediate CA as trust anchor, larger
curves, short lifetimes, and a public CA's certificate for Redis clients.

usage: run tls_issuers_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import glob
import os
import shutil
import socket
import ssl
import subprocess

from harness import cluster_case
from harness.cluster_processes import PATIENCE_SECONDS
from harness.secured_cluster import Caller, SecuredCluster, read_bytes, run_nokv

FAKETIME = glob.glob("/usr/lib/*/faketime/libfaketime.so.1")
CA = ["basicConstraints=critical,CA:true"]
HOST = ["subjectAltName=IP:127.0.0.1"]
ONLY_SERVER = ["extendedKeyUsage=serverAuth"]


class Issuers(cluster_case.Case):
    def setUp(self):
        super().setUp()
        if not shutil.which("openssl") or not FAKETIME:
            self.skipTest("this needs openssl and libfaketime")
        self.root = self.issue("root", None, CA)
        self.middle = self.issue("middle", self.root, CA)

    def issue(self, name, issuer, extensions, key="P-384", age_days=0):
        """The certificate lasts a week, and its file has the chain. The result trusts `issuer`."""
        stem = os.path.join(self.scratch, name)
        made = Caller(issuer and issuer.cert + ".alone", stem + ".pem", stem + ".key")
        subprocess.run(
            ["env", f"LD_PRELOAD={FAKETIME[0]}", f"FAKETIME=-{age_days}d",
             "openssl", "req", "-x509", "-config", os.devnull, "-noenc",
             "-days", "7", "-subj", f"/CN={name}", "-out", made.cert + ".alone", "-keyout", made.key,
             "-newkey", *([key] if "rsa" in key else ["ec", "-pkeyopt", f"group:{key}"]),
             *(["-CA", issuer.cert, "-CAkey", issuer.key] if issuer else []),
             *(f"-addext={each}" for each in extensions)], capture_output=True, check=True)
        with open(made.cert, "wb") as file:
            file.write(read_bytes(made.cert + ".alone") + (read_bytes(issuer.cert) if issuer else b""))
        return made

    def start_cluster(self, node):
        """The daemons trust the node's CA file. Python needs the root."""
        cluster = self.enter(SecuredCluster(cluster_case.PROGRAMS, os.path.join(self.scratch, "cluster"),
                                            stores=1, node=node))
        cluster.node, cluster.anonymous = node.but(ca=self.root.cert), Caller(self.root.cert)
        cluster.start()
        return cluster

    def redis(self, caller, port):
        client = caller.redis(port)
        self.addCleanup(client.close)
        return client

    def test_an_intermediate_ca_admits_only_its_own_clients(self):
        for_servers = self.issue("servers", self.root, CA + ONLY_SERVER)
        node = self.issue("nokv-node", self.middle, HOST)
        with open(node.ca, "ab") as file:
            file.write(read_bytes(for_servers.cert + ".alone"))
        cluster = self.start_cluster(node)
        self.assertEqual(cluster.run(node, "pd-member", "list").returncode, 0)
        for issuer in (self.root, self.issue("sibling", self.root, CA), for_servers):
            stranger = self.issue("stranger", issuer, HOST).but(ca=self.root.cert)
            self.assertIn("refuses the client's certificate", cluster.run(stranger, "pd-member", "list").stderr)
            self.assertIsNone(stranger.page(cluster.metrics_of_pd, "/metrics")[0])

    def test_all_ports_take_all_nist_curves_in_tls_1_2(self):
        cluster = self.start_cluster(self.issue("nokv-node", self.middle, HOST))
        ports = [int(address.split(":")[1]) for address in (cluster.pd_address, cluster.store_address(1))]
        for curve in ("P-256", "P-384", "P-521"):
            context = self.issue("alice", self.middle, HOST, curve).but(ca=self.root.cert).context()
            context.maximum_version = ssl.TLSVersion.TLSv1_2
            context.set_alpn_protocols(["h2"])
            for port in (*ports, cluster.port, cluster.metrics_of_pd):
                with socket.create_connection(("127.0.0.1", port), PATIENCE_SECONDS) as plain:
                    context.wrap_socket(plain, server_hostname="127.0.0.1").close()

    def test_an_overdue_certificate_is_announced_until_it_is_renewed(self):
        cluster = self.start_cluster(self.issue("nokv-node", self.middle, HOST, age_days=6))
        cluster.wait_until("the status warns", lambda: "replace the certificate of PD member 1 and store 1"
                           in cluster.manage("status").stdout)
        for daemon in cluster.daemons():
            self.assertEqual(read_bytes(daemon.log).count(b"nokv-node.pem expires at"), 1)
        expiry, renewal = (cluster.metric(cluster.metrics_of_pd,
                                          f'nokv_tls_certificate_{name}_timestamp_seconds{{certificate="own"}}')
                           for name in ("expiry", "renewal"))
        self.assertAlmostEqual(expiry - renewal, 42 * 3600, delta=60)
        self.issue("nokv-node", self.middle, HOST, age_days=4)
        cluster.wait_until("the warning ends",
                           lambda: "replace the certificate" not in cluster.manage("status").stdout)

    def test_redis_clients_get_the_public_certificate_and_gateways_that_of_the_node(self):
        cluster = self.start_cluster(self.issue("nokv-node", self.middle, HOST))
        public = self.issue("public", None, CA)
        shown = self.issue("shop", self.issue("issuer", public, CA), HOST + ONLY_SERVER, "rsa:2048", 6)
        flags = ["--redis-tls-cert", shown.cert, "--redis-tls-key", shown.key]
        self.assertIn("shop.pem expires on", run_nokv(
            cluster_case.PROGRAMS, "doctor", "redis", "--config", cluster.config, *flags).stdout)
        port = cluster.add_gateway(*flags)
        self.assertIn("shop.pem expires at", cluster.logs())

        sender, subscriber = self.redis(Caller(public.cert), port), self.redis(cluster.anonymous, cluster.port)
        subscriber.ask("SUBSCRIBE", "news")
        cluster.wait_until("a message gets through", lambda: sender.ask("PUBLISH", "news", "x") == b":1\r\n")
        self.assertIn(b"news", subscriber.reply())

        alice = self.issue("alice", self.middle, HOST).but(ca=public.cert)
        self.assertEqual(self.redis(alice, port).ask("PING"), b"+PONG\r\n")
        with self.assertRaises((OSError, EOFError)):
            self.redis(self.issue("stranger", public, HOST), port).ask("PING")

        self.issue("shop", public, HOST + ONLY_SERVER)
        cluster.wait_until("the files are reloaded", lambda: "reloaded the TLS files" in cluster.logs())
        self.assertIn("public", str(self.redis(alice, port).socket.getpeercert()["issuer"]))


if __name__ == "__main__":
    cluster_case.main(__doc__)
