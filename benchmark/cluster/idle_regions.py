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
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterable
from typing import Any

from processes import Processes, free_ports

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


def topology(pd_port: int, store_ports: list[int], borders: list[str]) -> dict[str, Any]:
    bounds = ["-", *borders, "-"]
    return {
        "pd": {"addr": f"127.0.0.1:{pd_port}"},
        "stores": [{"store_id": i, "addr": f"127.0.0.1:{port}"}
                   for i, port in zip(STORES, store_ports)],
        "regions": [{"id": region, "start_key": bounds[region - 1], "end_key": bounds[region],
                     "peers": [{"store_id": i, "peer_id": 1_000_000 * i + region} for i in STORES],
                     "leader_store_id": STORES[region % len(STORES)]}
                    for region in range(1, len(bounds))],
    }


class Cluster(Processes):
    def __init__(self, options: argparse.Namespace, folder: str) -> None:
        super().__init__(folder)
        self.regions: int = options.regions
        gateway_port, *ports = free_ports(1 + 2 * (1 + len(STORES)))
        metrics = ports[len(STORES) + 1:]
        self.config = os.path.join(folder, "topology.json")
        with open(self.config, "w", encoding="utf-8") as file:
            json.dump(topology(ports[0], ports[1:1 + len(STORES)], first_borders(self.regions)), file)
        self.program = os.path.join(options.bin, "nokv")
        self.pd = f"127.0.0.1:{ports[0]}"
        names = ["pd", *(f"store-{i}" for i in STORES)]
        verbs = [["pd"], *(["serve", "--store-id", str(i)] for i in STORES)]
        self.metrics = dict(zip(names, metrics))
        self.commands = {
            name: [self.program, *verb, "--config", self.config,
                   "--workdir", os.path.join(folder, name),
                   "--metrics-addr", f"127.0.0.1:{self.metrics[name]}"]
            for name, verb in zip(names, verbs)}
        gateway = os.path.join(options.bin, "nokv-redis")
        if os.path.exists(gateway):  # It must not keep the regions awake.
            self.commands["gateway"] = [gateway, "--pd-addr", self.pd,
                                        "--addr", f"127.0.0.1:{gateway_port}"]

    def children(self) -> dict[str, subprocess.Popen[bytes]]:
        return dict(self.started)

    def stores(self) -> list[str]:
        return [name for name in self.commands if name.startswith("store")]

    def start_all(self, names: Iterable[str]) -> None:
        for name in names:
            self.start(name, self.commands[name])

    def kill(self, names: Iterable[str]) -> None:
        """Kills all these processes first, and then waits for each of them."""
        victims = [entry for entry in self.started if entry[0] in names]
        for _, child in victims:
            child.send_signal(signal.SIGKILL)
        for entry in victims:
            entry[1].wait()
            self.started.remove(entry)

    def variables(self, name: str) -> dict[str, Any]:
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.metrics[name]}/debug/vars",
                                        timeout=10) as page:
                return json.load(page)
        except OSError:
            return {}

    def figures(self, name: str) -> dict[str, int]:
        return self.variables(name).get("NoKV.Store", {})

    def led(self) -> int:
        """The number of regions with a leader, according to the stores that lead them."""
        return sum(self.figures(name).get("regions_led", 0)
                   for name in self.stores() if name in self.children())

    def caught_up(self, name: str) -> bool:
        """Whether each region of a store knows a leader and has what is committed. A store lists the
        regions with the largest lags."""
        variables = self.variables(name)
        figures = variables.get("NoKV.Store", {})
        return (figures.get("regions") == self.regions and not figures["regions_without_leader"] and
                not any(region["lag"] for region in variables["NoKV.Regions"]))

    def nokv(self, *words: str) -> str:
        """Repeats the command while PD has too many splits to do."""
        until = time.monotonic() + PATIENCE_SECONDS
        while True:
            done = subprocess.run([self.program, *words, "--pd-addr", self.pd, "--timeout", "60s"],
                                  capture_output=True, text=True, check=False)
            if done.returncode == 0:
                return done.stdout
            if "wait for their splits" not in done.stderr or time.monotonic() > until:
                sys.exit(f"idle_regions.py: nokv {' '.join(words)}: {done.stderr}")
            time.sleep(1)

    def split(self) -> None:
        """Makes the regions that the topology file lacks."""
        self.seconds_until("regions can split", lambda: all(
            self.figures(name).get("cluster_version", 0) >= SPLITS_VERSION for name in self.stores()))
        missing = sorted(set(all_borders(self.regions)) - set(first_borders(self.regions)))
        with concurrent.futures.ThreadPoolExecutor(2) as threads:
            list(threads.map(lambda key: self.nokv("region", "split", key, "--no-wait"), missing))

    def keys_led_by(self, store: int) -> list[str]:
        """For some regions that the store leads: a key as hex digits."""
        regions = json.loads(self.nokv("region", "list", "--limit", "0", "--json"))["regions"]
        keys = [border.removeprefix("hex:")
                for border, region in zip(all_borders(self.regions), regions[1:])
                if region["leader_store_id"] == store]
        return random.Random(1).sample(keys, min(len(keys), WRITES_AFTER_KILL))

    def seconds_of_writes(self, keys: list[str]) -> float:
        """Writes all keys at the same time. Returns how long the slowest write took."""
        begin = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(WRITES_AFTER_KILL) as threads:
            list(threads.map(lambda key: self.nokv("kv", "put", "--hex", key, "00"), keys))
        return time.monotonic() - begin

    def seconds_until(self, what: str, condition: Callable[[], bool]) -> float:
        begin = time.monotonic()
        while not condition():
            self.check()
            if time.monotonic() - begin > PATIENCE_SECONDS:
                sys.exit(f"idle_regions.py: not within {PATIENCE_SECONDS} s: {what}; "
                         f"{self.led()} of {self.regions} regions have a leader")
            time.sleep(0.1)
        seconds = time.monotonic() - begin
        print(f"{seconds:8.1f} s  {what}", file=sys.stderr)
        return seconds

    def seconds_until_led(self, after: str, begin: float) -> float:
        self.seconds_until(f"all regions have leaders after {after}",
                           lambda: self.led() == self.regions)
        return time.monotonic() - begin

    def usage(self) -> dict[str, tuple[float, int]]:
        """By process: processor seconds since its start, and bytes of memory now."""
        return {name: process_usage(child.pid) for name, child in self.started}

    def messages(self) -> dict[str, tuple[int, int, int]]:
        """By store, since its start: Raft messages that it sent, rounds of its loop, log entries."""
        found = {}
        for name in self.stores():
            variables = self.variables(name)
            found[name] = (sum(lane["messages"] for lane in variables["NoKV.Lanes"]),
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
    cluster = Cluster(options, folder)
    try:
        everything, stores = list(cluster.commands), cluster.stores()
        begin = time.monotonic()
        cluster.start_all(everything)
        cluster.split()
        found: dict[str, Any] = {
            "regions": options.regions,
            "first_start_seconds": cluster.seconds_until_led("the first start", begin)}
        time.sleep(options.settle)
        found["idle"] = measure_idle(cluster, options.seconds)

        keys = cluster.keys_led_by(STORES[0])
        cluster.kill(stores[:1])
        begin = time.monotonic()
        found["writes_after_kill"] = len(keys)
        found["write_after_kill_seconds"] = cluster.seconds_of_writes(keys)
        found["one_store_lost_seconds"] = cluster.seconds_until_led("kill -9 of one store", begin)
        cluster.start_all(stores[:1])
        found["one_store_back_seconds"] = cluster.seconds_until(
            "the killed store has caught up", lambda: cluster.caught_up(stores[0]))

        cluster.kill(everything)
        begin = time.monotonic()
        cluster.start_all(everything)
        found["all_killed_seconds"] = cluster.seconds_until_led("kill -9 of everything", begin)
        time.sleep(options.settle)
        found["idle_after_restart"] = measure_idle(cluster, options.seconds)
        return found
    finally:
        cluster.stop()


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

    os.makedirs(options.dir, exist_ok=True)
    folder = tempfile.mkdtemp(prefix="idle-regions-", dir=options.dir)
    try:
        found: dict[str, Any] = {"version": version, **measure(options, folder)}
    finally:
        shutil.rmtree(folder)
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
