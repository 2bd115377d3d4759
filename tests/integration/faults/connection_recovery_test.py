"""Ports accept again after descriptors have run out, and names inside the cluster need no DNS
server outside it.

usage: run connection_recovery_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import contextlib
import os
import resource
import socket
import struct
import subprocess
import threading

from harness import cluster_case, cluster_history_network as namespaces, cluster_processes as processes
from harness.daemons import free_ports

GREETING = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0"
DOMAIN = "data.svc.cluster.local"
HEADER_BYTES = 12  # RFC 1035, section 4.1.1.
TYPE_A, TYPE_AAAA, LOOPBACK = 1, 28, socket.inet_aton("127.0.0.1")
RECORDS = {f"pd.{DOMAIN}": {TYPE_A: LOOPBACK},
           f"both.{DOMAIN}": {TYPE_A: LOOPBACK, TYPE_AAAA: socket.inet_pton(socket.AF_INET6, "::1")}}


def port_of(address):
    return int(address.rpartition(":")[2])


def connect(port, first_bytes):
    client = socket.create_connection(("127.0.0.1", port), processes.PATIENCE_SECONDS)
    with contextlib.suppress(ConnectionError):
        client.sendall(first_bytes)
    return client


def answers(port, request):
    with contextlib.suppress(ConnectionError), connect(port, request) as client:
        return client.recv(1) != b""
    return False


@contextlib.contextmanager
def descriptor_limit(daemon, limit):
    before = resource.prlimit(daemon.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(daemon.process.pid, resource.RLIMIT_NOFILE, (limit, before[1]))
    yield
    resource.prlimit(daemon.process.pid, resource.RLIMIT_NOFILE, before)


class Ports(cluster_case.Case):
    def test_each_port_accepts_again(self):
        cluster, http = self.cluster.start(), b"GET /healthz HTTP/1.0\r\n\r\n"
        requests = {port_of(cluster.pd_address): GREETING, cluster.metrics_of_pd: http,
                    port_of(cluster.topology["stores"][0]["addr"]): GREETING,
                    cluster.metrics_of_store[1]: http, cluster.port: b"PING\r\n"}
        with contextlib.ExitStack() as stack:
            for daemon in (cluster.pd, cluster.stores[1], cluster.gateway):
                stack.enter_context(descriptor_limit(daemon, 3))
            for port, request in requests.items():
                stack.enter_context(connect(port, request))
            for daemon in (cluster.pd, cluster.stores[1]):
                self.wait_for("accept fails", lambda: "cannot accept" in daemon.end_of_log(1000))
        for port, request in requests.items():
            self.wait_for(f"port {port} answers", lambda: answers(port, request))
        cluster.wait_until_it_serves()

    def test_a_full_port_is_a_fault_until_the_leak_ends(self):
        cluster, (gateway_page,) = self.cluster, free_ports(1)
        cluster.gateway.command += ["--maxclients", "50", "--metrics-addr", f"127.0.0.1:{gateway_page}"]
        cluster.start()

        def faults():
            return [processes.metric(page, 'nokv_health_fault{cause="not_accepting"}')
                    for page in (cluster.metrics_of_pd, gateway_page)]

        with descriptor_limit(cluster.pd, 256):
            with contextlib.ExitStack() as leaked:
                for _ in range(300):
                    leaked.enter_context(connect(port_of(cluster.pd_address), GREETING))
                    leaked.enter_context(connect(cluster.port, b""))
                self.wait_for("both report it", lambda: faults() == [1, 1])
            self.wait_for("both recover", lambda: faults() == [0, 0])
        self.assertNotIn("Too many open files", cluster.pd.end_of_log(1000))


class Names(cluster_case.Case):
    """As in a pod, the search list ends with a domain outside the cluster. Its server is silent."""

    def setUp(self):
        if not namespaces.is_inside():
            self.skipTest(namespaces.refusal())
        super().setUp()
        path = os.path.join(self.scratch, "resolv.conf")
        with open(path, "w", encoding="utf-8") as file:
            file.write(f"nameserver 127.0.0.1\nsearch {DOMAIN} cluster.local outside.test\n"
                       "options ndots:5 timeout:30\n")
        namespaces.run("mount", "--bind", path, "/etc/resolv.conf")
        self.addCleanup(namespaces.run, "umount", "--lazy", "/etc/resolv.conf")
        self.unanswered = []
        server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        server.bind(("127.0.0.1", 53))
        threading.Thread(target=self.serve_names, args=[server], daemon=True).start()

    def serve_names(self, server):
        while True:
            question, client = server.recvfrom(512)
            labels, end = [], HEADER_BYTES
            while size := question[end]:
                labels.append(question[end + 1:end + 1 + size].decode())
                end += 1 + size
            name = ".".join(labels)
            if not name.endswith(".cluster.local"):
                self.unanswered.append(name)
                continue
            kind = question[end + 2]
            address = RECORDS.get(name, {}).get(kind)
            header = struct.pack("!5H", 0x8580 if name in RECORDS else 0x8583, 1, bool(address), 0, 0)
            answer = struct.pack("!3HIH", 0xC00C, kind, 1, 5, len(address)) + address if address else b""
            server.sendto(question[:2] + header + question[HEADER_BYTES:end + 5] + answer, client)

    def finds_pd(self, *hosts, **variables):
        addresses = ",".join(f"{host}:{port_of(self.cluster.pd_address)}" for host in hosts)
        command = [os.path.join(cluster_case.PROGRAMS, "nokv"), "pd-member", "list", "--timeout", "3s"]
        return subprocess.run([*command, "--pd-addr", addresses], env=variables, capture_output=True,
                              timeout=processes.PATIENCE_SECONDS, check=False).returncode == 0

    def test_names_of_the_cluster_need_no_server_outside(self):
        self.cluster.pd.start()
        self.wait_for("a full name works", lambda: self.finds_pd(f"dead.{DOMAIN}", f"pd.{DOMAIN}"))
        self.wait_for("one of two families is enough", lambda: self.finds_pd(f"both.{DOMAIN}"))
        self.assertEqual(self.unanswered, [])
        self.wait_for("a short name works beside names that hang",
                      lambda: self.finds_pd(*(f"dead-{n}" for n in range(6)), "pd"))
        self.assertIn("dead-0.outside.test", self.unanswered)
        self.wait_for("the user's resolver is used", lambda: (
            not self.finds_pd(f"pd.{DOMAIN}", GRPC_DNS_RESOLVER="ares")
            and f"pd.{DOMAIN}.outside.test" in self.unanswered))


if __name__ == "__main__":
    if namespaces.is_inside():
        namespaces.run("ip", "link", "set", "lo", "up")
    elif not namespaces.refusal():
        namespaces.enter()
    cluster_case.main(__doc__)
