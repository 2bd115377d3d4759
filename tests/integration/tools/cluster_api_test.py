"""Checks the JSON API of PD's page against docs/reference/http-api.md, with real processes.

Usage: run cluster_api_test FOLDER_OF_PROGRAMS [TEST...]

With NOKV_TEST_SCALE=long it also prints how much CPU time and memory an open page costs PD.
"""

import glob
import json
import os
import re
import threading
import time
import unittest

import many_regions
from harness import cluster_case, cluster_processes as processes, grpc_client, redis_server, secured_cluster
from harness.daemons import wait_until

PATHS = {"cluster": 2, "history": 5, "heatmap": 10}  # With the seconds between a page's requests.


def documented(section):
    """The names in backquotes in each row of the section's tables, by the row's first cell."""
    with open(os.path.join(grpc_client.SOURCES, "docs/reference/http-api.md"), encoding="utf-8") as file:
        text = file.read().split(f"\n## /api/v1/{section}\n")[1].split("\n##")[0]
    rows = re.findall(r"^\| `?(\w+)`? \|(.*)\|$", text, re.MULTILINE)
    return {name: re.findall(r"`(\w+)`", re.sub(r"\([^)]*\)", "", meaning))
            for name, meaning in rows if name != "field"}


class Api(unittest.TestCase):
    cluster = None

    def make(self, kind, **options):
        folder = self.enterContext(redis_server.scratch())
        self.cluster = self.enterContext(kind(cluster_case.PROGRAMS, folder, **options))
        return self.cluster.start()

    def get(self, path, pd=1, status=200):
        got, text = processes.page(self.cluster.metrics_of_pds[pd], f"/api/v1/{path}")
        self.assertEqual(got, status, text)
        return json.loads(text)

    def wait_for(self, path, holds, pd=1):
        return wait_until(lambda: f"another {path} than {self.get(path, pd)}",
                          lambda: holds(reply := self.get(path, pd)) and reply, poll_seconds=0.2)


class ThreeMembers(Api):
    def write_until(self, ends):
        while not ends.wait(0.005):
            self.cluster.ask("SET", b"<hot>\xff", "value")

    def test_the_api_while_members_fail(self):
        cluster = self.make(processes.Cluster, pds=3)
        leader = cluster.pd_leader()
        follower, other = (pd for pd in cluster.pds if pd != leader)
        ends = threading.Event()
        writer = threading.Thread(target=self.write_until, args=(ends,))
        writer.start()
        try:
            self.check_state(follower)
            before = self.check_history(follower)
        finally:
            ends.set()
            writer.join()
        self.check_bad_parameters()
        with open(cluster.pd.log, encoding="utf-8") as log:
            self.assertIn(f"http://127.0.0.1:{cluster.metrics_of_pd}/", log.read())

        leader = cluster.pd_leader()  # A busy machine may have caused an election.
        other = next(pd for pd in cluster.pds if pd not in (leader, follower))
        victim, survivor = (leader, other) if leader != follower else (other, None)
        cluster.pds[victim].kill()
        killed_ms = self.get("cluster", follower)["now_ms"]
        state = self.wait_for("cluster", lambda state: state["sampled_ms"] > killed_ms and any(
            member["is_silent"] for member in state["members"]), follower)
        self.assertEqual(state["events"][-1]["text"], "This member of PD started")
        after = self.get("history", follower)["series"]["writes_per_second"]
        self.assertEqual(after[:len(before)], before)
        if survivor:
            self.wait_for("cluster", lambda state: any(
                "leader changed" in event["text"] for event in state["events"]), follower)

        next(cluster.pds[pd] for pd in cluster.pds if pd not in (victim, follower)).kill()
        state = self.wait_for("cluster", lambda state: state["is_stale"], follower)
        self.assertEqual(state["answers"]["health"]["level"], "outage")
        self.assertEqual(len(state["stores"]), 3)
        self.assertEqual(cluster.pds[follower].stop(), 0)

    def check_state(self, pd):
        state = self.wait_for("cluster", lambda state: (
            not state["is_stale"] and state["gateways"]
            and any(key["key"] == "<hot>\\xff" for key in state["hot_keys"]["most_written"])
            and all(member["page_url"] for member in state["members"])
            and [store["state"] for store in state["stores"]] == ["up"] * 3), pd)
        fields = documented("cluster")
        self.assertEqual([*state, *state["tasks"]], list(fields))
        for name in ("stores", "members", "gateways", "events"):
            self.assertEqual(list(state[name][0]), fields[name], name)
        for name in ("repair", "balance", "done"):
            self.assertEqual(list(state["tasks"][name]), fields[name], name)
        self.assertCountEqual(state["answers"], fields["answers"])
        self.assertEqual(list(state["regions_without_leader"]), fields["regions_without_leader"][:2])
        hot = next(key for key in state["hot_keys"]["most_written"] if key["key"] == "<hot>\\xff")
        # Only an element of a large collection has a slot.
        self.assertCountEqual([*state["hot_keys"], *hot, "redis_slot"], fields["hot_keys"])
        self.assertEqual(int(state["cluster_id"], 16), self.cluster.cluster_id())
        self.assertCountEqual([member["page_url"] for member in state["members"]], [
            f"http://127.0.0.1:{port}/" for port in self.cluster.metrics_of_pds.values()])

    def check_history(self, pd):
        """Returns the series of writes."""
        history = self.wait_for("history", lambda got: any(got["series"]["writes_per_second"])
                                and any(got["series"]["write_p99_seconds"]), pd)
        self.assertEqual(list(history["series"]), documented("history")["PD"])
        for values in history["series"].values():
            self.assertEqual(len(values), len(history["at_ms"]))
        heat = self.wait_for("heatmap?minutes=5", lambda got: any(
            column and any(column) for column in got["values"]), pd)
        fields = documented("heatmap")
        self.assertEqual(list(heat), list(fields))
        self.assertEqual(list(heat["rows"][0]), fields["rows"])
        self.assertEqual((heat["metric"], heat["rows"][0]["start"], heat["unit"]), ("writes", "", 1))
        series = history["series"]["writes_per_second"]
        while series[-1] is None:  # A late point may still replace a gap at the end.
            series.pop()
        return series

    def check_bad_parameters(self):
        for path in ("history", "heatmap"):
            for minutes in ("0", "61", "-1", "", "1.5", "9" * 30, "%ff"):
                self.assertIn("1 to 60", self.get(f"{path}?minutes={minutes}", status=400)["error"])
        self.assertIn("\\xff", self.get("heatmap?metric=%ff", status=400)["error"])
        self.assertIn("/api/v1/cluster", self.get("gateway", status=404)["error"])


class WithUsers(Api):
    def test_only_administrators_see_the_page(self):
        cluster = self.make(secured_cluster.SecuredCluster, stores=1)
        alice = cluster.add_user("alice", ("readwrite", "alice/"))
        cluster.enable_checking()
        port = cluster.metrics_of_pd
        for path in ("/", *(f"/api/v1/{name}" for name in PATHS)):
            callers = (cluster.anonymous, alice, cluster.admin)
            self.assertEqual([caller.page(port, path)[0] for caller in callers], [401, 403, 200], path)
        state = json.loads(cluster.admin.page(port, "/api/v1/cluster")[1])
        self.assertEqual(state["members"][0]["page_url"], f"https://127.0.0.1:{port}/")


@unittest.skipIf(grpc_client.missing(), grpc_client.missing())
class TenThousandRegions(Api):
    def test_an_update_is_small_and_shows_the_hot_region(self):
        cluster = self.make(many_regions.ManyRegions)
        heat = self.get("heatmap?minutes=1")
        column = next(column for column in reversed(heat["values"]) if column)
        row = heat["rows"][column.index(max(column))]
        self.assertEqual((max(column), row["regions"], row["region_id"], row["start"]),
                         (many_regions.HOT_WRITES, 1, cluster.hot_region,
                          cluster.start_key(cluster.hot_region).decode()))
        self.assertEqual(len(heat["rows"]), 128)
        self.assertLess(self.update_bytes(), 500_000)
        if os.environ.get("NOKV_TEST_SCALE") == "long":
            self.measure(int(os.environ.get("NOKV_TEST_SECONDS", "60")))

    def update_bytes(self):
        return sum(len(processes.page(self.cluster.metrics_of_pd, f"/api/v1/{path}")[1])
                   for path in PATHS)

    def cpu_seconds(self):
        paths = glob.glob(f"/proc/{self.cluster.pd.process.pid}/task/*/schedstat")
        return sum(int(secured_cluster.read_bytes(path).split()[0]) for path in paths) / 1e9

    def measure(self, seconds):
        for name, paths in (("closed", {}), ("open", PATHS)):
            began, cpu_before = time.monotonic(), self.cpu_seconds()
            for second in range(seconds):
                for path, pause in paths.items():
                    if second % pause == 0:
                        self.get(path)
                time.sleep(max(0, began + second + 1 - time.monotonic()))
            print(f"page {name}: all of PD takes "
                  f"{100 * (self.cpu_seconds() - cpu_before) / seconds:.2f} % of a core")
        status = secured_cluster.read_bytes(f"/proc/{self.cluster.pd.process.pid}/status").decode()
        print(re.search(r"RssAnon:.*", status)[0], f"\nan update has {self.update_bytes()} bytes")


if __name__ == "__main__":
    cluster_case.main(__doc__)
