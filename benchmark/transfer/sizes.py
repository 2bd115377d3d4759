#!/usr/bin/env python3
"""Moves one set of small strings through every kind of import, backup and restore.

It prints the time and the peak memory of each command. Runs with different sizes show whether the
memory grows with the data. The cluster has one store. It needs four times the data's size of disk.
"""

import argparse
import json
import os
import shutil
import sys
import tempfile

from backup import MIB, Cluster, run
from rdb_file import write_rdb


def measure(name: str, command: list[str]) -> str:
    done = run(command)
    print(f"| {name} | {done.seconds:.1f} | {done.peak_bytes / MIB:.0f} |", flush=True)
    return done.output


def move_data(options: argparse.Namespace, folder: str) -> None:
    nokv = os.path.join(options.bin, "nokv")
    rdb, data, backups = (os.path.join(folder, name) for name in ("dump.rdb", "data", "backups"))
    keys = write_rdb(rdb, int(options.megabytes * 1e6), 100)
    print(f"{keys} keys\n\n| command | seconds | peak MiB |\n|---|---:|---:|")
    measure("import into a directory", [nokv, "import", "--rdb", rdb, "--workdir", data])
    os.remove(rdb)
    measure("one get: the engine's own memory",
            [nokv, "get", "--workdir", data, "--redis", "key:000000000001"])
    measure("backup of it", [nokv, "backup", "create", "--workdir", data, "--backups", backups])
    shutil.rmtree(data)
    with Cluster(options, os.path.join(folder, "cluster"), stores=1) as cluster:
        cluster.start()
        measure("restore into a cluster",
                cluster.command("nokv", "backup", "restore", "--backups", backups, 1))
        shutil.rmtree(backups)
        rows = json.loads(measure("backup of the cluster", cluster.command(
            "nokv", "backup", "create", "--backups", backups, "--json")))["rows"]
    if rows != keys:
        sys.exit(f"sizes.py: the backup has {rows} rows instead of {keys}")
    measure("restore into a directory",
            [nokv, "backup", "restore", "--backups", backups, "1", "--to", data])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True, help="folder of the programs")
    parser.add_argument("--dir", required=True, help="scratch folder; it chooses the disk")
    parser.add_argument("--megabytes", type=float, default=1000, help="size of the RDB file")
    parser.add_argument("--region-size", default="256MiB", help="as for nokv pd")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="sizes-", dir=options.dir) as folder:
        move_data(options, folder)


if __name__ == "__main__":
    main()
