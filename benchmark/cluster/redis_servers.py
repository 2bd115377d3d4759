"""Starts the servers for Redis clients that the benchmarks compare. A cluster and its peers have three
copies of the data, and each copy is synced. NoKV replies when two copies are on disk; the peers
reply after the first."""

from __future__ import annotations

import io
import os
import socket
import ssl
import sys
from typing import Any

from clusters import Nokv
from processes import MEMBERS, Group, daemons, slot_ranges
from secured import ADMIN, PASSWORD, USER, Secrets
from variants import Variant

# Both peers sync before they reply. Their replicas sync once for all that has arrived together,
# which is the peers' best case. All other settings are the defaults.
PEER_SETTINGS = {
    "kvrocks": {"rocksdb.write_options.sync": "yes", "replication-group-sync": "yes"},
    "valkey": {"appendonly": "yes", "appendfsync": "always", "save": "",
               "repl-diskless-sync-delay": "0"},
}
KEY_PREFIXES = ["key:", "myhash", "myzset", "hash:", "zset:"]  # Of the commands in redis_load.py.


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


def ask(connection: socket.socket, *words: str) -> Any:
    request = f"*{len(words)}\r\n" + "".join(f"${len(word)}\r\n{word}\r\n" for word in words)
    connection.sendall(request.encode())
    with connection.makefile("rb") as stream:
        return read_reply(stream)


def call(port: int, *words: str, ca: str | None = None) -> Any:
    """Sends one command of ASCII words over a new connection. An error reply raises OSError. With
    `ca`, it uses TLS and signs in as the administrator."""
    with socket.create_connection(("127.0.0.1", port), daemons.PATIENCE_SECONDS) as connection:
        if ca is None:
            return ask(connection, *words)
        context = ssl.create_default_context(cafile=ca)
        with context.wrap_socket(connection, server_hostname="127.0.0.1") as secured:
            ask(secured, "AUTH", ADMIN, PASSWORD)
            return ask(secured, *words)


def info(port: int, section: str, ca: str | None = None) -> dict[str, str]:
    """The fields of a section of INFO. Empty if the server doesn't answer yet."""
    try:
        lines = call(port, "INFO", section, ca=ca).splitlines()
    except OSError:
        return {}
    return dict(line.split(":", 1) for line in lines if ":" in line)


class Server:
    """Clients use `port`. Only the peers have `replica_ports`. A secured server has `ca`."""

    def __init__(self, processes: Group, port: int, replica_ports: list[int],
                 ca: str | None = None) -> None:
        self.ca = ca
        self.processes = processes
        self.port = port
        self.replica_ports = replica_ports

    def is_idle(self) -> bool:
        if int(info(self.port, "clients", self.ca).get("connected_clients", sys.maxsize)) > 1:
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
        self.processes.wait_until("the clients are gone and the replicas have caught up", self.is_idle)


def start_gateway(variant: Variant, processes: Group, flags: list[str],
                  secrets: Secrets | None) -> Server:
    server = Server(processes, daemons.free_port(), [], secrets.ca if secrets else None)
    processes.add(processes.daemon("gateway", [os.path.join(variant.programs, "nokv-redis"), *flags,
                                               "--addr", f"127.0.0.1:{server.port}"]))
    server.await_idle()
    if secrets:  # redis-benchmark begins with this command.
        call(server.port, "ACL", "SETUSER", USER, "+config|get", ca=server.ca)
    return server


def start_nokv(variant: Variant, processes: Group) -> Server:
    secrets = Secrets(variant.programs, processes) if variant.is_secured else None
    tls_flags = secrets.node_flags if secrets else []
    cluster = Nokv(variant.programs, processes, slot_ranges(variant.regions),
                   store_flags=variant.store_flags, tls_flags=tls_flags)
    flags = [*cluster.pd_flags, *tls_flags]
    if secrets:
        secrets.enable_checking(flags, KEY_PREFIXES)
    return start_gateway(variant, processes, flags, secrets)


def start_embedded(variant: Variant, processes: Group) -> Server:
    """Starts a gateway with a database of its own, which doesn't sync each write."""
    flags = ["--workdir", os.path.join(processes.folder, "data")]
    secrets = Secrets(variant.programs, processes) if variant.is_secured else None
    if secrets:
        secrets.enable_checking(flags, KEY_PREFIXES)
        flags += secrets.node_flags
    return start_gateway(variant, processes, [*flags, "--durability", "L1"], secrets)


def start_redis(program: str, programs_of_nokv: str | None, processes: Group) -> Server:
    """Starts one redis-server, which syncs once a second. With `programs_of_nokv`, which make the
    certificates, it is secured like a gateway."""
    secrets = Secrets(programs_of_nokv, processes) if programs_of_nokv else None
    server = Server(processes, daemons.free_port(), [], secrets.ca if secrets else None)
    lines = ["bind 127.0.0.1", f'dir "{processes.folder}"', "appendonly yes", 'save ""',
             f"port {0 if secrets else server.port}"]
    if secrets:
        patterns = " ".join(f"~{prefix}*" for prefix in KEY_PREFIXES)
        lines += [f"tls-port {server.port}", f'tls-cert-file "{secrets.cert}"',
                  f'tls-key-file "{secrets.key}"', f'tls-ca-cert-file "{secrets.ca}"',
                  "tls-auth-clients optional", "user default off",
                  f"user {ADMIN} on >{PASSWORD} ~* +@all",
                  f"user {USER} on >{PASSWORD} {patterns} +@all"]
    config = os.path.join(processes.folder, "redis.conf")
    with open(config, "w") as file:
        file.write("\n".join(lines) + "\n")
    processes.add(processes.daemon("redis", [program, config]))
    server.await_idle()
    return server


def start_peer(kind: str, program: str, processes: Group) -> Server:
    """Starts a primary and two replicas, and checks that they have taken their settings."""
    ports = daemons.free_ports(len(MEMBERS))
    for i, port in zip(MEMBERS, ports):
        folder = os.path.join(processes.folder, f"{kind}-{i}")
        os.makedirs(folder)
        lines = ["bind 127.0.0.1", f"port {port}", f'dir "{folder}"',
                 *(f'{name} "{value}"' for name, value in PEER_SETTINGS[kind].items())]
        if port != ports[0]:
            lines.append(f"slaveof 127.0.0.1 {ports[0]}")
        with open(f"{folder}.conf", "w") as file:
            file.write("\n".join(lines) + "\n")
        processes.add(processes.daemon(f"{kind}-{i}", [
            program, *(["-c"] if kind == "kvrocks" else []), f"{folder}.conf"]))
        processes.wait_until(f"{kind}-{i} answers", lambda: bool(info(port, "server")))
    server = Server(processes, ports[0], ports[1:])
    server.await_idle()
    for port in ports:
        for name, value in PEER_SETTINGS[kind].items():
            found = call(port, "CONFIG", "GET", name)
            if found != [name, value]:
                sys.exit(f"{kind} should have {name} {value}, but has {found}")
    return server
