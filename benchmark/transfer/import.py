#!/usr/bin/env python3
"""Compares `nokv import --rdb` with the start of redis-server, for one file of small strings.

Every tenth key has an expiry. The two programs take turns. NoKV's time includes syncing the database
to disk. Redis needs about twice the file's size of memory; --no-redis leaves it out.
"""

import argparse
import json
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from typing import NamedTuple

from rdb_file import write_rdb


class Cost(NamedTuple):
    seconds: float
    processor_seconds: float
    peak_mib: float


def run_nokv(program: str, path: str, keys: int) -> Cost:
    workdir = os.path.join(os.path.dirname(path), "data")
    start = time.monotonic()
    with subprocess.Popen([program, "import", "--rdb", path, "--workdir", workdir, "--json"],
                          stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        output = process.stdout.read()
        _, status, usage = os.wait4(process.pid, 0)
    seconds = time.monotonic() - start
    if status != 0 or json.loads(output)["keys"] != keys:
        sys.exit(f"the import has failed: {output!r}")
    shutil.rmtree(workdir)
    return Cost(seconds, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def cost_so_far(pid: int, start: float) -> Cost:
    seconds = time.monotonic() - start
    with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
        ticks = sum(map(int, file.read().rpartition(")")[2].split()[11:13]))
    with open(f"/proc/{pid}/status", encoding="utf-8") as file:
        peak_kib = next(int(line.split()[1]) for line in file if line.startswith("VmHWM"))
    return Cost(seconds, ticks / os.sysconf("SC_CLK_TCK"), peak_kib / 1024)


def run_redis(program: str, path: str) -> Cost:
    start = time.monotonic()
    with subprocess.Popen([program, "--port", "0", "--unixsocket", "redis.sock", "--save", ""],
                          cwd=os.path.dirname(path), stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        try:
            if not any(b"DB loaded from disk" in line for line in process.stdout):
                sys.exit(f"{program} has not loaded the file")
            return cost_so_far(process.pid, start)
        finally:
            process.kill()


def spread(values: list[float]) -> str:
    return f"{statistics.median(values):.2f} ({min(values):.2f}..{max(values):.2f})"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True, help="folder of the program nokv")
    parser.add_argument("--dir", required=True, help="folder with space for 2.5 times the file")
    parser.add_argument("--megabytes", type=float, default=1000, help="size of the file")
    parser.add_argument("--value-bytes", type=int, default=100)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--redis", default="redis-server")
    parser.add_argument("--no-redis", action="store_true")
    flags = parser.parse_args()
    redis = None if flags.no_redis else shutil.which(flags.redis)
    if redis is None and not flags.no_redis:
        print(f"there is no {flags.redis}")
    costs: dict[str, list[Cost]] = {}
    with tempfile.TemporaryDirectory(prefix="import-", dir=flags.dir) as folder:
        path = os.path.abspath(os.path.join(folder, "dump.rdb"))
        keys = write_rdb(path, int(flags.megabytes * 1e6), flags.value_bytes)
        print(f"{os.path.getsize(path) / 1e6:.0f} MB, {keys} keys with {flags.value_bytes} bytes")
        for _ in range(flags.rounds):
            nokv = run_nokv(os.path.join(flags.bin, "nokv"), path, keys)
            costs.setdefault("nokv import", []).append(nokv)
            if redis is not None:
                costs.setdefault("redis-server", []).append(run_redis(os.path.abspath(redis), path))
    print(f"{'':14}{'seconds':26}{'processor seconds':26}peak MiB")
    for name, runs in costs.items():
        print(f"{name:14}{spread([run.seconds for run in runs]):26}"
              f"{spread([run.processor_seconds for run in runs]):26}"
              f"{max(run.peak_mib for run in runs):.0f}")


if __name__ == "__main__":
    main()
