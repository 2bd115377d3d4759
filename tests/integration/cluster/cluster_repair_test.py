"""A cluster of real processes repairs itself after a store was away, wiped, lost or decommissioned.

usage: run cluster_repair_test FOLDER_OF_PROGRAMS [unittest arguments]

With NOKV_TEST_SCALE=long, the stores keep 256 MiB of Raft log, and one of them misses five times as
much. Prints how long repairs took, and how much was copied.
"""

import contextlib
import json
import os
import shutil
import subprocess
import time

from harness import cluster_case, cluster_load as load, cluster_operator, cluster_processes as processes
from harness.daemons import free_ports

IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
MIB = 1 << 20
LOG_BYTES_MAX = (256 if IS_LONG else 64) * MIB
MISSED_BYTES = (5 if IS_LONG else 3) * LOG_BYTES_MAX
DATA_BYTES = (1024 if IS_LONG else 32) * MIB
EMPTY_BYTES = 16 * MIB + LOG_BYTES_MAX // 4  # A store keeps a reserve and unfinished segments.
LARGE_BYTES = (2048 if IS_LONG else 192) * MIB  # Takes long enough to be interrupted.
LOAD_BYTES = 64 * MIB  # Rows of a copy that may be lost if the receiver is killed.


class Repair(cluster_operator.OperatorCase):
    """Each test has a cluster of its own, with three replicas of each region."""

    patience_seconds = 900 if IS_LONG else 90

    def start(self, stores=3, slot_regions=3, pd_flags=()):
        """The tests name the regions of the topology, so these must not split."""
        return super().start(stores, [*pd_flags, *processes.NO_SPLITS],
                             ["--raft-log-bytes-max", str(LOG_BYTES_MAX)], slot_regions=slot_regions)

    def write(self, prefix, total_bytes):
        return load.Values(self.cluster.port, prefix, total_bytes).write()

    def refused(self, why, *words):
        result = self.nokv(*words)
        self.assertEqual(result.returncode, 1, f"{words}: {result.stdout}")
        self.assertIn(why, result.stderr)

    def replicas(self, region):
        """The state of each replica, by store."""
        return {replica["store_id"]: replica["state"]
                for replica in self.regions()[region]["replicas"]}

    def store(self, store):
        """What `nokv store list` shows of it, or None."""
        shown = json.loads(self.succeeds("store", "list", "--json").stdout)["stores"]
        return next((row for row in shown if row["id"] == store), None)

    def copied_out(self):
        """Bytes of rows that all stores have sent to others since their start."""
        return sum(self.metric(store, "copied_out_bytes_total") for store in self.cluster.stores)

    def check_replicas(self, store, *written):
        """Lets the store lead one region after the other, and reads the region's values from it."""
        for region in self.cluster.topology["regions"]:
            if "start_slot" in region:
                self.wait_for(f"store {store} leads region {region['id']} while it is read",
                              lambda: self.is_read_from(store, region, written))

    def lead(self, region, store):
        """PD can know a moment later than the store itself that it has caught up."""
        self.wait_for(f"store {store} can lead region {region}",
                      lambda: self.cluster.leader(region) == store
                      or self.nokv("region", "transfer", region, store).returncode == 0)

    def is_read_from(self, store, region, written):
        """False if PD moved the leader to another store meanwhile."""
        self.lead(region["id"], store)
        for values in written:
            values.check(lambda key: region["start_slot"] <= processes.slot_of(key)
                         < region["end_slot"])
        return self.cluster.leader(region["id"]) == store

    def directory(self, store):
        return os.path.join(self.cluster.folder, f"store-{store}")

    def bytes_of_store(self, store):
        used = 0
        for folder, _, files in os.walk(self.directory(store)):
            for file in files:
                with contextlib.suppress(FileNotFoundError):  # Deleted since it was listed.
                    used += os.stat(os.path.join(folder, file)).st_blocks * 512
        return used

    def test_a_store_that_was_away_for_too_long_catches_up(self):
        cluster = self.start()
        before = self.write("before", DATA_BYTES)
        self.assertEqual(cluster.stores[3].stop(), 0)
        missed = self.write("missed", MISSED_BYTES)
        cluster.stores[3].start()
        seconds = self.wait_for("store 3 is ready", lambda: self.is_ready(3))
        cluster.stores[1].kill()  # For good.
        copied = self.metric(3, "copied_in_bytes_total")
        print(f"missed {MISSED_BYTES / MIB:.0f} MiB: ready after {seconds:.1f} s, "
              f"{copied / MIB:.0f} MiB copied")
        self.assertGreater(copied, 0)
        self.check_replicas(3, before, missed)
        for values in (before, missed):
            values.overwrite()

    def test_a_lost_store_is_replaced_under_load(self):
        cluster = self.start(stores=4, pd_flags=["--store-down-after", "5s"])
        values = self.write("values", DATA_BYTES)
        writers = [load.Writer(cluster.port, f"writer-{n}") for n in range(2)]
        for writer in writers:
            writer.start()
        cluster.stores[1].kill()
        seconds = self.wait_for("three replicas again", lambda: self.are_on(2, 3, 4))
        copied = self.metric(4, "copied_in_bytes_total")
        for writer in writers:
            writer.stop()
        refused = sum(list(writer.once.values()).count(False) for writer in writers)
        print(f"replaced a store after {seconds:.1f} s, {copied / MIB:.0f} MiB copied, "
              f"{sum(writer.acknowledged for writer in writers)} writes, {refused} refused")
        self.assertEqual(self.store(1)["state"], "down")
        self.check_replicas(4, values)
        for writer in writers:
            with contextlib.closing(cluster.connect()) as client:
                self.assertEqual(writer.check(client), [])

        cluster.stores[1].start()  # It comes back after all, and frees its disk.
        self.wait_for("store 1 is ready", lambda: self.is_ready(1))
        self.wait_for("its disk is empty", lambda: self.bytes_of_store(1) < EMPTY_BYTES)
        self.wait_for("three replicas with a leader", lambda: self.are_on(2, 3, 4))

    def test_a_wiped_store_joins_with_a_new_id(self):
        cluster = self.start(pd_flags=["--store-down-after", "5s"])
        values = self.write("values", DATA_BYTES)
        cluster.stores[3].kill()
        shutil.rmtree(self.directory(3))
        self.refused("add a store first", "store", "decommission", 3)

        del cluster.stores[3], cluster.metrics_of_store[3]
        cluster.add_store(4, cluster.topology["stores"][2]["addr"])
        self.wait_for("store 4 is ready", lambda: self.is_ready(4))
        self.succeeds("store", "decommission", 3)
        self.wait_for("three replicas again", lambda: self.are_on(1, 2, 4))
        self.succeeds("store", "forget", 3)
        cluster.stores[1].kill()
        self.check_replicas(4, values)
        values.overwrite()

    def test_a_store_that_was_lost_together_with_pd_is_replaced(self):
        cluster = self.start(stores=4, pd_flags=["--store-down-after", "5s"])
        values = self.write("values", DATA_BYTES)
        cluster_id = json.loads(self.nokv("status", "--json").stdout)["cluster_id"]
        lost = cluster.stores.pop(3)
        self.addCleanup(lost.kill)
        for daemon, directory in ((lost, self.directory(3)),
                                  (cluster.pd, cluster.topology["pd"]["work_dir"])):
            daemon.kill()
            shutil.rmtree(directory)
        timestamp = int((time.time() + 1) * 1000) << 18
        cluster.pd.command += ["--cluster-id", cluster_id, "--id-start", "1000000",
                               "--ts-start", str(timestamp)]
        cluster.pd.start()
        self.wait_for("status names the lost store",
                      lambda: "store 3 is silent" in self.nokv("status").stdout)
        lost.start()
        self.wait_for("its empty directory is refused", lost.has_failed)
        self.assertIn("start a store with a new ID", lost.end_of_log())

        self.succeeds("store", "decommission", 3)
        self.wait_for("three replicas again", lambda: self.are_on(1, 2, 4))
        self.succeeds("store", "forget", 3)
        cluster.stores[1].kill()
        self.check_replicas(4, values)
        values.overwrite()

    def test_a_store_is_decommissioned(self):
        cluster = self.start(stores=4)
        values = self.write("values", DATA_BYTES)
        full = self.bytes_of_store(2)
        self.refused("drain it", "store", "forget", 2)
        progress = self.succeeds("store", "decommission", 2).stderr
        self.assertIn("store 2: 4 replicas left", progress)
        self.assertIn("store 2: 0 replicas left", progress)
        self.wait_for("three replicas with a leader", lambda: self.are_on(1, 3, 4))
        self.wait_for("its disk is empty", lambda: self.bytes_of_store(2) < EMPTY_BYTES)
        print(f"decommissioned: {full / MIB:.0f} MiB before, "
              f"{self.bytes_of_store(2) / MIB:.0f} MiB after")
        self.assertEqual(cluster.stores[2].stop(), 0)
        self.succeeds("store", "forget", 2)
        self.assertIsNone(self.store(2))

        removed = cluster.stores.pop(2)
        self.addCleanup(removed.kill)
        for daemon in reversed(cluster.daemons()):
            self.assertEqual(daemon.stop(), 0, daemon.end_of_log())
        cluster.start()  # With the original commands and topology.
        values.check()
        removed.start()
        self.wait_for("the removed store ends", removed.has_failed)
        self.assertIn("removed", removed.end_of_log())
        self.wait_for("three replicas with a leader", lambda: self.are_on(1, 3, 4))
        values.overwrite()

    def test_a_recovered_region_gets_its_replicas_back(self):
        """Two of three stores are lost for good. The third goes on, and PD adds two new replicas."""
        cluster = self.start(stores=5)
        values = self.write("values", DATA_BYTES)
        self.wait_for("store 3 has everything", lambda: self.nokv("region", "compare").returncode == 0)
        for store in (1, 2):
            cluster.stores[store].kill()
        self.assertEqual(cluster.stores[3].stop(), 0)
        subprocess.run([os.path.join(cluster_case.PROGRAMS, "nokv"), "region", "recover", "--all",
                        "--yes", "--workdir", self.directory(3), *cluster.pd_flags],
                       stdin=subprocess.DEVNULL, capture_output=True,
                       timeout=processes.PATIENCE_SECONDS, check=True)
        cluster.stores[3].start()
        seconds = self.wait_for("three replicas again", lambda: self.are_on(3, 4, 5))
        print(f"three replicas again {seconds:.1f} s after the recovery")
        cluster.stores[3].kill()
        self.check_replicas(5, values)

    def test_a_copy_of_a_directory_does_not_replace_the_store(self):
        cluster = self.start()
        values = self.write("values", MIB)
        self.assertEqual(cluster.stores[3].stop(), 0)
        shutil.copytree(self.directory(3), self.directory("copy"))
        cluster.stores[3].start()
        self.wait_for("store 3 is ready", lambda: self.is_ready(3))
        address = f"127.0.0.1:{free_ports(1)[0]}"
        copy = cluster.daemon("copy", [*cluster.serve(3, self.directory("copy")),
                                       "--addr", address])
        self.addCleanup(copy.kill)
        copy.start()
        self.wait_for("the copy is refused", copy.has_failed)
        self.assertIn("an old copy", copy.end_of_log())
        self.assertTrue(self.is_ready(3), self.state())
        self.assertEqual(cluster.stores[3].stop(), 0)
        cluster.stores[3].start()
        self.wait_for("store 3 is ready again", lambda: self.is_ready(3))
        self.check_replicas(3, values)

    def test_replicas_are_changed_by_hand(self):
        cluster = self.start(stores=4)
        values = self.write("values", DATA_BYTES)
        # PD keeps a leader that was chosen by hand. It might otherwise move this one to store 4.
        self.wait_for("a leader is chosen", lambda: any(
            self.nokv("region", "transfer", 2, store).returncode == 0 for store in (2, 3)))
        self.assertIn("region 2 has a replica on store 4",
                      self.succeeds("region", "add-peer", 2, 4).stdout)
        self.assertEqual(self.replicas(2), dict.fromkeys((1, 2, 3, 4), "voter"))
        self.assertIn("region 2 is led by store 4",
                      self.succeeds("region", "transfer", 2, 4).stdout)
        self.wait_for("store 4 says so, too", lambda: cluster.leader(2) == 4)
        self.assertIn("region 2 has no replica on store 1",
                      self.succeeds("region", "remove-peer", 2, 1).stdout)
        self.assertEqual(self.replicas(2), dict.fromkeys((2, 3, 4), "voter"))
        self.assertRegex(self.succeeds("region", "list").stdout, r"\n +2 .* 2, 3, 4\n")
        values.check()

        self.refused("99", "region", "add-peer", 99, 1)
        self.refused("99", "region", "add-peer", 2, 99)
        self.refused("store 4", "region", "remove-peer", 1, 4)
        self.refused("store 1", "region", "transfer", 2, 1)

        self.assertEqual(cluster.stores[1].stop(), 0)
        cluster.stores[1].start()  # The topology file says that it has a replica.
        self.wait_for("store 1 is ready", lambda: self.is_ready(1))
        self.assertEqual(self.replicas(2), dict.fromkeys((2, 3, 4), "voter"))
        self.succeeds("region", "add-peer", 2, 1)
        self.assertEqual(self.replicas(2), dict.fromkeys((1, 2, 3, 4), "voter"))
        self.check_replicas(1, values)

    def test_an_interrupted_copy_is_not_repeated(self):
        """The receiver is killed in the middle of a copy, and another store leads the region."""
        cluster = self.start(stores=4, slot_regions=1)
        region = 2
        values = self.write("values", LARGE_BYTES)
        self.lead(region, 1)
        self.succeeds("region", "add-peer", region, 4, "--no-wait")
        self.wait_for("a half is copied", lambda: self.copied_out() > LARGE_BYTES / 2)
        cluster.stores[4].kill()
        before = self.copied_out()
        self.assertLess(before, LARGE_BYTES * 0.9, "the copy was too fast for this test")
        self.lead(region, 2)
        cluster.stores[4].start()
        self.wait_for("the replica is complete", lambda: self.replicas(region)[4] == "voter")
        copied = self.copied_out()
        print(f"{LARGE_BYTES / MIB:.0f} MiB: {before / MIB:.0f} MiB copied before the receiver was "
              f"killed, {copied / MIB:.0f} MiB in all")
        self.assertLess(copied, 1.05 * LARGE_BYTES + LOAD_BYTES)
        self.check_replicas(4, values)


if __name__ == "__main__":
    cluster_case.main(__doc__)
