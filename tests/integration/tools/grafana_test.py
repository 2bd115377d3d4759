"""Checks the dashboard of deploy/grafana: its layout, and that each of its queries returns data
from a real Prometheus, which reads a cluster under a little load.

usage: run grafana_test FOLDER_OF_PROGRAMS FOLDER_OF_SCRIPTS [unittest arguments]
"""

import itertools
import json
import math
import os
import re
import shutil
import subprocess
import sys
import threading
import unittest
import urllib.parse

from harness import cluster_case, cluster_processes as processes, redis_server
from harness.daemons import free_port
from prometheus_server import Prometheus

PROGRAMS = None  # Both set below from the command line.
DASHBOARD = None
LABELS = {"cluster": "east", "namespace": "shop", "release": "orders"}
ALL = dict.fromkeys(LABELS, ".*")


def expanded(query, choice):
    """Replaces the variables, as Grafana does."""
    return re.sub(r"\$(\w+)", lambda name: {**choice, "__rate_interval": "1m"}[name[1]], query)


def queries():
    return [(f"{panel['title']} {target['refId']}", target["expr"])
            for panel in DASHBOARD["panels"] for target in panel.get("targets", [])]


class Layout(unittest.TestCase):
    def test_panels_have_their_own_ids_and_places(self):
        panels = DASHBOARD["panels"]
        self.assertEqual(len({panel["id"] for panel in panels}), len(panels))
        taken = {}
        for panel in panels:
            x, y, width, height = (panel["gridPos"][name] for name in "xywh")
            self.assertTrue(0 <= x < x + width <= 24 and 0 <= y < y + height, panel["title"])
            for cell in itertools.product(range(x, x + width), range(y, y + height)):
                self.assertNotIn(cell, taken, f"{panel['title']} covers {taken.get(cell)}")
                taken[cell] = panel["title"]

    def test_panels_explain_themselves_and_use_the_chosen_source(self):
        for panel in (panel for panel in DASHBOARD["panels"] if panel["type"] != "row"):
            with self.subTest(panel["title"]):
                self.assertTrue(panel["description"])
                self.assertTrue(panel["fieldConfig"]["defaults"]["unit"])
                self.assertEqual(panel["datasource"], {"type": "prometheus", "uid": "${datasource}"})
                names = [target["refId"] for target in panel["targets"]]
                self.assertTrue(0 < len(names) == len(set(names)))

    def test_each_metric_is_limited_to_the_chosen_cluster(self):
        for title, query in queries():
            for labels in re.findall(r"\b(?:nokv|process)_\w+(\{[^}]*\})?", query):
                self.assertNotIn("job", labels, title)
                for name in LABELS:
                    self.assertIn(f'{name}=~"${name}"', labels, title)


class Queries(cluster_case.BaseCase):
    poll_seconds = 0.3

    def setUp(self):
        self.scratch = self.enterContext(redis_server.scratch())
        self.cluster = self.enterContext(
            processes.Cluster(PROGRAMS, os.path.join(self.scratch, "cluster")))
        gateway = free_port()
        self.cluster.gateway.command += ["--metrics-addr", f"127.0.0.1:{gateway}"]
        ports = [self.cluster.metrics_of_pd, *self.cluster.metrics_of_store.values(), gateway]
        # One Prometheus has the labels of several clusters, and one has none.
        self.labelled, self.plain = (self.prometheus(name, ports, labels)
                                     for name, labels in (("pods", LABELS), ("machines", {})))
        self.cluster.start()
        stopping = threading.Event()
        load = threading.Thread(target=self.make_load, args=(stopping,))
        load.start()
        self.addCleanup(load.join)
        self.addCleanup(stopping.set)

    def prometheus(self, job, ports, labels):
        config = {"global": {"scrape_interval": "1s"},
                  "scrape_configs": [{"job_name": job, "static_configs": [
                      {"targets": [f"127.0.0.1:{port}" for port in ports], "labels": labels}]}]}
        return self.enterContext(Prometheus(os.path.join(self.scratch, job), json.dumps(config)))

    def make_load(self, stopping):
        while not stopping.wait(0.05):
            for key in self.cluster.keys:
                self.cluster.ask("SET", key, "value")
                self.cluster.ask("GET", key)

    @staticmethod
    def values(prometheus, query, choice):
        path = "query?" + urllib.parse.urlencode({"query": expanded(query, choice)})
        return [float(row["value"][1]) for row in prometheus.ask(path).get("result", [])]

    def expect(self, title, holds):
        """Waits until the only value of a query satisfies `holds`."""
        def shown():
            return self.values(self.plain, dict(queries())[title], ALL)
        self.wait_for(lambda: f"{title} shows {shown()}",
                      lambda: [holds(value) for value in shown()] == [True])

    def check_queries(self, prometheus, choice):
        waiting = dict(queries())

        def all_have_data():
            for title, query in list(waiting.items()):
                values = self.values(prometheus, query, choice)
                if values and all(map(math.isfinite, values)):
                    del waiting[title]
            return not waiting
        self.wait_for(lambda: f"no data for {list(waiting)}", all_have_data)

    def check_variables(self):
        """Returns the values that the variables offer."""
        source, *variables = DASHBOARD["templating"]["list"]
        self.assertEqual((source["name"], source["type"]), ("datasource", "datasource"))
        choice = {}
        for variable in variables:
            self.assertEqual(variable["allValue"], ALL[variable["name"]])
            series, label = re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]).groups()
            match = urllib.parse.urlencode({"match[]": expanded(series, choice)})
            choice[variable["name"]], = self.labelled.ask(f"label/{label}/values?{match}")
        return choice

    def test_each_query_returns_data(self):
        self.check_queries(self.plain, ALL)
        self.check_queries(self.labelled, LABELS)
        self.assertEqual(self.check_variables(), LABELS)
        for title, query in queries():
            self.assertEqual(self.values(self.labelled, query, {**LABELS, "release": "other"}), [],
                             title)

        self.expect("Is all well? A", lambda level: level <= 1)  # The disk may be nearly full.
        self.expect("How many more stores may fail? A", lambda stores: stores == 1)
        self.expect("Gateways up A", lambda gateways: gateways == 1)
        self.expect("Reads and writes A", lambda reads: reads > 0)
        self.expect("Reads and writes B", lambda writes: writes > 0)
        self.expect("When was the last backup? A", lambda age: age == -1)
        subprocess.run([os.path.join(PROGRAMS, "nokv"), "backup", "create", *self.cluster.pd_flags,
                        "--backups", os.path.join(self.scratch, "backups")],
                       capture_output=True, timeout=processes.PATIENCE_SECONDS, check=True)
        self.cluster.stores[3].kill()
        self.expect("When was the last backup? A", lambda age: 0 <= age < 3600)
        self.expect("Is all well? A", lambda level: level == 2)
        self.expect("How many more stores may fail? A", lambda stores: stores == 0)


def main():
    global PROGRAMS, DASHBOARD  # pylint: disable=global-statement
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    PROGRAMS, scripts = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    with open(os.path.join(scripts, "grafana", "nokv.json"), encoding="utf-8") as file:
        DASHBOARD = json.load(file)
    reason = processes.missing(PROGRAMS)
    if reason is None and not shutil.which("prometheus"):
        reason = "there is no Prometheus"
    if reason:
        redis_server.skip(reason)
    unittest.main(verbosity=2)


if __name__ == "__main__":
    main()
