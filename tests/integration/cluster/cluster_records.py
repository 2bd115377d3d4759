"""Numbered records with raw keys, which tests write, read and delete over gRPC.

Nothing here repeats a call, so every error of the cluster reaches the test.
"""

import bisect
import concurrent.futures
import random
import threading
import time

from harness import grpc_client

VALUE_BYTES = 4096
BATCH = 64  # Records in one transaction.
CONNECTIONS = 4
THINK_SECONDS = 0.01


def key(n):
    return b"record/%08d" % n


def value(n):
    return random.Random(n).randbytes(VALUE_BYTES)


def bound(text):
    """The key of a bound that `nokv region list` has printed. Empty for none."""
    if text.startswith("hex:"):
        return bytes.fromhex(text.removeprefix("hex:"))
    return b"" if text == "-" else text.encode()


class Records:
    """The records 0 to `count` - 1. `present` has the numbers of those that exist, in order."""

    def __init__(self, addresses, total_bytes):
        self.stores = [grpc_client.Store(address) for address in addresses]
        self.count = total_bytes // VALUE_BYTES
        self.present = []

    def close(self):
        for store in self.stores:
            store.channel.close()

    def write_ascending(self):
        self.present = list(range(self.count))
        self.commit_all(self.present, self.put, connections=1)

    def write_at_random(self, seed):
        self.present = list(range(self.count))
        self.commit_all(random.Random(seed).sample(self.present, self.count), self.put, CONNECTIONS)

    def keep_one_of(self, step):
        self.commit_all([n for n in self.present if n % step != 0], self.delete, CONNECTIONS)
        self.present = [n for n in self.present if n % step == 0]

    @staticmethod
    def put(n):
        txn = grpc_client.txn
        return txn.Mutation(kind=txn.MUTATION_KIND_PUT, key=key(n), value=value(n))

    @staticmethod
    def delete(n):
        txn = grpc_client.txn
        return txn.Mutation(kind=txn.MUTATION_KIND_DELETE, key=key(n))

    def commit_all(self, numbers, mutation, connections):
        def commit(first):
            store = self.stores[first // BATCH % len(self.stores)]
            store.commit(store.begin(), [mutation(n) for n in numbers[first:first + BATCH]])

        with concurrent.futures.ThreadPoolExecutor(connections) as threads:
            list(threads.map(commit, range(0, len(numbers), BATCH)))

    def bytes_in(self, region):
        """The size of the values in a region of `nokv region list`, without the stores' estimates."""
        start, end = bound(region["start_key"]), bound(region["end_key"])
        first = bisect.bisect_left(self.present, start, key=key)
        last = bisect.bisect_left(self.present, end, key=key) if end else len(self.present)
        return (last - first) * VALUE_BYTES

    def wrong(self, page=1024):
        """Scans all records. Returns the first numbers of the pages that differ from `present`."""
        found = []
        for first in range(0, self.count, page):
            pairs = self.stores[0].scan(key(first).decode(), key(first + page).decode())
            numbers = self.present[bisect.bisect_left(self.present, first):
                                   bisect.bisect_left(self.present, first + page)]
            if [(pair.key, pair.value) for pair in pairs] != [(key(n), value(n)) for n in numbers]:
                found.append(first)
        return found


class Client(threading.Thread):
    """Reads random records. While `writes` is true, it also changes a small key next to each. So it
    writes to all regions."""

    def __init__(self, records, number):
        super().__init__(daemon=True)
        self.records, self.number = records, number
        self.store = records.stores[number % len(records.stores)]
        self.random = random.Random(number)
        self.writes = True
        self.written = set()
        self.steps = 0
        self.errors = []
        self.stopping = threading.Event()

    def run(self):
        while not self.stopping.is_set():
            try:
                self.step(self.random.choice(self.records.present))
            except grpc_client.grpc.RpcError as error:
                self.errors.append(f"{error.code()}: {error.details()}")
            self.steps += 1
            time.sleep(THINK_SECONDS)

    def step(self, n):
        start_ts = self.store.begin()
        request = grpc_client.txn.BatchGetRequest(keys=[key(n)], read_ts=start_ts)
        found = self.store.stub.BatchGet(request, timeout=grpc_client.CALL_SECONDS).found
        if [pair.value for pair in found] != [value(n)]:
            self.errors.append(f"record {n} is wrong or missing")
        if self.writes:
            self.written.add(f"{key(n).decode()}/{self.number}")
            self.store.commit(start_ts, [grpc_client.put(f"{key(n).decode()}/{self.number}", "x")])

    def stop(self):
        """Ends the client, and deletes its keys."""
        self.stopping.set()
        self.join(2 * grpc_client.CALL_SECONDS)
        txn, keys = grpc_client.txn, sorted(self.written)
        if self.store.read(*keys[-BATCH:]) != dict.fromkeys(keys[-BATCH:], "x"):
            self.errors.append("a write is lost")
        self.records.commit_all(keys, lambda name: txn.Mutation(
            kind=txn.MUTATION_KIND_DELETE, key=name.encode()), CONNECTIONS)
