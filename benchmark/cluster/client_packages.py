#!/usr/bin/python3
"""Compares each client package with the usual etcd client of its language: puts and gets of 64 callers."""

import argparse
import os
import statistics
import subprocess
import sys

from clusters import Etcd, Nokv
from processes import record_ranges, scratch_processes

CALLERS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "callers")
KEYS = 3000  # As in the callers.


def measure(options: argparse.Namespace) -> dict[tuple[str, str], list[list[float]]]:
    """The rates of puts and gets in each round, by language and system."""
    folder = os.path.abspath(options.packages)
    environment = {**os.environ, "GO111MODULE": "off", "CGO_ENABLED": "0", "GOCACHE": f"{folder}/go/cache"}
    for name, path in (("PYTHONPATH", "app/python"), ("NODE_PATH", "app/node_modules"), ("GOPATH", "go:/usr/share/gocode")):
        environment[name] = f"{folder}/{path}:{os.environ.get(name, '')}".rstrip(":")
    with scratch_processes(options.dir) as processes:
        addresses = {"nokv": Nokv(os.path.abspath(options.bin), processes, record_ranges(3, KEYS)).addresses[1]}
        if options.etcd:
            etcd = Etcd(options.etcd, processes)
            addresses["etcd"] = etcd.addresses[etcd.first_leader]
        commands = {("Python, asyncio", "nokv"): [sys.executable, "callers.py", "asyncio"]}
        for system in addresses:
            program = os.path.join(processes.folder, f"callers-of-{system}")
            subprocess.run(["go", "build", "-o", program, "callers.go", f"{system}.go"], cwd=CALLERS, env=environment, check=True)
            for language, start in (("Python", [sys.executable, "callers.py"]), ("Node.js", ["node", "callers.js"]), ("Go", [program])):
                commands[language, system] = [*start, system]
        rates: dict[tuple[str, str], list[list[float]]] = {}
        for row, command in sorted(commands.items()) * options.rounds:
            output = subprocess.check_output([*command, addresses[row[1]], str(options.seconds)], cwd=CALLERS, env=environment)
            rates.setdefault(row, []).append([float(word) for word in output.split()])
        return rates


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", default="build/release/bin", help="folder of NoKV's programs")
    parser.add_argument("--packages", default="build/clients", help="folder of `tests/integration/run packages FOLDER`")
    parser.add_argument("--etcd", help="folder of etcd and etcdctl. Needs etcd3 for Python and in NODE_PATH, and clientv3 in GOPATH")
    parser.add_argument("--dir", default="build", help="folder for the clusters' data")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=float, default=2, help="of each measurement, after a warm-up of half as long")
    rates = measure(parser.parse_args())
    print("| language | system | puts a second | gets a second |\n|---|---|---:|---:|")
    for (language, system), rounds in rates.items():
        cells = [f"{statistics.median(own):,.0f} ({min(own):,.0f} to {max(own):,.0f})" for own in zip(*rounds)]
        if system == "nokv" and (peer := rates.get((language.split(",")[0], "etcd"))):
            cells = [f"{cell}, {statistics.median(own) / statistics.median(other):.1f} times"
                     for cell, own, other in zip(cells, zip(*rounds), zip(*peer))]
        print("|", " | ".join([language, system, *cells]), "|")


if __name__ == "__main__":
    main()
