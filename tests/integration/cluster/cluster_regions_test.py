"""Clusters with and without a topology while their regions change: stores that join and restart, the
commands of `nokv region`, wrong input, sleep, and scans during splits and merges.

usage: run cluster_regions_test FOLDER_OF_PROGRAMS [unittest arguments]

With NOKV_TEST_SCALE=long the scans go on for 100 splits and merges.
"""

import collections
import contextlib
import json
import os
import random
import subprocess
import time

from harness import cluster_case, cluster_load, cluster_operator, cluster_processes as processes, cluster_reshaper
from harness.cluster_case import FAILURE, USAGE
from harness.cluster_reshaper import slot_border
from harness.daemons import free_port

CHANGES = 100 if os.environ.get("NOKV_TEST_SCALE") == "long" else 4
# PD merges only regions that have few requests.
SCANNED_KEYS = 300
WRITER_PAUSE_SECONDS = 0.1
IDLE_KEYS = ("b", "c", "d", "e", "f", "g")  # Each begins a region.
IDLE_SECONDS = 4
GC_LAG_SECONDS = 2
OK = b"+OK\r\n"


class Case(cluster_operator.OperatorCase):
    def starts(self):
        """By the first key of each region: whether that border is kept."""
        return {region["start_key"]: region["is_start_kept"] for region in self.regions().values()}

    def refused(self, code, why, *words):
        """Runs `nokv` with exactly these words."""
        result = subprocess.run([os.path.join(self.cluster.programs, "nokv"), *map(str, words)],
                                stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                timeout=self.patience_seconds, check=False)
        self.assertEqual(result.returncode, code, f"{words}: {result.stderr}"[-1000:])
        self.assertIn(why, result.stderr)

    def run_on_keys(self, *words, lines=""):
        done = subprocess.run([os.path.join(self.cluster.programs, "nokv"), *words,
                               "--pd-addr", self.cluster.pd_address], input=lines, text=True,
                              capture_output=True, timeout=self.patience_seconds, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def await_waiting_for_pd(self, *stores):
        for store in stores:
            port = self.cluster.metrics_of_store[store]
            self.wait_for(f"store {store} waits for PD",
                          lambda at=port: "has not admitted" in processes.page(at, "/readyz")[1])


class Stores(Case):
    def test_one_store_serves_alone_and_gets_replicas_when_others_join(self):
        cluster = self.start_without_topology(1)
        self.assertEqual(cluster.ask("SET", "kept", "yes"), OK)
        for _ in range(2):
            cluster.join()
        self.wait_for_replicas(3)
        ids = {store["address"]: store["id"] for store in self.status()["stores"]}
        self.assertEqual(set(ids), set(cluster.addresses.values()))

        self.wait_for("the stores have saved their addresses", lambda: all(
            address in self.saved_addresses(store) for store in (2, 3) for address in ids))
        for daemon in cluster.daemons():
            daemon.kill()
        for store in (2, 3):
            cluster.stores[store].start()
        self.await_waiting_for_pd(2, 3)
        for daemon in (cluster.pd, cluster.gateway):
            daemon.start()
        cluster.wait_until_it_serves()
        self.assertEqual(cluster.ask("GET", "kept"), b"$3\r\nyes\r\n")
        self.wait_for("PD lists the same stores", lambda: ids == {
            store["address"]: store["id"] for store in self.status()["stores"]})

    def saved_addresses(self, store):
        with contextlib.suppress(FileNotFoundError), open(
                os.path.join(self.cluster.folder, f"store-{store}", "ADDRESSES"),
                encoding="ascii") as file:
            return file.read()
        return ""

    def test_stores_start_with_their_topology_after_its_regions_have_changed(self):
        cluster = self.start(pd_flags=cluster_reshaper.PD_FLAGS)
        middle = slot_border(8192)
        self.wait_for("the file's border is kept", lambda: self.starts().get(middle))
        self.succeeds("region", "release", middle)
        self.wait_for("the regions of slots merge", lambda: middle not in self.starts())
        self.assertEqual(cluster.stores[3].stop(), 0)
        self.succeeds("region", "split", "m")
        self.succeeds("region", "split", slot_border(100))

        for daemon in cluster.daemons():
            daemon.kill()
        for store in cluster.stores.values():
            store.start()
        self.await_waiting_for_pd(1, 2, 3)
        for daemon in (cluster.pd, cluster.gateway):
            daemon.start()
        cluster.wait_until_it_serves()
        self.wait_for("store 3 has all regions",
                      lambda: self.are_on(1, 2, 3) and self.metric(3, "regions") == 4)
        self.assertEqual([key for key, is_kept in self.starts().items() if is_kept and key != "-"],
                         ["m", "hex:ff", slot_border(100)])

    def test_a_replica_that_has_missed_a_split_is_not_recovered(self):
        cluster = self.start()
        self.assertEqual(cluster.stores[3].stop(), 0)
        self.succeeds("region", "split", "m")
        first = next(each["id"] for each in self.regions().values() if each["start_key"] == "-")
        result = self.nokv("region", "recover", "--region", first, "--yes",
                           "--workdir", os.path.join(cluster.folder, "store-3"))
        self.assertEqual(result.returncode, FAILURE, result.stderr)
        self.assertIn("has a live majority", result.stdout)
        cluster.stores[3].start()
        self.wait_for("store 3 is still a member", lambda: self.are_on(1, 2, 3))


class Commands(Case):
    def test_borders_and_settings_change_only_with_good_input(self):
        cluster = self.start_without_topology(1, cluster_reshaper.PD_FLAGS)
        for key in ("b", r"c\x00", "hex:64"):
            self.assertIn("begins at", self.succeeds("region", "split", key).stdout)
        self.assertEqual([self.starts().get(key) for key in ("b", "hex:6300", "d")], [True] * 3)
        page = json.loads(self.succeeds("region", "list", "--start", "b", "--limit", 2,
                                        "--json").stdout)
        self.assertEqual([region["start_key"] for region in page["regions"]], ["b", "hex:6300"])
        self.assertEqual(page["next_start"], "d")

        self.succeeds("region", "pause")
        self.succeeds("region", "balance", "--copy-rate", "8MiB", "--copies", 3)
        self.succeeds("region", "release", "d")
        self.succeeds("region", "split", "d")  # As if PD had been faster.
        self.assertTrue(self.starts()["d"])
        self.succeeds("region", "release", "d")
        before = self.starts(), self.settings()
        self.assertEqual(before[1], [True, 8 << 20, 3])
        self.check_wrong_commands()
        self.check_wrong_daemons()
        self.assertEqual(cluster.pd.stop(), 0)
        cluster.pd.start()
        self.wait_for("PD has heard the store", lambda: self.status()["stores"])
        self.wait_for("PD knows all leaders", lambda: self.nokv("status").returncode == 0)
        self.assertEqual((self.starts(), self.settings()), before)
        self.assertEqual(len(self.status()["stores"]), 1)

        self.succeeds("region", "resume")
        self.wait_for("the released border is gone", lambda: "d" not in self.starts())
        self.assertTrue(self.starts()["b"])

    def settings(self):
        shown = json.loads(self.succeeds("region", "balance", "--json").stdout)
        return [shown[name] for name in ("is_paused", "copy_bytes_per_second", "copies_max")]

    def check_wrong_commands(self):
        for code, why, *words in [
                (FAILURE, "boundary already", "split", "b"),
                (USAGE, "before the first key", "split", "-"),
                (USAGE, "two hex digits", "split", "hex:f"),
                (USAGE, "65537", "split", "k" * 65537),
                (FAILURE, "boundary", "release", "x"),
                (USAGE, "--copy-rate", "balance", "--copies", 5, "--copy-rate", "1KiB"),
                (USAGE, "--copies", "balance", "--copies", 17, "--copy-rate", "2MiB")]:
            self.refused(code, why, "region", *words, *self.cluster.pd_flags)

    def check_wrong_daemons(self):
        cluster = self.cluster
        new = os.path.join(cluster.folder, "new")
        address = f"127.0.0.1:{free_port()}"
        for flag, text in (("--region-size", "1KiB"), ("--split-requests", "0"),
                           ("--merge-after", "soon")):
            self.refused(USAGE, flag, "pd", "--workdir", new, "--addr", address, flag, text)
        self.assertFalse(os.path.exists(new))
        self.refused(FAILURE, "does not let this store join", "serve", *cluster.pd_flags,
                     "--workdir", new, "--addr", cluster.addresses[1])

        other = self.enter(processes.PlainCluster(cluster.programs, new + "-cluster"))
        other.pd.start()
        other.join()
        other.wait_for_version(processes.CLUSTER_VERSION)
        self.assertEqual(other.stores[1].stop(), 0)
        self.refused(FAILURE, "cluster", "serve", *cluster.pd_flags, "--addr", address,
                     "--workdir", os.path.join(other.folder, "store-1"))


class Sleep(Case):
    def test_idle_regions_sleep_and_wake_when_their_leader_is_lost(self):
        cluster = self.start(borders=IDLE_KEYS, pd_flags=["--gc-lag", f"{GC_LAG_SECONDS}s"])
        for key in IDLE_KEYS:
            self.run_on_keys("kv", "put", key, "before")
        idle = {region["id"] for region in self.regions().values() if region["start_key"] in IDLE_KEYS}
        self.assertEqual(len(idle), len(IDLE_KEYS))

        def commits():
            return {(store, region["id"]): region["committed"]
                    for store, port in cluster.metrics_of_store.items()
                    for region in processes.variables(port)["NoKV.Regions"] if region["id"] in idle}

        def are_left_alone():
            """By the gateway, the steps of the GC limit, `nokv status` and scrapes."""
            before = commits()
            for _ in range(IDLE_SECONDS):
                self.nokv("status")
                if self.metric_of_pd("regions_asleep") < len(idle):
                    return False
                time.sleep(1)
            return commits() == before

        self.wait_for("the regions sleep and write nothing", are_left_alone)
        self.wait_for("old versions are deleted nevertheless", lambda: (
            0 < self.metric_of_pd("gc_delete_seconds_behind") < GC_LAG_SECONDS + IDLE_SECONDS))
        cluster.stores[self.regions()[min(idle)]["leader_store_id"]].kill()
        self.run_on_keys("txn", lines="".join(f"put {key} after\n" for key in IDLE_KEYS))
        self.assertEqual(self.run_on_keys("kv", "scan").split(),
                         [word for key in IDLE_KEYS for word in (key, "after")])


class SlowWriter(cluster_load.StrictWriter):
    def step(self):
        super().step()
        time.sleep(WRITER_PAUSE_SECONDS)


class Scans(Case):
    patience_seconds = 30 * CHANGES

    def test_scans_return_each_unchanged_key_once(self):
        cluster = self.start(pd_flags=cluster_reshaper.PD_FLAGS)
        client = self.enter(contextlib.closing(cluster.connect()))
        names = [f"fixed:{n:04}" for n in range(SCANNED_KEYS)]
        self.assertEqual(client.ask("MSET", *(word for name in names for word in (name, 1))), OK)
        self.run_on_keys("txn", lines="".join(f"put {name} 1\n" for name in names))
        writer = SlowWriter(cluster.port, "changing")
        self.addCleanup(writer.stopping.set)
        writer.start()

        rng = random.Random(1)
        slots = [processes.slot_of(name) for name in rng.sample(names, 8)]
        borders = [*rng.sample(names, 8), *map(slot_border, slots[:4]),
                   *(slot_border(slot) + "20" for slot in slots[4:])]  # Inside these slots.
        with cluster_reshaper.Reshaper(cluster.programs, cluster.pd_address, borders,
                                       rng) as reshaper:
            def scan_until_regions_have_changed():
                self.assertEqual(self.redis_scan(client), dict.fromkeys(names, 1))
                raw = self.run_on_keys("kv", "scan", "--keys-only", "--limit", "0")
                self.assertEqual(raw.split(), names)
                return min(reshaper.counts["splits"], reshaper.counts["merges"]) >= CHANGES

            self.wait_for("splits and merges", scan_until_regions_have_changed)
        writer.stop()
        self.assertEqual(writer.errors + writer.check(client), [])

    def redis_scan(self, client):
        """How often a whole SCAN has returned each of the unchanged keys."""
        found, cursor = collections.Counter(), "0"
        while True:
            lines = client.ask("SCAN", cursor, "COUNT", 50, "MATCH", "fixed:*").decode().split()
            self.assertEqual(lines[0], "*2", lines)
            cursor = lines[2]
            found.update(lines[5::2])
            if cursor == "0":
                return found


if __name__ == "__main__":
    cluster_case.main(__doc__)
