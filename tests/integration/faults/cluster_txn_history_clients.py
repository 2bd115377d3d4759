"""Clients that run transactions over gRPC and record them, in the form that nokv-check-transactions
reads (tests/checker/transactions/README.md).

Each call goes to a random store. A commit without an answer is sent again, mostly to another store,
until the outcome is known or PATIENCE_SECONDS have passed.
"""

import itertools
import os
import random
import subprocess
import threading
import time

from harness import grpc_client

CALL_SECONDS = 1.5
PATIENCE_SECONDS = 8  # For one call with all its retries.
PAUSE_SECONDS = 0.02
THINK_SECONDS_MAX = 0.02
FINAL_SECONDS = 30  # After the faults are over.
CHECK_SECONDS = 120

# Each kind of key lies in two regions.
BORDERS = ("bank/4", "list/2", "row/4")
ACCOUNTS = [f"bank/{i}" for i in range(8)]
LISTS = [f"list/{i}" for i in range(4)]
ROWS = [f"row/{i}" for i in range(8)]
FIRST_BALANCE = 100


class GaveUp(Exception):
    """A call got no answer, or a failure that ends the transaction before its commit was sent."""


class Client(threading.Thread):
    """Runs one transaction after the other, of several kinds."""

    numbers = itertools.count(1)

    def __init__(self, addresses, is_serializable, folder, seed):
        super().__init__(daemon=True)
        self.number = next(self.numbers)
        self.path = os.path.join(folder, f"transactions-{self.number}.txt")
        self.random = random.Random(f"{seed}/{self.number}")
        self.addresses, self.is_serializable = addresses, is_serializable
        self.stubs, self.file = [], None
        self.start_ts, self.reads = 0, None
        self.written = 0
        self.outcomes = {"committed": 0, "aborted": 0, "unknown": 0}
        self.strange = []  # Errors that must not happen.
        self.stopping = threading.Event()

    def __enter__(self):
        # Without the first two, a channel waits 20 s after a refused connection.
        options = [("grpc.initial_reconnect_backoff_ms", 100),
                   ("grpc.min_reconnect_backoff_ms", 500), ("grpc.max_reconnect_backoff_ms", 500),
                   ("grpc.use_local_subchannel_pool", 1)]
        channels = [grpc_client.grpc.insecure_channel(address, options)
                    for address in self.addresses]
        self.stubs = [grpc_client.service.TransactionsStub(channel) for channel in channels]
        self.file = open(self.path, "w", encoding="ascii")
        self.file.write("nokv-transactions 1\n")
        return self

    def __exit__(self, kind, error, trace):
        self.file.close()

    def run(self):
        with self:
            kinds = [self.transfer, self.transfer, self.add_up, self.append, self.change_rows,
                     self.change_range]
            while not self.stopping.is_set():
                self.transact(self.random.choice(kinds))
                time.sleep(self.random.uniform(0, THINK_SECONDS_MAX))

    def stop(self):
        self.stopping.set()
        self.join(4 * PATIENCE_SECONDS)
        if self.is_alive():
            self.strange.append("the client does not end")

    # --- The kinds of transactions. Each returns its mutations.

    def open_accounts(self):
        return [self.write(key, f"{FIRST_BALANCE} of {self.new_value()}") for key in ACCOUNTS]

    def transfer(self):
        pair = self.random.sample(ACCOUNTS, 2)
        balances = [int(value.split()[0]) for value in self.read(pair).values()]
        amount = self.random.randint(1, 9)
        return [self.write(key, f"{balance} of {self.new_value()}")
                for key, balance in zip(pair, (balances[0] - amount, balances[1] + amount))]

    def add_up(self):
        self.scan("bank/", "bank0")
        return []

    def append(self):
        found = self.read(self.random.sample(LISTS, self.random.randint(1, 3)))
        mutations = []
        for key, value in found.items():
            if self.random.random() < 0.6:
                element = self.new_value()
                self.note(f'append "{key}" "{element}"')
                mutations.append(grpc_client.put(key, f"{value or ''} {element}".strip()))
        return mutations

    def change_rows(self):
        self.read(self.random.sample(ROWS, self.random.randint(1, 3)))
        return [self.change(key) for key in self.random.sample(ROWS, self.random.randint(1, 2))]

    def change_range(self):
        """Inserts or deletes a row of a range that was read."""
        first = self.random.randrange(len(ROWS) - 3)
        self.scan(ROWS[first], ROWS[first + 3])
        return [self.change(self.random.choice(ROWS))]

    def read_all(self):
        self.scan("", "")
        return []

    # --- How transactions are run.

    def transact(self, plan):
        """Runs one transaction. Returns whether it committed."""
        begin = time.monotonic_ns()
        txn = grpc_client.txn
        try:
            self.start_ts = self.call("Begin", txn.BeginRequest()).start_ts
        except GaveUp:
            return False
        self.reads = txn.Reads()
        self.note(f"begin {begin} {self.start_ts}")
        try:
            mutations = plan()
            outcome = self.commit(mutations) if mutations else "committed"
        except GaveUp:
            outcome = "aborted"
        name, *commit_ts = outcome.split()
        self.outcomes[name] += 1
        if name == "unknown":  # Without a deadline it may still commit, so it gets no end.
            self.number = next(self.numbers)
        else:
            self.note(" ".join([name, str(time.monotonic_ns()), *commit_ts]))
        return name == "committed"

    def read(self, keys):
        """The value of each key, or None if it is absent."""
        request = grpc_client.txn.BatchGetRequest(keys=[key.encode() for key in keys],
                                                  read_ts=self.start_ts)
        found = {pair.key.decode(): pair.value.decode()
                 for pair in self.call("BatchGet", request).found}
        self.reads.keys.extend(request.keys)
        for key in keys:
            self.note(f'read "{key}" {content(key, found[key]) if key in found else "-"}')
        return {key: found.get(key) for key in keys}

    def scan(self, start, end):
        txn = grpc_client.txn
        keys = {"start_key": start.encode(), "end_key": end.encode()}
        pages = self.call("Scan", txn.ScanRequest(read_ts=self.start_ts, **keys))
        rows = [(pair.key.decode(), pair.value.decode()) for page in pages for pair in page.found]
        self.reads.ranges.append(txn.KeyRange(**keys))
        self.note(" ".join([f'scan "{start}" "{end}"',
                            *(f': "{key}" {content(key, value)}' for key, value in rows)]))

    def write(self, key, value):
        self.note(f'write "{key}" "{value}"')
        return grpc_client.put(key, value)

    def change(self, key):
        if self.random.random() < 0.7:
            return self.write(key, self.new_value())
        self.note(f'delete "{key}"')
        txn = grpc_client.txn
        return txn.Mutation(kind=txn.MUTATION_KIND_DELETE, key=key.encode())

    def send(self, name, request, end):
        """Late attempts wait for a connection. While no call waits, grpcio polls its sockets only
        every 5 s, so it hardly reconnects after all stores were down.
        """
        is_late = time.monotonic() > end - PATIENCE_SECONDS + CALL_SECONDS
        return getattr(self.random.choice(self.stubs), name)(request, timeout=CALL_SECONDS, wait_for_ready=is_late)

    def call(self, name, request):
        """Calls random stores until one answers. A scan returns all its pages."""
        end = time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < end:
            try:
                answer = self.send(name, request, end)
                return list(answer) if name == "Scan" else answer
            except grpc_client.grpc.RpcError as error:
                if not self.is_passing(name, error):
                    break
            time.sleep(PAUSE_SECONDS)
        raise GaveUp(name)

    def commit(self, mutations):
        """Returns the outcome, with its timestamp if there is one."""
        request = grpc_client.txn.CommitRequest(
            start_ts=self.start_ts, mutations=mutations,
            reads=self.reads if self.is_serializable else None)
        end = time.monotonic() + PATIENCE_SECONDS
        while time.monotonic() < end:
            try:
                return f"committed {self.send('Commit', request, end).commit_ts}"
            except grpc_client.grpc.RpcError as error:
                if error.code() == grpc_client.grpc.StatusCode.ABORTED:
                    return "aborted"
                if not self.is_passing("Commit", error):
                    break
            time.sleep(PAUSE_SECONDS)
        return "unknown"

    def is_passing(self, name, error):
        """Whether a retry may succeed. An error without a reason comes from gRPC and not from the
        store: the connection broke.
        """
        codes = grpc_client.grpc.StatusCode
        if (error.code() in (codes.UNAVAILABLE, codes.RESOURCE_EXHAUSTED)
                or grpc_client.reason(error) is None):
            return True
        self.strange.append(f"{name}: {error.code()}: {error.details()}")
        return False

    def new_value(self):
        self.written += 1
        return f"{self.number}.{self.written}"

    def note(self, what):
        self.file.write(f"{self.number} {what}\n")


def check(programs, clients, level):
    """The checker's exit code and output for the histories of these stopped clients."""
    done = subprocess.run(
        [os.path.join(programs, "nokv-check-transactions"), *(client.path for client in clients),
         "--level", level, "--accounts", "bank/", "bank0", "--seconds", str(CHECK_SECONDS)],
        capture_output=True, text=True, timeout=2 * CHECK_SECONDS, check=False)
    return done.returncode, done.stdout + done.stderr


def content(key, value):
    """The value in the checker's text form: a list as its elements, anything else as one value."""
    return " ".join(f'"{part}"' for part in (value.split() if key in LISTS else [value]))
