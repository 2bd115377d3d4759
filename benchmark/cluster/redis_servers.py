"""Starts the servers for Redis clients that the benchmarks compare. Each has three copies of the data,
and each copy is synced. NoKV replies when two copies are on disk; the peers reply after the first."""

from __future__ import annotations

import io
import os
import socket
import sys
from typing import Any

from clusters import Nokv
from processes import MEMBERS, READY_SECONDS, Processes, await_true, free_ports, slot_ranges
from variants import Variant

# Both peers sync before they reply. Their replicas sync once for all that has arrived together,
# which is the peers' best case. All other settings are the defaults.
PEER_SETTINGS = {
    "kvrocks": {"rocksdb.write_options.sync": "yes", "replication-group-sync": "yes"},
    "valkey": {"appendonly": "yes", "appendfsync": "always", "save": "",
               "repl-diskless-sync-delay": "0"},
}


def read_reply(stream: io.BufferedIOBase) -> Any:
    line = stream.readline()
    kind, rest = line[:1], line[1:].strip().decode()
    if kind == b"*":
        return [read_reply(stream) for _ in range(int(rest))]
    if kind == b"$":
        return None if rest == "-1" else stream.read(int(rest) + 2)[:-2].decode()
    if kind not in (b"+", b":"):
        raise OSError(rest or "the server has closed the connection")
    return rest


def call(port: int, *words: str) -> Any:
    """Sends one command of ASCII words over a new connection. An error reply raises OSError."""
    request = f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
    with socket.create_connection(("127.0.0.1", port), READY_SECONDS) as connection:
        connection.sendall(request.encode())
        with connection.makefile("rb") as stream:
            return read_reply(stream)


def info(port: int, section: str) -> dict[str, str]:
    """The fields of a section of INFO. Empty if the server doesn't answer yet."""
    try:
        lines = call(port, "INFO", section).splitlines()
    except OSError:
        return {}
    return dict(line.split(":", 1) for line in lines if ":" in line)


class Server:
    """Clients use `port`. Only the peers have `replica_ports`."""

    def __init__(self, processes: Processes, port: int, replica_ports: list[int]) -> None:
        self.processes = processes
        self.port = port
        self.replica_ports = replica_ports

    def is_idle(self) -> bool:
        if int(info(self.port, "clients").get("connected_clients", sys.maxsize)) > 1:
            return False
        for port in self.replica_ports:
            written = info(self.port, "replication")["master_repl_offset"]
            replica = info(port, "replication")
            if (replica.get("master_link_status") != "up"
                    or int(replica["slave_repl_offset"]) < int(written)):
                return False
        return all(info(port, "persistence").get("aof_rewrite_in_progress", "0") == "0"
                   for port in self.replica_ports)

    def await_idle(self) -> None:
        """Waits until no work is left from earlier clients, so that the next ones don't pay for it."""
        await_true("the clients are gone and the replicas have caught up", self.is_idle, self.processes)


def start_nokv(variant: Variant, processes: Processes) -> Server:
    cluster = Nokv(variant.programs, processes, slot_ranges(variant.regions),
                   store_flags=variant.store_flags)
    server = Server(processes, free_ports(1)[0], [])
    processes.start("gateway", [os.path.join(variant.programs, "nokv-redis"), "--pd-addr",
                                cluster.pd_addr, "--addr", f"127.0.0.1:{server.port}"])
    server.await_idle()
    return server


def start_peer(kind: str, program: str, processes: Processes) -> Server:
    """Starts a primary and two replicas, and checks that they have taken their settings."""
    ports = free_ports(len(MEMBERS))
    for i, port in zip(MEMBERS, ports):
        folder = os.path.join(processes.folder, f"{kind}-{i}")
        os.makedirs(folder)
        lines = ["bind 127.0.0.1", f"port {port}", f'dir "{folder}"',
                 *(f'{name} "{value}"' for name, value in PEER_SETTINGS[kind].items())]
        if port != ports[0]:
            lines.append(f"slaveof 127.0.0.1 {ports[0]}")
        with open(f"{folder}.conf", "w") as file:
            file.write("\n".join(lines) + "\n")
        processes.start(f"{kind}-{i}", [program, *(["-c"] if kind == "kvrocks" else []), f"{folder}.conf"])
        await_true(f"{kind}-{i} answers", lambda: bool(info(port, "server")), processes)
    server = Server(processes, ports[0], ports[1:])
    server.await_idle()
    for port in ports:
        for name, value in PEER_SETTINGS[kind].items():
            found = call(port, "CONFIG", "GET", name)
            if found != [name, value]:
                sys.exit(f"{kind} should have {name} {value}, but has {found}")
    return server
