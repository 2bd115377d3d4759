"""The operator's view of a cluster: `nokv status`, /readyz, metrics, logs, and the alerts of
deploy/prometheus in a real Prometheus. Two of four stores are stopped, PD is stopped, a disk is
full.

usage: run cluster_monitoring_test FOLDER_OF_PROGRAMS FOLDER_OF_SCRIPTS [unittest arguments]

Prints how long it took until the alerts had fired.
"""

import json
import os
import shutil
import subprocess
import sys
import time
import unittest

from harness import cluster_case, cluster_processes as processes, redis_server
from harness.cluster_processes import page
from harness.daemons import free_port
from prometheus_server import Prometheus, project_config

PROGRAMS = None  # Both set below from the command line.
SCRIPTS = None
OK, FAILURE = 0, 1

# For each region the store without a replica. Without stores 1 and 2, regions 1 and 3 have no
# majority.
ABSENT = {1: 4, 2: 1, 3: 3}
STOPPED, LOST = (1, 2), (1, 3)


class Monitoring(cluster_case.BaseCase):
    poll_seconds = 0.2

    def setUp(self):
        self.scratch = self.enter(redis_server.scratch())
        self.cluster = self.enter(processes.Cluster(PROGRAMS, os.path.join(self.scratch, "cluster"),
                                                    stores=4))
        for region in self.cluster.topology["regions"]:
            absent = ABSENT[region["id"]]
            region["peers"] = [peer for peer in region["peers"] if peer["store_id"] != absent]
            region["leader_store_id"] = region["peers"][0]["store_id"]
        self.cluster.write_config()
        self.metrics_of_gateway = free_port()
        self.cluster.gateway.command += ["--metrics-addr", f"127.0.0.1:{self.metrics_of_gateway}"]

    def status(self, *flags):
        return subprocess.run([os.path.join(PROGRAMS, "nokv"), "status", *flags],
                              capture_output=True, text=True, timeout=processes.PATIENCE_SECONDS,
                              check=False)

    def state(self):
        return self.status("--config", self.cluster.config).stdout

    def is_well(self):
        return self.status("--config", self.cluster.config).returncode == OK

    def metrics_ports(self):
        return {"nokv-pd": [self.cluster.metrics_of_pd],
                "nokv-store": list(self.cluster.metrics_of_store.values()),
                "nokv-gateway": [self.metrics_of_gateway]}

    def test_an_outage_is_seen_everywhere(self):
        self.cluster.start()
        # The replicas must stay where ABSENT has put them.
        subprocess.run([os.path.join(PROGRAMS, "nokv"), "region", "pause", *self.cluster.pd_flags],
                       capture_output=True, timeout=processes.PATIENCE_SECONDS, check=True)
        self.wait_for("all is well", self.is_well)
        self.check_metrics()
        prometheus = self.enter(Prometheus(os.path.join(self.scratch, "prometheus"),
                                           project_config(SCRIPTS, self.metrics_ports())))
        self.wait_for("Prometheus scrapes", prometheus.is_scraping)
        self.assertEqual(prometheus.firing(), set())

        for store in STOPPED:
            self.cluster.stores[store].kill()
        wanted = {("NokvStoreSilent", str(store)) for store in STOPPED}
        wanted |= {("NokvRegionWithoutLeader", str(region)) for region in LOST}
        seconds = self.wait_for("alerts", lambda: wanted <= prometheus.firing())
        print(f"the alerts had fired after {seconds:.0f} s", file=sys.stderr)
        self.assertNotIn(("NokvRegionWithoutLeader", "2"), prometheus.firing())
        self.check_outage()
        self.check_metrics()

        for store in STOPPED:
            self.cluster.stores[store].start()
        self.wait_for("all is well again", self.is_well)
        self.wait_for("no alert is left", lambda: not prometheus.firing())

        self.cluster.pd.kill()
        self.check_without_pd()
        self.wait_for("PD's alert", lambda: ("NokvPdDown", None) in prometheus.firing())

    def check_metrics(self):
        for job, ports in self.metrics_ports().items():
            for port in ports:
                status, text = page(port, "/metrics")
                if status is not None:
                    self.lint(job, text)

    def lint(self, job, text):
        """Checks that the linter of Prometheus finds nothing."""
        checked = subprocess.run(["promtool", "check", "metrics"], input=text, text=True,
                                 capture_output=True, check=False)
        self.assertEqual((checked.returncode, checked.stdout + checked.stderr), (0, ""), job)
        for name in ("nokv_build_info{", "process_start_time_seconds ", "nokv_ready "):
            self.assertIn(name, text)

    def test_the_metrics_of_a_single_database_and_the_rules_are_well_formed(self):
        port = free_port()
        database = redis_server.Nokv(os.path.join(PROGRAMS, "nokv-redis"),
                                     os.path.join(self.scratch, "db"),
                                     "--metrics-addr", f"127.0.0.1:{port}")
        self.addCleanup(database.kill)
        self.lint("database", page(port, "/metrics")[1])
        for check, file in (("rules", "alerts.yml"), ("config", "prometheus.yml")):
            subprocess.run(["promtool", "check", check, os.path.join(SCRIPTS, "prometheus", file)],
                           capture_output=True, check=True)

    def test_the_alerts_are_right_for_three_pds_and_for_backups(self):
        tests = [os.path.join(os.path.dirname(os.path.abspath(__file__)), name)
                 for name in ("alerts_test.yml", "backup_alerts_test.yml", "scrub_alerts_test.yml",
                              "security_alerts_test.yml", "health_alerts_test.yml")]
        checked = subprocess.run(["promtool", "test", "rules", *tests], capture_output=True,
                                 text=True, check=False)
        self.assertEqual(checked.returncode, 0, checked.stdout + checked.stderr)

    def check_outage(self):
        shown = self.status("--config", self.cluster.config)
        self.assertEqual(shown.returncode, FAILURE)
        self.assertIn("regions 1, 3 have no leader", shown.stdout)
        self.assertIn("stores 1, 2 are silent", shown.stdout)
        answer = json.loads(self.status("--pd-addr", self.cluster.topology["pd"]["addr"],
                                        "--json").stdout)
        self.assertEqual([answer["answers"][name]["level"] for name in ("health", "spare_stores")],
                         ["outage", "outage"])
        self.assertIn("PROBLEM: regions 1, 3 have no leader\n   next: start stores 1, 2", shown.stdout)
        self.assertEqual(processes.metric(self.cluster.metrics_of_pd, "nokv_pd_health_level"), 3)
        self.assertEqual([region["region"] for region in answer["without_leader"]], list(LOST))
        self.assertEqual([store["id"] for store in answer["stores"] if store["state"] == "silent"],
                         list(STOPPED))

        code, text = page(self.cluster.metrics_of_pd, "/readyz")
        self.assertEqual(code, 200)  # PD itself serves.
        self.assertIn("region 1 has no leader, since 20", text)
        self.wait_for("store 3 tells", lambda: "region 1 has no leader that this store knows of, since 20"
                      in page(self.cluster.metrics_of_store[3], "/readyz")[1])
        self.assertEqual(page(self.cluster.metrics_of_store[3], "/readyz")[0], 503)
        with open(self.cluster.pd.log, encoding="utf-8") as log:
            lines = log.read().splitlines()
        for words in ("region 1 has no leader", "region 3 has no leader", "store 2 at"):
            self.assertEqual(len([line for line in lines if words in line]), 1, words)

    def check_without_pd(self):
        start = time.monotonic()
        shown = self.status("--config", self.cluster.config)
        self.assertEqual(shown.returncode, FAILURE)
        self.assertIn("does not answer", shown.stdout)
        self.assertEqual(shown.stdout.count(" answers"), 4, shown.stdout)
        self.assertLess(time.monotonic() - start, 20)

    def test_a_full_disk_is_seen(self):
        """The store's directory is on a file system of its own, which shrinks and grows again."""
        store = self.cluster.stores[1]
        folder = os.path.join(self.cluster.folder, "store-1")
        os.makedirs(folder)
        mount = f"mount -t tmpfs -o size=2g none {folder}"
        if subprocess.run(["unshare", "--mount", "sh", "-c", mount], capture_output=True,
                          check=False).returncode != 0:
            self.skipTest("this user may not mount anything")
        store.command = ["unshare", "--mount", "sh", "-c", mount + ' && exec "$@"', "sh",
                         *store.command]
        self.cluster.start()
        self.wait_for("all is well", self.is_well)

        def resize(size):
            subprocess.run(["nsenter", f"--target={store.process.pid}", "--mount", "mount", "-o",
                            f"remount,size={size}", folder], check=True)

        resize("400m")
        self.wait_for("status tells", lambda: "store 1 has a full disk"
                      in self.status("--config", self.cluster.config).stdout)
        self.wait_for("the store tells", lambda: "the disk is full"
                      in page(self.cluster.metrics_of_store[1], "/readyz")[1])
        self.assertEqual(page(self.cluster.metrics_of_store[1], "/readyz")[0], 503)
        metrics = page(self.cluster.metrics_of_store[1], "/metrics")[1]
        self.assertIn("nokv_store_disk_full 1", metrics)
        self.wait_for("PD's metrics tell", lambda: 'nokv_pd_store_disk_full{store="1"} 1'
                      in page(self.cluster.metrics_of_pd, "/metrics")[1])
        self.wait_for("the log tells", lambda: "the disk is full" in store.end_of_log(1000))

        resize("2g")
        self.wait_for("there is room", self.is_well)


def main():
    global PROGRAMS, SCRIPTS  # pylint: disable=global-statement
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    PROGRAMS, SCRIPTS = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    reason = processes.missing(PROGRAMS)
    if reason is None and not (shutil.which("prometheus") and shutil.which("promtool")):
        reason = "there is no Prometheus"
    if reason:
        redis_server.skip(reason)
    unittest.main(verbosity=2)


if __name__ == "__main__":
    main()
