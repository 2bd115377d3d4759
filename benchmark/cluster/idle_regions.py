#!/usr/bin/env python3
"""What many regions cost that nobody uses: three stores, PD and a gateway on this machine,
every region with a peer on each store. Prints processor time, memory and Raft messages while
nothing happens, how long writes wait after kill -9 of the store that leads their regions, and how
long all regions take to have leaders after a start and after kill -9.

The stores count their leaders every 1 to 5 seconds, so the last times are not more accurate. Data
goes to an empty directory of this run below --dir, and is deleted after it.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import json
import os
import random
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

from processes import BaseCluster, cluster_processes, daemons, scratch

STORES = (1, 2, 3)
TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
PAGE_BYTES = os.sysconf("SC_PAGE_SIZE")
PATIENCE_SECONDS = 900
FILE_REGIONS_MAX = 1000  # A topology has no more. The others are made by splits.
REGIONS_MAX = 100_000
SPLITS_VERSION = 4
RATES = ("messages_per_second", "rounds_per_second", "log_entries_per_second")
WRITES_AFTER_KILL = 8  # Each is a process, so more of them would mostly wait for a processor.


def all_borders(regions: int) -> list[str]:
    """Raw keys below byte FF in equal ranges; all else belongs to the last region."""
    return [f"hex:{0xff0000 * i // regions:06x}" for i in range(1, regions)]


def first_borders(regions: int) -> list[str]:
    """The borders in the topology file."""
    step = -(-regions // FILE_REGIONS_MAX)
    return all_borders(regions)[step - 1::step]


class Cluster(BaseCluster):
    with_metrics = ("pd", "store")

    def __init__(self, options: argparse.Namespace, folder: str) -> None:
        self.regions: int = options.regions
        ranges = cluster_processes.raw_ranges(first_borders(self.regions))
        super().__init__(options.bin, folder, cluster_processes.topology_of(folder, ranges, len(STORES)))
        self.pd_flags = ["--pd-addr", self.pd_address]
        if os.path.exists(os.path.join(options.bin, "nokv-redis")):  # It must not keep the regions awake.
            self.added.append(self.new_gateway("gateway")[0])

    def variables(self, store: int) -> dict[str, Any]:
        return cluster_processes.variables(self.metrics_of_store[store], seconds=10)

    def figures(self, store: int) -> dict[str, int]:
        return self.variables(store).get("NoKV.Store", {})

    def led(self) -> int:
        """The number of regions with a leader, according to the stores that lead them."""
        return sum(self.figures(store).get("regions_led", 0) for store in STORES if self.stores[store].runs())

    def caught_up(self, store: int) -> bool:
        """Whether each region of a store knows a leader and has what is committed. A store lists the
        regions with the largest lags."""
        variables = self.variables(store)
        figures = variables.get("NoKV.Store", {})
        return (figures.get("regions") == self.regions and not figures["regions_without_leader"] and
                not any(region["lag"] for region in variables["NoKV.Regions"]))

    def succeed(self, *words: str) -> str:
        """Repeats the command while PD has too many splits to do."""
        def attempt() -> subprocess.CompletedProcess[str] | None:
            done = self.nokv(*words, "--timeout", "60s")
            return None if done.returncode != 0 and "wait for their splits" in done.stderr else done

        return cluster_processes.output_of(
            daemons.wait_until("PD accepts more splits", attempt, seconds=PATIENCE_SECONDS, poll_seconds=1))

    def split(self) -> None:
        """Makes the regions that the topology file lacks."""
        self.seconds_until("regions can split", lambda: all(
            self.figures(store).get("cluster_version", 0) >= SPLITS_VERSION for store in STORES))
        missing = sorted(set(all_borders(self.regions)) - set(first_borders(self.regions)))
        with concurrent.futures.ThreadPoolExecutor(2) as threads:
            list(threads.map(lambda key: self.succeed("region", "split", key, "--no-wait"), missing))

    def keys_led_by(self, store: int) -> list[str]:
        """For some regions that the store leads: a key as hex digits."""
        regions = json.loads(self.succeed("region", "list", "--limit", "0", "--json"))["regions"]
        keys = [border.removeprefix("hex:")
                for border, region in zip(all_borders(self.regions), regions[1:])
                if region["leader_store_id"] == store]
        return random.Random(1).sample(keys, min(len(keys), WRITES_AFTER_KILL))

    def seconds_of_writes(self, keys: list[str]) -> float:
        """Writes all keys at the same time. Returns how long the slowest write took."""
        begin = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(WRITES_AFTER_KILL) as threads:
            list(threads.map(lambda key: self.succeed("kv", "put", "--hex", key, "00"), keys))
        return time.monotonic() - begin

    def seconds_until(self, what: str, condition: Callable[[], bool]) -> float:
        begin = time.monotonic()
        daemons.wait_until(lambda: f"{what}; {self.led()} of {self.regions} regions have a leader", condition,
                           seconds=PATIENCE_SECONDS, poll_seconds=0.1, watched=self.daemons())
        seconds = time.monotonic() - begin
        print(f"{seconds:8.1f} s  {what}", file=sys.stderr)
        return seconds

    def seconds_until_led(self, after: str, begin: float) -> float:
        self.seconds_until(f"all regions have leaders after {after}",
                           lambda: self.led() == self.regions)
        return time.monotonic() - begin

    def usage(self) -> dict[str, tuple[float, int]]:
        """By process: processor seconds since its start, and bytes of memory now."""
        return {name: process_usage(pid) for name, pid in self.process_ids().items()}

    def messages(self) -> dict[str, tuple[int, int, int]]:
        """By store, since its start: Raft messages that it sent, rounds of its loop, log entries."""
        found = {}
        for store in STORES:
            variables = self.variables(store)
            found[self.stores[store].name] = (
                sum(lane["messages"] for lane in variables["NoKV.Lanes"]),
                variables["NoKV.Store"]["rounds"], variables["NoKV.Store"]["log_entries"])
        return found


def process_usage(pid: int) -> tuple[float, int]:
    with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
        fields = file.read().rsplit(")", 1)[1].split()
    return ((int(fields[11]) + int(fields[12])) / TICKS_PER_SECOND, int(fields[21]) * PAGE_BYTES)


def measure_idle(cluster: Cluster, seconds: float) -> list[dict[str, Any]]:
    """Measures all processes for some seconds. Returns a row for each process."""
    before, messages_before = cluster.usage(), cluster.messages()
    time.sleep(seconds)
    after, messages_after = cluster.usage(), cluster.messages()
    cluster.check()
    rows = []
    for name, (cpu_seconds, memory_bytes) in after.items():
        row = {"process": name, "memory_bytes": memory_bytes,
               "cpu_percent": 100 * (cpu_seconds - before[name][0]) / seconds}
        if name in messages_after:
            row |= {key: (now - then) / seconds
                    for key, now, then in zip(RATES, messages_after[name], messages_before[name])}
        rows.append(row)
    return rows


def measure(options: argparse.Namespace, folder: str) -> dict[str, Any]:
    with Cluster(options, folder) as cluster:
        begin = time.monotonic()
        cluster.start_all()
        cluster.split()
        found: dict[str, Any] = {
            "regions": options.regions,
            "first_start_seconds": cluster.seconds_until_led("the first start", begin)}
        time.sleep(options.settle)
        found["idle"] = measure_idle(cluster, options.seconds)

        keys = cluster.keys_led_by(1)
        cluster.stores[1].kill()
        begin = time.monotonic()
        found["writes_after_kill"] = len(keys)
        found["write_after_kill_seconds"] = cluster.seconds_of_writes(keys)
        found["one_store_lost_seconds"] = cluster.seconds_until_led("kill -9 of one store", begin)
        cluster.stores[1].start()
        found["one_store_back_seconds"] = cluster.seconds_until(
            "the killed store has caught up", lambda: cluster.caught_up(1))

        cluster.kill()
        begin = time.monotonic()
        cluster.start_all()
        found["all_killed_seconds"] = cluster.seconds_until_led("kill -9 of everything", begin)
        time.sleep(options.settle)
        found["idle_after_restart"] = measure_idle(cluster, options.seconds)
        return found


def print_rows(title: str, rows: list[dict[str, Any]]) -> None:
    print(f"\n{title}:\n")
    print("| process | CPU of one core | memory MiB | Raft messages/s | rounds/s | log entries/s |")
    print("|---|---:|---:|---:|---:|---:|")
    for row in rows:
        counts = " | ".join(f"{row[key]:,.1f}" if key in row else "" for key in RATES)
        print(f"| {row['process']} | {row['cpu_percent']:.1f} % | "
              f"{row['memory_bytes'] / 2**20:.0f} | {counts} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", required=True, help="folder of the programs")
    parser.add_argument("--dir", required=True, help="scratch folder; it chooses the disk")
    parser.add_argument("--regions", type=int, default=10_000,
                        help=f"1 to {REGIONS_MAX} (default: 10000)")
    parser.add_argument("--seconds", type=float, default=120,
                        help="to measure; the GC limit rises once a minute (default: 120)")
    parser.add_argument("--settle", type=float, default=30,
                        help="seconds between the last election and measuring (default: 30)")
    parser.add_argument("--json", help="also write everything to this file")
    options = parser.parse_args()
    if not 1 <= options.regions <= REGIONS_MAX:
        parser.error(f"--regions must be from 1 to {REGIONS_MAX}")
    version = subprocess.run([os.path.join(options.bin, "nokv"), "--version"], check=True,
                             capture_output=True, text=True).stdout.strip()

    with scratch(options.dir) as folder:
        found: dict[str, Any] = {"version": version, **measure(options, folder)}
    if options.json:
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump(found, file, indent=2)
    print(f"{found['regions']} regions on {len(STORES)} stores. Until all have leaders: first start "
          f"{found['first_start_seconds']:.1f} s, kill -9 of one store "
          f"{found['one_store_lost_seconds']:.1f} s (back and caught up "
          f"{found['one_store_back_seconds']:.1f} s after its start), kill -9 of everything "
          f"{found['all_killed_seconds']:.1f} s.")
    print(f"The slowest of {found['writes_after_kill']} writes to regions of the killed store took "
          f"{found['write_after_kill_seconds']:.1f} s.")
    print_rows("Idle", found["idle"])
    print_rows("Idle, after the restart", found["idle_after_restart"])


if __name__ == "__main__":
    main()
