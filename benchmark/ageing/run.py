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
from collections.abc import Iterator
from subprocess import PIPE, Popen

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "cluster"))
from processes import BaseCluster, cluster_processes, nokv_topology, record_ranges, scratch  # noqa: E402

WORKLOADS = ("queue", "queue-back", "reload", "expiry", "locked")
MODES = ("embedded", "cluster")

Totals = dict[str, float]


class Cluster(BaseCluster):
    """PD and three stores with one region."""

    with_metrics = ("store",)

    def start(self) -> None:
        self.pd.command += ["--gc-lag", "30s", *cluster_processes.NO_SPLITS]
        self.pd_flags = ["--pd-addr", self.pd_address]
        self.start_all()
        self.wait_until("the cluster commits", lambda: self.nokv("txn", stdin="put ready yes").returncode == 0)
        self.wait_until("the metrics count the first election", lambda: self.totals()["elections"] > 0)

    def totals(self) -> Totals:
        lines = [line.split() for port in self.metrics_of_store.values() for line in
                 cluster_processes.HTTP.open(f"http://127.0.0.1:{port}/metrics").read().decode().splitlines()]

        def total(*ends: str) -> float:
            return sum(float(words[1]) for words in lines if words and words[0].endswith(ends))

        disk_bytes = 0
        for entry in os.scandir(self.workdir("store-1")):
            with contextlib.suppress(FileNotFoundError):
                disk_bytes += entry.stat().st_size
        return {"rows_visited": total("_records_read_total", "_skipped_rows_total"),
                "elections": total("_elections_won_total"), "disk_bytes": disk_bytes}


def measure(options: argparse.Namespace, mode: str, workload: str) -> Iterator[Totals]:
    """Yields the totals at the start and after each interval."""
    with scratch(options.dir) as folder, contextlib.ExitStack() as stack:
        cluster = None
        if mode == "cluster":
            cluster = stack.enter_context(Cluster(options.bin, folder, nokv_topology(folder, record_ranges(1))))
            cluster.start()
        where = cluster.pd_flags if cluster else ["--dir", os.path.join(folder, "db")]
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
