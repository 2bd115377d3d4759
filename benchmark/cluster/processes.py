"""Starts and stops the processes of a cluster on this machine, for benchmarks."""

from __future__ import annotations

import contextlib
import os
import random
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any, cast

MEMBERS = (1, 2, 3)
RECORDS = 100_000  # The default of nokv-cluster-bench.
SLOTS = 16_384  # Redis Cluster has so many.
READY_SECONDS = 30
# With these flags of PD, the regions of a topology stay as they are.
NO_SPLITS = ["--region-size", "1TiB", "--split-requests", "off"]

KeyRange = dict[str, Any]  # The bounds of a region, as fields of a topology file.


def free_ports(count: int) -> list[int]:
    """Below 32768, because Linux gives higher ones to any program that asks for no particular one,
    also between this call and the start of a server."""
    found: list[int] = []
    while len(found) < count:
        port = random.randrange(10_000, 32_768)
        with socket.socket() as probe:
            if port not in found and probe.connect_ex(("127.0.0.1", port)) != 0:
                found.append(port)
    return found


class Processes:
    """Child processes. stop() ends all of them, beginning with the one that was started last."""

    def __init__(self, folder: str) -> None:
        self.folder = folder
        self.started: list[tuple[str, subprocess.Popen[bytes]]] = []

    def start(self, name: str, command: list[str]) -> None:
        with open(os.path.join(self.folder, f"{name}.log"), "ab") as log:
            child = subprocess.Popen(command, stdout=log, stderr=log, stdin=subprocess.DEVNULL)
        self.started.append((name, child))

    def start_again(self, name: str) -> None:
        """Starts a process that was killed, with the same command."""
        child = dict(self.started)[name]
        child.wait()
        self.started.remove((name, child))
        self.start(name, cast(list[str], child.args))

    def ids(self) -> list[int]:
        return [child.pid for _, child in self.started]

    def flags(self) -> list[str]:
        return [word for name, child in self.started
                for word in ("--process", f"{name}={child.pid}")]

    def check(self) -> None:
        for name, child in self.started:
            if child.poll() is not None:
                with open(os.path.join(self.folder, f"{name}.log"), errors="replace") as log:
                    sys.exit(f"run.py: {name} ended with {child.returncode}:\n{log.read()[-2000:]}")

    def stop(self) -> None:
        for _, child in reversed(self.started):
            if child.poll() is None:
                child.send_signal(signal.SIGTERM)
        for _, child in reversed(self.started):
            try:
                child.wait(10)
            except subprocess.TimeoutExpired:
                child.kill()
                child.wait()


@contextlib.contextmanager
def scratch_processes(parent: str) -> Iterator[Processes]:
    """Gives the processes a new directory below `parent`. Kills them and deletes it at the end."""
    os.makedirs(parent, exist_ok=True)
    processes = Processes(tempfile.mkdtemp(prefix="cluster-", dir=os.path.abspath(parent)))
    try:
        yield processes
    finally:
        for _, child in processes.started:
            child.kill()  # Nobody needs the data, and a clean stop of etcd takes seconds.
        processes.stop()
        shutil.rmtree(processes.folder)


def cpu_seconds(process_ids: list[int]) -> float:
    """The user and system time of these processes together."""
    ticks = 0
    for process_id in process_ids:
        with open(f"/proc/{process_id}/stat") as file:
            ticks += sum(map(int, file.read().rpartition(")")[2].split()[11:13]))
    return ticks / os.sysconf("SC_CLK_TCK")


def await_true(what: str, condition: Callable[[], bool], processes: Processes) -> None:
    until = time.monotonic() + READY_SECONDS
    while not condition():
        processes.check()
        if time.monotonic() > until:
            sys.exit(f"run.py: {what} not within {READY_SECONDS} s")
        time.sleep(0.05)


def await_found(what: str, find: Callable[[], str | None], processes: Processes) -> str:
    """Repeats `find` until it has a result."""
    found: list[str] = []

    def is_found() -> bool:
        found.append(find() or "")
        return bool(found[-1])

    await_true(what, is_found, processes)
    return found[-1]


def record_ranges(regions: int, records: int = RECORDS) -> list[KeyRange]:
    """Gives each region an equal part of the records of nokv-cluster-bench."""
    borders = ["-", *(f"user{records * i // regions:020}" for i in range(1, regions)), "-"]
    return [{"start_key": start, "end_key": end} for start, end in zip(borders, borders[1:])]


def slot_ranges(regions: int) -> list[KeyRange]:
    """Gives each region an equal part of the slots of Redis keys. A topology must also have a
    region for the raw keys; it comes last, and stays idle."""
    return [*({"start_slot": SLOTS * i // regions, "end_slot": SLOTS * (i + 1) // regions}
              for i in range(regions)), *record_ranges(1)]


def nokv_topology(pd_port: int, store_ports: list[int], ranges: list[KeyRange]) -> dict[str, Any]:
    stores = [{"store_id": i, "listen_addr": f"127.0.0.1:{port}", "addr": f"127.0.0.1:{port}"}
              for i, port in zip(MEMBERS, store_ports)]
    regions = [{"id": region, **key_range,
                "epoch": {"version": 1, "conf_version": 1},
                "peers": [{"store_id": i, "peer_id": 100 * region + i} for i in MEMBERS],
                "leader_store_id": 1 + (region - 1) % len(MEMBERS)}
               for region, key_range in enumerate(ranges, start=1)]
    return {"pd": {"addr": f"127.0.0.1:{pd_port}"}, "stores": stores, "regions": regions}
