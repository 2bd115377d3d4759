"""Base classes for tests of applications that run on a gateway."""

import os

from harness import cluster_case, cluster_processes, redis_server
from harness.daemons import Daemon, free_port, wait_until

# Workers of Celery and RQ end if a command fails, so the gateway waits longer for regions without a
# leader. Sidekiq waits 5 s for a reply.
WAIT = ["--timeout", "5s"]


def wait_until_it_stores_large_values(port):
    """A new gateway of a cluster refuses them until it has read the list of gateways."""
    wait_until(f"the server on port {port} stores a string of 10 MB",
               lambda: cluster_processes.ask(port, "SETRANGE", "probe", 9_999_999, "x") == b":10000000\r\n")


class Embedded(cluster_case.Case):
    """The gateway on `port` has a database of its own. It has `flags`, and `prefix` executes it."""

    flags = ["--durability", "L2"]
    prefix = []

    def setUp(self):
        self.scratch = self.enter(redis_server.scratch())
        self.port = free_port()
        self.gateway = Daemon("gateway", [
            *self.prefix, os.path.join(cluster_case.PROGRAMS, "nokv-redis"), *self.flags,
            "--workdir", os.path.join(self.scratch, "data"), "--addr", f"127.0.0.1:{self.port}",
        ], os.path.join(self.scratch, "gateway.log"))
        self.addCleanup(self.gateway.kill)
        self.gateway.start()


class OnCluster(cluster_case.Case):
    """The gateway on `port` belongs to a cluster. It has `flags`, and `prefix` executes it."""

    flags = WAIT
    prefix = []

    def setUp(self):
        super().setUp()
        self.cluster.gateway.command = [*self.prefix, *self.cluster.gateway.command, *self.flags]
        self.cluster.start()
        self.gateway, self.port = self.cluster.gateway, self.cluster.port
