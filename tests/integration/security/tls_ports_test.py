"""The gRPC ports of a cluster with TLS: refused clients learn the cause, and connections that never
finish their handshake harm nobody.

usage: run tls_ports_test FOLDER_OF_PROGRAMS [unittest arguments]

With NOKV_TEST_SCALE=long, each port gets 20,000 such connections instead of 2,400.
"""

import collections
import contextlib
import os
import resource
import socket
import ssl
import unittest

from harness import cluster_case, cluster_processes as processes, redis_server, secured_cluster
from harness.daemons import free_ports
from harness.secured_cluster import Caller

CONNECTIONS = 20_000 if os.environ.get("NOKV_TEST_SCALE") == "long" else 2_400
OPEN_MAX = 4_000
DESCRIPTORS_MAX = 1_024 + 2 * 512  # See lib/net/grpc/README.md.
MEMORY_MAX = 160 << 20
# A client that only waited for its timeout would outlast the patience of the test.
LONG_TIMEOUT = ["--timeout", f"{2 * processes.PATIENCE_SECONDS}s"]


def client_hello(caller):
    wire = ssl.MemoryBIO()
    client = caller.context().wrap_bio(ssl.MemoryBIO(), wire, server_hostname="localhost")
    with contextlib.suppress(ssl.SSLWantReadError):
        client.do_handshake()
    return wire.read()


def connect(address, first_bytes):
    host, port = address.rsplit(":", 1)
    client = socket.create_connection((host, int(port)), processes.PATIENCE_SECONDS)
    with contextlib.suppress(ConnectionError):  # The server may have dropped it already.
        client.sendall(first_bytes)
    return client


def trusting(folder, *authorities):
    path = os.path.join(folder, "both.pem")
    with open(path, "wb") as file:
        file.write(b"".join(map(secured_cluster.read_bytes, authorities)))
    return path


def descriptors(daemon):
    return len(os.listdir(f"/proc/{daemon.process.pid}/fd"))


def resident_bytes(daemon):
    with open(f"/proc/{daemon.process.pid}/statm", encoding="ascii") as file:
        return int(file.read().split()[1]) * resource.getpagesize()


class Ports(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.folder = stack.enter_context(redis_server.scratch())
        cls.cluster = stack.enter_context(secured_cluster.SecuredCluster(
            cluster_case.PROGRAMS, os.path.join(cls.folder, "own"), stores=1, pds=3))
        cls.cluster.start()
        cls.alice = cls.cluster.add_user("alice", ("readwrite", "a"))
        cls.cluster.enable_checking()

    def put(self, caller, address=None):
        return secured_cluster.run_nokv(
            cluster_case.PROGRAMS, "kv", "put", "a", "1", *LONG_TIMEOUT, *caller.flags(),
            "--pd-addr", address or self.cluster.pd_address, variables=caller.variables())

    def check_served(self):
        secured_cluster.output_of(self.put(self.alice, self.cluster.pd_addresses[1]))

    def check_refused(self, caller, address, cause):
        result = self.put(caller, address)
        self.assertEqual(result.returncode, 1, result.stderr)
        self.assertIn(cause, result.stderr)
        self.assertTrue(result.stderr.startswith("nokv: "), result.stderr)

    def test_a_refused_client_learns_the_cause(self):
        other = secured_cluster.Authority(cluster_case.PROGRAMS, os.path.join(self.folder, "other"))
        causes = {"requires TLS": Caller(),
                  "authenticate with": self.cluster.anonymous,
                  "wrong password": self.alice.but(password="wrong"),
                  "unknown CA": other.anonymous,
                  "refuses the client's certificate": other.client("alice").but(ca=self.alice.ca)}
        for address in (self.cluster.pd_addresses[1], self.cluster.pd_address):
            for cause, caller in causes.items():
                with self.subTest(cause=cause, address=address):
                    self.check_refused(caller, address, cause)
        self.assertIn("a TLS handshake has failed: certificate verify failed", self.cluster.logs())

    def test_a_wrong_host_name_and_a_plain_server_are_named_but_others_serve(self):
        port, plain_port = free_ports(2)
        for name, address, flags, cause in (
                ("misnamed", f"127.0.0.2:{port}", self.cluster.node.flags(), "127.0.0.2"),
                ("plain", f"127.0.0.1:{plain_port}", [], "TLS")):
            pd = self.cluster.daemon(name, ["nokv", "pd", "--addr", address, *flags,
                                            "--workdir", os.path.join(self.folder, name)])
            self.addCleanup(pd.kill)
            pd.start()
            self.check_refused(self.alice, address, f"TLS with {address}: ")
            self.check_refused(self.alice, address, cause)
            secured_cluster.output_of(self.put(self.alice, f"{address},{self.cluster.pd_address}"))

    def test_a_user_who_does_not_trust_a_store_reaches_it_through_pd(self):
        folder = os.path.join(self.folder, "relayed")
        own, foreign = (secured_cluster.Authority(cluster_case.PROGRAMS, os.path.join(folder, name))
                        for name in ("own", "foreign"))
        node = own.node().but(ca=trusting(folder, own.ca, foreign.ca))
        with secured_cluster.SecuredCluster(cluster_case.PROGRAMS, folder, 1, node=node) as cluster:
            cluster.stores[1].command += foreign.node().but(ca=node.ca).flags()
            cluster.start()
            bob = cluster.add_user("bob", ("readwrite", "a")).but(ca=own.ca)
            cluster.enable_checking()
            # The store's refusal is final after half a second, which a busy PD may exceed.
            cluster.wait_until("bob writes", lambda: self.put(bob, cluster.pd_address).returncode == 0)
            self.assertNotIn('refused user "bob"', cluster.logs())
            # A client need not trust the authority of its own certificate.
            certified = foreign.client("bob").but(ca=own.ca)
            cluster.wait_until("bob writes with a certificate",
                               lambda: self.put(certified, cluster.pd_address).returncode == 0)

    def test_unfinished_handshakes_are_bounded(self):
        limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if limit < OPEN_MAX + 100:
            self.skipTest(f"a process may have only {limit} descriptors")
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
        self.flood(self.cluster.pds[1], self.cluster.pd_addresses[1])
        self.flood(self.cluster.stores[1], self.cluster.store_address(1))

    def flood(self, daemon, address):
        hello = client_hello(self.alice)
        beginnings = [b"", hello[:1], hello[:len(hello) // 2], hello, hello]
        self.check_served()
        own_descriptors, own_bytes = descriptors(daemon), resident_bytes(daemon)
        most_descriptors = most_bytes = 0
        clients = collections.deque()
        try:
            for n in range(1, CONNECTIONS + 1):
                clients.append(connect(address, beginnings[n % len(beginnings)]))
                if len(clients) > OPEN_MAX:
                    clients.popleft().close()
                if n % 800 == 0:
                    self.check_served()
                    most_descriptors = max(most_descriptors, descriptors(daemon) - own_descriptors)
                    most_bytes = max(most_bytes, resident_bytes(daemon) - own_bytes)
        finally:
            for client in clients:
                client.close()
        print(f"{daemon.name}: {most_descriptors} more descriptors, {most_bytes >> 20} MiB more memory")
        self.assertLess(most_descriptors, DESCRIPTORS_MAX + 200)  # gRPC closes its own a bit later.
        self.assertLess(most_bytes, MEMORY_MAX)
        self.cluster.wait_until("the descriptors are closed",
                                lambda: descriptors(daemon) < own_descriptors + 50)

    def test_a_port_serves_again_after_descriptors_have_run_out(self):
        pd = self.cluster.pds[1]
        limits = resource.prlimit(pd.process.pid, resource.RLIMIT_NOFILE)
        resource.prlimit(pd.process.pid, resource.RLIMIT_NOFILE, (descriptors(pd) + 5, limits[1]))
        with contextlib.ExitStack() as stack:
            stack.callback(resource.prlimit, pd.process.pid, resource.RLIMIT_NOFILE, limits)
            for _ in range(100):
                stack.enter_context(connect(self.cluster.pd_addresses[1], b""))
            self.cluster.wait_until("PD warns", lambda: "Too many open files" in pd.end_of_log())
        self.check_served()


if __name__ == "__main__":
    cluster_case.main(__doc__)
