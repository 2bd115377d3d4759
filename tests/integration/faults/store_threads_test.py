"""Checks the history of transactions at stores with 8 threads, while regions split and merge and stores restart.

usage: run store_threads_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import concurrent.futures
import contextlib
import pathlib
import random

import cluster_txn_history_clients as clients
from harness import cluster_case, cluster_processes as processes, cluster_reshaper, grpc_client, redis_server

CLIENTS = 12
COMMITS_PER_STEP = 100
NAMES = {"nokv-loop", "nokv-poller", "nokv-sender", "nokv-reader", "nokv-engine", "nokv-worker-1", "nokv-worker-5"}


class Cluster(processes.Cluster):
    store_flags = ("--threads", "8")


def thread_names(daemon):
    names = set()
    for path in pathlib.Path(f"/proc/{daemon.process.pid}/task").iterdir():
        with contextlib.suppress(OSError):  # The thread may have ended.
            names.add((path / "comm").read_text().strip())
    return names


class EightThreads(cluster_case.BaseCase):
    def setUp(self):
        self.folder = self.enter(redis_server.scratch())
        self.cluster = self.enter(Cluster(cluster_case.PROGRAMS, self.folder, borders=clients.BORDERS))
        self.cluster.pd.command += cluster_reshaper.PD_FLAGS
        self.cluster.start()

    def stop(self, store):
        self.assertEqual(store.stop(), 0, store.end_of_log())

    def test_transactions_are_serializable(self):
        seed = random.randrange(1 << 32)
        everybody = [clients.Client(list(self.cluster.addresses.values()), True, self.folder, seed)
                     for _ in range(2 + CLIENTS)]
        first, last, *workers = everybody
        with first:
            self.wait_for("the accounts", lambda: first.transact(first.open_accounts))
        with contextlib.ExitStack() as running:
            for worker in workers:
                worker.start()
                running.callback(worker.stop)
            reshaper = running.enter_context(cluster_reshaper.Reshaper(
                cluster_case.PROGRAMS, self.cluster.pd_address, [*clients.ACCOUNTS, *clients.LISTS],
                random.Random(seed)))
            self.restart_stores(lambda: sum(worker.outcomes["committed"] for worker in workers))
            self.wait_for("a split and a merge", lambda: reshaper.counts["splits"] and reshaper.counts["merges"])
        with last:
            self.wait_for("the last read", lambda: last.transact(last.read_all))
        self.assertEqual([text for client in everybody for text in client.strange], [])
        code, words = clients.check(cluster_case.PROGRAMS, everybody, "serializable")
        self.assertEqual(code, 0, words)

    def restart_stores(self, commits):
        for store in self.cluster.stores.values():
            wanted = commits() + COMMITS_PER_STEP
            self.wait_for("more commits", lambda: commits() >= wanted)
            self.cluster.wait_until_stores_are_ready()
            self.stop(store)
            store.start()

    def test_workers_share_bursts_of_small_and_large_calls(self):
        grpc, txn = grpc_client.grpc, grpc_client.txn

        def write_and_read(number):
            address = self.cluster.addresses[1 + number % 3]
            key, value = f"burst/{number}", f"{number:04}" * (50_000 if number % 4 == 0 else 1)
            with grpc.insecure_channel(address, [("grpc.use_local_subchannel_pool", 1)]) as channel:
                store = grpc_client.Store(address, channel)
                store.commit(store.begin(), [grpc_client.put(key, value)])
                request = txn.GetRequest(key=key.encode(), read_ts=store.begin())
                for call in [store.stub.Get.future(request, timeout=self.patience_seconds) for _ in range(50)]:
                    self.assertEqual(call.result().found.value, value.encode())

        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            list(pool.map(write_and_read, range(3 * CLIENTS)))
        for store in self.cluster.stores.values():
            self.assertLessEqual(NAMES, thread_names(store))
            self.stop(store)


if __name__ == "__main__":
    if REASON := grpc_client.missing():
        redis_server.skip(REASON)
    with redis_server.scratch() as generated:
        grpc_client.load(generated)
        cluster_case.main(__doc__)
