"""Gives benchmarks the harness of tests/integration, with scratch folders and topologies of their own."""

from __future__ import annotations

import contextlib
import os
import sys
import tempfile
from collections.abc import Iterator

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "tests", "integration"))
from harness import cluster_processes, daemons  # noqa: E402
from harness.cluster_processes import BaseCluster, Json  # noqa: E402
from harness.daemons import Group  # noqa: E402

__all__ = ["BaseCluster", "Group", "Json", "cluster_processes", "daemons"]

MEMBERS = (1, 2, 3)
RECORDS = 100_000  # The default of nokv-cluster-bench.


@contextlib.contextmanager
def scratch(parent: str) -> Iterator[str]:
    """A new directory below `parent`. Deletes it at the end, and frees the ports that were taken meanwhile."""
    os.makedirs(parent, exist_ok=True)
    ports = len(daemons.held_ports)
    try:
        with tempfile.TemporaryDirectory(prefix="cluster-", dir=os.path.abspath(parent)) as folder:
            yield folder
    except daemons.Failure as failure:
        sys.exit(f"{os.path.basename(sys.argv[0])}: {failure}")
    while len(daemons.held_ports) > ports:
        daemons.held_ports.pop().close()


@contextlib.contextmanager
def scratch_processes(parent: str) -> Iterator[Group]:
    with scratch(parent) as folder, Group(folder) as processes:
        yield processes


def cpu_seconds(process_ids: list[int]) -> float:
    """The user and system time of these processes together."""
    ticks = 0
    for process_id in process_ids:
        with open(f"/proc/{process_id}/stat") as file:
            ticks += sum(map(int, file.read().rpartition(")")[2].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def record_ranges(regions: int, records: int = RECORDS) -> list[Json]:
    """Gives each region an equal part of the records of nokv-cluster-bench."""
    return cluster_processes.raw_ranges([f"user{records * i // regions:020}" for i in range(1, regions)])


def slot_ranges(regions: int) -> list[Json]:
    """Gives each region an equal part of the slots of Redis keys. A topology must also have a
    region for the raw keys; it comes last, and stays idle."""
    return cluster_processes.slot_ranges(regions) + record_ranges(1)


def nokv_topology(folder: str, ranges: list[Json], pds: int = 1) -> Json:
    """Store 1 leads the first region."""
    topology = cluster_processes.topology_of(folder, ranges, len(MEMBERS), pds)
    for region in topology["regions"]:
        region["leader_store_id"] = 1 + (region["id"] - 1) % len(MEMBERS)
    return topology
