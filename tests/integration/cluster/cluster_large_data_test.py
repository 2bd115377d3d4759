"""Measures what clients notice while a cluster copies or scans much data. Prints times, and checks
none of them.

usage: run cluster_large_data_test FOLDER_OF_PROGRAMS [unittest arguments]

Needs nokv-cluster-bench in the same folder, and root to limit the memory of stores.

These variables change the defaults, for example for a short run:

    NOKV_TEST_MIB=4096         how much data there is
    NOKV_TEST_MEMORY_MIB=512   the memory of a store, in tests that limit it
    NOKV_TEST_SECONDS=60       how long clients are measured before a copy or scan begins
"""

import concurrent.futures
import contextlib
import json
import os
import signal
import subprocess
import time

from harness import cluster_case, cluster_operator, cluster_processes as processes, memory_group

MIB = 1 << 20
DATA_BYTES = int(os.environ.get("NOKV_TEST_MIB", 4096)) * MIB
MEMORY_BYTES = int(os.environ.get("NOKV_TEST_MEMORY_MIB", 512)) * MIB
ALONE_SECONDS = float(os.environ.get("NOKV_TEST_SECONDS", 60))
VALUE_BYTES = 4000
RECORDS = DATA_BYTES // VALUE_BYTES
REGIONS = 16
SCANS = 4  # At a time, each of a part of the records.
CLIENTS = 64
COMMANDS_PER_SECOND = 200  # Of each kind. Leaves most of two processors to the copies.


class LargeData(cluster_operator.OperatorCase):
    patience_seconds = 3000

    def start_filled(self, has_memory_limit, pd_flags=(), **options):
        """Starts a cluster that has all records, in regions of the same size that don't split."""
        memory = None
        if has_memory_limit:
            reason = memory_group.missing()
            if reason:
                self.skipTest(reason)
            memory = {store: self.enter(memory_group.MemoryGroup(f"store-{store}", MEMORY_BYTES))
                      for store in range(1, options.get("stores", 3) + 1)}
        cluster = self.start(memory=memory, slot_regions=1, **options,
                             pd_flags=[*pd_flags, *processes.NO_SPLITS],
                             borders=[f"user{RECORDS * i // REGIONS:020}" for i in range(1, REGIONS)])
        begin = time.monotonic()
        subprocess.run(self.bench("put", "--clients", 1, "--seconds", 0.01), check=True,
                       stdout=subprocess.DEVNULL, timeout=self.patience_seconds)
        print(f"\nwrote {DATA_BYTES / MIB:.0f} MiB in {time.monotonic() - begin:.0f} s")
        return cluster

    def bench(self, operation, *flags):
        return [os.path.join(self.cluster.programs, "nokv-cluster-bench"),
                "--pd-addr", self.cluster.topology["pd"]["addr"], "--operations", operation,
                "--records", str(RECORDS), "--value-bytes", str(VALUE_BYTES), *map(str, flags)]

    @contextlib.contextmanager
    def clients(self, when):
        """Gets and puts random records meanwhile. Prints how long single commands took."""
        loads = {}
        for operation in ("get", "put"):
            result = os.path.join(self.cluster.folder, f"{operation}.json")
            loads[result] = subprocess.Popen(
                self.bench(operation, "--filled", "--clients", CLIENTS, "--rate",
                           COMMANDS_PER_SECOND, "--seconds", 3600, "--json", result),
                stdout=subprocess.DEVNULL)
            self.addCleanup(loads[result].wait)
            self.addCleanup(loads[result].kill)  # Is called first.
        yield
        for result, process in loads.items():
            process.send_signal(signal.SIGINT)
            self.assertEqual(process.wait(self.patience_seconds), 0)
            with open(result, encoding="utf-8") as file:
                row, = json.load(file)
            print(f"{when}, {row['seconds']:.0f} s: {row['operation']} "
                  f"p50 {row['p50_us'] / 1000:.1f} ms, p99 {row['p99_us'] / 1000:.1f} ms, "
                  f"longest {row['max_us'] / 1000:.0f} ms, {row['failures']} of "
                  f"{row['operations'] + row['failures']} failed {row['first_failure']}")

    def repair(self, has_memory_limit):
        """Kills a store for good. PD replaces its replicas by ones on an empty store."""
        cluster = self.start_filled(has_memory_limit, stores=4,
                                    pd_flags=["--store-down-after", "10s"])
        with self.clients("before"):
            time.sleep(ALONE_SECONDS)
        with self.clients("between loss and repair"):
            cluster.stores[1].kill()
            self.wait_for("a region is copied", self.copied)
            begin = time.monotonic()
        with self.clients("during the repair"):
            # Cheaper than `nokv region list`, which would slow down the clients.
            self.wait_for("all replicas are replaced",
                          lambda: self.metric_of_pd("replicas_to_replace") == 0)
            seconds = time.monotonic() - begin
        self.wait_for("three replicas again", lambda: self.are_on(2, 3, 4))
        mib = self.copied() / MIB
        print(f"copied {mib:.0f} MiB in {seconds:.0f} s: {mib / seconds:.0f} MiB/s, "
              f"{seconds * 1024 / mib:.0f} s per GiB")

    def copied(self):
        return self.metric(4, "copied_in_bytes_total")

    def test_clients_during_a_repair(self):
        self.repair(has_memory_limit=False)

    def test_clients_during_a_repair_with_data_larger_than_memory(self):
        self.repair(has_memory_limit=True)

    def test_a_scan_of_data_larger_than_memory_changes_no_leader(self):
        self.start_filled(has_memory_limit=True)
        self.succeeds("region", "pause")  # PD would move leaders because of the scan's load.
        with self.clients("before"):
            time.sleep(ALONE_SECONDS)
        terms = self.terms()
        with self.clients("during the scan"):
            begin = time.monotonic()
            self.assertEqual(self.scan(), RECORDS)
            seconds = time.monotonic() - begin
        print(f"scanned {DATA_BYTES / MIB:.0f} MiB in {seconds:.0f} s")
        self.assertEqual(self.terms(), terms)

    def scan(self):
        """Reads all records with their values. Returns how many there are."""
        def run(part):
            start, end = (f"user{RECORDS * i // SCANS:020}" for i in (part, part + 1))
            with subprocess.Popen([os.path.join(self.cluster.programs, "nokv"), "kv", "scan",
                                   "--pd-addr", self.cluster.topology["pd"]["addr"],
                                   "--start", start, "--end", end, "--limit", "0"],
                                  stdout=subprocess.PIPE) as scan:
                lines = subprocess.run(["wc", "-l"], stdin=scan.stdout, capture_output=True,
                                       check=True)
            self.assertEqual(scan.returncode, 0)
            return int(lines.stdout)

        with concurrent.futures.ThreadPoolExecutor(SCANS) as threads:
            return sum(threads.map(run, range(SCANS)))

    def terms(self):
        """By region: its term, which rises with each change of the leader."""
        terms = {}
        for port in self.cluster.metrics_of_store.values():
            for region in processes.variables(port)["NoKV.Regions"]:
                terms[region["id"]] = max(terms.get(region["id"], 0), region["term"])
        return terms


if __name__ == "__main__":
    cluster_case.main(__doc__)
