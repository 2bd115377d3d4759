"""A cluster for the history tests: one or three PDs, four stores and three gateways. Each process
has its own host in the given network, or all use the loopback. Tests can stall the disk of each store.
"""

import os
import random
import time

import cluster_history_clients as clients
from harness import cluster_processes as processes, cluster_reshaper
from harness.daemons import wait_until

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


class Cluster(processes.BaseCluster):
    """A context manager that ends all its processes. `pds` (by number), `stores` (by ID) and
    `gateways` are daemons, named like their hosts. `pd` is the first PD."""

    with_metrics = ("store",)

    def __init__(self, programs, stalled_disk, folder, network=None, borders=(), *, pds=1):
        self.network = network
        topology = processes.topology(folder, len(STORES), SLOT_REGIONS, borders, pds)
        names = [*map(processes.pd_name, range(1, pds + 1)), *(f"store-{i}" for i in STORES)]
        for name, place in zip(names, [*processes.pd_places(topology), *topology["stores"]]):
            place["addr"] = place["addr"].replace("127.0.0.1", self.host(name))
        for region in topology["regions"]:
            region["peers"] = region["peers"][:REPLICAS]
            region["leader_store_id"] = 1 + region["id"] % REPLICAS
        super().__init__(programs, folder, topology)
        self.store_addresses = list(self.addresses.values())
        self.regions = topology["regions"][1 + len(borders):]  # The regions of slots.
        for pd in self.pds.values():
            pd.command += cluster_reshaper.PD_FLAGS
        self.stall_while = {i: os.path.join(folder, f"stall-{i}") for i in STORES}
        for i, store in self.stores.items():
            store.command[:0] = ["env", f"LD_PRELOAD={stalled_disk}", f"NOKV_STALLED_WHILE={self.stall_while[i]}"]
        ports = dict(self.new_gateway(f"gateway-{i}", "--insecure", "--timeout", f"{GATEWAY_TIMEOUT_SECONDS}s")
                     for i in GATEWAYS)
        self.gateways = self.added = list(ports)
        self.gateway_addresses = [(self.host(gateway.name), port) for gateway, port in ports.items()]
        for daemon in self.daemons():
            daemon.command[:0] = network.at(daemon.name) if network else []

    def reshaper(self, borders, seed):
        """A context manager, in whose block regions split at these keys, merge and move."""
        return cluster_reshaper.Reshaper(self.programs, self.pd_address, borders,
                                         random.Random(f"{seed}/regions"), drains=True)

    def host(self, name):
        return self.network.host_of[name] if self.network else super().host(name)

    def __enter__(self):
        self.start_all()
        return self

    def __exit__(self, kind, error, trace):
        self.kill()
        if self.network:
            self.network.heal()

    def wait_until_it_serves(self, seconds):
        """Waits until every region serves writes through each gateway. Returns the seconds."""
        begin = time.monotonic()
        for address in self.gateway_addresses:
            for region in self.regions:
                wait_until(f"a write to region {region['id']} through {address}",
                           lambda: clients.serves(address, self.keys("served", region, 1)[0]),
                           seconds=begin + seconds - time.monotonic(), poll_seconds=0.02, watched=self.daemons())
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
        return all(processes.page(port, "/readyz", self.host(f"store-{store}"), ASK_SECONDS)[0] == 200
                   for store, port in self.metrics_of_store.items())

    def figures(self, store):
        return processes.variables(self.metrics_of_store[store], self.host(f"store-{store}"), ASK_SECONDS)
