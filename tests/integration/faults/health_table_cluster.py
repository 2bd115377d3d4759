"""The cluster of health_table_test.py: three members of PD, three stores and two gateways, with TLS.
Each process has its own host, certificate and file system.
"""

import contextlib
import os
import re

from harness import cluster_history_network as networks, cluster_processes as processes, secured_cluster
from harness.daemons import Daemon, wait_until

NAMES = ["pd", "pd-2", "pd-3", "store-1", "store-2", "store-3", "gateway-1", "gateway-2"]
TEST = "test"  # The host of the clients and of `nokv status`.
PORT, METRICS_PORT = 7000, 7001
# The keys of gRPC and those of Redis each have six regions. The second three sleep between faults.
PREFIXES = "abcdef"
AWAKE = 3
POLL_SECONDS = 0.7


class Network(networks.Network):
    """A network that can also cut off the test itself."""

    def __init__(self, names=NAMES):
        super().__init__(names)
        self.host_of[TEST] = f"{networks.NETWORK}.254"
        networks.run("nft", networks.RULES)

    @staticmethod
    def at(name):
        return [] if name == TEST else networks.Network.at(name)

    def block(self, caller, callee):
        """Drops only the connections that `caller` opens or has opened, like a firewall."""
        networks.run(*self.at(callee), "nft", "add rule inet faults input",
                     f"ip saddr {self.host_of[caller]} tcp dport {PORT} drop")


class Node(Daemon):
    """A daemon. `stall_file` controls its stalled_disk.cc, and `title` matches its name in findings."""

    def __init__(self, name, command, host, folder, authority):
        super().__init__(name, command, os.path.join(folder, name + ".log"))
        self.role, _, self.number = name.partition("-")
        self.host, self.address = host, f"{host}:{PORT}"
        self.disk = os.path.join(folder, name)
        self.stall_file = self.disk + ".stall"
        self.credentials = authority.node(name, "--host", host)
        self.title = {"store": f"store {self.number}", "pd": rf"PD member \d+ at {self.address}",
                      "gateway": rf"gateway {self.address}( on \S+)?"}[self.role]


class NodeCluster(processes.BaseCluster):
    """A cluster of Nodes. As a context manager it ends them, and then frees what they have used."""

    def __init__(self, programs, folder, network, topology=None):
        self.network, self.resources = network, contextlib.ExitStack()
        self.authority = secured_cluster.Authority(programs, os.path.join(folder, "certs"))
        self.operator = self.authority.node("operator")
        self.findings = []  # From the last status.
        super().__init__(programs, folder, topology, pds=0)

    def host(self, name):
        return self.network.host_of[name]

    def workdir(self, name):
        return os.path.join(self.folder, name, "data")

    def daemon(self, name, command):
        return Node(name, super().daemon(name, command).command, self.host(name), self.folder, self.authority)

    def command_on_host(self, node, stalled_disk):
        # Linux may share the CPU by session. Then one busy daemon doesn't starve the others.
        return ["setsid", *self.network.at(node.name), "env", f"LD_PRELOAD={stalled_disk}",
                f"NOKV_STALLED_WHILE={node.stall_file}", *node.command, *node.credentials.flags(),
                "--metrics-addr", f"{node.host}:{METRICS_PORT}"]

    def __exit__(self, *error):
        self.kill()
        self.resources.close()

    def having(self, *roles, but=None):
        return [node for node in self.daemons() if node.role in roles and node is not but]

    def status(self):
        status = self.shown("status")
        self.findings = status.get("problems", ["no status"]) + status.get("warnings", [])
        return status


class Cluster(NodeCluster):
    store_flags = ("--sleep-after", "2s")

    def __init__(self, programs, folder, network):
        topology = processes.topology(folder, 3, len(PREFIXES), PREFIXES[1:], pds=3)
        for name, place in zip(NAMES, [*processes.pd_places(topology), *topology["stores"]]):
            place["addr"] = f"{network.host_of[name]}:{PORT}"
        self.slot_regions = topology["regions"][len(PREFIXES):]
        super().__init__(programs, folder, network, topology)
        for pd in self.pds.values():
            pd.command += processes.NO_SPLITS
        self.added = [self.new_gateway(name, "--insecure", port=PORT)[0] for name in NAMES[-2:]]
        self.nodes = self.daemons()
        self.client_flags = self.operator.flags()  # Only now, because the daemons have their own.

    def start(self, stalled_disk):
        for node in self.nodes:
            os.mkdir(node.disk)
            networks.run("mount", "-t", "tmpfs", "-o", "size=4g", "none", node.disk)
            self.resources.callback(networks.run, "umount", node.disk)
            node.command = self.command_on_host(node, stalled_disk)
            node.start()

    def is_well(self):
        """Whether all is well, without a warning, and with all processes."""
        status = self.status()
        return (not self.findings and len(status["gateways"]) == 2
                and sum(member["is_voter"] for member in status["pd"]["members"]) == 3)

    def victim(self, role):
        """The process of this role whose fault costs the most. None until enough regions sleep."""
        _, metrics = self.operator.page(METRICS_PORT, "/metrics", self.having("store")[0].host)
        asleep = re.search(r"^nokv_store_regions_asleep (\d+)", metrics, re.MULTILINE)
        if not asleep or int(asleep[1]) <= len(PREFIXES) - AWAKE:
            return None
        if role == "store":
            regions = self.shown("region", "list").get("regions", [])

            def kinds_led(node):  # The kinds are awake or asleep, for gRPC or Redis.
                return len({(region["id"] - 1) // AWAKE for region in regions
                            if region["leader_store_id"] == int(node.number)})
            return max(self.having(role), key=kinds_led)
        if role == "pd":
            leaders = [member["address"] for member in self.shown("pd-member", "list").get("members", [])
                       if member["is_leader"]]
            return next((node for node in self.nodes if node.address in leaders), None)
        return self.having(role)[0]

    def leader_of_slots(self):
        """The name of the store that leads the first region of slots, or None."""
        return next((f"store-{region['leader_store_id']}" for region in self.shown("region", "list").get("regions", [])
                     if region["id"] == self.slot_regions[0]["id"] and region["leader_store_id"]), None)

    def wait_until(self, what, holds):
        """A failure has no logs, because it becomes a line of the table."""
        return wait_until(what, holds, poll_seconds=POLL_SECONDS)
