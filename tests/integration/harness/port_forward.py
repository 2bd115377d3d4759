#!/usr/bin/env python3
"""Runs a command in a network of its own, in which only one port of the outside can be reached.

usage: port_forward.py OUTSIDE_PORT INSIDE_PORT COMMAND...

Exit code 77 if this user can't make a network.
"""

import contextlib
import ctypes
import fcntl
import os
import socket
import struct
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable

CLONE_NEWNET = 0x40000000
SIOCSIFFLAGS, IFF_UP = 0x8914, 1


def copy(source: socket.socket, target: socket.socket) -> None:
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)


def forward(listener: socket.socket, connect: Callable[[], socket.socket]) -> None:
    while True:
        client, server = listener.accept()[0], connect()
        for ends in ((client, server), (server, client)):
            threading.Thread(target=copy, args=ends, daemon=True).start()


def connect_to(path: str) -> socket.socket:
    connection = socket.socket(socket.AF_UNIX)
    connection.connect(path)
    return connection


def main(outside: int, inside: int, command: list[str]) -> int:
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "bridge")
        bridge = socket.create_server(path, family=socket.AF_UNIX)  # type: ignore[arg-type]
        # A thread keeps the network in which it was started.
        threading.Thread(target=forward, daemon=True, args=(
            bridge, lambda: socket.create_connection(("127.0.0.1", outside)))).start()
        if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
            return 77
        with socket.socket() as control:
            fcntl.ioctl(control, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
        threading.Thread(target=forward, daemon=True, args=(
            socket.create_server(("127.0.0.1", inside)), lambda: connect_to(path))).start()
        return subprocess.run(command, check=False).returncode


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    sys.exit(main(int(sys.argv[1]), int(sys.argv[2]), sys.argv[3:]))
