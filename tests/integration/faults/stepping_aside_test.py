"""Members of PD and gateways leave their roles and their load balancer only for a fitter process.

usage: run stepping_aside_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import contextlib
import resource

from harness import cluster_case, cluster_processes as processes, redis_server, secured_cluster


@contextlib.contextmanager
def without_descriptors(daemon):
    limits = resource.prlimit(daemon.process.pid, resource.RLIMIT_NOFILE)
    resource.prlimit(daemon.process.pid, resource.RLIMIT_NOFILE, (3, limits[1]))
    try:
        yield
    finally:
        resource.prlimit(daemon.process.pid, resource.RLIMIT_NOFILE, limits)


class SteppingAside(cluster_case.BaseCase):
    poll_seconds = 0.3

    def setUp(self):
        cluster = self.cluster = self.enterContext(processes.Cluster(
            cluster_case.PROGRAMS, self.enterContext(redis_server.scratch()), pds=3))
        cluster.start()
        cluster.wait_for_pd_voters(3)
        second, self.port = cluster.new_gateway("second")
        self.http = cluster.serve_metrics(second)
        second.start()
        self.addCleanup(second.kill)
        self.wait_for("a second gateway", lambda: processes.page(self.http, "/readyz") == (200, "ok\n"))
        self.wait_for("a master", lambda: self.is_master(cluster.port))

    def status(self):
        return secured_cluster.run_nokv(cluster_case.PROGRAMS, "status", *self.cluster.pd_flags).stdout

    def is_master(self, port):
        reply = processes.ask(self.port, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "nokv")
        return reply.endswith(b"\n%d\r\n" % port)

    def state(self):
        return self.status()

    def test_processes_without_descriptors_give_up_their_roles_and_recover(self):
        cluster = self.cluster
        leader = cluster.pd_leader()
        with without_descriptors(cluster.pds[leader]), without_descriptors(cluster.gateway):
            self.wait_for("both roles move", lambda: cluster.pd_leader() != leader and self.is_master(self.port))
            self.assertRegex(self.status(), cluster.pd_addresses[leader] + ".*no file descriptors")
            self.assertRegex(self.status(), f":{cluster.port}.*no file descriptors")
        self.wait_for("all is well", lambda: "all is well" in self.status())
        self.wait_for("PD is ready", lambda: processes.page(cluster.metrics_of_pds[leader], "/readyz")[0] == 200)
        cluster.wait_until_it_serves()

    def test_gateways_stay_ready_in_an_outage_of_pd(self):
        self.wait_for("a write", lambda: processes.ask(self.port, "SET", "k", "v") == b"+OK\r\n")
        for member in self.cluster.pds.values():
            member.kill()
        self.wait_for("the fault", lambda: processes.metric(self.http, 'nokv_health_fault{cause="no_pd"}') == 1)
        self.wait_for("its cause", lambda: processes.page(self.http, "/readyz")[1].startswith("ok\nPD can't be"))
        self.wait_for("a read", lambda: processes.ask(self.port, "GET", "k") == b"$1\r\nv\r\n")


if __name__ == "__main__":
    cluster_case.main(__doc__)
