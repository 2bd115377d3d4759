"""`nokv status` measures that all is well, and names what is not.

usage: run status_findings_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import socket

from harness import cluster_case, cluster_operator
from harness.cluster_processes import page


class StatusFindings(cluster_operator.OperatorCase):
    def await_text(self, text):
        self.wait_for(text, lambda: text in self.nokv("status").stdout)

    def restart(self, number, *flags):
        store = self.cluster.stores[number]
        store.kill()
        command = store.command
        store.command = [*command, *flags]
        store.start()
        store.command = command

    def test_a_wrong_address_and_a_crowded_zone(self):
        self.start_without_topology(3)
        self.await_text("a write and a read worked through 3 of 3 stores")

        closed = self.enter(socket.socket())
        closed.bind(("127.0.0.1", 0))
        self.cluster.join()
        self.await_text("through 4 of 4 stores")
        self.restart(4, "--advertise-addr", "127.0.0.1:%d" % closed.getsockname()[1])
        self.wait_for("the metric", lambda: 'nokv_pd_store_probe_failing{store="4"} 1'
                      in page(self.cluster.metrics_of_pd, "/metrics")[1])
        status = self.status()
        self.assertFalse(status["is_well"])
        self.assertTrue(status["stores"][3]["faults"], status)

        for number, zone in enumerate("aabb", 1):
            self.restart(number, "--zone", zone)
        self.await_text("would have no majority if zone ")
        self.await_text("\nall is well\n  EXCEPT for ")


if __name__ == "__main__":
    cluster_case.main(__doc__)
