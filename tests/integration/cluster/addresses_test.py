"""PD, stores, the gateway and the tools accept and refuse the same addresses.

usage: tests/integration/run addresses_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import os
import socket

from harness import cluster_case
from harness.daemons import Group, free_ports


def accepts(host, port):
    try:
        socket.create_connection((host.strip("[]"), port)).close()
    except ConnectionError:
        return False
    return True


class Addresses(cluster_case.Case):
    def check_listening(self, host, reached_at):
        group = self.enter(Group(self.scratch))
        pd, store, gateway, *metrics = ports = free_ports(6)
        commands = {
            pd: ["nokv", "pd"],
            store: ["nokv", "serve", "--pd-addr", f"{reached_at}:{pd}"],
            gateway: ["nokv-redis", "--requirepass", os.urandom(16).hex()],
        }
        for (port, (program, *words)), http in zip(commands.items(), metrics):
            group.add(group.daemon(str(port), [
                os.path.join(cluster_case.PROGRAMS, program), *words,
                "--workdir", os.path.join(self.scratch, str(port)), "--addr", f"{host}:{port}",
                "--advertise-addr", f"{reached_at}:{port}", "--metrics-addr", f"{host}:{http}"]))
        created = self.run_program("nokv", "init", "--pd-addr", f"{reached_at}:{pd}")
        self.assertEqual(created.returncode, 0, created.stderr)
        group.wait_until("all ports", lambda: all(accepts(reached_at, port) for port in ports))
        stats = ["nokv", "stats", "--expvar", f"{reached_at}:{metrics[-1]}"]
        group.wait_until("statistics", lambda: self.run_program(*stats).returncode == 0)

    def test_a_name(self):
        self.check_listening("LocalHost", "localhost")  # Only the resolver knows this spelling.

    def test_ipv6(self):
        self.check_listening("[::ffff:127.0.0.1]", "[::ffff:127.0.0.1]")  # Containers may lack ::1.

    def test_only_a_port(self):
        self.check_listening("", "127.0.0.1")

    def test_refusals(self):
        for command in (["nokv", "pd"], self.cluster.serve(1), ["nokv-redis"], ["nokv", "doctor"]):
            workdir = [] if "--workdir" in command else ["--workdir", self.scratch]
            for address, reason in (("[::1]", "no port"), ("a:65536", "to 65535"), ("a b:1", "neither a name")):
                self.refused([*command, *workdir, "--addr", address], reason, codes=(cluster_case.USAGE,))


if __name__ == "__main__":
    cluster_case.main(__doc__)
