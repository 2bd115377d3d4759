#!/usr/bin/env python3
"""Compares encrypted backups in a distant bucket with plain ones in a directory: time and memory.

The bucket is the tests' fake server on this machine, which delays each request. It needs less of the shared
CPUs than a real one. The run needs three times the data's size of disk, and once more for each store.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import pathlib
import shutil
import statistics
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor

from backup import MIB, Cluster, Run, run
from harness.buckets import FakeS3
from harness.daemons import Group, free_port
from processes import cluster_processes, scratch
from rdb_file import write_rdb


def heap_kib(parent: int) -> int:
    """Returns the memory of a child without its mapped files, which the kernel can take back."""
    with contextlib.suppress(OSError, IndexError):
        child = pathlib.Path(f"/proc/{parent}/task/{parent}/children").read_text().split()[0]
        return int(pathlib.Path(f"/proc/{child}/status").read_text().split("RssAnon:")[1].split()[0])
    return 0


class Comparison:
    def __init__(self, options: argparse.Namespace, folder: str, bucket: FakeS3) -> None:
        self.options, self.folder, self.bucket = options, folder, bucket
        self.nokv = os.path.join(options.bin, "nokv")
        # A child's peak memory includes its parent's. So a process that stays small starts the commands.
        self.starter = ProcessPoolExecutor(1)
        self.starter_pid, self.heap_kib = self.starter.submit(os.getpid).result(), 0
        pathlib.Path(folder, "key").write_text(os.urandom(32).hex())
        self.places = {"bucket": [bucket.url("b"), "--key-file", f"{folder}/key"]}
        if not options.only_bucket:
            self.places["directory"] = [f"{folder}/backups"]

    def backup(self, place: str, *words: str) -> Run:
        os.sync()
        command = self.starter.submit(run, [self.nokv, "backup", *words, "--backups", *self.places[place]])
        while place == "bucket" and not command.done():
            self.heap_kib = max(self.heap_kib, heap_kib(self.starter_pid))
            time.sleep(0.05)
        return command.result()

    def turns(self, work: str) -> Iterator[tuple[str, list[Run]]]:
        """Yields each place with the list for its runs, and then prints a row."""
        runs: dict[str, list[Run]] = {place: [] for place in self.places}
        self.heap_kib = 0
        for _ in range(self.options.runs):
            yield from runs.items()
        times = [sorted(one.seconds for one in some) for some in runs.values()]
        cells = [f"{statistics.median(some):.2f} ({some[0]:.2f}..{some[-1]:.2f})" for some in times]
        share = f"{100 * statistics.median(times[-1]) / statistics.median(times[0]):.0f} %"
        cells += [share] if len(times) > 1 else ["", ""]
        memory = f"{self.heap_kib >> 10}; {max(one.peak_bytes for one in runs['bucket']) // MIB}"
        print(f"| {work} | {memory} | {' | '.join(cells)} |", flush=True)

    def create(self, work: str, *source: str) -> None:
        for place, runs in self.turns(work):
            if place == "directory":
                shutil.rmtree(self.places[place][0], ignore_errors=True)
            while place == "bucket" and self.bucket.objects:
                self.bucket.objects.popitem()[1].path.unlink()
            runs.append(self.backup(place, "create", *source))

    def restore_to_directory(self) -> None:
        for place, runs in self.turns("its restore into a directory"):
            runs.append(self.backup(place, "restore", "1", "--to", f"{self.folder}/restored"))
            shutil.rmtree(f"{self.folder}/restored")

    @contextlib.contextmanager
    def cluster(self) -> Iterator[list[str]]:
        with Cluster(self.options, f"{self.folder}/cluster", self.options.stores) as cluster:
            cluster.start()
            yield ["--pd-addr", cluster.pd_address]

    def fill(self, data: str) -> None:
        size, value_bytes = int(self.options.megabytes * 1e6), self.options.value_bytes
        if not self.options.compressible:
            write_rdb(f"{data}.rdb", size, value_bytes)
            run([self.nokv, "import", "--rdb", f"{data}.rdb", "--workdir", data])
            os.remove(f"{data}.rdb")
            return
        port = free_port()
        pathlib.Path(f"{data}.txt").write_text(
            "".join(f"COPY first {key}\r\n" for key in range(size // value_bytes)))
        with Group(self.folder) as group:
            group.add(group.daemon("gateway", [f"{self.nokv}-redis", "--workdir", data, "--durability", "L1",
                                               "--addr", f"127.0.0.1:{port}"]))
            group.wait_until("the gateway serves", lambda: cluster_processes.ask(port, "DBSIZE") == b":0\r\n")
            cluster_processes.ask(port, "SET", "first", "x" * value_bytes)
            run(["redis-cli", "-p", str(port), "--pipe", "--pipe-timeout", "0"], f"{data}.txt")
            group.added[0].stop()

    def measure(self) -> None:
        data = f"{self.folder}/data"
        self.fill(data)
        print(f"The database has {sum(file.stat().st_size for file in os.scandir(data)) // MIB:,} MiB.\n")
        print("| work | bucket: heap; all MiB | bucket: seconds | directory: seconds | share of the rate |\n"
              "|---|---:|---:|---:|---:|")
        self.create("backup of an embedded database", "--workdir", data)
        shutil.rmtree(data)
        self.restore_to_directory()
        if self.options.stores == 0:
            return
        with self.cluster() as flags:
            self.backup("bucket", "restore", "1", "--staging", data, *flags)
            self.create("backup of a cluster", *flags)
        self.restore_to_directory()
        for place, runs in self.turns("its restore into a cluster"):
            with self.cluster() as flags:
                runs.append(self.backup(place, "restore", "1", *flags))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True, help="folder of the programs")
    parser.add_argument("--dir", required=True, help="scratch folder; it chooses the disk")
    parser.add_argument("--megabytes", type=float, default=500, help="of data (default: 500)")
    parser.add_argument("--value-bytes", type=int, default=100, help="of each (default: 100)")
    parser.add_argument("--compressible", action="store_true", help="values of one letter: saves disk space and time")
    parser.add_argument("--delay-ms", type=float, default=20, help="of each request (default: 20)")
    parser.add_argument("--runs", type=int, default=3, help="of each command (default: 3)")
    parser.add_argument("--stores", type=int, default=1, help="0 to 3; 0 leaves out the cluster (default: 1)")
    parser.add_argument("--only-bucket", action="store_true", help="leave out the directory")
    parser.add_argument("--region-size", default="256MiB", help="as for nokv pd")
    options = parser.parse_args()
    with scratch(options.dir) as folder, FakeS3(f"{folder}/bucket") as bucket:
        bucket.fault, bucket.checks_md5 = lambda _: time.sleep(options.delay_ms / 1000), False
        os.environ.clear()
        os.environ.update(bucket.env)
        Comparison(options, folder, bucket).measure()


if __name__ == "__main__":
    main()
