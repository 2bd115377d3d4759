"""Watches at their largest sizes, on three stores with TLS and users. Prints the stores' CPU and memory for each
phase, and checks no time. Without NOKV_TEST_SCALE=long, all sizes are a twentieth.
The full sizes need two free CPUs.

usage: run watch_sizes_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import contextlib
import os
import pathlib
import re
import subprocess
import sys
import threading
import time

from harness import grpc_client, watches
from harness.watches import changes_until, request_for

DIVISOR = 1 if os.environ.get("NOKV_TEST_SCALE") == "long" else 20
MANY = 10_000 // DIVISOR
WATCHES_PER_CONNECTION = 500
IDLE_SECONDS = 10


def cpu_seconds(proc):
    fields = (proc / "stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def heap_mib(proc):
    """Leaves out mapped files, which the kernel can take back."""
    return int(re.search(r"RssAnon:\s*(\d+)", (proc / "status").read_text())[1]) >> 10


class Sizes(watches.WatchCase):
    patience_seconds = 900
    poll_seconds = 1

    @contextlib.contextmanager
    def phase(self, name):
        procs = [pathlib.Path(f"/proc/{store.process.pid}") for store in self.cluster.stores.values()]
        begin, cpu, peaks = time.monotonic(), [*map(cpu_seconds, procs)], [*map(heap_mib, procs)]
        before, over = peaks.copy(), threading.Event()

        def sample():
            while not over.wait(0.05):
                peaks[:] = map(max, peaks, map(heap_mib, procs))

        threading.Thread(target=sample, daemon=True).start()
        try:
            yield
        finally:
            over.set()
        used = [round(cpu_seconds(proc) - earlier, 2) for proc, earlier in zip(procs, cpu)]
        print(f"\n{name}: {time.monotonic() - begin:.2f} s, CPU {used} s, memory from {before} up to {peaks} MiB",
              end=" ", file=sys.stderr, flush=True)

    def total(self, name):
        return sum(self.cluster.metric(port, f"nokv_store_{name}") for port in self.cluster.metrics_of_store.values())

    def watch(self, prefix="", store=None, **fields):
        stream = (store or self.stores[0]).stub.Watch(request_for(prefix, **fields), timeout=self.patience_seconds)
        next(stream)
        return stream

    def load(self, seconds, value_bytes):
        """Writes as fast as the cluster can."""
        subprocess.run([os.path.join(self.cluster.programs, "nokv-cluster-bench"), "--pd-addr", self.cluster.pd_address,
                        *self.cluster.node.flags(), "--operations=put", "--clients=256", "--filled", "--warmup=0",
                        f"--seconds={seconds}", f"--value-bytes={value_bytes}"], check=True)

    def check_versions(self, parts, read_ts):
        """Each change must name the one before it, and the last ones must be the snapshot."""
        versions, count = {}, 0
        for count, part in enumerate(parts, start=1):
            for change in part.changes:
                self.assertEqual(change.previous.commit_ts, versions.get(change.key, 0))
                versions[change.key] = part.commit_ts
        rows = self.stores[0].scan("", "", read_ts=read_ts, key_only=True)
        self.assertTrue(versions == {row.key: row.commit_ts for row in rows})
        print(f"\n{count} transactions", end="", file=sys.stderr)

    def begin_all(self, connections, prefixes):
        """Opens all at once. Repeats those that a busy machine has not begun in time."""
        def begin(i):
            return connections[i % len(connections)].stub.Watch(request_for(prefixes[i]), timeout=self.patience_seconds)

        streams, waiting = [*map(begin, range(MANY))], [*range(MANY)]
        for i in waiting:
            try:
                next(streams[i])
            except grpc_client.grpc.RpcError as error:
                self.assertTrue(error.code().name == "UNAVAILABLE" and len(waiting) < 2 * MANY, error)
                streams[i] = begin(i)
                waiting.append(i)
        print(f"{len(waiting) - MANY} calls were repeated", end="", file=sys.stderr)
        return streams

    def check_many_watches(self, prefixes):
        self.start(("readwrite", ""), borders=("w/3", "w/6"))
        connections = [self.connect(1 + i % 3) for i in range(MANY // WATCHES_PER_CONNECTION)]
        for connection in connections:
            connection.begin()  # Only 128 calls may wait for the check of a password.
        with self.phase(f"{MANY} watches of {len(set(prefixes))} prefixes begin"):
            streams = self.begin_all(connections, prefixes)
        with self.phase("they are idle"):
            time.sleep(IDLE_SECONDS)
        self.wait_for("the stores count them", lambda: self.total("watches") == MANY)
        with self.phase("each gets a change"):
            self.stores[0].write(**dict.fromkeys(prefixes, "new"))
            for prefix, stream in zip(prefixes, streams):
                self.assertEqual(next(changes_until(stream, 1 << 63)).key.decode(), prefix)
                stream.cancel()
        self.wait_for("the stores forget them", lambda: self.total("watches") == 0)

    def test_many_watches_of_one_prefix(self):
        self.check_many_watches(["w/"] * MANY)

    def test_many_watches_of_different_prefixes(self):
        self.check_many_watches([f"w/{i}/" for i in range(MANY)])

    def split(self, keys):
        messages, service = grpc_client.modules("proto.pd_pb2", "proto.pd_pb2_grpc")
        cluster_id = self.cluster.cluster_id()
        with self.cluster.admin.channel(self.cluster.pd_address) as channel:
            set_border = service.PdStub(channel).SetBorder
            for key in keys:
                request = messages.SetBorderRequest(cluster_id=cluster_id, key=key.encode())
                self.wait_for("PD accepts a split", lambda: set_border.future(request, 60).exception() is None)

    def test_one_watch_over_sleeping_regions(self):
        keys = [f"r{i:05}" for i in range(1, MANY)]
        self.start(("readwrite", ""), borders=keys[::11])
        self.split(set(keys) - set(keys[::11]))
        self.cluster.manage("region", "pause")
        self.wait_for("the regions sleep", lambda: self.total("regions_asleep") >= 3 * MANY)
        with self.phase(f"{MANY} regions sleep without a watch"):
            time.sleep(IDLE_SECONDS)
        sleeps = self.total("sleeps_total")
        with self.phase("a watch begins"):
            stream = self.watch()
            list(changes_until(stream, self.stores[0].begin()))
        with self.phase("it is idle"):
            time.sleep(IDLE_SECONDS)
        list(changes_until(stream, self.stores[0].begin()))
        woken = self.total("sleeps_total") - sleeps + max(0, MANY - self.total("regions_asleep") / 3)
        print(f"{woken:.0f} regions woke", end="", file=sys.stderr)
        self.assertLess(woken, 10)  # The gateway and the stores' probes use a few.
        with self.phase("100 writes, each after the event of the last"):
            for key in keys[::MANY // 100]:
                self.stores[0].write(**{key: "new"})
                self.assertEqual(next(changes_until(stream, 1 << 63)).key.decode(), key)

    def test_the_largest_transaction(self):
        self.start(("readwrite", ""), borders=("0300", "0600"))
        for is_watched in (False, True):
            values = {f"{i:04}": os.urandom((32 << 10) - 2).hex() for i in range(1024 // DIVISOR)}
            stream = self.watch(store=self.stores[1], with_previous=True) if is_watched else None
            with self.phase(f"a commit of {len(values) // 16} MiB, {'watched' if is_watched else 'alone'}"):
                commit_ts = self.stores[0].write(**values)
        with self.phase("it is delivered with its previous values"):
            changes = list(changes_until(stream, commit_ts))
        self.assertTrue([(change.key.decode(), change.value.decode()) for change in changes] == list(values.items()))
        self.assertTrue(all(len(change.previous.value) == len(change.value) for change in changes))

    def test_a_consumer_that_stops_reading(self):
        self.start(("readwrite", ""))
        responses = watches.follow([self.connect(1)], request_for("", with_previous=True))
        next(responses)
        with self.phase("full load beside a stopped consumer at the first store"):
            self.load(40 / DIVISOR, 1000)
        held = self.total("watch_bytes")
        print(f"its watch holds {held / (1 << 20):.1f} MiB", end="", file=sys.stderr)
        self.assertLess(held, 32 << 20)
        end = self.stores[0].begin()

        def parts():
            for response, transactions in responses:
                yield from transactions
                if response.resolved_ts >= end:
                    return

        with self.phase("it reads on"):
            self.check_versions(parts(), end)

    def test_a_resume_after_full_load(self):
        self.start(("readwrite", ""))
        after_ts = self.stores[0].begin()
        with self.phase("full load"):
            self.load(300 / DIVISOR, 100)
        end = self.stores[0].begin()
        with self.phase("the resume"):
            stream = self.watch(after_ts=after_ts, until_ts=end, with_previous=True)
            self.check_versions((part for response in stream for part in response.transactions), end)


if __name__ == "__main__":
    watches.main(__doc__)
