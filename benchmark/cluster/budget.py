#!/usr/bin/env python3
"""Counts the messages, wake-ups, system calls and syncs of one operation, and its processor time,
over all processes of a cluster and the client. nokv-floor measures what each of them costs.

The counts include the cluster's background work, such as heartbeats. A message is a send to a
socket; it may carry many requests. The table goes to standard output.
"""

from __future__ import annotations

import argparse
import json
import os
import subprocess
import sys
import time
from typing import Any

import redis_load
from clusters import Nokv
from event_counts import Counts, usable_tracepoints
from processes import RECORDS, record_ranges, scratch_processes
from record_load import Filler, bench_of, clients_flag
from redis_servers import start_nokv
from variants import Variant, add_variant_options, numbers, variants_of

Row = dict[str, Any]
OPERATIONS = ["put", "get", "txn-far"]
FIGURES = {"messages": "messages", "wake_ups": "wake-ups", "system_calls": "system calls",
           "syncs": "syncs", "cpu_us": "CPU us"}
GATEWAY_CLIENTS = 50
MARGIN_SECONDS = 0.1  # Counting ends this much earlier than the load, because perf starts late.


def row_of(operation: str, clients: int, rate: float, counts: Counts) -> Row:
    figures = {name: value / rate for name, value in counts.per_second().items() if rate > 0}
    return {"operation": operation, "clients": clients, "ops_per_second": rate, **figures}


def count_records(options: argparse.Namespace, filler: Filler, variant: Variant) -> list[Row]:
    with scratch_processes(options.dir) as processes:
        cluster = Nokv(variant.programs, processes, record_ranges(variant.regions, options.records),
                       store_flags=variant.store_flags)
        flags = filler.fill(cluster.pd_flags)
        out = os.path.join(processes.folder, "result.json")
        counted = []
        with subprocess.Popen([bench_of(variant), *flags, *clients_flag(options.clients), "--json", out,
                               "--operations", ",".join(options.operations), "--warmup", str(options.warmup),
                               "--seconds", str(options.seconds)], stdout=subprocess.PIPE, text=True) as bench:
            assert bench.stdout is not None
            # The program prints a line at the end of each measurement, and begins the next warm-up.
            for _ in range(len(options.operations) * len(options.clients)):
                time.sleep(options.warmup)
                counted.append(Counts([bench.pid, *processes.process_ids().values()], options.seconds - MARGIN_SECONDS))
                time.sleep(options.seconds - MARGIN_SECONDS)
                counted[-1].stop()
                print(bench.stdout.readline(), end="", file=sys.stderr)
        processes.check()
        if bench.returncode != 0:
            sys.exit("budget.py: nokv-cluster-bench has failed")
        with open(out) as file:
            return [row_of(row["operation"], row["clients"], row["ops_per_second"], counts)
                    for row, counts in zip(json.load(file), counted)]


def count_gateway(options: argparse.Namespace, variant: Variant) -> list[Row]:
    rows = []
    with scratch_processes(options.dir) as processes:
        server = start_nokv(variant, processes)
        data = redis_load.Data(keys=options.records)
        redis_load.fill(server.port, data)
        for command in redis_load.STANDARD_COMMANDS:
            for pipeline in options.pipelines:
                server.await_idle()
                with redis_load.Load(server.port, command, data, clients=GATEWAY_CLIENTS,
                                     pipeline=pipeline) as load:
                    seconds = redis_load.whole_reports(options.seconds)
                    counts = Counts([load.child.pid, *processes.process_ids().values()], seconds - MARGIN_SECONDS)
                    rate = load.rate(seconds)
                    counts.stop()
                rows.append(row_of(f"{command}, `-P {pipeline}`", GATEWAY_CLIENTS, rate, counts))
        processes.check()
    return rows


def figure_text(value: float | None) -> str:
    return "" if value is None else format(value, ".2f" if value < 10 else ".1f" if value < 100 else ",.0f")


def print_table(rows: list[Row]) -> None:
    operations = [row["operation"] for row in rows]
    print(f"| operation | clients | target | ops/s | {' | '.join(FIGURES.values())} |")
    print("|---|---:|---|---:|" + "---:|" * len(FIGURES))
    for row in sorted(rows, key=lambda row: (operations.index(row["operation"]), row["clients"])):
        print(f"| {row['operation']} | {row['clients']} | {row['label']} | {row['ops_per_second']:,.0f} | "
              f"{' | '.join(figure_text(row.get(name)) for name in FIGURES)} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    add_variant_options(parser, regions="3")
    parser.add_argument("--operations", nargs="*", choices=[*OPERATIONS, "txn-near"], default=OPERATIONS)
    parser.add_argument("--clients", type=numbers, default="1,64", metavar="N[,N...]")
    parser.add_argument("--gateway", action="store_true",
                        help=f"also SET, HSET, ZADD and GET by {GATEWAY_CLIENTS} clients of redis-benchmark")
    parser.add_argument("--pipelines", type=numbers, default="1,16", metavar="N[,N...]", help="with --gateway")
    parser.add_argument("--records", type=int, default=RECORDS)
    parser.add_argument("--seconds", type=float, default=2, help="measured for each row")
    parser.add_argument("--warmup", type=float, default=0.5)
    options = parser.parse_args()
    if options.seconds < 2 * MARGIN_SECONDS:
        parser.error(f"--seconds: at least {2 * MARGIN_SECONDS}")
    variants = variants_of(parser, options)
    filler = Filler(variants, records=options.records, value_bytes=1000)
    usable_tracepoints()  # The first call is too slow to be made during a measurement.
    rows: list[Row] = []
    for variant in variants:
        print(f"{variant.label()}:", file=sys.stderr)
        found = count_records(options, filler, variant) if options.operations else []
        found += count_gateway(options, variant) if options.gateway else []
        rows += [{"label": variant.label(), **row} for row in found]
    if options.json:
        with open(options.json, "w") as file:
            json.dump(rows, file, indent=2)
    print_table(rows)


if __name__ == "__main__":
    main()
