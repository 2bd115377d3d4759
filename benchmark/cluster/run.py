#!/usr/bin/env python3
"""Measures a cluster of three stores and their PD beside three members of etcd: on one
machine and one disk, one after the other, in several rounds.

usage: run.py --bin FOLDER_OF_PROGRAMS --dir SCRATCH [--etcd FOLDER_OF_ETCD] [--rounds 3]
              [--regions 1] [--pds 1] [--json FILE] [-- more flags of nokv-cluster-bench]

Every round starts both clusters anew, in empty directories below SCRATCH, which is where the disk
is chosen. etcd's leader is called directly, which is its best case: our client library finds
leaders by itself. Both sync each write to disk on a majority before it is acknowledged.
"""

from __future__ import annotations

import argparse
import json
import os
import shutil
import statistics
import subprocess
from collections.abc import Callable
from typing import Any

from clusters import Etcd, Nokv
from processes import MEMBERS, Processes, record_ranges


def start_nokv(options: argparse.Namespace, processes: Processes) -> list[str]:
    cluster = Nokv(options.bin, processes, record_ranges(options.regions), options.pds)
    return ["--target", "nokv", "--pd-addr", cluster.pd_addr]


def start_etcd(options: argparse.Namespace, processes: Processes) -> list[str]:
    cluster = Etcd(options.etcd, processes)
    return ["--target", "etcd", "--members", cluster.addresses[cluster.first_leader]]


def measure(options: argparse.Namespace, target: str, round_number: int) -> list[dict[str, Any]]:
    folder = os.path.join(options.dir, f"{target}-{round_number}")
    shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(folder)
    processes = Processes(folder)
    try:
        start = start_nokv if target == "nokv" else start_etcd
        flags = start(options, processes)
        out = os.path.join(folder, "result.json")
        subprocess.run([os.path.join(options.bin, "nokv-cluster-bench"), *flags,
                        *processes.flags(), "--json", out, *options.more], check=True)
        processes.check()
        with open(out) as file:
            return [{"round": round_number, **row} for row in json.load(file)]
    finally:
        processes.stop()


def print_table(rows: list[dict[str, Any]]) -> None:
    cells: dict[tuple[str, int], dict[str, list[dict[str, Any]]]] = {}
    for row in rows:
        cells.setdefault((row["operation"], row["clients"]), {}).setdefault(
            row["target"], []).append(row)
    print("| operation | clients | target | ops/s median (min..max) | p50 ms | p99 ms | "
          "CPU us/op | bytes written per user byte and replica | times etcd |")
    print("|---|---:|---|---:|---:|---:|---:|---:|---:|")
    for (operation, clients), by_target in cells.items():
        base = [row["ops_per_second"] for row in by_target.get("etcd", [])]
        for target, found in by_target.items():
            rates = [row["ops_per_second"] for row in found]

            def median(value: Callable[[dict[str, Any]], float],
                       found: list[dict[str, Any]] = found) -> float:
                return statistics.median(value(row) for row in found)

            cpu = median(lambda row: sum(part["cpu_us_per_op"]
                                         for part in row["components"].values()))
            servers = [name for name in found[0]["components"] if name.startswith(("store-", "etcd-"))]
            written = median(lambda row: sum(
                row["components"][name]["written_bytes_per_op"] for name in servers)
                / len(MEMBERS) / row["value_bytes"]) if operation == "put" and servers else 0
            ratio = statistics.median(rates) / statistics.median(base) if base else 0
            print(f"| {operation} | {clients} | {target} | {statistics.median(rates):,.0f} "
                  f"({min(rates):,.0f}..{max(rates):,.0f}) | "
                  f"{median(lambda row: row['p50_us']) / 1000:.2f} | "
                  f"{median(lambda row: row['p99_us']) / 1000:.2f} | {cpu:.0f} | "
                  f"{f'{written:.2f}' if written else ''} | {ratio:.2f} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--bin", required=True)
    parser.add_argument("--dir", required=True)
    parser.add_argument("--etcd", default="/usr/bin")
    parser.add_argument("--targets", default="etcd,nokv")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--regions", type=int, default=1, help="of our cluster")
    parser.add_argument("--pds", type=int, choices=(1, 3, 5), default=1, help="members of PD")
    parser.add_argument("--json")
    parser.add_argument("more", nargs="*")
    options = parser.parse_args()
    rows: list[dict[str, Any]] = []
    for round_number in range(options.rounds):
        for target in options.targets.split(","):
            rows += measure(options, target, round_number)
    if options.json:
        with open(options.json, "w") as file:
            json.dump(rows, file, indent=2)
    print_table(rows)


if __name__ == "__main__":
    main()
