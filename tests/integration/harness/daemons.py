"""Ports, child processes and waiting. Processes are ended only by their ID."""

import os
import random
import signal
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from typing import TypeVar

# For recovery and elections, which take moments. A test that waits this long has failed.
PATIENCE_SECONDS = 90
STOP_SECONDS = 30
POLL_SECONDS = 0.05

Result = TypeVar("Result")
SomeGroup = TypeVar("SomeGroup", bound="Group")
Description = str | Callable[[], str]  # A function is called only after a failure.

held_ports: list[socket.socket] = []


class Failure(AssertionError):
    """The processes have not done what the caller expects."""


def hold_port(port: int) -> bool:
    """Reserves a port until this process ends. Returns False if it is in use."""
    holder = socket.socket(socket.AF_UNIX)  # Its name is free again when this process ends.
    try:
        holder.bind(f"\0nokv-test-port-{port}")
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", port))
    except OSError:
        holder.close()
        return False
    held_ports.append(holder)
    return True


def free_port(count: int = 1) -> int:
    """A port that only this program uses until it ends, or the first of `count` in a row. Linux gives
    the ports from 32768 on to any program that asks for none in particular, also between this call
    and the start of a server."""
    while True:
        port = random.randrange(10_000, 32_769 - count)
        if all(hold_port(port + i) for i in range(count)):
            return port


def free_ports(count: int) -> list[int]:
    return [free_port() for _ in range(count)]


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Daemon:
    """A process that can be started again. All its runs write to one log.

    `setup` may return a command that runs beside the daemon, until that command has ended once by itself.
    """

    def __init__(self, name: str, command: list[str], log: str) -> None:
        self.name, self.command, self.log = name, command, log
        self.process: subprocess.Popen[bytes] | None = None
        self.setup: Callable[[], list[str]] | None = None
        self.setup_process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=subprocess.STDOUT)
        if self.setup and (not self.setup_process or self.setup_process.poll() == -signal.SIGKILL):
            with open(self.log + ".setup", "ab") as log:
                self.setup_process = subprocess.Popen(self.setup(), stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def runs(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def has_failed(self) -> bool:
        """Whether it ended by itself."""
        return self.process is not None and not self.runs()

    def send_kill(self) -> None:
        """Does not wait for the end, so kill() must follow."""
        if self.process:
            self.process.kill()

    def kill(self) -> None:
        if self.process:
            self.stop(signal.SIGKILL)

    def stop(self, sig: int = signal.SIGTERM) -> int:
        """Stops it with a signal. Returns its exit code."""
        assert self.process, f"{self.name} does not run"
        if self.setup_process:
            self.setup_process.kill()
            self.setup_process.wait()
        self.process.send_signal(sig)
        code = self.process.wait(STOP_SECONDS)
        self.process = None
        return code

    def end_of_log(self, lines: int = 15) -> str:
        with open(self.log, encoding="utf-8", errors="replace") as file:
            return f"--- {self.name}\n" + "".join(file.readlines()[-lines:])


def ends_of_logs(daemons: Sequence[Daemon], lines: int = 15) -> str:
    return "\n".join(daemon.end_of_log(lines) for daemon in daemons if os.path.exists(daemon.log))


def wait_until(what: Description, holds: Callable[[], Result | None], *, seconds: float = PATIENCE_SECONDS,
               poll_seconds: float = POLL_SECONDS, watched: Sequence[Daemon] = ()) -> Result:
    """Returns the first true result of `holds`. Raises Failure after `seconds`, or as soon as a watched
    daemon has ended by itself."""
    deadline = time.monotonic() + seconds
    while not (result := holds()):
        ended = ", ".join(daemon.name for daemon in watched if daemon.has_failed())
        if ended or time.monotonic() > deadline:
            cause = f"{ended} ended" if ended else f"{seconds:g} s passed"
            raise Failure(f"{cause} while waiting for: {what() if callable(what) else what}\n"
                          f"{ends_of_logs(watched, 40)}".rstrip())
        time.sleep(poll_seconds)
    return result


class Group:
    """Daemons with their logs in `folder`. As a context manager, it kills them at the end."""

    patience_seconds: float = PATIENCE_SECONDS
    poll_seconds = POLL_SECONDS
    must_run = True  # Waiting fails as soon as a daemon has ended by itself.

    def __init__(self, folder: str) -> None:
        os.makedirs(folder, exist_ok=True)
        self.folder = folder
        self.added: list[Daemon] = []

    def __enter__(self: SomeGroup) -> SomeGroup:
        return self

    def __exit__(self, kind: object, error: object, trace: object) -> None:
        self.kill()
        if isinstance(error, Exception):
            print(self.ends_of_logs(), file=sys.stderr)

    def daemon(self, name: str, command: list[str]) -> Daemon:
        """A daemon that is neither started nor added."""
        return Daemon(name, command, os.path.join(self.folder, name + ".log"))

    def add(self, daemon: Daemon) -> None:
        """Starts it as part of the group."""
        self.added.append(daemon)
        daemon.start()

    def daemons(self) -> list[Daemon]:
        return self.added

    def process_ids(self) -> dict[str, int]:
        return {daemon.name: daemon.process.pid for daemon in self.daemons() if daemon.process}

    def start_all(self) -> None:
        for daemon in self.daemons():
            daemon.start()

    def kill(self) -> None:
        """Kills all daemons at the same moment."""
        for daemon in self.daemons():
            daemon.send_kill()
        for daemon in self.daemons():
            daemon.kill()

    def ends_of_logs(self) -> str:
        return ends_of_logs(self.daemons())

    def check(self) -> None:
        if ended := [daemon.name for daemon in self.daemons() if daemon.has_failed()]:
            raise Failure(f"{ended} ended by themselves\n{self.ends_of_logs()}")

    def wait_until(self, what: str, holds: Callable[[], Result | None]) -> Result:
        return wait_until(what if self.must_run else lambda: f"{what}\n{self.ends_of_logs()}", holds,
                          seconds=self.patience_seconds, poll_seconds=self.poll_seconds,
                          watched=self.daemons() if self.must_run else ())
