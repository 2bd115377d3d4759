"""Starts and stops the processes of a cluster on this machine, for benchmarks."""

from __future__ import annotations

import os
import random
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any, cast

MEMBERS = (1, 2, 3)
RECORDS = 100_000  # The default of nokv-cluster-bench.
READY_SECONDS = 30
# With these flags of PD, the regions of a topology stay as they are.
NO_SPLITS = ["--region-size", "1TiB", "--split-requests", "off"]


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


def nokv_topology(pd_port: int, store_ports: list[int], region_count: int) -> dict[str, Any]:
    stores = [{"store_id": i, "listen_addr": f"127.0.0.1:{port}", "addr": f"127.0.0.1:{port}"}
              for i, port in zip(MEMBERS, store_ports)]
    # By default one region, because etcd has one group; otherwise equal parts of the records.
    borders = ["-"] + [f"user{RECORDS * i // region_count:020}"
                       for i in range(1, region_count)] + ["-"]
    regions = [{"id": region, "start_key": start, "end_key": end,
                "epoch": {"version": 1, "conf_version": 1},
                "peers": [{"store_id": i, "peer_id": 100 * region + i} for i in MEMBERS],
                "leader_store_id": 1 + (region - 1) % len(MEMBERS)}
               for region, (start, end) in enumerate(zip(borders, borders[1:]), start=1)]
    return {"pd": {"addr": f"127.0.0.1:{pd_port}"}, "stores": stores, "regions": regions}
