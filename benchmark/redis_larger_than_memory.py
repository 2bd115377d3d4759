#!/usr/bin/env python3
"""Measures Redis commands with ten times more data than the gateway may keep in memory.

usage: redis_larger_than_memory.py NOKV_REDIS DIR [LIMIT_MIB]

Starts the program NOKV_REDIS with a new database in DIR, in a control group that limits its memory
and its part of the page cache to LIMIT_MIB (default: 128). Then redis-benchmark runs each command
with values of 1000 bytes, as often as it takes to store ten times the limit: as many strings, one
list, one hash and one stream of that size. Needs root, control groups that can be changed, and
redis-benchmark.
"""

import csv
import io
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path("/sys/fs/cgroup")
PORT = 6390
VALUE_BYTES = 1000
OPTIONS = ["-p", str(PORT), "-c", "50", "-P", "16", "-d", str(VALUE_BYTES), "--csv"]
READS = 200_000  # How often each command runs that stores no large value.

# Name, arguments of redis-benchmark, and whether it stores a value each time.
TESTS = [
    ("SET", ["-t", "set"], True),
    ("GET", ["-t", "get"], False),
    ("INCR", ["-t", "incr"], False),
    ("MSET (10 keys)", ["-t", "mset"], False),
    ("LPUSH", ["-t", "lpush"], True),
    ("RPOP", ["-t", "rpop"], False),
    ("HSET", ["-t", "hset"], True),
    ("HGET", ["HGET", "myhash", "element:__rand_int__"], False),
    ("SADD", ["-t", "sadd"], False),
    ("ZADD", ["-t", "zadd"], False),
    ("XADD", ["XADD", "mystream", "*", "field", "x" * VALUE_BYTES], True),
    ("LRANGE_100", ["LRANGE", "mylist", "0", "99"], False),
]


class MemoryLimit:
    """A control group of version 1 or 2."""

    def __init__(self, limit_bytes: int) -> None:
        self.is_version_1 = (ROOT / "memory").is_dir()
        parent = ROOT / "memory" if self.is_version_1 else ROOT
        if not self.is_version_1:
            (ROOT / "cgroup.subtree_control").write_text("+memory", encoding="ascii")
        self.group = parent / f"nokv-redis-{os.getpid()}"
        self.group.mkdir()
        self.write("memory.limit_in_bytes" if self.is_version_1 else "memory.max", limit_bytes)

    def write(self, name: str, value: int) -> None:
        (self.group / name).write_text(str(value), encoding="ascii")

    def enter(self) -> None:
        self.write("cgroup.procs", 0)

    def peak_bytes(self) -> int:
        name = "memory.max_usage_in_bytes" if self.is_version_1 else "memory.peak"
        return int((self.group / name).read_text(encoding="ascii"))


def start(program: str, folder: str, limit: MemoryLimit, limit_mib: int) -> subprocess.Popen[bytes]:
    server = subprocess.Popen([program, "--workdir", os.path.join(folder, "data"), "--addr", f"127.0.0.1:{PORT}",
                               "--memory", f"{limit_mib // 4}m", "--durability", "L1", "--log-level", "warning"],
                              preexec_fn=limit.enter)
    for _ in range(100):
        answer = subprocess.run(["redis-cli", "-p", str(PORT), "ping"], capture_output=True, check=False).stdout
        if answer == b"PONG\n":
            return server
        time.sleep(0.1)
    server.kill()
    sys.exit("nokv-redis does not answer")


def main() -> None:
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    limit_mib = int(sys.argv[3]) if len(sys.argv) == 4 else 128
    limit = MemoryLimit(limit_mib << 20)
    keys = 10 * (limit_mib << 20) // VALUE_BYTES
    with tempfile.TemporaryDirectory(dir=sys.argv[2]) as folder:
        server = start(sys.argv[1], folder, limit, limit_mib)
        try:
            print(f"{limit_mib} MiB of memory, {keys} values of {VALUE_BYTES} bytes; 50 clients, -P 16")
            print(f"{'test':<15} {'per s':>9} {'p50 ms':>8} {'p99 ms':>8}", flush=True)
            for name, arguments, stores in TESTS:
                count = keys if stores else READS
                output = subprocess.run(["redis-benchmark", *OPTIONS, "-r", str(keys), "-n", str(count), *arguments],
                                        check=True, stdout=subprocess.PIPE, text=True).stdout
                row = list(csv.DictReader(io.StringIO(output)))[-1]
                print(f"{name:<15} {float(row['rps']):>9.0f} {row['p50_latency_ms']:>8} {row['p99_latency_ms']:>8}",
                      flush=True)
            print(f"most memory used, with the page cache: {limit.peak_bytes() / (1 << 20):.0f} MiB")
        finally:
            server.send_signal(signal.SIGTERM)
            server.wait()
            limit.group.rmdir()


if __name__ == "__main__":
    main()
