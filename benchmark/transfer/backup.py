#!/usr/bin/env python3
"""Measures the backup and the restore of a cluster: PD, three stores and a gateway on this machine.

1. `redis-cli --pipe` writes small strings to one cluster.
2. A backup is compared with a plain scan, and is restored into a second cluster.
3. After 1 % of the keys have changed, in five ranges or evenly, the next backup is measured.
4. Clients get and put at a fixed rate, first alone and then during backups.

Data goes to an empty directory of this run below --dir, and is deleted after it.
"""

from __future__ import annotations

import argparse
import binascii
import json
import os
import random
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from typing import Any, NamedTuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))
from processes import BaseCluster, cluster_processes, scratch  # noqa: E402

MIB = 1 << 20
STORES = 3
SLOTS = 16384
RANGES = 5
CLIENT_RECORDS = 10_000
START_SECONDS = 2  # For clients to connect and warm up.


class Run(NamedTuple):
    seconds: float
    peak_bytes: int
    output: str


def run(command: list[str], source: str = os.devnull) -> Run:
    start = time.monotonic()
    with open(source, "rb") as stdin, tempfile.TemporaryFile("w+") as errors, subprocess.Popen(
            command, stdin=stdin, stdout=subprocess.PIPE, stderr=errors, errors="replace") as process:
        assert process.stdout is not None
        output = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
        if process.returncode != 0:
            errors.seek(0)
            sys.exit(f"backup.py: {' '.join(command)} has failed: {output}{errors.read()[-2000:]}")
    return Run(time.monotonic() - start, usage.ru_maxrss << 10, output)


def key_of(number: int) -> bytes:
    return b"key:%012d" % number


def is_in_few_ranges(number: int) -> bool:
    """A cluster stores keys in the order of their slots."""
    return binascii.crc_hqx(key_of(number), 0) % SLOTS % (SLOTS // RANGES) < SLOTS / RANGES / 100


class Cluster(BaseCluster):
    def __init__(self, options: argparse.Namespace, folder: str, stores: int = STORES) -> None:
        super().__init__(options.bin, folder)
        self.options, self.store_count = options, stores
        self.pd.command += ["--region-size", options.region_size]
        self.gateway, self.gateway_port = self.new_gateway("gateway")

    def command(self, program: str, *words: object) -> list[str]:
        return [os.path.join(self.options.bin, program), *map(str, words), *self.pd_flags]

    def __exit__(self, *_: object) -> None:
        self.kill()
        shutil.rmtree(self.folder)

    def start(self) -> None:
        self.pd.start()
        for _ in range(self.store_count):
            self.join()
        self.add(self.gateway)
        self.wait_until("the cluster has all its replicas", self.is_ready)

    def is_ready(self) -> bool:
        states = [replica["state"] for region in self.shown("region", "list").get("regions", [])
                  for replica in region["replicas"]]
        size = cluster_processes.ask(self.gateway_port, "DBSIZE")
        return states == ["voter"] * len(self.stores) and size == b":0\r\n"

    def pipe(self, numbers: Iterable[int], seed: int) -> Run:
        """Sets these keys. Their values are hex digits, so they compress to half of their size."""
        rng, size = random.Random(seed), self.options.value_bytes
        path = os.path.join(self.folder, "commands")
        with open(path, "wb") as file:
            for number in numbers:
                file.write(b"*3\r\n$3\r\nSET\r\n$16\r\n%s\r\n$%d\r\n%s\r\n" % (
                    key_of(number), size, binascii.hexlify(rng.randbytes(size // 2 + 1))[:size]))
        piped = run(["redis-cli", "-p", str(self.gateway_port), "--pipe"], path)
        os.remove(path)
        return piped

    def scan(self) -> Run:
        return run([os.path.join(self.options.bin, "nokv-plain-scan"), self.pd_address])

    def back_up(self, backups: str, *flags: str) -> Run:
        return run(self.command("nokv", "backup", "create", "--json", "--backups", backups, *flags))

    def clients(self, operation: str, *flags: object) -> list[str]:
        return self.command("nokv-cluster-bench", "--operations", operation,
                            "--records", CLIENT_RECORDS, *flags)

    def p99_during(self, work: Callable[[], object]) -> dict[str, float]:
        """Repeats `work` for --seconds. Returns the clients' p99 in milliseconds, by operation."""
        loads = {operation: subprocess.Popen(
            self.clients(operation, "--filled", "--clients", 64, "--rate", self.options.rate,
                         "--seconds", 3600, "--warmup", START_SECONDS,
                         "--json", f"{self.folder}/{operation}.json"),
            stdout=subprocess.DEVNULL) for operation in ("get", "put")}
        try:
            time.sleep(START_SECONDS)
            until = time.monotonic() + self.options.seconds
            while time.monotonic() < until:
                work()
            for load in loads.values():
                load.send_signal(signal.SIGINT)
            if any(load.wait(60) != 0 for load in loads.values()):
                sys.exit("backup.py: nokv-cluster-bench has failed")
        finally:
            for load in loads.values():
                load.kill()
                load.wait()
        found = {}
        for operation in loads:
            with open(f"{self.folder}/{operation}.json", encoding="utf-8") as file:
                found[operation] = json.load(file)[0]["p99_us"] / 1000
        return found


def measure_backups(cluster: Cluster, backups: str, keys: int) -> dict[str, Any]:
    """Leaves the data as backup 1 in `backups`."""
    found: dict[str, Any] = {"keys": keys, "pipe_seconds": cluster.pipe(range(keys), 0).seconds}
    time.sleep(cluster.options.settle)
    found["bytes"] = json.loads(cluster.scan().output)["bytes"]
    scans, runs = [], []
    for _ in range(cluster.options.runs):
        shutil.rmtree(backups, ignore_errors=True)
        scans.append(cluster.scan().seconds)
        runs.append(cluster.back_up(backups))
    found.update(scan_seconds=scans, backup_seconds=[one.seconds for one in runs],
                 backup_peak_bytes=max(one.peak_bytes for one in runs),
                 backup_bytes=json.loads(runs[-1].output)["size_bytes"],
                 regions=cluster.shown("status")["regions"])
    for seed, (name, numbers) in enumerate([("ranges", filter(is_in_few_ranges, range(keys))),
                                            ("evenly", range(0, keys, 100))], start=1):
        cluster.pipe(numbers, seed)
        found[f"copied_bytes_{name}"] = json.loads(cluster.back_up(backups).output)["copied_bytes"]
    return found


def measure_clients(cluster: Cluster) -> dict[str, dict[str, float]]:
    def back_up(*flags: str) -> None:
        shutil.rmtree(f"{cluster.folder}/backups", ignore_errors=True)
        cluster.back_up(f"{cluster.folder}/backups", *flags)

    run(cluster.clients("put", "--clients", 1, "--seconds", 0.01))
    limit = cluster.options.backup_rate
    return {"no backup": cluster.p99_during(lambda: time.sleep(0.1)),
            "backups": cluster.p99_during(back_up),
            f"backups with --rate {limit}": cluster.p99_during(lambda: back_up("--rate", limit))}


def measure(options: argparse.Namespace, folder: str) -> dict[str, Any]:
    backups = os.path.join(folder, "backups")
    keys = options.mib * MIB // (len(key_of(0)) + options.value_bytes)
    with Cluster(options, os.path.join(folder, "source")) as source:
        source.start()
        found = measure_backups(source, backups, keys)
        found["p99_ms"] = measure_clients(source)
    with Cluster(options, os.path.join(folder, "target")) as target:
        target.start()
        restore = run(target.command("nokv", "backup", "restore", "--backups", backups, 1))
        if json.loads(target.scan().output)["rows"] < keys:
            sys.exit("backup.py: the restored cluster lacks keys")
    return {**found, "restore_seconds": restore.seconds, "restore_peak_bytes": restore.peak_bytes}


def print_tables(found: dict[str, Any]) -> None:
    print(f"{found['keys']:,} keys, {found['bytes'] / MIB:,.0f} MiB in {found['regions']} regions; "
          f"the backup has {found['backup_bytes'] / MIB:,.0f} MiB.\n")
    print("| work | seconds | MiB/s | peak memory, MiB |\n|---|---:|---:|---:|")
    for name, times, peak in [
            ("plain scan", found["scan_seconds"], 0),
            ("backup", found["backup_seconds"], found["backup_peak_bytes"]),
            ("`redis-cli --pipe`", [found["pipe_seconds"]], 0),
            ("restore", [found["restore_seconds"]], found["restore_peak_bytes"])]:
        seconds = statistics.median(times)
        spread = f" ({min(times):.2f} to {max(times):.2f})" if len(times) > 1 else ""
        print(f"| {name} | {seconds:.2f}{spread} | {found['bytes'] / MIB / seconds:.1f} | "
              f"{peak // MIB or ''} |")
    print("\n| 1 % of the keys change | the next backup stores |\n|---|---:|")
    for name, field in [(f"in {RANGES} ranges", "ranges"), ("evenly", "evenly")]:
        print(f"| {name} | {100 * found[f'copied_bytes_{field}'] / found['backup_bytes']:.1f} % |")
    print("\n| clients during | get p99, ms | put p99, ms |\n|---|---:|---:|")
    for name, p99 in found["p99_ms"].items():
        print(f"| {name} | {p99['get']:.1f} | {p99['put']:.1f} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", required=True, help="folder of the programs")
    parser.add_argument("--dir", required=True, help="scratch folder; it chooses the disk")
    parser.add_argument("--mib", type=int, default=1024, help="keys and values (default: 1024)")
    parser.add_argument("--value-bytes", type=int, default=100, help="of each (default: 100)")
    parser.add_argument("--region-size", default="256MiB", help="as for nokv pd (default: 256MiB)")
    parser.add_argument("--runs", type=int, default=3, help="of scan and backup (default: 3)")
    parser.add_argument("--settle", type=float, default=20,
                        help="seconds for compactions after the writes (default: 20)")
    parser.add_argument("--rate", type=int, default=500,
                        help="gets a second, and as many puts (default: 500)")
    parser.add_argument("--backup-rate", default="20MiB",
                        help="--rate of the limited backups (default: 20MiB)")
    parser.add_argument("--seconds", type=float, default=20,
                        help="of each measurement of the clients, at least (default: 20)")
    parser.add_argument("--json", help="also write everything to this file")
    options = parser.parse_args()
    if min(options.mib, options.value_bytes, options.runs, options.rate, options.seconds) <= 0:
        parser.error("--mib, --value-bytes, --runs, --rate and --seconds must be above 0")
    if shutil.which("redis-cli") is None:
        print("skipped: there is no redis-cli (deploy/install_deps.sh installs it)")
        sys.exit(77)

    with scratch(options.dir) as folder:
        found = measure(options, folder)
    if options.json:
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump(found, file, indent=2)
    print_tables(found)


if __name__ == "__main__":
    main()
