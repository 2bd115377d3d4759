"""Gives a store, PD's leader or a gateway one fault at a time, and prints a table. In each row the other
processes must serve all regions, `nokv status` must name the process and the cause, all must be well
after the fault, and no acknowledged write may be lost. The test prints times, and checks none.

usage: run health_table_test FOLDER_OF_PROGRAMS STALLED_DISK_LIBRARY [ROW...]

A ROW is a name or a pattern, such as 'store/disk-*'. Without any, a few rows run, or with
NOKV_TEST_SCALE=long all of them.
"""

import contextlib
import fnmatch
import os
import re
import shutil
import sys
import time

import health_table_faults as faults
from harness import cluster_history_network as networks, cluster_processes as processes, grpc_client, redis_server
from harness.daemons import Failure
from health_table_clients import Client
from health_table_cluster import PREFIXES, Cluster, Network

SHORT_RUN = ["store/disk-full", "store/one-peer-firewall-in", "store/pd-drop-out", "pd/disk-sync-hangs",
             "gateway/certificate-expired"]
GOAL_SECONDS = 15
STEADY_SECONDS = 4  # The service and the finding must last this long.
WAKE_SECONDS = 4  # Clients leave the sleeping regions alone for the first seconds of a fault.
LINE = "{:<34}{:>7}{:>7}{:>7}{:>8}  {}"
HEADER = f"""\
SERVED  seconds from the fault until the other stores and gateways serve all regions without errors, each within 1 s
NAMED   seconds from the fault until `nokv status` names the process and the cause, and keeps doing so
WELL    seconds from the end of the fault until all is well, without a warning
WRITES  acknowledged writes, all of which were found afterwards
!       more than {GOAL_SECONDS} s

""" + LINE.format("ROW", "SERVED ", "NAMED ", "WELL ", "WRITES", "STATUS")


def cell(seconds):
    return "- " if seconds is None else f"{seconds:.1f}" + ("!" if seconds > GOAL_SECONDS else " ")


class Observation:
    """Follows the clients and the status from the start of a fault."""

    def __init__(self, cluster, row, victim, clients):
        self.cluster, self.row, self.victim, self.clients = cluster, row, victim, clients
        self.others = [client for client in clients if client.node is not victim]
        self.began = time.monotonic()
        self.named_at, self.finding = None, None

    def read_status(self):
        self.cluster.status()
        pattern = self.row.finding.replace("VICTIM", self.victim.title)
        self.finding = next((text for text in self.cluster.findings if pattern and re.search(pattern, text)), None)
        self.named_at = (self.named_at or time.monotonic()) if self.finding else None

    def is_settled(self):
        self.read_status()
        age = time.monotonic() - self.began
        if age < WAKE_SECONDS:
            return False
        for client in self.clients:
            client.regions = len(PREFIXES)
        # Lasting slowness must get its mark. It doesn't fail the row, because the machine may be busy.
        if age < 2 * GOAL_SECONDS and not all(client.has_served(client.resumed_at) for client in self.others):
            return False
        if self.named_at:
            return all(client.has_served(self.named_at, STEADY_SECONDS) for client in self.others)
        if age < GOAL_SECONDS or not (self.row.serves or self.row.unobservable):
            return False
        return all(client.has_served(self.began + GOAL_SECONDS / 2, STEADY_SECONDS)
                   for client in (self.clients if self.row.serves else self.others))

    def result(self):
        """The columns SERVED, NAMED and STATUS."""
        served = max(0, *(client.resumed_at - self.began for client in self.others))
        if self.named_at:
            return served, self.named_at - self.began, self.finding.split(": ")[0]
        if self.row.serves:
            return served, None, f"(still serves: {self.row.serves})"
        return served, None, f"(not observable: {self.row.unobservable})"


def measure(cluster, row, clients):
    """Returns the row's line of the table, or raises Failure."""
    with contextlib.ExitStack() as running:
        for client in clients:
            running.enter_context(client)
        cluster.wait_until("all processes serve", lambda: all(client.has_served(0) for client in clients))
        victim = cluster.wait_until("regions sleep", lambda: cluster.victim(row.role))
        cluster.wait_until("all is well before the fault", cluster.is_well)
        if row.fault is faults.starved:  # An idle process needs less than its quota.
            for client in clients:
                client.pause = 0
        with row.fault(cluster, victim):
            observation = Observation(cluster, row, victim, clients)
            cluster.wait_until(f"the others serve and the status names {victim.name}", observation.is_settled)
            served, named, text = observation.result()
        ended = time.monotonic()
        cluster.wait_until(f"all is well after the fault of {victim.name}", cluster.is_well)
        well = time.monotonic() - ended
        cluster.wait_until("all processes serve again", lambda: all(client.has_served(ended) for client in clients))
    for client in clients:
        client.check_writes()
    writes = sum(len(client.acknowledged) for client in clients)
    return LINE.format(row.name, cell(served), cell(named), cell(well), writes, text)


def passes(cluster, row):
    """Prints the row. The details of a failure go to stderr."""
    clients = [Client(cluster, node) for node in cluster.having("store", "gateway")]
    try:
        print(measure(cluster, row, clients), flush=True)
        return True
    except Failure as failure:
        print(LINE.format(row.name, "", "", "", "", f"FAILED: {failure}"), flush=True)
        print(f"=== {row.name}: the last status was {cluster.findings}",
              *(f"the client of {client.node.name}, {time.monotonic() - client.failed_at:.0f} s ago: {client.error}"
                for client in clients if client.error),
              *(node.end_of_log() for node in cluster.nodes), sep="\n", file=sys.stderr)
        return False


def chosen_rows(patterns):
    patterns = patterns or (["*"] if os.environ.get("NOKV_TEST_SCALE") == "long" else SHORT_RUN)
    names = [row.name for row in faults.ROWS]
    for pattern in patterns:
        if not fnmatch.filter(names, pattern):
            sys.exit("\n".join([f"no row matches {pattern}; the rows are:", *names]))
    return [row for pattern in patterns for row in faults.ROWS if fnmatch.fnmatch(row.name, pattern)]


def possible_rows(rows):
    others = [row for row in rows if row.fault is not faults.starved]
    if others == rows:
        return rows
    try:
        with faults.CpuGroup():
            return rows
    except OSError as error:
        print(f"skipped: this needs a control group: {error}")
        return others


def main(programs, stalled_disk, rows):
    if not networks.is_inside():
        if not shutil.which("openssl") or not faults.FAKETIME:
            redis_server.skip("this needs openssl and libfaketime")
        if reason := grpc_client.missing() or processes.missing(programs) or networks.refusal():
            redis_server.skip(reason)
        networks.enter()
    with redis_server.scratch() as generated:
        grpc_client.load(generated)
    network, rows, failures = Network(), possible_rows(rows), 0
    print(HEADER, flush=True)
    while rows:  # A failed row leaves its cluster in an unknown state, so the next one gets a new cluster.
        with redis_server.scratch() as folder, Cluster(programs, folder, network) as cluster:
            cluster.start(stalled_disk)
            while rows:
                if not passes(cluster, rows.pop(0)):
                    failures += 1
                    break
    return f"failed rows: {failures}" if failures else 0


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    sys.exit(main(os.path.abspath(sys.argv[1]), os.path.abspath(sys.argv[2]), chosen_rows(sys.argv[3:])))
