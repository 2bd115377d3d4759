#!/usr/bin/env python3
"""Measures the watch beside etcd's: the time from the start of a put to its event, the events a second
of many watchers of one prefix, and the cost of one watch for the full write rate.

All clusters run throughout, and take turns in each round. A single watcher calls etcd's leader, or the
store that leads the last region. Many watchers spread over all members.
"""

from __future__ import annotations

import argparse
import contextlib
import json
import os
import statistics
import subprocess
import sys
from typing import NamedTuple

from clusters import Etcd, Nokv
from processes import Group, Json, record_ranges, scratch_processes
from variants import numbers, spread


class Case(NamedTuple):
    writers: int
    watchers: int
    rate: int = 0


class Subject(NamedTuple):
    label: str
    processes: Group
    flags: list[str]
    cases: list[Case]


QUIET, FULL, FULL_WATCHED = Case(1, 1, 200), Case(64, 0), Case(64, 1)


def start(options: argparse.Namespace, stack: contextlib.ExitStack) -> list[Subject]:
    common = [QUIET, Case(1, options.watchers), Case(64, options.watchers)]
    subjects = []
    if options.etcd:
        processes = stack.enter_context(scratch_processes(options.dir))
        etcd = Etcd(options.etcd, processes)
        leader = etcd.addresses[etcd.first_leader]
        members = sorted(etcd.addresses.values(), key=lambda address: address != leader)
        subjects.append(Subject("etcd", processes, ["--target", "etcd", "--members", leader,
                                                    "--watch-at", ",".join(members)], common))
    builds = [("NoKV", options.bin, [*common, FULL_WATCHED, FULL]), ("before", options.before, [FULL])]
    for regions in options.regions:
        for name, programs, cases in builds[:2 if options.before else 1]:
            processes = stack.enter_context(scratch_processes(options.dir))
            cluster = Nokv(programs, processes, record_ranges(regions))
            leader = cluster.addresses[int(processes.wait_until("a leader", cluster.store_leader).split("-")[1])]
            members = sorted(cluster.addresses.values(), key=lambda address: address != leader)
            subjects.append(Subject(f"{name}, {regions} region{'s' * (regions > 1)}", processes,
                                    [*cluster.pd_flags, "--watch-at", ",".join(members)], cases))
    return subjects


def measure(options: argparse.Namespace, subject: Subject, case: Case) -> Json:
    out = os.path.join(subject.processes.folder, "result.json")
    subprocess.run([os.path.join(options.bin, "nokv-cluster-bench"), *subject.flags, "--filled", "--operations=put",
                    *(f"--process={name}={pid}" for name, pid in subject.processes.process_ids().items()),
                    f"--value-bytes={options.value_bytes}", f"--clients={case.writers}", f"--rate={case.rate}",
                    f"--watchers={case.watchers}", f"--connections={max(9, case.watchers // 500)}",
                    f"--seconds={options.seconds}", f"--warmup={options.seconds / 4}", f"--json={out}"],
                   stdout=sys.stderr, check=True)
    subject.processes.check()
    with open(out) as file:
        return json.load(file)[0]


def report(results: dict[tuple[Case, str], list[Json]]) -> None:
    def ratio(field: str, ours: tuple[Case, str], theirs: tuple[Case, str]) -> str:
        if ours == theirs or theirs not in results:
            return ""
        value, base = (statistics.median(row[field] for row in results[cell]) for cell in (ours, theirs))
        return f"; **{value / max(base, 1):.2f}**"

    print("Median (min..max). Bold: times etcd; for puts, times the rate without the watch, or that of --before.\n")
    print("| writers | watchers | cluster | puts/s | events/s | put to event, p50 ms | p99 ms |")
    print("|---:|---:|---|---:|---:|---:|---:|")
    for cell, rows in sorted(results.items()):
        case, label = cell
        base = {FULL_WATCHED: (FULL, label), FULL: (FULL, label.replace("NoKV", "before"))}.get(case, cell)
        texts = [spread([row["ops_per_second"] for row in rows], ",.0f") + ratio("ops_per_second", cell, base)]
        for field, unit, form in ("events_per_second", 1, ",.0f"), ("event_p50_us", 1e3, ".2f"), ("event_p99_us", 1e3, ".1f"):
            texts.append(spread([row[field] / unit for row in rows], form) + ratio(field, cell, (case, "etcd"))
                         if case.watchers else "")
        print(f"| {case.writers} | {case.watchers:,} | {label} | {' | '.join(texts)} |")
    for (case, label), rows in results.items():
        for row in rows:
            if row["failures"]:
                print(f"{row['failures']} failures in {label}, {case}: {row['first_failure']}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True, metavar="FOLDER", help="has nokv and nokv-cluster-bench")
    parser.add_argument("--before", metavar="FOLDER", help="has another nokv, whose write rate is compared")
    parser.add_argument("--etcd", metavar="FOLDER", help="has etcd and etcdctl")
    parser.add_argument("--dir", required=True, metavar="FOLDER", help="for the clusters' data")
    parser.add_argument("--regions", type=numbers, default="1,3")
    parser.add_argument("--watchers", type=int, default=1000)
    parser.add_argument("--value-bytes", type=int, default=100)
    parser.add_argument("--seconds", type=float, default=2)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    results: dict[tuple[Case, str], list[Json]] = {}
    with contextlib.ExitStack() as stack:
        for subject in start(options, stack) * options.rounds:
            for case in subject.cases:
                results.setdefault((case, subject.label), []).append(measure(options, subject, case))
    report(results)


if __name__ == "__main__":
    main()
