#!/usr/bin/env python3
"""Measures how long writes pause after kill -9 of a leader: that of a NoKV region, that of NoKV's
PD, and that of etcd.

A new write begins every 10 ms, whether the earlier ones have ended or not. The pause is the longest
time between two acknowledgements. README.md explains the method.
"""

from __future__ import annotations

import argparse
import asyncio
import base64
import json
import os
import statistics
import sys
import time
from collections.abc import Awaitable, Callable
from typing import Any

from clusters import Etcd, Nokv
from processes import Group, daemons, record_ranges, scratch_processes

VICTIMS = {"store": "NoKV: the store that leads", "pd": "NoKV: PD's leader", "etcd": "etcd: its leader"}
INTERVAL_SECONDS = 0.01
BEFORE_SECONDS = 1.0  # Of writes before the kill.
AFTER_SECONDS = 1.0  # Of writes after the first one that began after the kill was acknowledged.
WRITE_SECONDS = 5.0  # A write without an answer counts as failed after this time.
PAUSE_SECONDS_MAX = 30.0
VALUE = b"x" * 100

Connection = tuple[asyncio.StreamReader, asyncio.StreamWriter]
# Writes a key, and returns whether that was acknowledged.
Write = Callable[[Connection, bytes], Awaitable[bool]]


async def write_to_gateway(connection: Connection, key: bytes) -> bool:
    reader, writer = connection
    writer.write(b"SET %s %s\r\n" % (key, VALUE))
    return await reader.readuntil(b"\r\n") == b"+OK\r\n"


async def write_to_etcd(connection: Connection, key: bytes) -> bool:
    reader, writer = connection
    body = b'{"key": "%s", "value": "%s"}' % (base64.b64encode(key), base64.b64encode(VALUE))
    writer.write(b"POST /v3/kv/put HTTP/1.1\r\nHost: etcd\r\nContent-Length: %d\r\n\r\n%s"
                 % (len(body), body))
    head = (await reader.readuntil(b"\r\n\r\n")).lower()
    _, has_length, rest = head.partition(b"content-length:")
    if has_length:
        await reader.readexactly(int(rest.split()[0]))
    else:
        await reader.readuntil(b"\r\n0\r\n")  # The last chunk. Trailers may follow it.
        while await reader.readuntil(b"\r\n") != b"\r\n":
            pass
    return head.startswith(b"http/1.1 200")


class Load:
    """Writes to one address. Each write has a connection to itself, so none waits for another."""

    def __init__(self, address: str, write: Write) -> None:
        self.address, self.write = address, write
        self.idle: list[Connection] = []
        self.writes: list[asyncio.Task[None]] = []
        self.acknowledged: list[tuple[float, float]] = []  # When each began and ended.

    async def write_once(self, key: bytes) -> None:
        begin = time.monotonic()
        host, port = self.address.rsplit(":", 1)
        connection = self.idle.pop() if self.idle else await asyncio.open_connection(host, int(port))
        try:
            is_done = await asyncio.wait_for(self.write(connection, key), WRITE_SECONDS)
        except (OSError, EOFError, asyncio.TimeoutError):
            is_done = False
        if is_done:
            self.acknowledged.append((begin, time.monotonic()))
            self.idle.append(connection)
        else:
            connection[1].close()

    async def run_until(self, is_over: Callable[[], bool]) -> None:
        while not is_over():
            self.writes.append(asyncio.create_task(self.write_once(b"key-%d" % len(self.writes))))
            await asyncio.sleep(INTERVAL_SECONDS)

    async def run_for(self, seconds: float) -> None:
        end = time.monotonic() + seconds
        await self.run_until(lambda: time.monotonic() > end)

    async def run_until_served(self) -> None:
        """Until a write that begins from now on is acknowledged."""
        now = time.monotonic()
        await self.run_until(lambda: time.monotonic() > now + PAUSE_SECONDS_MAX
                             or any(begin > now for begin, _ in self.acknowledged))
        if not any(begin > now for begin, _ in self.acknowledged):
            sys.exit(f"failover.py: {self.address} took no write for {PAUSE_SECONDS_MAX:.0f} s")

    async def measure(self, kill: Callable[[], None]) -> dict[str, Any]:
        await self.run_until_served()
        await self.run_for(BEFORE_SECONDS)
        killed = time.monotonic()
        kill()
        await self.run_until_served()
        await self.run_for(AFTER_SECONDS)
        stopped = time.monotonic()
        await asyncio.gather(*self.writes)
        for _, writer in self.idle:
            writer.close()
        ends = [end for _, end in self.acknowledged]
        return {"pause_seconds": max(later - earlier for earlier, later in zip(ends, ends[1:])
                                     if later > killed and earlier < stopped),
                "longest_write_seconds": max(end - begin for begin, end in self.acknowledged),
                "writes": len(self.writes), "failed_writes": len(self.writes) - len(ends)}


def measure(options: argparse.Namespace, kind: str, processes: Group) -> list[dict[str, Any]]:
    """Starts a cluster, and kills the leader of this kind again and again."""
    write: Write
    if kind == "etcd":
        etcd = Etcd(options.etcd, processes)
        find_leader, write, addresses = etcd.leader, write_to_etcd, etcd.addresses
    else:
        nokv = Nokv(options.bin, processes, record_ranges(1), pds=3)
        find_leader = nokv.store_leader if kind == "store" else nokv.settled_pd_leader
        write, addresses = write_to_gateway, {"gateway": start_gateway(nokv, processes)}
    rows = []
    for number in range(1, options.kills + 1):
        processes.wait_until("all processes have caught up", find_leader)
        time.sleep(options.settle)
        victim = processes.wait_until("there is a leader", find_leader)
        load = Load(next(address for name, address in addresses.items() if name != victim), write)
        daemon = next(daemon for daemon in processes.daemons() if daemon.name == victim)
        row = asyncio.run(load.measure(daemon.send_kill))
        daemon.kill()
        daemon.start()
        print(f"kill {number} of {victim}: {row['pause_seconds']:.3f} s", file=sys.stderr)
        rows.append({"victim": kind, "process": victim, **row})
    return rows


def start_gateway(nokv: Nokv, processes: Group) -> str:
    gateway, port = nokv.new_gateway("gateway")
    processes.add(gateway)
    processes.wait_until("the gateway listens", lambda: daemons.listens(port))
    return f"127.0.0.1:{port}"


def print_table(rows: list[dict[str, Any]]) -> None:
    print("| killed | kills | pause in s: median (min..max) | failed writes, median for a kill |")
    print("|---|---:|---:|---:|")
    for kind, name in VICTIMS.items():
        found = [row for row in rows if row["victim"] == kind]
        if found:
            pauses = [row["pause_seconds"] for row in found]
            failed = statistics.median(row["failed_writes"] for row in found)
            print(f"| {name} | {len(found)} | {statistics.median(pauses):.2f} "
                  f"({min(pauses):.2f}..{max(pauses):.2f}) | {failed:.0f} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True, help="folder of NoKV's programs")
    parser.add_argument("--dir", required=True,
                        help="the data goes to a new folder in this one, which is removed at the end")
    parser.add_argument("--etcd", default="/usr/bin",
                        help="folder of etcd and etcdctl (default: %(default)s)")
    parser.add_argument("--victims", nargs="+", choices=list(VICTIMS), default=list(VICTIMS),
                        help="whose leader is killed (default: all)")
    parser.add_argument("--kills", type=int, default=20, help="of each (default: %(default)s)")
    parser.add_argument("--settle", type=float, default=2, metavar="SECONDS",
                        help="rest after a victim has caught up (default: %(default)s)")
    parser.add_argument("--json", metavar="FILE", help="write the figures of each kill to this file")
    options = parser.parse_args()
    if "etcd" in options.victims and not os.path.exists(os.path.join(options.etcd, "etcdctl")):
        parser.error(f"there is no etcdctl in {options.etcd}: install etcd-server and etcd-client, "
                     "or use --victims store pd")
    rows: list[dict[str, Any]] = []
    for kind in options.victims:
        with scratch_processes(options.dir) as processes:
            rows += measure(options, kind, processes)
    if options.json:
        with open(options.json, "w") as file:
            json.dump(rows, file, indent=2)
    print_table(rows)


if __name__ == "__main__":
    main()
