"""Starts the two clusters that the benchmarks compare. Both have three replicas of the data."""

from __future__ import annotations

import json
import math
import os
import subprocess
from collections.abc import Sequence
from typing import Any

from processes import (MEMBERS, NO_SPLITS, KeyRange, Processes, await_found, await_true, free_ports,
                       nokv_topology)


class Nokv:
    """The processes pd-1, pd-2, ... and store-1 to store-3. `pd_addr` lists the PDs."""

    def __init__(self, programs: str, processes: Processes, ranges: list[KeyRange], pds: int = 1,
                 store_flags: Sequence[str] = (), tls_flags: Sequence[str] = ()) -> None:
        self.program = os.path.join(programs, "nokv")
        self.tls_flags = tls_flags
        # With slots, the region of the raw keys is idle, so its leader may be anywhere.
        self.used_regions = sum("start_slot" in key_range for key_range in ranges) or len(ranges)
        folder = processes.folder
        ports = free_ports(pds + len(MEMBERS))
        self.pds = {f"pd-{i}": f"127.0.0.1:{port}" for i, port in enumerate(ports[:pds], start=1)}
        self.pd_addr = ",".join(self.pds.values())
        topology = nokv_topology(ports[0], ports[pds:], ranges)
        if pds > 1:
            topology["pd"] = {"members": [{"addr": address} for address in self.pds.values()]}
        config = os.path.join(folder, "topology.json")
        with open(config, "w") as file:
            json.dump(topology, file)
        for i, name in enumerate(self.pds, start=1):
            processes.start(name, [self.program, "pd", "--config", config, *NO_SPLITS, *tls_flags,
                                   *(["--member", str(i)] if pds > 1 else []),
                                   "--workdir", os.path.join(folder, name)])
        for i in MEMBERS:
            processes.start(f"store-{i}", [self.program, "serve", "--config", config,
                                           "--store-id", str(i), *store_flags, *tls_flags,
                                           "--workdir", os.path.join(folder, f"store-{i}")])
        await_true("the cluster serves", lambda: self.run("kv", "put", "ready", "yes") is not None,
                   processes)
        if len(ranges) > 1:
            await_true("the leaders are spread over the stores", self.spread_leaders, processes)
        if pds > 1:
            await_true("all PDs vote", lambda: self.pd_leader() is not None, processes)

    def run(self, *words: str) -> str | None:
        """The output of `nokv`, or None if it fails."""
        done = subprocess.run([self.program, *words, "--pd-addr", self.pd_addr, *self.tls_flags],
                              capture_output=True, text=True, check=False)
        return done.stdout if done.returncode == 0 else None

    def listed(self, command: str, key: str) -> list[dict[str, Any]]:
        return json.loads(self.run(command, "list", "--json") or "{}").get(key, [])

    def spread_leaders(self) -> bool:
        """Returns whether each region has a leader and three voters, and each store leads at least
        95 % of its share. If the shares are uneven, it moves one leader: the first elections don't
        follow the topology if a store starts late, and PD's balancing accepts a small difference."""
        listing = json.loads(self.run("region", "list", "--limit", "0", "--json") or "{}")
        leaders = {region["id"]: region["leader_store_id"] for region in listing.get("regions", [])
                   if region["id"] <= self.used_regions and region["leader_store_id"]
                   and [replica["state"] for replica in region["replicas"]] == ["voter"] * len(MEMBERS)}
        if len(leaders) < self.used_regions:
            return False
        led = {store: [region for region in leaders if leaders[region] == store] for store in MEMBERS}
        fewest, _, most = sorted(MEMBERS, key=lambda store: len(led[store]))
        if len(led[fewest]) >= math.ceil(0.95 * (self.used_regions // len(MEMBERS))):
            return True
        self.run("region", "transfer", str(led[most][0]), str(fewest))
        return False

    def pd_leader(self) -> str | None:
        """The name of PD's leader. None until all members vote and have caught up."""
        members = [member for member in self.listed("pd-member", "members")
                   if member["is_voter"] and member["is_current"]]
        if len(members) < len(self.pds):
            return None
        return next((name for name, address in self.pds.items() for member in members
                     if member["is_leader"] and member["address"] == address), None)

    def store_leader(self) -> str | None:
        """The name of the store that leads the last region. None until all replicas have caught up."""
        regions = self.listed("region", "regions")
        states = {replica["state"] for region in regions for replica in region["replicas"]}
        if states != {"voter"} or not regions[-1]["leader_store_id"]:
            return None
        return f"store-{regions[-1]['leader_store_id']}"


class Etcd:
    """The processes etcd-1 to etcd-3. `addresses` has the address for clients of each."""

    def __init__(self, programs: str, processes: Processes) -> None:
        self.programs = programs
        ports = free_ports(2 * len(MEMBERS))
        self.addresses = {f"etcd-{i}": f"127.0.0.1:{ports.pop()}" for i in MEMBERS}
        peers = {name: f"http://127.0.0.1:{ports.pop()}" for name in self.addresses}
        together = ",".join(f"{name}={peer}" for name, peer in peers.items())
        for name, peer in peers.items():
            client = f"http://{self.addresses[name]}"
            processes.start(name, [
                os.path.join(programs, "etcd"), "--name", name, "--data-dir",
                os.path.join(processes.folder, name), "--listen-client-urls", client,
                "--advertise-client-urls", client, "--listen-peer-urls", peer,
                "--initial-advertise-peer-urls", peer, "--initial-cluster", together,
                "--initial-cluster-state", "new", "--log-level", "error",
                "--quota-backend-bytes", str(8 << 30)])
        self.first_leader = await_found("etcd has a leader", self.leader, processes)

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
