"""Garbage collection in a cluster of real processes deletes old versions, and nothing else.

usage: run cluster_gc_test FOLDER_OF_PROGRAMS SNAPSHOT_CLIENTS [unittest arguments]

With NOKV_TEST_SCALE=long, 100,000 keys are overwritten 50 times.
"""

import contextlib
import json
import os
import subprocess
import sys
import time
import unittest

from harness import cluster_processes as processes, grpc_client, redis_server

PROGRAMS, CLIENTS = None, None  # Set below from the command line.
TIMEOUT_SECONDS = 1200
IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
LAG_SECONDS = 2


class GarbageCollection(unittest.TestCase):
    """Each test has a cluster of its own, which keeps old versions for two seconds."""

    def setUp(self):
        scratch = redis_server.scratch()
        self.folder = folder = scratch.__enter__()
        self.addCleanup(scratch.__exit__, None, None, None)
        self.cluster = processes.Cluster(PROGRAMS, folder, borders=("h", "p"))
        self.cluster.pd.command += ["--gc-lag", f"{LAG_SECONDS}s"]
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.cluster.start()

    def begin_clients(self, *words):
        return subprocess.Popen([CLIENTS, self.cluster.topology["pd"]["addr"], *map(str, words)],
                                stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def end_clients(self, clients):
        out, errors = clients.communicate(timeout=TIMEOUT_SECONDS)
        self.assertEqual(clients.returncode, 0, out + errors)
        return json.loads(out)

    def bytes_of_store(self, store):
        used = 0
        for folder, _, files in os.walk(os.path.join(self.cluster.folder, f"store-{store}")):
            for file in files:
                with contextlib.suppress(FileNotFoundError):  # Deleted since it was listed.
                    used += os.stat(os.path.join(folder, file)).st_blocks * 512
        return used

    def test_snapshots_are_right_or_too_old_while_leaders_change(self):
        clients = self.begin_clients("history", 20, LAG_SECONDS * 1000)
        restarts = 0
        while clients.poll() is None:
            store = self.cluster.stores[1 + restarts % 3]
            self.assertEqual(store.stop(), 0)  # Its regions get other leaders.
            store.start()
            restarts += 1
            time.sleep(2)
        counts = self.end_clients(clients)
        print(f"{restarts} restarts of stores: {counts}")
        self.assertGreater(restarts, 3)
        self.assertEqual((counts["wrong"], counts["refused_above_limit"]), (0, 0))
        for count in ("writes", "right", "too_old"):
            self.assertGreater(counts[count], 10)

    def test_a_lock_of_a_dead_gateway_is_resolved(self):
        """It would stop garbage collection. Gateways use keys that clients must not use."""
        if grpc_client.missing():
            self.skipTest(grpc_client.missing())
        grpc, kv, kv_service, pd, pd_service = grpc_client.modules(
            "grpc", "proto.kv_pb2", "proto.kv_pb2_grpc", "proto.pd_pb2", "proto.pd_pb2_grpc")
        driver = pd_service.PdStub(grpc.insecure_channel(self.cluster.topology["pd"]["addr"]))
        stores = {store["store_id"]: kv_service.KvStub(grpc.insecure_channel(store["addr"]))
                  for store in self.cluster.topology["stores"]}
        key = b"\xff\xfflocked"

        def ask_until(is_done, call, make_request):
            """Asks every replica of the key's region, because only the leader answers."""
            deadline = time.monotonic() + TIMEOUT_SECONDS / 10
            while time.monotonic() < deadline:
                found = driver.GetRegionByKey(pd.GetRegionByKeyRequest(key=key), timeout=20)
                region = found.route.region
                now = driver.Tso(pd.TsoRequest(cluster_id=found.cluster_id), timeout=20).first_timestamp
                for peer in region.peers:
                    context = kv.Context(cluster_id=found.cluster_id, region_id=region.id, epoch=region.epoch,
                                         peer=peer, may_use_system_keys=True)
                    if is_done(getattr(stores[peer.store_id], call)(make_request(context, now), timeout=20)):
                        return
                time.sleep(0.2)
            self.fail(f"{call} never had the wanted result\n{self.cluster.ends_of_logs()}")

        put = kv.Mutation(kind=kv.MUTATION_KIND_PUT, key=key, value=b"v")
        ask_until(lambda response: response.HasField("done"), "KvPrewrite",
                  lambda context, now: kv.PrewriteRequest(context=context, mutations=[put], primary_key=key,
                                                          start_ts=now, lock_ttl_ms=1000, txn_size=1,
                                                          mutations_hash=1))
        ask_until(lambda response: response.HasField("page") and not response.page.locks, "KvScanLocks",
                  lambda context, now: kv.ScanLocksRequest(context=context, start_key=key, start_ts_max=now))

    def test_space_comes_back(self):
        # In a small directory the reserve and unfinished segments have a larger share.
        keys, times, live_times_max = (100_000, 50, 2) if IS_LONG else (50_000, 4, 3)
        live = self.end_clients(self.begin_clients("overwrite", keys, times))["live_bytes"]
        begin, least = time.monotonic(), None
        while least is None or max(least) > live_times_max * live:
            least = [self.bytes_of_store(store) for store in (1, 2, 3)]
            if time.monotonic() - begin > TIMEOUT_SECONDS / 4:
                self.fail(f"{least} bytes in the directories, {live} in live values")
            time.sleep(0.5)
        print(f"{keys} keys overwritten {times} times: after {time.monotonic() - begin:.0f} s the "
              f"directories have {[round(size / live, 2) for size in least]} times the live data")


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    CLIENTS = os.path.abspath(sys.argv.pop(1))
    REASON = processes.missing(PROGRAMS)
    if REASON:
        redis_server.skip(REASON)
    unittest.main(verbosity=2)
