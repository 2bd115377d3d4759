"""A cluster for the history tests: one or three PDs, four stores and three gateways. Each process
has its own host in the given network, or all use the loopback. Tests can stall the disk of each store.
"""

import json
import os
import random
import time
import urllib.request

import cluster_history_clients as clients
from harness import cluster_processes as processes, cluster_reshaper

STORES = [1, 2, 3, 4]
REPLICAS = 3  # The last store has none at first, so replicas can move.
GATEWAYS = [1, 2, 3]
SLOT_REGIONS = 3
HOSTS = ["pd", *(f"store-{i}" for i in STORES), *(f"gateway-{i}" for i in GATEWAYS)]
HOSTS_WITH_THREE_PDS = [*HOSTS, *map(processes.pd_name, (2, 3))]
# A region without a leader blocks other clients of the same gateway. With a short timeout many
# operations fall into the moments around an election.
GATEWAY_TIMEOUT_SECONDS = 1
ASK_SECONDS = 2  # To read a store's metrics.


class Cluster(processes.PdGroup):
    """A context manager that ends all its processes. `pds` (by number), `stores` (by ID) and
    `gateways` are daemons, named like their hosts. `pd` is the first PD."""

    def __init__(self, programs, stalled_disk, folder, network=None, borders=(), *, pds=1):
        self.programs, self.folder, self.network = programs, folder, network
        self.host_of = (network.host_of if network
                        else dict.fromkeys(HOSTS_WITH_THREE_PDS, "127.0.0.1"))
        topology = self.topology(borders, pds)
        self.pd_addresses = {number: place["addr"] for number, place
                             in enumerate(processes.pd_places(topology), start=1)}
        self.pd_address = ",".join(self.pd_addresses.values())
        self.store_addresses = [store["addr"] for store in topology["stores"]]
        config = os.path.join(folder, "topology.json")
        with open(config, "w", encoding="utf-8") as file:
            json.dump(topology, file, indent=2)
        self.regions = topology["regions"][1 + len(borders):]  # The regions of slots.

        self.pds = {number: self.daemon(
            processes.pd_name(number), ["nokv", "pd", "--config", config, *cluster_reshaper.PD_FLAGS,
                                        *(["--member", str(number)] if pds > 1 else [])])
            for number in self.pd_addresses}
        self.pd = self.pds[1]
        ports = processes.free_ports(len(STORES) + len(GATEWAYS))
        self.metrics = {i: f"{self.host_of[f'store-{i}']}:{ports.pop()}" for i in STORES}
        self.stall_while = {i: os.path.join(folder, f"stall-{i}") for i in STORES}
        self.stores = {i: self.daemon(
            f"store-{i}", ["nokv", "serve", "--config", config, "--store-id", str(i),
                           "--metrics-addr", self.metrics[i]],
            [f"LD_PRELOAD={stalled_disk}", f"NOKV_STALLED_WHILE={self.stall_while[i]}"])
            for i in STORES}
        self.gateway_addresses = [(self.host_of[f"gateway-{i}"], ports.pop()) for i in GATEWAYS]
        self.gateways = [self.daemon(
            f"gateway-{i}", ["nokv-redis", "--config", config, "--addr", f"{host}:{port}",
                             "--insecure", "--timeout", f"{GATEWAY_TIMEOUT_SECONDS}s"])
            for i, (host, port) in zip(GATEWAYS, self.gateway_addresses)]

    def topology(self, borders, pds):
        topology = processes.topology(self.folder, len(STORES), SLOT_REGIONS, borders, pds)
        names = [*map(processes.pd_name, range(1, pds + 1)), *(f"store-{i}" for i in STORES)]
        for name, place in zip(names, [*processes.pd_places(topology), *topology["stores"]]):
            place["addr"] = place["addr"].replace("127.0.0.1", self.host_of[name])
        for region in topology["regions"]:
            region["peers"] = region["peers"][:REPLICAS]
            region["leader_store_id"] = 1 + region["id"] % REPLICAS
        return topology

    def reshaper(self, borders, seed):
        """A context manager, in whose block regions split at these keys, merge and move."""
        return cluster_reshaper.Reshaper(self.programs, self.pd_address, borders,
                                         random.Random(f"{seed}/regions"), drains=True)

    def daemon(self, name, command, environment=()):
        program = os.path.join(self.programs, command[0])
        where = self.network.at(name) if self.network else []
        return processes.Daemon(name, [*where, "env", *environment, program, *command[1:]],
                                os.path.join(self.folder, name + ".log"))

    def daemons(self):
        return [*self.pds.values(), *self.stores.values(), *self.gateways]

    def __enter__(self):
        for daemon in self.daemons():
            daemon.start()
        return self

    def __exit__(self, kind, error, trace):
        for daemon in reversed(self.daemons()):
            daemon.kill()
        if self.network:
            self.network.heal()

    def ends_of_logs(self):
        return "\n".join(daemon.end_of_log() for daemon in self.daemons())

    def ended_by_themselves(self):
        return [daemon.name for daemon in self.daemons() if daemon.has_failed()]

    def wait_until_it_serves(self, seconds):
        """Waits until every region serves writes through each gateway. Returns the seconds."""
        begin = time.monotonic()
        waiting = [(address, region) for address in self.gateway_addresses
                   for region in self.regions]
        while waiting:
            address, region = waiting[0]
            if clients.serves(address, self.keys("served", region, 1)[0]):
                waiting.pop(0)
            elif self.ended_by_themselves() or time.monotonic() - begin > seconds:
                raise RuntimeError(
                    f"no write to region {region['id']} through {address} within {seconds} s; "
                    f"ended by themselves: {self.ended_by_themselves()}\n{self.ends_of_logs()}")
            else:
                time.sleep(0.02)
        return time.monotonic() - begin

    @staticmethod
    def keys(prefix, region, count):
        """The first keys with this prefix that belong to the region."""
        found = []
        n = 0
        while len(found) < count:
            key = f"{prefix}-{n}"
            if region["start_slot"] <= processes.slot_of(key) < region["end_slot"]:
                found.append(key)
            n += 1
        return found

    def leader(self, region):
        """The store that reports that it leads the region; the one with the highest term if several
        do. If none does, the first leader."""
        claims = [(claim["term"], store)
                  for store in STORES for claim in self.figures(store).get("NoKV.Regions", [])
                  if claim["id"] == region["id"] and claim["leader"] == claim["peer"]]
        return max(claims)[1] if claims else region["leader_store_id"]

    def are_stores_ready(self):
        try:
            for address in self.metrics.values():
                urllib.request.urlopen(f"http://{address}/readyz", timeout=ASK_SECONDS).close()
        except OSError:
            return False
        return True

    def figures(self, store):
        try:
            with urllib.request.urlopen(f"http://{self.metrics[store]}/debug/vars",
                                        timeout=ASK_SECONDS) as page:
                return json.load(page)
        except OSError:
            return {}
