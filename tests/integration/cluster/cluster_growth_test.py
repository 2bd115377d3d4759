"""A cluster without a topology grows and shrinks by itself: regions split by size and by load, move
to new stores, and merge after deletes. Clients must see no error.

usage: run cluster_growth_test FOLDER_OF_PROGRAMS [unittest arguments]

With NOKV_TEST_SCALE=long there are 3 GiB in regions of 32 MiB, which needs 20 GiB of disk. Prints
sizes and times, and checks no time.
"""

import collections
import contextlib
import json
import os
import signal
import statistics
import subprocess
import time

import cluster_records
from harness import cluster_case, cluster_load, cluster_operator, grpc_client, redis_server

IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
MIB = 1 << 20
REGION_BYTES = (32 if IS_LONG else 1) * MIB
DATA_BYTES = (3072 if IS_LONG else 40) * MIB
ASCENDING_BYTES = (3072 if IS_LONG else 12) * MIB
QUIET_SECONDS = 30 if IS_LONG else 2  # PD has done its work if it does nothing for so long.
REST_SECONDS = 300 if IS_LONG else 3
HOT_KEY_SECONDS = 120  # Only in long runs. PD splits a region after 20 s of load.
HOT_READS_PER_SECOND = 2000
# With few regions, 15 % of a store's share is less than the two regions that PD needs for a move.
SLACK_REGIONS = 0 if IS_LONG else 2
PD_FLAGS = ["--region-size", REGION_BYTES, "--merge-after", "10s" if IS_LONG else "1s",
            "--gc-lag", "30s" if IS_LONG else "5s"]


class Case(cluster_operator.OperatorCase):
    patience_seconds = 1200 if IS_LONG else 90

    def setUp(self):
        self.start_without_topology(3, PD_FLAGS, ["--raft-log-bytes-max", "64MiB"])

    def balance(self):
        return self.status()["balance"]

    def changes(self):
        balance = self.balance()
        return {name: balance[name]
                for name in ("splits", "merges", "moves", "leader_transfers", "running_moves")}


class Sizes(Case):
    def records(self, total_bytes):
        return self.enter(contextlib.closing(
            cluster_records.Records(self.cluster.addresses.values(), total_bytes)))

    def wait_until_quiet(self):
        last, since = None, 0.0

        def is_quiet():
            nonlocal last, since
            now = self.changes()
            if now != last or now["running_moves"] > 0:
                last, since = now, time.monotonic()
            return time.monotonic() - since >= QUIET_SECONDS

        self.wait_for("PD comes to rest", is_quiet)

    def check_sizes(self, records):
        def sizes():
            return [records.bytes_in(region) for region in self.regions().values()]

        print(f"\nthe largest region after the last write: {max(sizes()) / MIB:.1f} MiB")
        self.wait_for("no region has twice the size", lambda: max(sizes()) <= 2 * REGION_BYTES)
        self.wait_until_quiet()
        found = sizes()
        print(f"{len(found)} regions: mean {statistics.mean(found) / MIB:.1f} MiB, "
              f"largest {max(found) / MIB:.1f} MiB")
        self.assertLessEqual(max(found), 2 * REGION_BYTES)
        self.assertGreater(statistics.mean(found), REGION_BYTES / 3)

    def test_ascending_keys_leave_no_half_empty_regions_and_merge_again(self):
        records = self.records(ASCENDING_BYTES)
        records.write_ascending()
        self.check_sizes(records)
        self.assertEqual(records.wrong(), [])
        self.check_shrinking(records)
        self.assertEqual(records.wrong(), [])

    def test_random_keys_split_spread_to_new_stores_and_merge_again(self):
        records = self.records(DATA_BYTES)
        records.write_at_random(seed=1)
        self.check_sizes(records)
        self.check_joining(records)
        self.assertEqual(records.wrong(), [])
        self.check_shrinking(records)
        self.assertEqual(records.wrong(), [])

    def check_joining(self, records):
        clients = [cluster_records.Client(records, number) for number in range(3)]
        for client in clients:
            self.addCleanup(client.stopping.set)
            client.start()
        self.succeeds("region", "pause")
        for _ in range(2):
            self.cluster.join()
        self.wait_for("`nokv status` knows five stores and their work",
                      lambda: len(self.status()["stores"]) == 5 and self.balance()["bytes_to_move"])
        self.assertRegex(self.nokv("status").stdout, "is paused.*\n.* left to move")
        self.assertEqual(self.balance()["running_moves"], 0)
        moved_before = self.balance()["moved_bytes"]

        self.succeeds("region", "resume")
        seconds = self.wait_for("the stores are even", lambda: self.is_even(records))
        for client in clients:
            client.writes = False  # More data could split a region, which is a reason to move.
        self.wait_until_quiet()
        self.assertTrue(self.is_even(records), self.state())
        moved = self.balance()["moved_bytes"] - moved_before
        needed = 2 / 5 * sum(store["region_bytes"] for store in self.status()["stores"])
        print(f"even after {seconds:.0f} s: {moved / MIB:.0f} MiB moved, {needed / MIB:.0f} needed")
        self.assertTrue(0 < moved <= 1.3 * needed)

        before = self.changes()
        time.sleep(REST_SECONDS)
        self.assertEqual(self.changes(), before)
        self.assertNotIn("left to move", self.nokv("status").stdout)
        for client in clients:
            client.stop()
            self.assertEqual(client.errors, [])
            self.assertGreater(client.steps, 10)

    def is_even(self, records):
        """Whether bytes and leaders of all five stores are within 15 % of their means."""
        sizes, leaders = collections.Counter(), collections.Counter()
        for region in self.regions().values():
            leaders[region["leader_store_id"]] += 1
            for replica in region["replicas"]:
                sizes[replica["store_id"]] += records.bytes_in(region)

        def is_close(counts, slack):
            mean = sum(counts.values()) / 5
            return len(counts) == 5 and all(abs(count - mean) <= max(0.15 * mean, slack)
                                            for count in counts.values())

        return is_close(sizes, SLACK_REGIONS * REGION_BYTES) and is_close(leaders, SLACK_REGIONS)

    def check_shrinking(self, records):
        regions, disk = len(self.regions()), self.disk_bytes()
        records.keep_one_of(20)
        seconds = self.wait_for("a fifth of the regions is left",
                                lambda: len(self.regions()) <= regions / 5 + SLACK_REGIONS)
        print(f"{regions} regions have become {len(self.regions())} after {seconds:.0f} s")
        # In short runs the stores' logs and reserves are larger than the data.
        copies = 3 * records.count * cluster_records.VALUE_BYTES
        disk_max = disk / 4 if IS_LONG else disk - copies / 2
        self.wait_for("the disk space comes back", lambda: self.disk_bytes() <= disk_max)
        print(f"{disk / MIB:.0f} MiB of disk have become {self.disk_bytes() / MIB:.0f} MiB")

    def disk_bytes(self):
        return sum(self.metric(store, "disk_bytes") for store in self.cluster.stores)


class Load(Case):
    """nokv-cluster-bench makes the load. Its keys are `user` and a number of 20 digits."""

    @contextlib.contextmanager
    def reads_of(self, records):
        program = os.path.join(self.cluster.programs, "nokv-cluster-bench")
        if not os.path.exists(program):
            self.skipTest(f"there is no {program}")
        result = os.path.join(self.cluster.folder, "reads.json")
        with subprocess.Popen(
                [program, "--pd-addr", self.cluster.pd_address, "--operations", "get",
                 "--records", str(records), "--value-bytes", "100", "--clients", "64",
                 "--rate", str(HOT_READS_PER_SECOND), "--warmup", "0", "--seconds", "3600",
                 "--json", result], stdout=subprocess.DEVNULL) as bench:
            try:
                yield
                bench.send_signal(signal.SIGINT)
                self.assertEqual(bench.wait(self.patience_seconds), 0)
            finally:
                bench.kill()
        with open(result, encoding="utf-8") as file:
            row, = json.load(file)
        self.assertEqual(row["failures"], 0, row["first_failure"])

    def hot(self):
        return json.loads(self.succeeds("hot", "--json").stdout)

    def leaders_of_keys(self, first, last):
        """The stores that lead the regions with keys from `first` to `last`."""
        return {region["leader_store_id"] for region in self.regions().values()
                if cluster_records.bound(region["start_key"]) <= last and
                first < (cluster_records.bound(region["end_key"]) or b"\xff")} - {0}

    def test_a_hot_key_is_named_and_a_hot_range_is_spread(self):
        writer = cluster_load.StrictWriter(self.cluster.port, "busy")
        self.addCleanup(writer.stopping.set)
        writer.start()
        with self.reads_of(1):
            self.wait_for("`nokv hot` names the key", lambda: [
                row["key"] for row in self.hot()["most_read"][:1]] == [f"user{0:020}"])
            self.wait_for("and a Redis key by its name", lambda: any(
                (row["key"], row.get("redis_database")) == ("busy:counter", 0)
                for row in self.hot()["most_written"]))
            writer.stop()
            self.wait_for("and the key's region", lambda: [
                row["id"] for row in self.hot()["busiest_regions"][:1]] == [
                row["region_id"] for row in self.hot()["most_read"][:1]])
            self.assertRegex(self.succeeds("hot").stdout, rf"MOST READ KEY\n.* user{0:020}\n")
            if IS_LONG:
                time.sleep(HOT_KEY_SECONDS)
                self.assertLessEqual(self.changes()["splits"], 2)  # One on each side of the key.
        self.assertEqual(writer.errors, [])

        with self.reads_of(1000):
            seconds = self.wait_for("several stores lead the range", lambda: len(
                self.leaders_of_keys(b"user%020d" % 1, b"user%020d" % 999)) > 1)
        print(f"\nthe hot range has leaders on several stores after {seconds:.0f} s")


if __name__ == "__main__":
    if grpc_client.missing():
        redis_server.skip(grpc_client.missing())
    with redis_server.scratch() as generated:
        grpc_client.load(generated)
        cluster_case.main(__doc__)
