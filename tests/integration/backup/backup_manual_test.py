"""Runs the recipes of docs/operate/backup.md, with the gateway and the clusters that they name.

usage: run backup_manual_test FOLDER_OF_PROGRAMS MANUAL [--update]

manual_test.py explains the comparison and --update. tests/docker.sh runs the recipe for containers.
"""

import contextlib
import os
import re
import subprocess
import sys

from harness import cluster_processes as processes, redis_server
from harness.daemons import Daemon, free_port, wait_until
from tools import manual_test

PD_ADDRESSES = ["127.0.0.1:2379", "new-pd:2379", "other-pd:2379"]  # The last two are empty.


def wait_for_reply(port, expected, *words):
    wait_until(lambda: f"{words} gives {expected!r}, not {processes.ask(port, *words)!r}",
               lambda: processes.ask(port, *words) == expected)


def start_servers(stack, programs, scratch):
    """Returns the clusters by their address in the manual."""
    port = free_port()
    gateway = Daemon("embedded", [
        os.path.join(programs, "nokv-redis"), "--workdir", os.path.join(scratch, "nokv-data"),
        "--addr", f"127.0.0.1:{port}"], os.path.join(scratch, "embedded.log"))
    stack.callback(gateway.kill)
    gateway.start()
    clusters = {}
    for number, address in enumerate(PD_ADDRESSES):
        folder = os.path.join(scratch, f"cluster-{number}")
        clusters[address] = stack.enter_context(processes.Cluster(programs, folder, stores=1))
        for daemon in clusters[address].daemons():
            daemon.start()
    for cluster in clusters.values():
        cluster.wait_for_version(processes.CLUSTER_VERSION)
        wait_for_reply(cluster.port, b"$-1\r\n", "GET", "greeting")
    for filled in (port, clusters[PD_ADDRESSES[0]].port):
        wait_for_reply(filled, b"+OK\r\n", "SET", "greeting", "hello")
    return clusters


def run(command, clusters, programs, scratch):
    """Returns the lines of the result, with the manual's addresses and cluster ID."""
    for address, cluster in clusters.items():
        command = command.replace(address, cluster.pd_address)
    result = subprocess.run(["bash", "-c", command], cwd=scratch, capture_output=True, text=True,
                            stdin=subprocess.DEVNULL, timeout=processes.PATIENCE_SECONDS,
                            check=False, env={**os.environ, "PATH": f"{programs}:{os.defpath}"})
    if result.returncode != 0:
        sys.exit(f"$ {command}\n{result.stdout}{result.stderr}")
    output = re.sub(r"\b[0-9a-f]{16}\b", "5f0c6a1d9e3b7a42", result.stdout)
    for address, cluster in clusters.items():
        output = output.replace(cluster.pd_address, address)
    return output.strip("\n").split("\n")


def main():
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    programs, manual = os.path.abspath(sys.argv[1]), sys.argv[2]
    if reason := processes.missing(programs):
        redis_server.skip(reason)
    with open(manual, encoding="utf-8") as file:
        text = file.read()
    found = manual_test.examples(text)
    with contextlib.ExitStack() as stack:
        scratch = stack.enter_context(redis_server.scratch())
        clusters = start_servers(stack, programs, scratch)
        printed = [run(command, clusters, programs, scratch) for command, _, _ in found]
        for cluster in clusters.values():
            wait_for_reply(cluster.port, b"$5\r\nhello\r\n", "GET", "greeting")
    manual_test.check_or_update(manual, text, found, printed)


if __name__ == "__main__":
    main()
