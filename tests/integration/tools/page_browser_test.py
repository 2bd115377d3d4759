"""Looks at the pages of real clusters and gateways in headless Chromium.

Usage: run page_browser_test PROGRAMS [TEST...]

With NOKV_SCREENSHOTS=DIR, it saves each state at 1440 and 390 pixels.
"""

import contextlib
import json
import os
import random
import re
import shutil
import subprocess
import sys
import threading
import unittest
import urllib.parse

import browser as browsers
import many_regions
from harness import cluster_case, cluster_processes as processes, grpc_client, redis_server, secured_cluster
from harness.daemons import free_port

ODD_TEXT = "<img src=x onerror=\"alert('x')\">"
ODD_BYTES, ODD_BYTES_TEXT = ODD_TEXT.encode() + b"\xff\xc3", ODD_TEXT + "\\xff\\xc3"
HOT_KEY = "cart:42"

# Returns the middle of the heat map's pixels that differ most from the card behind them.
STRONGEST_PLACE = """
    const canvas = document.getElementById("heat-cells");
    canvas.scrollIntoView({block: "center"});
    const copy = new OffscreenCanvas(1, canvas.height).getContext("2d");
    copy.drawImage(canvas, 3 - canvas.width, 0);
    const {data} = copy.getImageData(0, 0, 1, canvas.height);
    const sign = document.documentElement.dataset.theme === "dark" ? 1 : -1;
    const light = Array.from({length: canvas.height}, (_, y) =>
        sign * (0.2 * data[4 * y] + 0.7 * data[4 * y + 1] + 0.1 * data[4 * y + 2]));
    const [box, best] = [canvas.getBoundingClientRect(), Math.max(...light)];
    return [box.right - 3, box.top + (light.indexOf(best) + light.lastIndexOf(best) + 1) / 2];"""

# The graphs and the heat map then update every 2 s, so that the tests wait less.
HURRY = """
    const later = setTimeout;
    window.setTimeout = (call, ms) => later(call, ms === 5000 || ms === 10000 ? 2000 : ms);"""

browser = None


def setUpModule():
    global browser  # pylint: disable=global-statement
    browser = unittest.enterModuleContext(browsers.Browser())
    browser.devtools("Page.addScriptToEvaluateOnNewDocument", source=HURRY)


def with_host_name(name):
    """The words before a command that give it its own host name. Empty if the system forbids that."""
    words = ["unshare", "--user", "--map-root-user", "--uts", sys.executable, "-c",
             f"import os, socket, sys; socket.sethostname({name!r}); os.execvp(sys.argv[1], sys.argv[1:])"]
    works = shutil.which("unshare") and subprocess.run(
        [*words, "true"], capture_output=True, check=False).returncode == 0
    return words if works else []


class Load(threading.Thread):
    """A light load on a gateway, in which HOT_KEY gets most writes."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port, self.ends = port, threading.Event()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ends.set()
        self.join()

    def run(self):
        while not self.ends.wait(0.1):
            with contextlib.suppress(OSError, EOFError), \
                    contextlib.closing(redis_server.Raw(self.port)) as client:
                while not self.ends.wait(0.02):
                    client.ask("INCR", HOT_KEY)
                    client.ask("GET", ODD_BYTES)
                    if random.random() < 0.1:
                        client.ask("SET", f"user:{random.randrange(1000)}", "value")


class Case(unittest.TestCase):

    def open(self, port):
        self.origin = f"http://127.0.0.1:{port}/"
        browser.open(self.origin)

    def wait_for_health(self, tone):
        browser.wait(f"the health {tone}", lambda: browser.attribute("#health", "data-tone") == tone)

    def wait_until_well(self):
        """The disk of the machine that runs the test may be nearly full."""
        browser.wait("that all is well", lambda: browser.text(".freshness") == "Live" and (
            browser.text("#health .value") == "All is well" or
            browser.text("#health .value") == "Works, 1 warning" and "nearly full" in browser.text(".finding")))

    def check_quiet_and_private(self, expected=()):
        """The console has no errors but those with an `expected` word, and no request left the origin."""
        self.assertEqual([error for error in browser.errors()
                          if not any(word in error for word in expected)], [])
        self.assertEqual([url for url in browser.requests() if not url.startswith(self.origin)], [])

    def check_stale(self, notice):
        browser.wait_for_text("#notice", notice)
        self.assertRegex(browser.text("#notice"), r"The data below is \d+ (s|min) old")
        self.assertIn("Stale", browser.text("header"))
        self.assertIn(notice, browser.text("#announcement"))
        self.assertNotIn("All is well", browser.text("body") + browser.driver.title)

    def wait_for_graph(self, line):
        browser.wait("a load in the graph", lambda: browser.text(
            f".graph:first-child .legend div:nth-child({line}) dd") not in ("", "–", "0"))

    def check_no_waterfall(self):
        """The HTML names exactly the scripts that its page imports."""
        named = browser.run("return [...document.querySelectorAll('script, [rel=modulepreload]')]"
                            ".map((e) => e.getAttribute('src') ?? e.getAttribute('href'))")
        port = urllib.parse.urlsplit(self.origin).port
        needed = {browser.attribute("script[type=module]", "src"), "assets/theme.js", "assets/chart.min.js"}
        for path in named:
            source = processes.page(port, f"/{path}")[1]
            needed.update(f"assets/{name}" for name in re.findall(r'from "\./(\S+)";', source))
        self.assertCountEqual(named, needed)

    def check_no_markup(self):
        self.assertEqual(browser.run("return document.querySelectorAll('main img, [onerror]').length"), 0)


class Cluster(Case):
    """The tests share one cluster, and each leaves it healthy. Their numbers put the join last."""

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(redis_server.scratch())
        cluster = cls.cluster = cls.enterClassContext(processes.Cluster(
            cluster_case.PROGRAMS, folder, slot_regions=8, borders=("orders/", "users/"), pds=3))
        for pd in cluster.pds.values():
            pd.command += processes.NO_SPLITS
        cluster.stores[1].command += ["--zone", ODD_TEXT, "--rack", "<b>'1'</b>", "--host-name", "a&amp;\\b"]
        for number in (2, 3):  # On one host, they would hold the majority of each region.
            cluster.stores[number].command += ["--host-name", f"host-{number}"]
        prefix = with_host_name(ODD_BYTES)
        cls.has_odd_host = bool(prefix)
        cls.gateway_port = free_port()
        cluster.gateway.command = [*prefix, *cluster.gateway.command,
                                   "--metrics-addr", f"127.0.0.1:{cls.gateway_port}"]
        cluster.start()
        cls.nokv("region", "split", ODD_BYTES_TEXT, "--timeout", "30s")
        cls.enterClassContext(Load(cluster.port))

    @classmethod
    def nokv(cls, *words):
        return secured_cluster.output_of(
            secured_cluster.run_nokv(cls.cluster.programs, *words, *cls.cluster.pd_flags))

    def open_member(self, number=1):
        self.open(self.cluster.metrics_of_pds[number])
        self.wait_until_well()

    def revive(self, daemon):
        if not daemon.runs():
            daemon.start()

    def kill(self, daemon):
        self.addCleanup(self.revive, daemon)
        daemon.kill()

    def wait_for_heat(self):
        browser.wait("a load in the heat map", lambda: browser.text(
            "#heat-cell [data-key=value] dd").split(" ")[0] not in ("", "0", "no"))

    def test_1_gateway_of_a_cluster(self):
        # This test runs while PD collects its first points.
        self.open(self.gateway_port)
        browser.wait_for_text("#commands", "incr")
        self.assertIn("PD's dashboard has the hot keys", browser.text("#calls"))
        browser.look("gateway-of-cluster")
        self.check_no_waterfall()
        self.check_quiet_and_private()

    def test_2_healthy_with_odd_names_as_text(self):
        self.open_member()
        browser.wait("one spare store", lambda: browser.text("#spare_stores .value") == "1")
        self.assertRegex(browser.text("#fullest_disk .value"), r"^\d+ %$")
        self.nokv("backup", "create", "--backups", os.path.join(self.cluster.folder, "backups"))
        browser.wait_for_text("#events", "A backup of")
        self.assertNotIn("Never", browser.text("#last_backup"))
        for table, rows in (("stores", 3), ("members", 3), ("gateways", 1)):
            browser.wait(table, lambda t=table, n=rows: browser.text(f"#{t} .badge").split() == ["Up"] * n)
        self.wait_for_graph(line=2)
        self.assertIn("since this process started", browser.text("#graphs-note"))
        browser.look("healthy")
        self.check_no_waterfall()

        self.assertIn(f"zone {ODD_TEXT} · rack <b>'1'</b> · a&amp;\\\\b", browser.text("#stores"))
        browser.wait_for_text("#most-read", ODD_BYTES_TEXT)
        browser.wait_for_text("#heat-keys", ODD_BYTES_TEXT)
        if self.has_odd_host:
            browser.wait_for_text("#gateways", ODD_BYTES_TEXT)
        self.check_no_markup()
        self.check_quiet_and_private()

    def test_3_strongest_cell_names_the_hot_region(self):
        self.open_member()
        browser.wait_for_text("#most-written", HOT_KEY)
        state = json.loads(processes.page(self.cluster.metrics_of_pd, "/api/v1/cluster")[1])
        region = next(key["region_id"] for key in state["hot_keys"]["most_written"] if key["key"] == HOT_KEY)

        def names_it(act):
            act(*browser.run(STRONGEST_PLACE))
            return (browser.text("#heat-cell [data-key=value] dt") == "This cell" and
                    browser.text("#heat-cell [data-key=region] dd") == f"region {region}")

        self.wait_for_heat()
        browser.wait("the hot region below the mouse", lambda: names_it(browser.point))
        self.assertRegex(browser.text("#heat-cell"), r"\d writes/s.*\(leader\).*Redis slot \d+")
        browser.point(0, 0)
        self.assertIn("Busiest now", browser.text("#heat-cell"))
        browser.prefer("dark")
        browser.settle()
        browser.wait("the hot region below a finger", lambda: names_it(browser.touch))
        browser.look("hot-range-dark")
        self.check_quiet_and_private()

        # A heat map that alone gets no data must not look live.
        self.addCleanup(browser.devtools, "Network.setBlockedURLs", urls=[])
        browser.devtools("Network.setBlockedURLs", urls=["*/heatmap*"])
        browser.wait_for_text("#keys:has(#heat.old) .badge", "Not updated")
        self.doCleanups()
        browser.wait_for_text("#keys:not(:has(.old))", "Time runs")

    def test_4_keyboard_and_theme(self):
        self.open_member()
        self.wait_for_heat()

        def tab_to(selector):
            for _ in range(40):
                browser.press("TAB")
                if browser.run("return document.activeElement.matches(arguments[0])", selector):
                    return
            self.fail(f"the Tab key does not reach {selector}")

        tab_to("#theme")
        browser.press("ENTER")
        self.assertEqual(browser.attribute("html", "data-theme"), "dark")
        browser.driver.refresh()
        self.wait_for_heat()
        self.assertEqual(browser.attribute("#theme", "aria-pressed"), "true")
        browser.click("#theme")
        self.assertEqual(browser.attribute("html", "data-theme"), "light")

        tab_to("#minutes input")
        browser.press("LEFT")
        browser.wait("10 minutes", lambda: any("history?minutes=10" in url for url in browser.requests()))
        tab_to(".plot")
        self.wait_for_graph(line=2)
        browser.press("LEFT")
        self.assertRegex(browser.text("#reading"), r"^\d\d:\d\d:\d\d: Reads")
        tab_to("#metric input")
        browser.press("RIGHT")
        browser.wait_for_text("#heat-cell", "Largest now")
        tab_to("#heat-plot")
        browser.press("UP", "PAGE_UP", "PAGE_UP", "DOWN")
        self.assertIn(f"from {ODD_BYTES_TEXT} to orders/", browser.text("#reading"))

        # Updates keep the focus, the selection, the scroll position and the cell.
        browser.run("getSelection().selectAllChildren(document.querySelector('#stores td small'))")
        place = """return [document.activeElement.id, getSelection().toString(),
                           Math.round(document.getElementById("heat").getBoundingClientRect().top / 200),
                           document.querySelector("#heat-cell [data-key=range]").textContent]"""
        before = browser.run(place)
        browser.requests()
        browser.run("document.dispatchEvent(new Event('visibilitychange'))")  # Polls all paths now.
        seen = []
        browser.wait("two updates", lambda: seen.extend(browser.requests()) or
                     sum(url.endswith("/cluster") for url in seen) >= 2)
        self.assertEqual(browser.run(place), before)
        self.assertRegex(before[1], r"^127\.0\.0\.1:\d+$")

        tab_to("#stores th button")
        browser.press("ENTER", "ENTER")
        self.assertEqual(browser.text("#stores td b"), "Store 3\nStore 2\nStore 1")
        self.check_quiet_and_private()

    def test_5_one_store_is_killed_and_then_another(self):
        self.open_member()
        self.kill(self.cluster.stores[3])
        browser.wait_for_text(".finding", "store 3 is silent")
        self.wait_for_health("problem")
        browser.wait("no spare store", lambda: browser.text("#spare_stores .value") == "0")
        self.assertIn("nokv store decommission 3", browser.text(".step code"))
        self.assertRegex(browser.text("#stores tbody tr:first-child"), r"^Store 3.*Unreachable for")
        self.assertIn("Store 3 became unreachable", browser.text("#events"))
        browser.wait_for_text("#announcement", "problem")
        browser.look("store-killed")

        self.kill(self.cluster.stores[2])
        browser.wait_for_text("#leaderless", "without a leader")
        browser.wait_for_text(".finding", "stores 2, 3 are silent")
        self.wait_for_health("outage")
        browser.wait_for_text(".finding", "no leader")
        self.assertIn("Outage", browser.driver.title)
        browser.look("region-without-leader")

        self.doCleanups()
        self.wait_until_well()
        self.assertEqual(browser.text("#leaderless"), "")
        self.check_quiet_and_private()

    def test_6_pd_leader_is_killed_while_a_follower_shows_the_page(self):
        leader = self.cluster.pd_leader()
        self.open_member(leader % 3 + 1)
        history = browser.text("#events li p").split("\n")[0]
        self.kill(self.cluster.pds[leader])
        browser.wait_for_text("#events", "PD's leader changed")
        browser.wait_for_text("#members", "Unreachable")
        browser.wait_for_text(".freshness", "Live")
        browser.run("document.querySelector('#events .more').click()")
        self.assertIn(history, browser.text("#events"))
        browser.look("pd-leader-killed-follower")

        # Now the member of the page is alone. It answers, but has no new data.
        self.kill(self.cluster.pds[(leader + 1) % 3 + 1])
        self.check_stale("has no contact with a leader")
        self.wait_for_health("outage")
        browser.wait_for_text("#notice a", "(unreachable)")
        browser.look("pd-without-leader")
        self.doCleanups()
        self.wait_until_well()
        self.check_quiet_and_private()

    def test_7_pd_leader_is_killed_while_it_shows_the_page(self):
        leader = self.cluster.pd_leader()
        self.open_member(leader)
        browser.wait("the other pages", lambda: browser.text("#members a").count("Open") == 2)
        browser.run("const now = Date.now; Date.now = () => now() + 86400e3")  # A wrong clock.
        browser.run("document.dispatchEvent(new Event('visibilitychange'))")
        self.wait_until_well()
        self.kill(self.cluster.pds[leader])
        self.check_stale("This member of PD does not answer")
        self.assertEqual(browser.text("#health .value"), "Not known")
        self.assertCountEqual(
            browser.run("return [...document.querySelectorAll('#notice a')].map((a) => a.href)"),
            [f"http://127.0.0.1:{port}/" for number, port in self.cluster.metrics_of_pds.items()
             if number != leader])
        browser.look("pd-leader-killed-own")
        self.doCleanups()
        self.wait_until_well()
        self.assertEqual(browser.text("#notice"), "")
        self.check_quiet_and_private(expected=["net::ERR_"])

    def test_8_store_joins(self):
        self.open_member()
        for number in range(24):
            for key in self.cluster.keys:
                self.cluster.ask("SET", f"{{{key}}}{number}", random.randbytes(128 << 10))
        self.nokv("region", "balance", "--copy-rate", "1MiB", "--timeout", "30s")
        self.cluster.add_store(4)
        browser.wait_for_text("#stores", "Joining")
        self.assertIn("Store 4 is joining", browser.text("#under-way"))
        self.assertIn("Store 4 joined", browser.text("#events"))
        browser.wait("a copy that is under way", lambda: browser.run("""
            return [...document.querySelectorAll("#running [role=progressbar]")]
                .some((bar) => bar.ariaValueNow > 0 && bar.parentNode.textContent.includes("to store 4"))"""))
        browser.look("store-joins")
        self.check_quiet_and_private()


class Others(Case):

    def setUp(self):
        self.scratch = self.enterContext(redis_server.scratch())

    def test_embedded_gateway(self):
        port = free_port()
        gateway = redis_server.Nokv(os.path.join(cluster_case.PROGRAMS, "nokv-redis"), self.scratch,
                                    "--metrics-addr", f"127.0.0.1:{port}")
        self.addCleanup(gateway.kill)
        # The load stays out of the log. On a busy machine it would displace the odd key.
        processes.ask(gateway.port, "CONFIG", "SET", "slowlog-log-slower-than", "0")
        processes.ask(gateway.port, "EVAL", "for i = 1, 3e6 do end", "1", ODD_BYTES)
        processes.ask(gateway.port, "CONFIG", "SET", "slowlog-log-slower-than", "-1")
        self.enterContext(Load(gateway.port))
        self.open(port)
        self.wait_until_well()
        browser.wait_for_text("#commands", "incr")
        browser.wait_for_text("#most-written", HOT_KEY)
        browser.wait_for_text("#most-read", ODD_BYTES_TEXT)
        self.assertEqual(browser.text(".graph h3"), "Commands\nLatency\nMemory\nDisk space")
        self.assertEqual(browser.text("#answers h3"), "Health\nMemory\nFullest disk\nLast backup\nLast scrub")
        self.wait_for_graph(line=1)
        self.assertIn(ODD_BYTES_TEXT, browser.text("#slow"))
        self.check_no_markup()
        browser.look("gateway")
        self.check_quiet_and_private()

        gateway.process.kill()
        self.check_stale("This gateway does not answer")

    def test_with_users_an_administrator_is_needed(self):
        cluster = self.enterContext(secured_cluster.SecuredCluster(cluster_case.PROGRAMS, self.scratch, 1))
        cluster.start()
        reader, olga = cluster.add_user("reader", ("read", "")), cluster.add_user("olga", "admin")
        cluster.enable_checking()

        def open_as(user):
            browser.open(f"https://{user.user}:{urllib.parse.quote(user.password)}@"
                         f"127.0.0.1:{cluster.metrics_of_pd}/")

        self.assertEqual(cluster.anonymous.page(cluster.metrics_of_pd, "/")[0], 401)
        self.assertEqual(reader.page(cluster.metrics_of_pd, "/")[0], 403)
        open_as(olga)
        browser.wait_for_text("#stores", "Store 1")
        secured_cluster.output_of(cluster.manage("user", "revoke", "olga", "admin"))
        self.check_stale("You may not see this dashboard")
        browser.look("not-an-administrator")
        secured_cluster.output_of(cluster.manage("user", "remove", "olga"))
        self.check_stale("Authentication is required")

    def test_a_stuck_watch(self):
        if reason := grpc_client.missing():
            self.skipTest(reason)
        cluster = self.enterContext(processes.Cluster(cluster_case.PROGRAMS, self.scratch)).start()
        grpc_client.load(self.scratch)
        store = grpc_client.Store(cluster.addresses[1])
        self.addCleanup(store.stub.Watch(grpc_client.txn.WatchRequest(ranges=[{}])).cancel)
        self.open(cluster.metrics_of_pd)
        browser.wait_for_text("#watches", "to date")
        browser.look("watch")
        for number in (2, 3):
            cluster.stores[number].kill()
        browser.wait("a warning", lambda: browser.attribute("#watches", "data-tone") == "warning")
        self.assertIn("behind", browser.text("#watches"))
        browser.look("watch-stuck")
        self.check_quiet_and_private()

    def test_ten_thousand_regions(self):
        if reason := grpc_client.missing():
            self.skipTest(reason)
        cluster = self.enterContext(many_regions.ManyRegions(cluster_case.PROGRAMS, self.scratch))
        cluster.start()
        # The clock stops at the first frame that has the answers, the graphs and the heat map.
        script = browser.devtools("Page.addScriptToEvaluateOnNewDocument", source="""
            const look = () => ["#spare_stores", "#graphs-note:not(:empty)", "#heat-cell dd"]
                .every((part) => document.querySelector(part))
                ? setTimeout(() => { window.loadedMs = performance.now(); }) : requestAnimationFrame(look);
            look();""")
        self.addCleanup(browser.devtools, "Page.removeScriptToEvaluateOnNewDocument", **script)
        times = []
        for _ in range(5 if os.environ.get("NOKV_TEST_SCALE") == "long" else 1):
            browser.devtools("Network.clearBrowserCache")
            self.open(cluster.metrics_of_pd)
            browser.wait("the whole page", lambda: browser.run("return window.loadedMs"))
            times.append(round(browser.run("return window.loadedMs")))
        print(f"With 10,000 regions and an empty cache, the page loaded in {times} ms.", flush=True)

        self.assertIn("10,000 regions", browser.text("#summary"))
        browser.point(*browser.run(STRONGEST_PLACE))
        self.assertEqual(browser.text("#heat-cell [data-key=region] dd"), f"region {cluster.hot_region}")
        browser.look("10000-regions")
        self.check_quiet_and_private()


if __name__ == "__main__":
    if absent := browsers.missing():
        if os.environ.get("CI"):
            sys.exit(f"CI must test the pages, but {absent}")
        redis_server.skip(absent)
    cluster_case.main(__doc__)
