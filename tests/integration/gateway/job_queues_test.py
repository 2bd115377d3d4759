"""Runs job queues of other projects on a gateway, while processes of the database are killed. Each job
that a queue has accepted must be done.

With NOKV_TEST_SCALE=long it kills ten times as often. NOKV_TEST_QUEUES has the names of the queues to
run, for example "BullMQ RQ"; the default is all.

Usage: run job_queues_test PROGRAMS
"""

import os

import job_queues
from harness import cluster_case, gateway_case

KILLS = 10 if os.environ.get("NOKV_TEST_SCALE") == "long" else 1


class Queues:
    """The queues use the gateway of a test."""

    def start_queues(self, names):
        """Starts those that this machine has, without workers."""
        modules = os.path.join(os.path.dirname(cluster_case.PROGRAMS), "npm")
        wanted = os.environ.get("NOKV_TEST_QUEUES", " ".join(names)).split()
        queues = []
        for name in set(names) & set(wanted):
            with self.subTest(name):
                reason = job_queues.missing(name, modules)
                if reason:
                    self.skipTest(reason)
                queues.append(self.enter(job_queues.JobQueue(
                    name, os.path.join(self.scratch, name), self.port, [f"NODE_PATH={modules}/node_modules"])))
        return queues


class Embedded(Queues, gateway_case.Embedded):
    def restart(self):
        self.gateway.kill()
        self.gateway.start()

    def test_killed_while_jobs_are_added(self):
        """Most queues lose a job if the server ends between taking it from a list and replying. So
        nothing is taken while the gateway is killed."""
        queues = self.start_queues(job_queues.COMMANDS)
        for queue in queues:
            queue.want(16)
        for queue in queues:
            queue.wait("added", 4)
        self.restart()
        for queue in queues:
            queue.work()
        for _ in range(KILLS):
            for queue in queues:
                queue.wait("done")
            self.restart()  # The workers wait for jobs.
            for queue in queues:
                queue.want(8)
        for queue in queues:
            queue.wait("done")

    def test_killed_while_jobs_are_done(self):
        """BullMQ notices that a worker has not got a job, and repeats it."""
        for queue in self.start_queues(["BullMQ"]):
            queue.work()
            for _ in range(3 * KILLS):
                queue.want(100)
                queue.wait("done", queue.wanted - 80)
                self.restart()
            queue.wait("done")


class OnCluster(Queues, gateway_case.OnCluster):
    def test_killed_store(self):
        queues = self.start_queues(job_queues.COMMANDS)
        for queue in queues:
            queue.work()
        for _ in range(KILLS):
            for queue in queues:
                queue.want(12)
            for queue in queues:
                queue.wait("done", queue.wanted - 8)
            self.cluster.wait_until_stores_are_ready()
            store = self.cluster.stores[self.cluster.leader(2)]
            store.kill()
            for queue in queues:
                queue.want(12)
            for queue in queues:
                queue.wait("done", queue.wanted - 8)
            store.start()
        for queue in queues:
            queue.want(4)
        for queue in queues:
            queue.wait("done")


if __name__ == "__main__":
    cluster_case.main(__doc__)
