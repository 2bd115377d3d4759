"""Clients that notice how long a failure of one process interrupts a cluster, and whether its
timestamps stay in order.
"""

import bisect
import collections
import itertools
import statistics
import threading
import time

import cluster_history_clients
from harness import cluster_processes as processes, grpc_client

COUNTER_BITS = 18  # Of a timestamp. The bits above them are milliseconds.
TSO_SECONDS = 10  # Longer than a stop of a PD, so that its late answer arrives.
ACCOUNTS = ["alice", "zoe"]
BORDER = "account/m"  # Between the keys of the accounts.
# Without these, a channel waits for many seconds after a refused connection.
RECONNECT_SOON = [("grpc.initial_reconnect_backoff_ms", 100), ("grpc.min_reconnect_backoff_ms", 500),
                  ("grpc.max_reconnect_backoff_ms", 500), ("grpc.use_local_subchannel_pool", 1)]

pd, transfer = None, None  # Modules, once they are loaded.

# `begin` and `end` are times of the monotonic clock, around the call.
Timestamp = collections.namedtuple("Timestamp", "begin end value ahead_seconds source")


def load(folder):
    """Generates the clients of stores and of PD."""
    global pd, transfer  # pylint: disable=global-statement
    grpc_client.load(folder)
    pd, transfer = grpc_client.modules("proto.pd_pb2", "transfer")


class Loop(threading.Thread):
    """Repeats step() until it is stopped. An exception ends it, and is added to `errors`."""

    pause_seconds = 0.02

    def __init__(self):
        super().__init__(daemon=True)
        self.errors = []
        self.stopping = threading.Event()

    def run(self):
        try:
            while not self.stopping.wait(self.pause_seconds):
                self.step()
        except Exception as error:  # pylint: disable=broad-except
            self.errors.append(f"{type(self).__name__}: {error!r}")

    def stop(self):
        self.stopping.set()
        self.join(processes.PATIENCE_SECONDS)
        if self.is_alive():
            self.errors.append(f"{type(self).__name__} does not end")

    def step(self):
        raise NotImplementedError


class Probe(Loop):
    """Writes one key through one gateway, and records when it was acknowledged."""

    def __init__(self, address, key, pause_seconds):
        super().__init__()
        self.address, self.key, self.pause_seconds = address, key, pause_seconds
        self.acknowledged = [time.monotonic()]
        self.last_served = 0.0  # When the last acknowledged write began.

    def step(self):
        begin = time.monotonic()
        if cluster_history_clients.serves(self.address, self.key):
            self.acknowledged.append(time.monotonic())
            self.last_served = begin

    def longest_gap(self, begin, end):
        """The longest time without an acknowledgement, among those that overlap the interval."""
        times = self.acknowledged[max(0, bisect.bisect(self.acknowledged, begin) - 1):]
        return max((later - earlier for earlier, later in zip(times, times[1:]) if earlier < end),
                   default=0.0)


class TimestampReader(Loop):
    """Asks one PD for timestamps, whether it leads or not."""

    def __init__(self, address, cluster_id):
        super().__init__()
        self.request = pd.TsoRequest(cluster_id=cluster_id)
        self.address, self.timestamps, self.last_refusal = address, [], None
        self.channel = grpc_client.grpc.insecure_channel(address, RECONNECT_SOON)
        self.tso = self.channel.unary_unary(
            f"/{pd.DESCRIPTOR.services_by_name['Pd'].full_name}/Tso",
            pd.TsoRequest.SerializeToString, pd.TsoResponse.FromString)

    def step(self):
        begin = time.monotonic()
        try:
            value = self.tso(self.request, timeout=TSO_SECONDS).first_timestamp
        except grpc_client.grpc.RpcError as error:
            self.last_refusal = error
            return
        ahead = (value >> COUNTER_BITS) / 1000 - time.time()
        self.timestamps.append(Timestamp(begin, time.monotonic(), value, ahead, self.address))


def disorders(timestamps):
    """Describes each timestamp that was repeated, or is below one that was returned before its
    call began."""
    counts = collections.Counter(each.value for each in timestamps)
    found = [f"{value} was returned {count} times" for value, count in counts.items() if count > 1]
    by_end = sorted(timestamps, key=lambda each: each.end)
    ends = [each.end for each in by_end]
    highest = list(itertools.accumulate(by_end, lambda a, b: a if a.value > b.value else b))
    for each in timestamps:
        before = bisect.bisect_left(ends, each.begin)
        if before > 0 and each.value < highest[before - 1].value:
            found.append(f"{each} is below {highest[before - 1]}")
    return found


class Payer(Loop):
    """Moves money back and forth with the example program, which follows docs/develop/grpc.md. It begins
    with the first of the stores, and ends if the example gives up."""

    def __init__(self, stores, name):
        super().__init__()
        self.cluster = transfer.Cluster(stores)
        self.accounts = [f"{account}-{name}" for account in ACCOUNTS]
        self.balances = dict.fromkeys(self.accounts, transfer.FIRST_BALANCE)
        self.commits = []
        self.longest_seconds = 0.0

    def step(self):
        # With changing amounts, a transfer that is lost or done twice changes the last balances.
        amount = 1 + len(self.commits) % 37
        target, source = sorted(self.accounts, key=self.balances.get)
        begin = time.monotonic()
        self.commits.append(transfer.transfer(self.cluster, source, target, amount))
        self.longest_seconds = max(self.longest_seconds, time.monotonic() - begin)
        self.balances[source] -= amount
        self.balances[target] += amount

    def stored_balances(self, store):
        found = store.read(*(f"account/{account}" for account in self.accounts))
        return {key.removeprefix("account/"): int(value) for key, value in found.items()}


def distribution(seconds_by_kind):
    """A table with a line for each kind."""
    width = max(map(len, seconds_by_kind))
    lines = [f"{'':{width}}  count    min median   90 %    max"]
    for kind, seconds in sorted(seconds_by_kind.items()):
        ordered = sorted(seconds)
        figures = [ordered[0], statistics.median(ordered), ordered[(9 * len(ordered) - 1) // 10],
                   ordered[-1]]
        lines.append(f"{kind:{width}}  {len(ordered):5}" + "".join(f" {s:6.2f}" for s in figures))
    return "\n".join(lines)
