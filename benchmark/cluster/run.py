#!/usr/bin/env python3
"""Measures clusters of three stores and their PD beside three members of etcd: on one machine and
one disk, one after the other, in several rounds. Flags after `--` go to nokv-cluster-bench.

Every round starts all clusters anew, in empty directories below --dir, which is where the disk is
chosen. etcd's leader is called directly, which is its best case: our client library finds leaders
by itself. Both sync each write to disk on a majority before it is acknowledged. The tables go to
standard output, and the progress to standard error.
"""

from __future__ import annotations

import argparse
import json
import os
import statistics
import subprocess
import sys
from collections.abc import Callable
from typing import Any

from clusters import Etcd, Nokv
from delay import Network
from processes import MEMBERS, RECORDS, Group, record_ranges, scratch_processes
from record_load import Filler, bench_of, clients_flag
from secured import Secrets
from variants import Variant, add_secured_option, add_variant_options, numbers, spread, variants_of

WAYS_IN = ("nokv", "stream", "unary", "basic")  # The targets of nokv-cluster-bench beside etcd.

Row = dict[str, Any]
Cells = dict[tuple[str, int], dict[str, list[Row]]]  # The rounds by operation and clients, then by label.


def start_cluster(options: argparse.Namespace, variant: Variant, processes: Group) -> list[str]:
    """Returns the flags with which nokv-cluster-bench reaches it."""
    secrets = Secrets(variant.programs, processes) if variant.is_secured else None
    cluster = Nokv(variant.programs, processes, record_ranges(variant.regions, options.records),
                   options.pds, variant.store_flags, secrets.node_flags if secrets else (), options.network)
    flags = [*cluster.pd_flags, "--members", ",".join(cluster.addresses.values())]
    if secrets is None:
        return flags
    secrets.enable_checking([*cluster.pd_flags, *secrets.node_flags], ["user"])
    return [*flags, *secrets.user_flags]


def label_of(target: str, variant: Variant) -> str:
    return {"etcd": "etcd", "nokv": variant.label()}.get(target, f"{variant.label()}, {target}")


def measure(options: argparse.Namespace, filler: Filler, targets: list[str], variant: Variant) -> list[Row]:
    """The targets share one cluster. Only the C++ library is measured with the variant's own nokv-cluster-bench."""
    rows = []
    with scratch_processes(options.dir) as processes:
        if targets == ["etcd"]:
            etcd = Etcd(options.etcd, processes, options.network)
            flags = filler.fill(["--target", "etcd", "--members", etcd.addresses[etcd.first_leader]])[2:]
        else:
            flags = filler.fill(start_cluster(options, variant, processes))
        for name, pid in processes.process_ids().items():
            flags += ["--process", f"{name}={pid}"]
        out = os.path.join(processes.folder, "result.json")
        for target in targets:
            print(f"{label_of(target, variant)}:", file=sys.stderr, flush=True)
            subprocess.run([bench_of(variant if target == "nokv" else options.newest), "--target", target, *flags,
                            *clients_flag(options.clients), "--json", out, *options.more], stdout=sys.stderr, check=True)
            processes.check()
            with open(out) as file:
                rows += [{"label": label_of(target, variant), **row} for row in json.load(file)]
        options.network.release_ports()
    return rows


def ways_into(options: argparse.Namespace, variant: Variant) -> list[str]:
    return [way for way in WAYS_IN if way in options.targets or f"{variant.name}={way}" in options.targets]


def cells_of(rows: list[Row]) -> Cells:
    operations = [row["operation"] for row in rows]
    cells: Cells = {}
    for row in sorted(rows, key=lambda row: (operations.index(row["operation"]), row["clients"])):
        cells.setdefault((row["operation"], row["clients"]), {}).setdefault(row["label"], []).append(row)
    return cells


def median(rounds: list[Row], value: Callable[[Row], float]) -> float:
    return statistics.median(value(row) for row in rounds)


def rate(row: Row) -> float:
    return row["ops_per_second"]


def cpu(row: Row) -> float:
    return sum(part["cpu_us_per_op"] for part in row["components"].values())


def written(row: Row) -> float:
    """Bytes that a replica writes for one byte of a value."""
    total = sum(part["written_bytes_per_op"] for name, part in row["components"].items()
                if name.startswith(("store-", "etcd-")))
    return total / len(MEMBERS) / max(row["value_bytes"], 1)


def print_table(cells: Cells, labels: list[str]) -> None:
    print(f"| operation | clients | {' | '.join(labels)} |")
    print("|---|---:|" + "---:|" * len(labels))
    for (operation, clients), by_label in cells.items():
        base = median(by_label["etcd"], rate) if "etcd" in by_label else 0
        texts = []
        for label in labels:
            rounds = by_label[label]
            text = (f"{spread([rate(row) for row in rounds], ',.0f')}; "
                    f"{median(rounds, lambda row: row['p99_us']) / 1000:.1f}; {median(rounds, cpu):,.0f}")
            texts.append(f"{text}; **{median(rounds, rate) / base:.2f}**" if base and label != "etcd" else text)
        print(f"| {operation} | {clients} | {' | '.join(texts)} |")
    print()


def process_text(name: str, rounds: list[Row]) -> str:
    whole = median(rounds, lambda row: row["components"][name]["cpu_us_per_op"])
    busiest = median(rounds, lambda row: row["components"][name].get("busiest_thread_us_per_op", 0))
    return f"{name} {whole:.0f}" + (f" ({busiest / whole:.0%})" if busiest and whole else "")


def print_details(cells: Cells) -> None:
    print("| operation | clients | target | p50 ms | CPU us/op of each process (its busiest thread) | "
          "bytes written per user byte and replica |")
    print("|---|---:|---|---:|---|---:|")
    for (operation, clients), by_label in cells.items():
        for label, rounds in by_label.items():
            parts = ", ".join(process_text(name, rounds) for name in rounds[0]["components"])
            print(f"| {operation} | {clients} | {label} | "
                  f"{median(rounds, lambda row: row['p50_us']) / 1000:.2f} | {parts} | "
                  f"{f'{median(rounds, written):.2f}' if operation == 'put' else ''} |")
    print()


def report(options: argparse.Namespace, variants: list[Variant], rows: list[Row]) -> None:
    cells = cells_of(rows)
    peers = ["etcd"] if "etcd" in options.targets else []
    ours = [(way, variant) for variant in variants for way in ways_into(options, variant)]
    print(f"Operations a second: median (min..max); p99 in ms; CPU us/op{'; **times etcd**' if peers else ''}.\n")
    for regions in options.regions if ours else [0]:
        print_table(cells, peers + [label_of(way, variant) for way, variant in ours if variant.regions == regions])
    if options.details:
        print_details(cells)
    for row in rows:
        if row["failures"]:
            print(f"{row['failures']} failures of {row['operation']} with {row['clients']} clients in "
                  f"{row['label']}: {row['first_failure']}")


def parse() -> tuple[argparse.Namespace, list[Variant]]:
    parser = argparse.ArgumentParser(description=__doc__)
    add_variant_options(parser, regions="1")
    add_secured_option(parser)
    parser.add_argument("--etcd", default="/usr/bin", metavar="FOLDER", help="has etcd and etcdctl")
    parser.add_argument("--targets", type=lambda text: text.split(","), default="etcd,nokv",
                        help="targets of nokv-cluster-bench; NAME=TARGET is only for the --bin of this name")
    parser.add_argument("--round-trip-ms", type=float, default=0, help="delay of all connections, also etcd's")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--pds", type=int, choices=(1, 3, 5), default=1, help="members of PD")
    parser.add_argument("--details", action="store_true",
                        help="also print p50, the processor time of each process, and the bytes written")
    parser.add_argument("more", nargs="*")
    options = parser.parse_args()
    if not all(target == "etcd" or target.split("=")[-1] in WAYS_IN for target in options.targets):
        parser.error(f"--targets: expected some of etcd, {', '.join(WAYS_IN)}")
    # These flags of nokv-cluster-bench also decide about the regions' borders, the fill and the order.
    shared = argparse.ArgumentParser(prog=parser.prog, add_help=False, allow_abbrev=False)
    shared.add_argument("--records", type=int, default=RECORDS)
    shared.add_argument("--value-bytes", type=int, default=1000)
    shared.add_argument("--clients", type=numbers, nargs="+", default=[[1, 64, 256]])
    _, options.more = shared.parse_known_args(options.more, options)
    options.clients = [count for counts in options.clients for count in counts]
    if options.records < max(options.regions):
        parser.error("there are fewer records than regions")
    return options, variants_of(parser, options)


def main() -> None:
    options, variants = parse()
    filler = Filler(variants, records=options.records, value_bytes=options.value_bytes)
    rows: list[Row] = []
    options.newest, options.network = variants[-1], Network(options.round_trip_ms)
    clusters = [(["etcd"], options.newest)] if "etcd" in options.targets else []
    clusters += [(ways_into(options, variant), variant) for variant in variants]
    for round_number in range(options.rounds):
        for targets, variant in clusters:
            if targets:
                rows += [{"round": round_number, **row} for row in measure(options, filler, targets, variant)]
                if options.json:
                    with open(options.json, "w") as file:
                        json.dump(rows, file, indent=2)
    report(options, variants, rows)


if __name__ == "__main__":
    main()
