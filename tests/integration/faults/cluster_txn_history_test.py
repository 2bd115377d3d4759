"""Checks that transactions over gRPC are isolated, while processes of the cluster are killed and
paused, packets lost and disks stalled, and while regions split, merge and move.

usage: run cluster_txn_history_test FOLDER_OF_PROGRAMS STALLED_DISK_LIBRARY [unittest arguments]

With NOKV_TEST_SCALE=long rounds are longer and more. NOKV_TEST_ROUNDS sets their number.
NOKV_TEST_SEED repeats the choices of a run, though not its timing.
A failed test leaves its histories and logs.
"""

import collections
import os
import random
import shutil
import sys
import tempfile
import time
import unittest

import cluster_history_faults as faults
import cluster_txn_history_clients as clients
from cluster_history_cluster import HOSTS, Cluster
from harness import cluster_history_network as networks, cluster_processes as processes, grpc_client, redis_server

PROGRAMS = STALLED_DISK = NETWORK = None  # Set below.
IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
SEED = int(os.environ.get("NOKV_TEST_SEED") or random.randrange(1 << 32))
ROUNDS = int(os.environ.get("NOKV_TEST_ROUNDS") or (20 if IS_LONG else 1))
ROUND_SECONDS = 60 if IS_LONG else 15
CLIENTS = 12
COMMITS_MIN = 30  # A round with fewer commits proves nothing.
CHANGES_MIN = 20  # Splits, merges and moves each, in all long rounds together.


class Histories(unittest.TestCase):
    """Each round has a cluster of its own."""

    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="nokv-transactions-")
        self.rng = random.Random(f"{SEED}/{self.id()}")
        self.begin = time.monotonic()
        self.changes = collections.Counter()

    def tell(self, text):
        print(f"  {time.monotonic() - self.begin:6.1f} s  {text}", file=sys.stderr, flush=True)

    def test_snapshot_isolation(self):
        self.check_rounds("snapshot")

    def test_serializable(self):
        self.check_rounds("serializable")

    def check_rounds(self, level):
        self.tell(f"seed {SEED}")
        for number in range(1, ROUNDS + 1):
            folder = os.path.join(self.folder, f"round-{number}")
            os.makedirs(folder)
            with Cluster(PROGRAMS, STALLED_DISK, folder, NETWORK, clients.BORDERS) as cluster:
                cluster.wait_until_it_serves(processes.PATIENCE_SECONDS)
                everybody = self.work(cluster, folder, level)
                cluster.check()
            self.judge(everybody, level)
            shutil.rmtree(folder)
        shutil.rmtree(self.folder)
        if IS_LONG:
            self.assertGreaterEqual(min(self.changes.values()), CHANGES_MIN, self.changes)

    def work(self, cluster, folder, level):
        first, last, *workers = [
            clients.Client(cluster.store_addresses, level == "serializable", folder, SEED)
            for _ in range(2 + CLIENTS)]
        with first:
            self.until_committed(first, first.open_accounts)
        for worker in workers:
            worker.start()
        kinds = [*faults.KILLS, *faults.PAUSES, *faults.STALLS]
        goes_on = faults.for_at_least(
            ROUND_SECONDS, lambda: sum(worker.outcomes["committed"] for worker in workers) > COMMITS_MIN)
        with cluster.reshaper([*clients.ACCOUNTS, *clients.LISTS, *clients.ROWS],
                              self.rng.random()) as reshaper:
            faults.harass(cluster, kinds + (faults.PARTITIONS if NETWORK else []), goes_on,
                          self.rng, self.tell)
        self.changes.update(reshaper.counts)
        self.tell(str(dict(reshaper.counts)))
        for worker in workers:
            worker.stopping.set()
        for worker in workers:
            worker.stop()
        with last:
            self.until_committed(last, last.read_all)
        return [first, last, *workers]

    def until_committed(self, client, plan):
        end = time.monotonic() + clients.FINAL_SECONDS
        while not client.transact(plan):
            self.assertLess(time.monotonic(), end, "a cluster without faults does no transactions")

    def judge(self, everybody, level):
        self.assertEqual([text for client in everybody for text in client.strange], [])
        code, words = clients.check(PROGRAMS, everybody, level)
        counts = {outcome: sum(client.outcomes[outcome] for client in everybody)
                  for outcome in ("committed", "aborted", "unknown")}
        self.tell(f"{counts}, {words.strip()}")
        self.assertEqual(code, 0, words)
        self.assertGreater(counts["committed"], COMMITS_MIN)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    REFUSAL = None if networks.is_inside() else networks.refusal()
    if REFUSAL is None and not networks.is_inside():
        networks.enter()
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    STALLED_DISK = os.path.abspath(sys.argv.pop(1))
    REASON = grpc_client.missing() or processes.missing(PROGRAMS)
    if REASON:
        redis_server.skip(REASON)
    if REFUSAL is None:
        NETWORK = networks.Network(HOSTS)
    with redis_server.scratch() as generated:
        grpc_client.load(generated)
        unittest.main(verbosity=2)
