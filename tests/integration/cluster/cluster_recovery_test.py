"""Runs the manual's recipes for lost majorities and lost regions, with real processes.

usage: run cluster_recovery_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import json
import os
import shutil
import subprocess
import time

from harness import cluster_case, cluster_operator, grpc_client
from harness.daemons import free_ports


class Case(cluster_operator.OperatorCase):
    def start(self, *arguments, **options):
        cluster = super().start(*arguments, **options)
        cluster.pd_flags = ["--pd-addr", cluster.pd_address]  # `nokv kv` reads no topology.
        return cluster

    def directory(self, name):
        return os.path.join(self.cluster.folder, name)

    def offline(self, *words):
        result = subprocess.run([os.path.join(self.cluster.programs, "nokv"), *words], text=True,
                                capture_output=True, timeout=self.patience_seconds, check=False)
        self.assertEqual(result.returncode, 0, result.stderr)

    def recover(self, name):
        self.offline("region", "recover", "--all", "--yes", "--workdir", self.directory(name))

    def soon(self, *words):
        self.wait_for(str(words), lambda: self.nokv(*words).returncode == 0)

    def put_everywhere(self, value, *keys):
        for key in keys:
            self.soon("kv", "put", key, value)
        self.soon("region", "compare")

    def check(self, **values):
        for key, value in values.items():
            self.soon("kv", "get", key)
            self.assertEqual(self.succeeds("kv", "get", key).stdout.strip(), value)

    def move(self, region, sources, targets):
        for store in targets:
            self.soon("region", "add-peer", region, store)
        self.soon("region", "transfer", region, targets[0])
        for store in sources:
            self.soon("region", "remove-peer", region, store)


class Recovery(Case):
    def leave_lock(self, key, primary):
        """Locks a key like a client that dies. Returns a function that gets PD's diagnosis."""
        grpc, kv, kv_service, pd, pd_service = grpc_client.modules(
            "grpc", "proto.kv_pb2", "proto.kv_pb2_grpc", "proto.pd_pb2", "proto.pd_pb2_grpc")
        driver = pd_service.PdStub(grpc.insecure_channel(self.cluster.pd_address))
        found = driver.GetRegionByKey(pd.GetRegionByKeyRequest(key=key), timeout=20)
        region = found.route.region

        def locks(peer, store):
            now = driver.Tso(pd.TsoRequest(cluster_id=found.cluster_id), timeout=20).first_timestamp
            return kv_service.KvStub(grpc.insecure_channel(store.address)).KvPrewrite(kv.PrewriteRequest(
                context=kv.Context(cluster_id=found.cluster_id, region_id=region.id, epoch=region.epoch, peer=peer),
                mutations=[kv.Mutation(kind=kv.MUTATION_KIND_PUT, key=key, value=b"half")], primary_key=primary,
                start_ts=now, lock_ttl_ms=1000, txn_size=2, mutations_hash=1), timeout=20).HasField("done")

        self.wait_for("a lock", lambda: any(map(locks, region.peers, found.route.stores)))
        return lambda: driver.Diagnose(pd.DiagnoseRequest(cluster_id=found.cluster_id), timeout=20)

    def test_a_recovered_copy_changes_nothing_while_the_store_restarts(self):
        cluster = self.start()
        self.assertEqual(cluster.stores[3].stop(), 0)
        shutil.copytree(self.directory("store-3"), self.directory("copy"))
        self.soon("kv", "put", "a", "new")
        self.recover("copy")
        cluster.pd.kill()
        copy = cluster.daemon("copy", [*cluster.serve(3, self.directory("copy")),
                                       "--addr", f"127.0.0.1:{free_ports(1)[0]}"])
        self.addCleanup(copy.kill)
        cluster.pd.start()
        for _ in range(2):
            copy.start()
            self.wait_for("the copy is refused", copy.has_failed)
            self.assertIn("has a live majority", copy.end_of_log(3))
        self.recover("store-3")  # By mistake.
        self.offline("region", "recover", "--cancel", "--workdir", self.directory("store-3"))
        cluster.stores[3].start()
        self.wait_for("the real store is back", lambda: self.is_ready(3) and self.are_on(1, 2, 3))
        self.check(a="new")

    def test_a_store_that_has_missed_a_split_recovers_only_the_lost_half(self):
        cluster = self.start(stores=5, slot_regions=1)
        self.put_everywhere("old", "a", "x")
        self.assertEqual(cluster.stores[3].stop(), 0)
        self.succeeds("region", "split", "m")
        self.move(1, (1, 2), (4, 5))
        self.soon("kv", "put", "a", "new")
        for store in (1, 2):
            cluster.stores[store].kill()
        self.wait_for("status has advice", lambda: "nokv region recover" in self.nokv("status").stdout)
        self.succeeds("region", "recover", "--all", "--yes", "--workdir", self.directory("store-3"))
        cluster.stores[3].start()
        self.wait_for("three replicas again", lambda: self.are_on(3, 4, 5))
        self.check(a="new", x="old")
        self.put_everywhere("newer", "a", "x")
        for store in (1, 2):
            self.soon("store", "decommission", store)
            self.soon("store", "forget", store)

    def test_an_old_copy_of_one_store_is_all_that_is_left(self):
        cluster = self.start_without_topology(3)
        self.put_everywhere("old", "a")
        cluster_id = self.status()["cluster_id"]
        last = cluster.stores[1]
        self.assertEqual(last.stop(), 0)
        shutil.copytree(self.directory("store-1"), self.directory("copy"))
        last.start()
        self.wait_for("store 1 is back", lambda: self.is_ready(1))
        self.assertEqual(last.stop(), 0)
        shutil.rmtree(self.directory("store-1"))
        os.rename(self.directory("copy"), self.directory("store-1"))
        last.start()
        self.assertEqual(last.process.wait(self.patience_seconds), cluster_case.FAILURE)
        for daemon in cluster.daemons():
            daemon.kill()
        shutil.rmtree(self.directory("pd"))

        self.recover("store-1")
        cluster.pd.command += ["--cluster-id", cluster_id, "--id-start", "1000000",
                               "--ts-start", str(int(time.time() * 1000) << 18)]
        cluster.pd.start()
        last.start()
        self.check(a="old")
        cluster.join()
        cluster.join()
        self.wait_for_replicas(3)

    def test_a_lost_region_is_given_up(self):
        if grpc_client.missing():
            self.skipTest(grpc_client.missing())
        cluster = self.start(stores=5, slot_regions=1, borders=("m",), pd_flags=["--gc-lag", "5s"])
        self.put_everywhere("old", "a", "x")
        self.move(1, (1, 2, 3), (4, 5))
        cluster.stores[4].kill()
        self.assertIn("store 5 runs", self.nokv("region", "give-up", 1, "--yes").stderr)
        cluster.stores[5].kill()
        diagnose = self.leave_lock(b"x", primary=b"a")
        unconfirmed = self.nokv("region", "give-up", 1)
        self.assertIn("from the start up to m", unconfirmed.stdout)
        self.assertIn("--yes", unconfirmed.stderr)
        limit = diagnose().gc_limit_ts
        self.assertEqual(json.loads(self.succeeds("region", "give-up", 1, "--yes", "--json").stdout)["end_key"], "m")
        self.wait_for("old versions are deleted again", lambda: diagnose().gc_delete_ts > limit)
        self.wait_for("three replicas again", lambda: self.are_on(1, 2, 3))
        self.soon("kv", "put", "b", "new")
        self.succeeds("backup", "create", "--backups", self.directory("backups"))

        for store in (4, 5):
            cluster.stores[store].start()
        for store in (4, 5):
            self.wait_for("it drops its replica", lambda: self.is_ready(store) and self.metric(store, "regions") == 0)
            self.soon("store", "decommission", store)
            cluster.stores[store].kill()
            self.soon("store", "forget", store)
        self.assertNotIn("old", self.succeeds("kv", "scan", "--prefix", "a").stdout)
        self.check(b="new", x="old")

    def test_the_number_of_replicas_rises_and_falls(self):
        cluster = self.start(stores=4, slot_regions=1)
        self.put_everywhere("old", "a")
        self.assertEqual(self.nokv("region", "replicas", 10).returncode, cluster_case.USAGE)
        self.succeeds("region", "replicas", 5)
        self.wait_for_replicas(4)
        self.assertIn("too few stores for 5 replicas", self.nokv("status").stdout)
        self.assertIn("add --yes", self.nokv("region", "replicas", 2).stderr)
        self.succeeds("region", "replicas", 2, "--yes")
        cluster.pd.kill()
        cluster.pd.start()
        self.soon("region", "replicas")
        self.wait_for_replicas(2)
        self.assertEqual(json.loads(self.succeeds("region", "replicas", "--json").stdout),
                         {"replicas": 2, "regions_with_too_few": 0, "regions_with_too_many": 0})
        self.check(a="old")


if __name__ == "__main__":
    cluster_case.main(__doc__)
