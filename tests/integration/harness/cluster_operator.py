"""Base class for tests that run a cluster of real processes as its operators do: with `nokv`, the
metrics and /readyz.
"""

import json
import os
import subprocess

from harness import cluster_case, cluster_processes as processes, redis_server
from harness.cluster_processes import page


class OperatorCase(cluster_case.BaseCase):
    """Each test has a cluster of its own. `wait_for` gives up after `patience_seconds`."""

    poll_seconds = 0.2

    def start(self, stores=3, pd_flags=(), store_flags=(), memory=None, **regions):
        """Starts a cluster. Stores 1 to 3 have all replicas, further ones are empty, and stay so
        because balancing is paused then. `memory` is a group for each store, which limits it.
        `regions` are those of processes.Cluster."""
        folder = self.enter(redis_server.scratch())
        self.cluster = self.enter(
            processes.Cluster(cluster_case.PROGRAMS, folder, stores, **regions))
        for region in self.cluster.topology["regions"]:
            region["peers"] = region["peers"][:3]
            region["leader_store_id"] = 1 + region["id"] % 3
        self.cluster.write_config()
        self.cluster.pd.command += pd_flags
        for number, store in self.cluster.stores.items():
            store.command += store_flags
            if memory is not None:
                store.command = memory[number].limited(store.command)
        spare = {number: self.cluster.stores.pop(number) for number in range(4, stores + 1)}
        self.cluster.start()
        if spare:
            self.succeeds("region", "pause")
            self.cluster.stores.update(spare)
            for store in spare.values():
                store.start()
            self.cluster.wait_for_version(processes.CLUSTER_VERSION)
        return self.cluster

    def start_without_topology(self, stores, pd_flags=(), store_flags=()):
        """Returns when each region has a replica on each of up to three stores."""
        cluster = self.cluster = self.enter(processes.PlainCluster(
            cluster_case.PROGRAMS, self.enter(redis_server.scratch()), store_flags))
        cluster.pd.command += map(str, pd_flags)
        cluster.pd.start()
        for _ in range(stores):
            cluster.join()
        cluster.gateway.start()
        cluster.wait_until_it_serves()
        cluster.wait_for_version(processes.CLUSTER_VERSION)
        self.wait_for_replicas(stores)
        return cluster

    def wait_for_replicas(self, count):
        self.wait_for(f"{count} replicas of each region", lambda: all(
            [replica["state"] for replica in region["replicas"]] == ["voter"] * count
            for region in self.regions().values()))

    def watched(self):
        return self.cluster.daemons()

    def state(self):
        pages = "\n".join(f"store {store}: {page(port, '/readyz')}"
                          for store, port in self.cluster.metrics_of_store.items())
        return "\n".join([self.nokv("region", "list").stdout, self.nokv("store", "list").stdout,
                          self.nokv("status").stdout, pages])

    def nokv(self, *words):
        return subprocess.run([os.path.join(self.cluster.programs, "nokv"), *map(str, words),
                               *self.cluster.pd_flags], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=self.patience_seconds,
                              check=False)

    def succeeds(self, *words):
        result = self.nokv(*words)
        self.assertEqual(result.returncode, 0, f"{words}: {result.stderr}\n{self.state()}")
        return result

    def status(self):
        """What `nokv status` shows, also if there are problems."""
        return json.loads(self.nokv("status", "--json").stdout)

    def regions(self):
        """By ID: the regions as `nokv region list` shows them."""
        shown = self.succeeds("region", "list", "--json").stdout
        return {region["id"]: region for region in json.loads(shown)["regions"]}

    def are_on(self, *stores):
        """Whether each region has a leader, and current voters on these stores alone."""
        return all(region["leader_store_id"] in stores and
                   {replica["store_id"]: replica["state"] for replica in region["replicas"]} ==
                   dict.fromkeys(stores, "voter") for region in self.regions().values())

    def metric(self, store, name):
        return processes.metric(self.cluster.metrics_of_store[store], f"nokv_store_{name}")

    def metric_of_pd(self, name):
        return processes.metric(self.cluster.metrics_of_pd, f"nokv_pd_{name}")

    def is_ready(self, store):
        return page(self.cluster.metrics_of_store[store], "/readyz")[0] == 200
