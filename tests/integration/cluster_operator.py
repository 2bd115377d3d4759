"""Base class for tests that run a cluster of real processes as its operators do: with `nokv`, the
metrics and /readyz.
"""

import json
import os
import subprocess
import time
import unittest

import cluster_case
import cluster_processes as processes
import redis_server
from cluster_processes import page


class OperatorCase(unittest.TestCase):
    """Each test has a cluster of its own. `wait_for` gives up after `patience_seconds`."""

    patience_seconds = processes.PATIENCE_SECONDS

    def enter(self, context):
        value = context.__enter__()
        self.addCleanup(context.__exit__, None, None, None)
        return value

    def start(self, stores=3, pd_flags=(), store_flags=(), memory=None, **regions):
        """Starts a cluster. Stores 1 to 3 have all replicas, further ones are empty. `memory` is a
        group for each store, which limits it. `regions` are those of processes.Cluster."""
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
        return self.cluster.start()

    def wait_for(self, what, holds):
        """Waits until `holds` returns true. Returns how many seconds it took."""
        start = time.monotonic()
        while not holds():
            ended = [daemon.name for daemon in self.cluster.daemons() if daemon.has_failed()]
            self.assertEqual(ended, [], f"{what}: they ended\n{self.cluster.ends_of_logs()}")
            if time.monotonic() - start > self.patience_seconds:
                self.fail(f"{what}: not in time\n{self.state()}\n{self.cluster.ends_of_logs()}")
            time.sleep(0.2)
        return time.monotonic() - start

    def state(self):
        pages = "\n".join(f"store {store}: {page(port, '/readyz')}"
                          for store, port in self.cluster.metrics_of_store.items())
        return "\n".join([self.nokv("region", "list").stdout, self.nokv("store", "list").stdout,
                          self.nokv("status").stdout, pages])

    def nokv(self, *words):
        return subprocess.run([os.path.join(self.cluster.programs, "nokv"), *map(str, words),
                               "--config", self.cluster.config], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=self.patience_seconds,
                              check=False)

    def succeeds(self, *words):
        result = self.nokv(*words)
        self.assertEqual(result.returncode, 0, f"{words}: {result.stderr}\n{self.state()}")
        return result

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
