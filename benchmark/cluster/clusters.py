"""Starts the two clusters that the benchmarks compare. Both have three replicas of the data."""

from __future__ import annotations

import json
import math
import os
import subprocess
from collections.abc import Sequence

from delay import Network
from processes import MEMBERS, BaseCluster, Group, Json, cluster_processes, daemons, nokv_topology


class Nokv(BaseCluster):
    """Starts pd-1, pd-2, ... and store-1 to store-3 as part of `processes`."""

    def __init__(self, programs: str, processes: Group, ranges: list[Json], pds: int = 1,
                 store_flags: Sequence[str] = (), tls_flags: Sequence[str] = (), network: Network = Network()) -> None:
        self.store_flags, self.client_flags = store_flags, tls_flags
        super().__init__(programs, processes.folder, nokv_topology(processes.folder, ranges, pds))
        self.pd.name, self.pd_flags = "pd-1", ["--pd-addr", self.pd_address]
        # With slots, the region of the raw keys is idle, so its leader may be anywhere.
        self.used_regions = sum("start_slot" in key_range for key_range in ranges) or len(ranges)
        for number, store in self.stores.items():
            store.command += ["--addr", network.listen_address(self.addresses[number])]
        for number, pd in self.pds.items():
            pd.command[pd.command.index("--addr") + 1] = network.listen_address(self.pd_addresses[number])
            pd.command += cluster_processes.NO_SPLITS
        for daemon in self.daemons():
            processes.add(daemon)
        self.wait_until("the cluster serves", lambda: self.nokv("kv", "put", "ready", "yes").returncode == 0)
        if len(ranges) > 1:
            self.wait_until("the leaders are spread over the stores", self.spread_leaders)
        if pds > 1:
            self.settled_pd_leader()

    def spread_leaders(self) -> bool:
        """Returns whether each region has a leader and three voters, and each store leads at least
        95 % of its share. If the shares are uneven, it moves one leader: the first elections don't
        follow the topology if a store starts late, and PD's balancing accepts a small difference."""
        listing = self.shown("region", "list", "--limit", "0")
        leaders = {region["id"]: region["leader_store_id"] for region in listing.get("regions", [])
                   if region["id"] <= self.used_regions and region["leader_store_id"]
                   and [replica["state"] for replica in region["replicas"]] == ["voter"] * len(MEMBERS)}
        if len(leaders) < self.used_regions:
            return False
        led = {store: [region for region in leaders if leaders[region] == store] for store in MEMBERS}
        fewest, _, most = sorted(MEMBERS, key=lambda store: len(led[store]))
        if len(led[fewest]) >= math.ceil(0.95 * (self.used_regions // len(MEMBERS))):
            return True
        self.nokv("region", "transfer", str(led[most][0]), str(fewest))
        return False

    def settled_pd_leader(self) -> str | None:
        """The name of PD's leader. Waits until all members vote and have caught up."""
        self.wait_for_pd_voters(len(self.pds))
        return self.pds[self.pd_leader()].name

    def store_leader(self) -> str | None:
        """The name of the store that leads the last region. None until all replicas have caught up."""
        regions = self.shown("region", "list").get("regions", [])
        states = {replica["state"] for region in regions for replica in region["replicas"]}
        if states != {"voter"} or not regions[-1]["leader_store_id"]:
            return None
        return f"store-{regions[-1]['leader_store_id']}"


class Etcd:
    """The processes etcd-1 to etcd-3. `addresses` has the address for clients of each."""

    def __init__(self, programs: str, processes: Group, network: Network = Network()) -> None:
        self.programs = programs
        self.addresses = {f"etcd-{i}": f"127.0.0.1:{daemons.free_port()}" for i in MEMBERS}
        peers = {name: f"http://127.0.0.1:{daemons.free_port()}" for name in self.addresses}
        together = ",".join(f"{name}={peer}" for name, peer in peers.items())
        for name, peer in peers.items():
            client = f"http://{self.addresses[name]}"
            for_clients, for_peers = ("http://" + network.listen_address(url.split("//")[1]) for url in (client, peer))
            processes.add(processes.daemon(name, [
                os.path.join(programs, "etcd"), "--name", name, "--data-dir",
                os.path.join(processes.folder, name), "--listen-client-urls", for_clients,
                "--advertise-client-urls", client, "--listen-peer-urls", for_peers,
                "--initial-advertise-peer-urls", peer, "--initial-cluster", together,
                "--initial-cluster-state", "new", "--log-level", "error",
                "--quota-backend-bytes", str(8 << 30)]))
        self.first_leader = processes.wait_until("etcd has a leader", self.leader)

    def leader(self) -> str | None:
        """The name of the leader. None until all members answer."""
        status = subprocess.run(
            [os.path.join(self.programs, "etcdctl"), "--endpoints", ",".join(self.addresses.values()),
             "endpoint", "status", "--write-out", "json"],
            capture_output=True, check=False, env={**os.environ, "ETCDCTL_API": "3"})
        try:
            members = json.loads(status.stdout) or []
        except ValueError:
            return None
        leaders = [member["Endpoint"] for member in members
                   if member["Status"].get("leader") == member["Status"]["header"]["member_id"]]
        if len(members) < len(MEMBERS):
            return None
        return next((name for name, address in self.addresses.items() if leaders == [address]), None)
