"""Runs redis-benchmark for a given time, and writes the keys that it reads."""

from __future__ import annotations

import dataclasses
import re
import subprocess
import sys
from collections.abc import Iterator
from types import TracebackType

from processes import cluster_processes
from redis_servers import call
from secured import PASSWORD, USER

# The first four are redis-benchmark's own tests. Its HSET and ZADD add random members to one key.
COMMANDS = {
    "SET": ["-t", "set"],
    "HSET": ["-t", "hset"],
    "ZADD": ["-t", "zadd"],
    "GET": ["-t", "get"],
    "HSET-many": ["HSET", "hash:__rand_int__", "element:__rand_int__", "{value}"],
    "ZADD-many": ["ZADD", "zset:__rand_int__", "__rand_int__", "element:__rand_int__"],
}
STANDARD_COMMANDS = ["SET", "HSET", "ZADD", "GET"]
REPORT_SECONDS = 0.25  # redis-benchmark prints its current rate this often.
FILL_KEYS = 1000  # One MSET has so many.


@dataclasses.dataclass(frozen=True)
class Data:
    keys: int = 100_000
    value_bytes: int = 3  # The default of redis-benchmark.


def fill(port: int, data: Data, ca: str | None = None) -> None:
    """Writes every key that GET can ask for. In the order of their slots, an MSET uses few regions."""
    keys = sorted((f"key:{i:012}" for i in range(data.keys)), key=cluster_processes.slot_of)
    value = "x" * data.value_bytes
    for first in range(0, len(keys), FILL_KEYS):
        call(port, "MSET", *(word for key in keys[first:first + FILL_KEYS] for word in (key, value)),
             ca=ca)


def whole_reports(seconds: float) -> float:
    """The nearest time that Load can measure."""
    return max(1, round(seconds / REPORT_SECONDS)) * REPORT_SECONDS


class Load:
    """redis-benchmark has no limit of time. So it gets more requests than it can finish, and the rate
    comes from its reports. It has warmed up when the `with` block begins, and is killed at the end."""

    def __init__(self, port: int, command: str, data: Data, *, clients: int, pipeline: int,
                 ca: str | None = None) -> None:
        access = ["--tls", "--cacert", ca, "--user", USER, "-a", PASSWORD] if ca else []
        words = [word.format(value="x" * data.value_bytes) for word in COMMANDS[command]]
        self.child = subprocess.Popen(
            ["redis-benchmark", "-h", "127.0.0.1", "-p", str(port), "-q", "-n", str(2_000_000_000),
             "-c", str(clients), "-P", str(pipeline), "-r", str(data.keys),
             "-d", str(data.value_bytes), *access, *words],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.rates = self.reports()

    def reports(self) -> Iterator[float]:
        assert self.child.stdout is not None
        line = b""
        while byte := self.child.stdout.read(1):
            line += byte
            if byte == b"\r":
                if found := re.search(rb"rps=(\S+)", line):
                    yield float(found[1])
                line = b""
        # It ends at the first error reply, so errors never count as work.
        sys.exit(f"redis-benchmark has ended: {line.decode(errors='replace').strip()}")

    def __enter__(self) -> Load:
        self.rate(2 * REPORT_SECONDS)  # The first report comes at once, so this takes half as long.
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: TracebackType | None) -> None:
        self.child.kill()
        self.child.communicate()

    def rate(self, seconds: float) -> float:
        """Waits for about so long, and returns the commands a second in that time."""
        count = round(whole_reports(seconds) / REPORT_SECONDS)
        return sum(next(self.rates) for _ in range(count)) / count
