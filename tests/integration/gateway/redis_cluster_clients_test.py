"""The conversations of redis_clients_test.py with a gateway on a cluster.

Usage: run redis_cluster_clients_test PROGRAMS
"""

import redis_clients_test
from harness import cluster_case, cluster_processes, redis_server


class ClusterConversations(redis_clients_test.Conversations):
    @classmethod
    def start_gateway(cls):
        scratch = redis_server.scratch()
        cls.addClassCleanup(scratch.cleanup)
        cluster = cluster_processes.Cluster(cluster_case.PROGRAMS, scratch.name)
        cls.addClassCleanup(cluster.__exit__, None, None, None)
        return cluster.start()

    def settle_tracking(self):
        """A gateway may invalidate all keys when it has started, and when its first client begins to track."""
        first = self.servers[0].connect()
        self.addCleanup(first.close)
        first.ask("HELLO", "3")
        first.ask("CLIENT", "TRACKING", "ON")
        for _ in range(100):
            if redis_server.is_remembered(first):
                return
        self.fail("the gateway still invalidates keys that have not changed")


if __name__ == "__main__":
    cluster_case.main(__doc__)
