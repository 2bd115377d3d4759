#!/usr/bin/env python3
"""What clients notice while a cluster grows: PD and three stores without a topology on this machine.
Clients get and put records at a fixed rate: first while nothing else happens, then while regions
are split, and then while two more stores get their share of the data.

Data goes to an empty directory of this run below --dir, and is deleted after it.
"""

from __future__ import annotations

import argparse
import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

from processes import BaseCluster, cluster_processes, daemons, scratch

VALUE_BYTES = 4000
FIRST_STORES, ALL_STORES = 3, 5
CLIENTS = 64
SPLIT_RECORDS = 1000  # While regions split, the clients use only so many records.
START_SECONDS = 2  # For clients to connect and warm up.
QUIET_SECONDS = 10  # PD has done its work if it does nothing for so long.
PATIENCE_SECONDS = 3000


class Cluster(BaseCluster):
    patience_seconds = PATIENCE_SECONDS
    poll_seconds = 1  # Each question takes CPU time from the cluster.

    def __init__(self, options: argparse.Namespace, folder: str) -> None:
        super().__init__(options.bin, folder)
        self.options = options
        self.records: int = (options.mib << 20) // VALUE_BYTES
        self.pd.command += ["--split-requests", "off", "--region-size", options.region_size]

    def add_stores(self, count: int) -> None:
        for _ in range(count):
            self.join()

    def stores_with_replicas(self) -> int:
        return sum(1 for store in self.shown("status").get("stores", []) if store.get("replicas"))

    def is_quiet(self) -> bool:
        before = self.shown("status")["balance"]
        time.sleep(QUIET_SECONDS)
        return bool(self.shown("status")["balance"] == before and not before["running_moves"])

    def is_even(self) -> bool:
        status = self.shown("status")
        return (sum(1 for store in status["stores"] if store["replicas"]) == ALL_STORES and
                not status["balance"]["bytes_to_move"] and not status["balance"]["running_moves"])

    def bench(self, operation: str, records: int, *flags: object) -> list[str]:
        return [os.path.join(self.options.bin, "nokv-cluster-bench"), *self.pd_flags,
                "--operations", operation, "--records", str(records),
                "--value-bytes", str(VALUE_BYTES), *map(str, flags)]

    def measure_during(self, when: str, records: int,
                       work: Callable[[], None]) -> list[dict[str, Any]]:
        """Returns the rows of nokv-cluster-bench for gets and for puts."""
        print(when, file=sys.stderr)
        loads: dict[str, subprocess.Popen[bytes]] = {}
        try:
            for operation in ("get", "put"):
                result = os.path.join(self.folder, f"{operation}.json")
                loads[result] = subprocess.Popen(
                    self.bench(operation, records, "--filled", "--clients", CLIENTS, "--rate",
                               self.options.rate, "--seconds", 3600, "--json", result),
                    stdout=subprocess.DEVNULL)
            time.sleep(START_SECONDS)
            work()
            for load in loads.values():
                load.send_signal(signal.SIGINT)
            if any(load.wait(PATIENCE_SECONDS) != 0 for load in loads.values()):
                sys.exit("growth.py: nokv-cluster-bench has failed")
        finally:
            for load in loads.values():
                load.kill()
                load.wait()
        rows = []
        for result in loads:
            with open(result, encoding="utf-8") as file:
                rows.append({"when": when, **json.load(file)[0]})
        return rows

    def split(self) -> None:
        """Cuts off one record at a time, at the lower and the upper end in turn. So nearly all
        requests go to the region that splits, and afterwards to the new region or to the old one.
        Takes as long as the first measurement, so that the longest times compare."""
        count = self.options.splits
        for i in range(count):
            record = 1 + i // 2 if i % 2 == 0 else SPLIT_RECORDS - 1 - i // 2
            cluster_processes.output_of(self.nokv("region", "split", f"user{record:020}", "--keep"))
            time.sleep(self.options.seconds / count)

    def grow(self) -> None:
        self.add_stores(ALL_STORES - FIRST_STORES)
        self.wait_until("the stores are even", self.is_even)


def measure(options: argparse.Namespace, folder: str) -> dict[str, Any]:
    with Cluster(options, folder) as cluster:
        cluster.pd.start()
        cluster.add_stores(FIRST_STORES)
        daemons.wait_until("three replicas", lambda: cluster.stores_with_replicas() == FIRST_STORES,
                           watched=cluster.daemons())
        subprocess.run(cluster.bench("put", cluster.records, "--clients", 1, "--seconds", 0.01),
                       check=True, stdout=subprocess.DEVNULL)
        cluster.wait_until("PD comes to rest", cluster.is_quiet)
        rows = cluster.measure_during("nothing else happens", cluster.records,
                                      lambda: time.sleep(options.seconds))
        rows += cluster.measure_during("regions split", SPLIT_RECORDS, cluster.split)
        rows += cluster.measure_during("data moves", cluster.records, cluster.grow)
        status = cluster.shown("status")
        return {"regions": status["regions"], "moved_bytes": status["balance"]["moved_bytes"],
                "rows": rows}


def print_table(found: dict[str, Any]) -> None:
    print(f"{found['regions']} regions at the end, {found['moved_bytes'] / 2**20:,.0f} MiB moved.\n")
    print("| while | seconds | operation | p50 ms | p99 ms | times the usual | longest ms | failed |")
    print("|---|---:|---|---:|---:|---:|---:|---:|")
    usual: dict[str, float] = {}
    for row in found["rows"]:
        times = row["p99_us"] / usual.setdefault(row["operation"], row["p99_us"])
        print(f"| {row['when']} | {row['seconds']:.0f} | {row['operation']} | "
              f"{row['p50_us'] / 1000:.1f} | {row['p99_us'] / 1000:.1f} | {times:.1f} | "
              f"{row['max_us'] / 1000:.0f} | {row['failures']} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", required=True, help="folder of the programs")
    parser.add_argument("--dir", required=True, help="scratch folder; it chooses the disk")
    parser.add_argument("--mib", type=int, default=2048, help="size of the data (default: 2048)")
    parser.add_argument("--region-size", default="64MiB", help="as for nokv pd (default: 64MiB)")
    parser.add_argument("--rate", type=int, default=500,
                        help="gets a second, and as many puts (default: 500)")
    parser.add_argument("--splits", type=int, default=32, help="how many (default: 32)")
    parser.add_argument("--seconds", type=float, default=30,
                        help="of the first two measurements (default: 30)")
    parser.add_argument("--json", help="also write everything to this file")
    options = parser.parse_args()
    if min(options.mib, options.rate, options.splits, options.seconds) <= 0:
        parser.error("--mib, --rate, --splits and --seconds must be above 0")
    if options.mib << 20 < SPLIT_RECORDS * VALUE_BYTES or options.splits > SPLIT_RECORDS // 2:
        parser.error(f"--mib must be at least 4, and --splits at most {SPLIT_RECORDS // 2}")

    with scratch(options.dir) as folder:
        found = measure(options, folder)
    if options.json:
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump(found, file, indent=2)
    print_table(found)


if __name__ == "__main__":
    main()
