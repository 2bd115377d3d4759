#!/usr/bin/env python3
"""Runs the workloads of nokv-ageing, each on a new embedded database and on a new cluster of three
stores with --gc-lag 30s. Prints the figures of each fifth of a run.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import os
import sys
import tempfile
import urllib.request
from collections.abc import Iterator
from subprocess import PIPE, Popen, run

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))
from processes import (MEMBERS, NO_SPLITS, Processes, await_true, free_ports,  # noqa: E402
                       nokv_topology, record_ranges)

WORKLOADS = ("queue", "queue-back", "reload", "expiry", "locked")
MODES = ("embedded", "cluster")

Totals = dict[str, float]


class Cluster:
    """PD and three stores with one region."""

    def __init__(self, programs: str, folder: str, processes: Processes) -> None:
        ports = free_ports(7)
        self.pd, self.metrics_ports = f"127.0.0.1:{ports[0]}", ports[4:]
        self.first_store = os.path.join(folder, "store-1")
        nokv, topology = os.path.join(programs, "nokv"), os.path.join(folder, "topology.json")
        with open(topology, "w") as file:
            json.dump(nokv_topology(ports[0], ports[1:4], record_ranges(1)), file)
        processes.start("pd", [nokv, "pd", "--config", topology, "--gc-lag", "30s", *NO_SPLITS,
                               "--workdir", os.path.join(folder, "pd")])
        for i, port in zip(MEMBERS, self.metrics_ports):
            processes.start(f"store-{i}", [
                nokv, "serve", "--config", topology, "--store-id", str(i), "--metrics-addr",
                f"127.0.0.1:{port}", "--workdir", os.path.join(folder, f"store-{i}")])
        commit = [nokv, "txn", "--pd-addr", self.pd]
        await_true("the cluster commits", lambda: run(
            commit, input=b"put ready yes", capture_output=True, check=False).returncode == 0, processes)
        await_true("the metrics count the first election", lambda: self.totals()["elections"] > 0, processes)

    def totals(self) -> Totals:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        lines = [line.split() for port in self.metrics_ports for line in
                 opener.open(f"http://127.0.0.1:{port}/metrics").read().decode().splitlines()]

        def total(*ends: str) -> float:
            return sum(float(words[1]) for words in lines if words and words[0].endswith(ends))

        disk_bytes = 0
        for entry in os.scandir(self.first_store):
            with contextlib.suppress(FileNotFoundError):
                disk_bytes += entry.stat().st_size
        return {"rows_visited": total("_records_read_total", "_skipped_rows_total"),
                "elections": total("_elections_won_total"), "disk_bytes": disk_bytes}


def measure(options: argparse.Namespace, mode: str, workload: str) -> Iterator[Totals]:
    """Yields the totals at the start and after each interval."""
    with tempfile.TemporaryDirectory(dir=options.dir) as folder, contextlib.ExitStack() as stack:
        processes = Processes(folder)
        stack.callback(processes.stop)
        cluster = Cluster(options.bin, folder, processes) if mode == "cluster" else None
        where = ["--pd-addr", cluster.pd] if cluster else ["--dir", os.path.join(folder, "db")]
        yield {"seconds": 0, "steps": 0, "rows_visited": 0, **(cluster.totals() if cluster else {})}
        with Popen([os.path.join(options.bin, "nokv-ageing"), "--workload", workload, *where,
                    "--seconds", str(options.seconds)], stdout=PIPE) as program:
            assert program.stdout is not None
            for line in program.stdout:
                yield {**json.loads(line), **(cluster.totals() if cluster else {})}
        if program.returncode != 0:
            sys.exit(f"run.py: {workload} has failed, {mode}")


def figures(totals: list[Totals]) -> dict[str, list[int]]:
    def ratios(above: str, below: str) -> list[int]:
        return [round((end[above] - begin[above]) / max(end[below] - begin[below], 1e-3))
                for begin, end in zip(totals, totals[1:])]

    return {"steps_per_second": ratios("steps", "seconds"),
            "rows_visited_per_step": ratios("rows_visited", "steps"),
            "disk_mib": [round(each["disk_bytes"] / 2**20) for each in totals[1:]],
            "elections": [round(totals[-1].get("elections", 0) - totals[0].get("elections", 0))]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True, help="the folder of the programs")
    parser.add_argument("--dir", required=True, help="a folder on the disk to measure")
    parser.add_argument("--seconds", type=float, default=300, help="the time of each run")
    parser.add_argument("--workloads", nargs="+", choices=WORKLOADS, default=WORKLOADS)
    parser.add_argument("--modes", nargs="+", choices=MODES, default=MODES)
    parser.add_argument("--json", action="store_true", help="print a line of JSON for each run")
    options = parser.parse_args()
    if not options.json:
        print("| database | workload | steps a second | rows visited a step | disk, MiB | elections |")
        print("|---|---|---|---|---|---|")
    for mode in options.modes:
        for workload in options.workloads:
            print(f"{mode}, {workload}: {options.seconds:g} s", file=sys.stderr)
            result = figures(list(measure(options, mode, workload)))
            cells = [" ".join(map(str, numbers)) for numbers in result.values()]
            print(json.dumps({"database": mode, "workload": workload, **result}) if options.json
                  else "| " + " | ".join([mode, workload, *cells]) + " |", flush=True)


if __name__ == "__main__":
    main()
