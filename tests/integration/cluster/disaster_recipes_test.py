"""Runs the manual's recipes for disasters that no other test runs. README.md lists all recipes.

usage: run disaster_recipes_test FOLDER_OF_PROGRAMS CHANGE_VALUE [unittest arguments]
"""

import json
import os
import random
import shutil
import subprocess
import sys
import time

import cluster_recovery_test
from harness import cluster_case, cluster_processes as processes, redis_server
from harness.secured_cluster import output_of
from pd_accidents_test import nokv
from scrub_test import damage
from tools import gateway_api_test

CHANGE_VALUE = None  # The program, set below from the command line.
VALUE = random.Random(1).randbytes(5_000).hex()
PART_OF_VALUE = VALUE[5_000:5_100].encode()


def flags_for_lost_directory(cluster_id):
    return ["--cluster-id", cluster_id, "--id-start", "1000000", "--ts-start", str(int(time.time() * 1000) << 18)]


def has_damage(directory):
    return not json.loads(nokv("verify", "--workdir", directory, "--json").stdout)["ok"]


class Case(cluster_recovery_test.Case):
    def check_ends(self, daemon, why):
        daemon.start()
        self.assertEqual(daemon.process.wait(self.patience_seconds), cluster_case.FAILURE)
        self.assertIn(why, daemon.end_of_log(4))
        daemon.kill()

    def wait_for_status(self, text):
        def is_shown():
            result = self.nokv("status")
            return text in result.stdout + result.stderr
        self.wait_for(text, is_shown)

    def remove(self, *stores):
        for step in ("decommission", "forget"):
            for store in stores:
                self.soon("store", step, store)

    def check_all_is_well(self, **values):
        self.check(**values)
        self.put_everywhere("written", "afterwards")
        self.wait_for_status("all is well")


class Pd(Case):
    def test_a_single_pd_in_kubernetes_loses_its_volume(self):
        cluster = self.start_without_topology(1)
        self.put_everywhere("old", "a")
        cluster_id = self.status()["cluster_id"]
        chart = [*cluster.pd.command, "--advertise-addr", cluster.pd_address, "--join", cluster.pd_address]
        pinned = cluster.pd.command = [*chart, "--expect-cluster-id", cluster_id]
        cluster.pd.kill()
        shutil.rmtree(self.directory("pd"))
        self.check_ends(cluster.pd, "never bootstraps")

        shutil.rmtree(self.directory("pd"), ignore_errors=True)
        for command in (chart + flags_for_lost_directory(cluster_id), pinned):
            cluster.pd.command = command
            for daemon in reversed(cluster.daemons()):  # A change of expectClusterId restarts all pods.
                daemon.kill()
                daemon.start()
            self.check(a="old")
            cluster.wait_until_it_serves()
        self.assertEqual(self.status()["cluster_id"], cluster_id)

    def test_a_damaged_member_is_replaced(self):
        cluster = self.start(pd_flags=["--scrub-interval", "1s"], slot_regions=1, pds=3)
        self.put_everywhere("old", "a")
        self.soon("pd-member", "transfer", 2)
        self.assertTrue(damage(self.directory("pd"), cluster.topology["stores"][0]["addr"].encode()))
        self.wait_for("the damage", lambda: self.status()["answers"]["last_scrub"]["detail"].startswith("PD member 1 "))
        self.succeeds("pd-member", "remove", 1)
        self.assertEqual(cluster.pd.process.wait(self.patience_seconds), 0)
        cluster.pd.kill()
        new = cluster.define_pd(cluster.pd_addresses[1], "--join", cluster.pd_address)
        cluster.pds[new].start()
        self.wait_for("its vote", lambda: cluster.page(cluster.metrics_of_pds[new], "/readyz")[0] == 200)
        self.check_all_is_well(a="old")
        cluster.pds[2].kill()
        cluster.wait_until_it_serves()

    def test_keys_are_given_up_after_pd_was_lost_too(self):
        cluster = self.start(stores=4, slot_regions=1, borders=("m",))
        self.put_everywhere("old", "a", "x")
        self.move(1, (1, 2, 3), (4,))
        self.wait_for("one replica", lambda: all(self.metric(store, "regions") == 2 for store in (1, 2, 3)))
        cluster.pd.command = [word for word in cluster.pd.command if word not in ("--config", cluster.config)]
        cluster.pd.command += flags_for_lost_directory(self.status()["cluster_id"])
        cluster.stores[4].kill()
        cluster.pd.kill()
        shutil.rmtree(self.directory("pd"))
        cluster.pd.start()
        self.check(x="old")
        self.wait_for("a gap", lambda: set(self.regions()) == {2, 3})
        self.assertEqual(self.nokv("region", "give-up", "--key", "x", "--yes").returncode, cluster_case.FAILURE)
        self.soon("region", "give-up", "--key", "a", "--yes")
        self.soon("kv", "put", "b", "new")
        self.wait_for("three replicas again", lambda: self.are_on(1, 2, 3))
        self.assertNotIn("old", self.succeeds("kv", "scan", "--prefix", "a").stdout)
        self.check_all_is_well(b="new", x="old")


class Stores(Case):
    def test_the_wrong_one_of_two_replicas_is_removed(self):
        cluster = self.start(slot_regions=1)
        self.succeeds("region", "pause")
        self.soon("region", "remove-peer", 1, 3, "--for-good")
        self.put_everywhere("the-right-value", "a")
        self.assertEqual(cluster.stores[2].stop(), 0)
        subprocess.run([CHANGE_VALUE, self.directory("store-2"), "the-right-value", "the-wrong-value"],
                       check=True, timeout=self.patience_seconds)
        cluster.stores[2].start()
        cluster.wait_until_stores_are_ready()
        self.soon("region", "transfer", 1, 2)
        self.wait_for("the advice", lambda: self.nokv("region", "compare", 1).returncode != 0 and any(
            "remove the wrong ones" in store.end_of_log() for store in cluster.stores.values()))
        self.soon("region", "remove-peer", 1, 2)
        self.check(a="the-right-value")
        self.move(1, (), (2,))
        self.soon("region", "compare")
        self.check(a="the-right-value")

    def test_a_volume_was_not_mounted_with_two_replicas(self):
        cluster = self.start(slot_regions=1)
        self.succeeds("region", "pause")
        self.put_everywhere("old", "a")
        self.soon("region", "remove-peer", 1, 3, "--for-good")
        cluster.stores[3].kill()
        cluster.add_store(4, cluster.topology["stores"][2]["addr"])
        self.wait_for("the interim store", lambda: self.is_ready(4))
        self.move(1, (), (4,))  # As balancing might.
        self.soon("region", "remove-peer", 1, 2, "--for-good")
        self.put_everywhere("new", "b")
        self.assertEqual(cluster.stores[4].stop(), 0)
        cluster.stores[3].start()
        self.wait_for_status("store 3 has replaced it")
        self.wait_for_status("start store 4")

        cluster.add_store(4)
        self.soon("store", "decommission", 4)
        cluster.stores[4].kill()
        self.soon("store", "forget", 4)
        self.wait_for("the old store", lambda: self.is_ready(3))
        self.check_all_is_well(a="old", b="new")

    def test_the_best_of_several_survivors_is_recovered(self):
        cluster = self.start(stores=5, slot_regions=1)
        for region in (1, 2):
            self.move(region, (), (4, 5))
        self.put_everywhere("old", "a")
        self.assertEqual(cluster.stores[4].stop(), 0)
        cluster.stores[1].kill()  # So store 5 must acknowledge the write.
        self.soon("kv", "put", "a", "new")
        for store in (2, 3):
            cluster.stores[store].kill()
        self.wait_for_status("nokv region recover")

        self.assertEqual(cluster.stores[5].stop(), 0)
        ranks = {1: [], 2: []}
        for directory in map(self.directory, ("store-4", "store-5")):
            self.offline("checkpoint", "--workdir", directory, "--to", directory + "-copy")
            listed = self.succeeds("region", "recover", "--workdir", directory, "--json").stdout
            for region in json.loads(listed)["regions"]:
                rank = region["epoch"]["version"], region["last_term"], region["last"]
                ranks[region["id"]].append((*rank, directory))
        self.assertLess(ranks[1][0][:3], ranks[1][1][:3])
        for region, replicas in ranks.items():
            self.succeeds("region", "recover", "--workdir", max(replicas)[-1], "--region", region, "--yes")
        for store in (4, 5):
            cluster.stores[store].start()
        self.check(a="new")
        cluster.add_store(6)
        self.remove(1, 2, 3)
        self.wait_for("three replicas", lambda: self.are_on(4, 5, 6))
        self.check_all_is_well(a="new")
        self.assertEqual(cluster.ask("GET", cluster.keys[0]), redis_server.bulk(b"served"))

    def test_a_store_that_cannot_start_is_replaced(self):
        cluster = self.start(slot_regions=1)
        self.put_everywhere(VALUE, "a")
        self.put_everywhere("later", "b")
        cluster.stores[3].kill()  # It must replay its log.
        self.assertTrue(damage(self.directory("store-3"), PART_OF_VALUE))
        self.check_ends(cluster.stores[3], "The store can't repair this")
        cluster.add_store(4)
        self.remove(3)
        self.wait_for("three replicas again", lambda: self.are_on(1, 2, 4))
        self.check_all_is_well(a=VALUE, b="later")

    def test_the_scrub_repairs_what_verify_has_found(self):
        cluster = self.start(slot_regions=1)
        store, directory = cluster.stores[3], self.directory("store-3")
        # Keys that fill several blocks, so that the damaged one has none of the store's own records.
        values = {letter + VALUE[:5_000]: letter for letter in "abcde"}
        for key, value in values.items():
            self.put_everywhere(value, key)
        self.assertEqual(store.stop(), 0)
        self.offline("compact", "--workdir", directory)
        self.assertTrue(damage(directory, f"c{VALUE[:6]}".encode(), "*.sst"))
        self.assertTrue(has_damage(directory))
        store.command += ["--scrub-interval", "1m"]
        store.start()

        def scrub(name):
            return processes.metric(cluster.metrics_of_store[3], f"nokv_scrub_{name}")
        self.patience_seconds += 120
        self.wait_for("the repair", lambda: scrub("last_damage_timestamp_seconds") and not scrub("damaged_files"))
        self.soon("region", "transfer", 1, 3)
        self.check(**values)
        self.soon("region", "compare")
        self.assertEqual(store.stop(), 0)
        self.assertFalse(has_damage(directory))


class Embedded(gateway_api_test.Case):
    def test_a_backup_replaces_a_damaged_database(self):
        directory, backups, restored = (os.path.join(self.scratch, name) for name in ("data", "backups", "restored"))
        gateway = self.start_gateway("--workdir", directory)
        self.connect().ask("SET", "a", VALUE)
        output_of(nokv("backup", "create", "--workdir", directory, "--backups", backups))
        self.assertEqual(gateway.stop(), 0)
        self.assertTrue(damage(directory, PART_OF_VALUE))
        self.assertTrue(has_damage(directory))
        output_of(nokv("backup", "restore", "--backups", backups, 1, "--to", restored))
        self.assertFalse(has_damage(restored))
        self.start_gateway("--workdir", restored)
        self.assertEqual(self.connect().ask("GET", "a"), redis_server.bulk(VALUE.encode()))


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    CHANGE_VALUE = sys.argv.pop(2)
    cluster_case.main(__doc__)
