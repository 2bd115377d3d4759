#!/usr/bin/env python3
"""Measures `nokv backup follow` with PD, stores and a gateway on this machine.

cost:   the rate of puts with and without a follower, in alternating runs, and its highest lag.
memory: the peak memory of restores into a directory, after half of --mib of changes and after all.
"""

import argparse
import contextlib
import json
import os
import pathlib
import shutil
import statistics
import subprocess
import time
from collections.abc import Iterator

from backup import MIB, Cluster, run
from processes import cluster_processes, scratch


def stored_seconds(cluster: Cluster) -> float:
    """The Unix time that can be restored, or 0."""
    backup = cluster.shown("status")["continuous_backup"]
    return (int(backup["timestamp"]) >> 18) / 1000 if backup else 0


def catch_up(cluster: Cluster) -> None:
    now = time.time()
    cluster.wait_until("the follower", lambda: cluster_processes.ask(cluster.gateway_port, "INCR", "tick") and
                       stored_seconds(cluster) > now)


@contextlib.contextmanager
def following(cluster: Cluster) -> Iterator[str]:
    backups = cluster.workdir("backups")
    words = ["backup", "follow", "--backups", backups]
    follower = cluster.daemon("follower", ["nokv", *words, *cluster.pd_flags])
    cluster.add(follower)
    catch_up(cluster)
    yield backups
    follower.stop()
    cluster.nokv(*words, "--forget")
    shutil.rmtree(backups)


def put(cluster: Cluster) -> tuple[float, float]:
    """Returns the puts a second, and the highest lag."""
    result, lag = pathlib.Path(cluster.folder, "put.json"), 0.0
    with subprocess.Popen(cluster.clients("put", "--clients", 64, "--seconds", cluster.options.seconds, "--warmup", 1,
                                          "--json", result), stdout=subprocess.DEVNULL) as load:
        while load.poll() is None:
            time.sleep(0.8)
            lag = max(lag, time.time() - stored_seconds(cluster))
    if load.returncode != 0:
        raise SystemExit("follow.py: nokv-cluster-bench has failed")
    return json.loads(result.read_text())[0]["ops_per_second"], lag


def measure_cost(cluster: Cluster) -> None:
    costs = []
    print("| puts/s alone | with a follower | highest lag, s |\n|---:|---:|---:|")
    for _ in range(cluster.options.runs):
        alone, _ = put(cluster)
        with following(cluster):
            followed, lag = put(cluster)
        costs.append(100 * (1 - followed / alone))
        print(f"| {alone:,.0f} | {followed:,.0f} | {lag:.1f} |", flush=True)
    print(f"\nFollowing costs {statistics.median(costs):.0f} % ({min(costs):.0f} to {max(costs):.0f}).")


def measure_memory(cluster: Cluster) -> None:
    keys, target = cluster.options.mib * MIB // cluster.options.value_bytes // 2, cluster.workdir("restored")
    print("| changes | MiB | seconds of the restore | peak memory, MiB |\n|---:|---:|---:|---:|")
    with following(cluster) as backups:
        for half in (1, 2):
            cluster.pipe(range((half - 1) * keys, half * keys), half)
            catch_up(cluster)
            restore = run([os.path.join(cluster.programs, "nokv"), "backup", "restore", "--backups", backups,
                           "--at", "latest", "--to", target, "--staging", cluster.workdir("staging")])
            shutil.rmtree(target)
            print(f"| {half * keys:,} | {half * cluster.options.mib // 2} | {restore.seconds:.1f} | "
                  f"{restore.peak_bytes // MIB} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("work", choices=["cost", "memory"])
    parser.add_argument("--bin", required=True, help="folder of the programs")
    parser.add_argument("--dir", required=True, help="scratch folder; it chooses the disk")
    parser.add_argument("--runs", type=int, default=4, help="for cost (default: 4)")
    parser.add_argument("--seconds", type=float, default=7, help="of each run (default: 7)")
    parser.add_argument("--mib", type=int, default=1024, help="for memory (default: 1024)")
    parser.add_argument("--value-bytes", type=int, default=1000, help="for memory (default: 1000)")
    parser.set_defaults(region_size="256MiB")
    options = parser.parse_args()
    measure, stores = (measure_cost, 3) if options.work == "cost" else (measure_memory, 1)
    with scratch(options.dir) as folder, Cluster(options, os.path.join(folder, "cluster"), stores) as cluster:
        cluster.poll_seconds = 0.3
        cluster.start()
        measure(cluster)


if __name__ == "__main__":
    main()
