#!/usr/bin/env python3
"""Measures a gateway on three stores beside Kvrocks and Valkey, with redis-benchmark: on one machine
and one disk, one after the other, in several rounds. Every round starts all servers anew.

The peers sync every write and feed two replicas that sync too, but they don't wait for them. A peer
without a path is left out. The table goes to standard output, and the progress to standard error.
"""

from __future__ import annotations

import argparse
import functools
import json
import shutil
import statistics
import sys
import time
from collections.abc import Callable
from typing import Any

from processes import Group, cpu_seconds, scratch_processes
from redis_load import COMMANDS, STANDARD_COMMANDS, Data, Load, fill
from redis_servers import Server, start_embedded, start_nokv, start_peer, start_redis
from variants import add_secured_option, add_variant_options, numbers, spread, variants_of

Row = dict[str, Any]


def measure(options: argparse.Namespace, target: str, server: Server) -> list[Row]:
    data = Data(options.keys, options.value_bytes)
    fill(server.port, data, server.ca)
    rows = []
    for command in options.commands:
        for pipeline in options.pipelines:
            server.await_idle()
            with Load(server.port, command, data, clients=options.clients, pipeline=pipeline,
                      ca=server.ca) as load:
                ids = [load.child.pid, *server.processes.process_ids().values()]
                begin, cpu_begin = time.monotonic(), cpu_seconds(ids)
                rate = load.rate(options.seconds)
                cores = (cpu_seconds(ids) - cpu_begin) / (time.monotonic() - begin)
            server.processes.check()
            cpu = cores * 1e6 / max(rate, 1)
            print(f"{target:24} {command:9} -P {pipeline:<3} {rate:9,.0f} a second  {cpu:7.1f} CPU us/op",
                  file=sys.stderr)
            rows.append({"target": target, "command": command, "pipeline": pipeline,
                         "ops_per_second": rate, "cpu_us_per_op": cpu})
    return rows


def print_table(rows: list[Row], peers: list[str]) -> None:
    cells: dict[tuple[str, int], dict[str, list[float]]] = {}
    for row in rows:
        cells.setdefault((row["command"], row["pipeline"]), {}).setdefault(
            row["target"], []).append(row["ops_per_second"] / 1000)
    targets = list(dict.fromkeys(row["target"] for row in rows))
    print("Thousand commands a second: median (min..max)"
          + (f"; times {', times '.join(peers)}." if peers else ".") + "\n")
    print(f"| command | `-P` | {' | '.join(targets)} |")
    print("|---|---:|" + "---:|" * len(targets))
    for (command, pipeline), rates in cells.items():
        texts = []
        for target in targets:
            median = statistics.median(rates[target])
            text = spread(rates[target], ".1f" if median < 100 else ".0f")
            if peers and target not in peers:
                text += "; " + ", ".join(f"{median / max(statistics.median(rates[peer]), 1e-3):.2f}"
                                         for peer in peers)
            texts.append(text)
        print(f"| {command.replace('-many', ', many keys')} | {pipeline} | {' | '.join(texts)} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    add_variant_options(parser, regions="3")
    add_secured_option(parser)
    parser.add_argument("--embedded", action="store_true", help="gateways without a cluster")
    parser.add_argument("--redis", metavar="PROGRAM",
                        help="path of redis-server, which runs alone; with --secured also with TLS")
    parser.add_argument("--kvrocks", metavar="PROGRAM", help="path of kvrocks")
    parser.add_argument("--valkey", metavar="PROGRAM", help="path of valkey-server")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=2, help="measured for each cell")
    parser.add_argument("--commands", nargs="+", choices=list(COMMANDS), default=STANDARD_COMMANDS,
                        help="HSET and ZADD use one key; with -many they use random keys")
    parser.add_argument("--pipelines", type=numbers, default="1,16", metavar="N[,N...]")
    parser.add_argument("--clients", type=int, default=50)
    parser.add_argument("--keys", type=int, default=Data.keys, help="also the number of members")
    parser.add_argument("--value-bytes", type=int, default=Data.value_bytes)
    options = parser.parse_args()
    peers = {name: path for name, path in (("Kvrocks", options.kvrocks), ("Valkey", options.valkey)) if path}
    for program in ("redis-benchmark", options.redis, *peers.values()):
        if program and not shutil.which(program):
            parser.error(f"there is no program {program}")
    starts: dict[str, Callable[[Group], Server]] = {
        name: functools.partial(start_peer, name.lower(), path) for name, path in peers.items()}
    if options.redis:
        starts["Redis"] = functools.partial(start_redis, options.redis, None)
    for variant in variants_of(parser, options):
        if options.redis and variant.is_secured:
            starts["Redis, secured"] = functools.partial(start_redis, options.redis, variant.programs)
        if options.embedded:
            starts[variant.name] = functools.partial(start_embedded, variant)
        else:
            starts[variant.label()] = functools.partial(start_nokv, variant)
    rows: list[Row] = []
    for round_number in range(options.rounds):
        for target, start in starts.items():
            with scratch_processes(options.dir) as processes:
                rows += [{"round": round_number, **row} for row in measure(options, target, start(processes))]
            if options.json:
                with open(options.json, "w") as file:
                    json.dump(rows, file, indent=2)
    print_table(rows, list(peers))


if __name__ == "__main__":
    main()
