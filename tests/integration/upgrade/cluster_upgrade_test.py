"""Upgrades a running cluster, one process at a time, as docs/operate/upgrade.md says. Clients must see no
error. The cluster's version must rise when the last store is new. Then regions can split, also while
old clients use them, and replicas can be moved. The only PD can become a group of three, which then
goes on without it. A watch is refused until the version has risen, and then also delivers what the old
programs have written.

usage: run cluster_upgrade_test FOLDER_OF_NEW_PROGRAMS FOLDER_OF_OLD_PROGRAMS OLD_VERSION [unittest arguments]

OLD_VERSION is the highest cluster version that the old programs support.
"""

import json
import os
import subprocess
import sys
import threading
import time
import unittest

from harness import cluster_operator, cluster_processes as processes, grpc_client, redis_server, watches
from harness.cluster_load import StrictWriter
from harness.cluster_processes import page, variables
from harness.cluster_reshaper import slot_border
from harness.daemons import free_ports
from harness.secured_cluster import Caller

NEW = OLD = OLD_VERSION = None  # Set below from the command line.
NEW_VERSION = processes.CLUSTER_VERSION
# Between the keys that the clients use, and inside both regions of slots.
BORDERS = ["b", "new-client", "old-client", "y", *map(slot_border, range(1000, 16384, 2000))]
GATEWAY_WRITERS = 4
KEYS_BEFORE = 2000
LOAD_SECONDS = 2.0  # Between two steps.
FAILURE = 1
TRANSACTIONS_VERSION, WATCH_VERSION = 2, 5


class CommandLine(threading.Thread):
    """Runs `nokv` again and again. Each run has to find PD and the leaders again."""

    def __init__(self, programs, pd):
        super().__init__(daemon=True)
        self.program, self.pd = os.path.join(programs, "nokv"), pd
        self.done = 0
        self.errors = []
        self.stopping = threading.Event()

    def run(self):
        while not self.stopping.is_set():
            self.step()
            self.done += 1

    def stop(self):
        self.stopping.set()
        self.join(processes.PATIENCE_SECONDS)

    def nokv(self, command, *arguments, lines=None):
        pd = self.pd  # A test changes the program first, because old ones take no list.
        result = subprocess.run([self.program, *command, "--pd-addr", pd, *arguments],
                                input=lines, capture_output=True, text=True, check=False,
                                timeout=processes.PATIENCE_SECONDS)
        if result.returncode != 0:
            self.errors.append(f"{command}: {result.stdout}{result.stderr}")
        return result.stdout

    def expect(self, what, found, wanted):
        if found != wanted:
            self.errors.append(f"{what}: {found!r} instead of {wanted!r}")


class KvClient(CommandLine):
    """Increments a key."""

    def __init__(self, programs, pd, key):
        super().__init__(programs, pd)
        self.key = key

    def step(self):
        for command in ("add", "get"):
            self.expect(f"{command} {self.key}", self.nokv(["kv", command], self.key),
                        f"{self.done + 1}\n")


class TxnClient(CommandLine):
    """Increments two keys of different regions in one transaction."""

    def step(self):
        shown = self.nokv(["txn", "--json"],
                          lines=f"get a\nget z\nput a {self.done + 1}\nput z {self.done + 1}\n")
        before = str(self.done) if self.done > 0 else None
        self.expect("a and z", json.loads(shown or "{}").get("reads"), {"a": before, "z": before})


class Watcher(threading.Thread):
    """Collects the changes of each transaction, as soon as the cluster has watches."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.stores = [watches.connect(Caller(), address) for address in cluster.addresses.values()]
        self.request = watches.request_for("", after_ts=self.stores[0].begin())
        self.transactions, self.refusals = [], set()
        self.stopping = threading.Event()

    def run(self):
        while not self.stopping.wait(0.2):
            try:
                for _, transactions in watches.follow(self.stores, self.request):
                    self.transactions += [{change.key.decode(): int(change.value) for change in each.changes}
                                          for each in transactions]
                    if self.stopping.is_set():
                        return
            except grpc_client.grpc.RpcError as error:
                self.refusals.add((error.code().name, len(self.transactions)))


class Case(cluster_operator.OperatorCase):
    def setUp(self):
        self.scratch = self.enter(redis_server.scratch())
        self.cluster = self.enter(processes.Cluster(OLD, self.scratch, borders=("m",)))
        self.cluster.pd.setup = None  # Neither the old programs nor the upgrade need `nokv init`.
        self.cluster.start(version=OLD_VERSION if OLD_VERSION > 1 else 0)  # Version 1 has no metric.

    def restart(self, daemon, programs):
        """Stops the daemon with SIGTERM, and starts it from other programs."""
        self.assertEqual(daemon.stop(), 0, daemon.end_of_log())
        daemon.command[0] = os.path.join(programs, os.path.basename(daemon.command[0]))
        daemon.start()

    def restart_pd(self, programs):
        self.restart(self.cluster.pd, programs)
        self.wait_for("PD serves", lambda: page(self.cluster.metrics_of_pd, "/readyz")[0] == 200)

    def restart_store(self, store, programs):
        self.restart(self.cluster.stores[store], programs)
        self.wait_for(f"store {store} has caught up", lambda: self.has_caught_up(store))

    def has_caught_up(self, store):
        """Whether it is ready, and has applied what the others had committed before."""
        if not self.is_ready(store):
            return False
        ports = self.cluster.metrics_of_store
        committed = {}
        for port in ports.values():
            for region in variables(port)["NoKV.Regions"]:
                committed[region["id"]] = max(committed.get(region["id"], 0), region["committed"])
        time.sleep(1.1)  # Stores update their metrics once a second.
        return all(region["applied"] >= committed.get(region["id"], 0)
                   for region in variables(ports[store])["NoKV.Regions"])

    def version_of_pd(self):
        return variables(self.cluster.metrics_of_pd).get("NoKV.Pd", {}).get("cluster_version")

    def version_of_store(self, store):
        port = self.cluster.metrics_of_store[store]
        return variables(port).get("NoKV.Store", {}).get("cluster_version")


class Upgrade(Case):
    def start_client(self, client):
        self.addCleanup(client.stopping.set)
        client.start()
        return client

    def start_load(self):
        """Writes the first keys. Returns running writers at the gateway, and an old and a new
        client of PD."""
        cluster = self.cluster
        client = cluster.connect()
        self.addCleanup(client.close)
        for n in range(KEYS_BEFORE):
            self.assertEqual(client.ask("SET", f"before:{n}", f"value {n}"), b"+OK\r\n")

        writers = [self.start_client(StrictWriter(cluster.port, f"writer-{i}"))
                   for i in range(GATEWAY_WRITERS)]
        return (writers, self.start_client(KvClient(OLD, cluster.pd_address, "old-client")),
                self.start_client(KvClient(NEW, cluster.pd_address, "new-client")))

    def replace_pd_and_stores(self, writers):
        cluster = self.cluster
        time.sleep(LOAD_SECONDS)
        self.restart_pd(NEW)
        self.tell_longest("PD was replaced", writers)
        for store in cluster.stores:
            time.sleep(LOAD_SECONDS)
            self.assertEqual(self.version_of_pd(), OLD_VERSION)
            self.restart_store(store, NEW)
        self.tell_longest("old stores were replaced", writers)
        self.wait_for("the version rises", lambda: self.version_of_pd() == NEW_VERSION)
        for store in cluster.stores:
            self.wait_for(f"store {store} learns the version",
                          lambda i=store: self.version_of_store(i) == NEW_VERSION)

    def stop_without_errors(self, clients):
        for each in clients:
            each.stop()
        self.assertEqual([error for each in clients for error in each.errors], [])

    def test_clients_see_no_error_and_the_version_rises_at_the_end(self):
        cluster = self.cluster
        writers, *others = self.start_load()
        clients = [*writers, *others]
        self.replace_pd_and_stores(writers)

        # Transactions work from now on. Restarting new programs works in the same way. The gateway
        # is last: clients move to the new one before the old one ends.
        clients.append(self.start_client(
            TxnClient(OLD if OLD_VERSION > 1 else NEW, cluster.pd_address)))
        for store in cluster.stores:
            time.sleep(LOAD_SECONDS)
            self.restart_store(store, NEW)
        self.tell_longest("new stores were restarted", writers)
        cluster.programs = NEW
        self.split_regions(writers)
        self.move_to_new_gateway(writers)
        time.sleep(LOAD_SECONDS)
        self.stop_without_errors(clients)

        self.check_data(writers)
        for daemon in cluster.daemons():  # The checked data must be on the disks.
            daemon.kill()
        for daemon in cluster.daemons():
            daemon.start()
        cluster.wait_until_it_serves()
        self.check_data(writers)
        acknowledged = sum(writer.acknowledged for writer in writers)
        print(f"{acknowledged} writes and {clients[-1].done} transactions without an error",
              file=sys.stderr)
        self.assertGreater(acknowledged, 100)
        self.assertGreater(clients[-1].done, 10)
        self.check_replicas_can_change()
        self.check_data(writers)
        if OLD_VERSION < NEW_VERSION:
            self.check_old_programs_are_refused()

    def test_a_watch_delivers_each_write_of_the_upgrade_once(self):
        if OLD_VERSION < TRANSACTIONS_VERSION or grpc_client.missing():
            self.skipTest(grpc_client.missing() or "the old programs have no gRPC service")
        grpc_client.load(self.scratch)
        watcher = self.start_client(Watcher(self.cluster))
        writers, *counters = self.start_load()
        transactions = self.start_client(TxnClient(OLD, self.cluster.pd_address))
        self.replace_pd_and_stores(writers)
        self.wait_for("the watch begins", lambda: watcher.transactions)
        self.cluster.programs = NEW
        self.split_regions(writers)
        for store in self.cluster.stores:
            self.restart_store(store, NEW)
        self.stop_without_errors([*writers, *counters, transactions])
        total = sum(client.done for client in (*counters, transactions))
        self.wait_for("the watch has all writes", lambda: len(watcher.transactions) == total)
        for client, keys in [(transactions, ["a", "z"]), *((each, [each.key]) for each in counters)]:
            self.assertEqual([changes for changes in watcher.transactions if keys[0] in changes],
                             [dict.fromkeys(keys, n + 1) for n in range(client.done)])
        self.assertEqual(watcher.refusals, {("UNIMPLEMENTED", 0)} if OLD_VERSION < WATCH_VERSION else set())
        print(f"the watch has delivered {total} transactions", file=sys.stderr)

    def test_one_pd_becomes_three_and_the_first_is_lost(self):
        cluster = self.cluster
        writers, old_client, new_client = self.start_load()
        self.replace_pd_and_stores(writers)
        cluster.programs = NEW
        transactions = self.start_client(
            TxnClient(OLD if OLD_VERSION > 1 else NEW, cluster.pd_address))
        clients = [*writers, old_client, new_client, transactions]

        for _ in range(2):
            cluster.add_pd(join=cluster.pd_addresses[1])
        cluster.wait_for_pd_voters(3)
        self.let_work(clients)
        self.tell_longest("two PDs joined", writers)

        # The old gateway and the old `nokv` know only the first PD, which now passes their calls on.
        self.let_pd_lead(2)
        self.let_work(clients)
        self.succeeds("region", "split", slot_border(1000))  # They need a new route, too.
        self.let_work(clients)
        self.tell_longest("the first PD was a follower", writers)

        # The topology of the stores and the new gateway still names only the first PD. They learn
        # the others. A command that starts after the loss needs the list.
        self.move_to_new_gateway(writers)
        self.stop_without_errors([old_client])
        clients.remove(old_client)
        transactions.program = new_client.program
        transactions.pd = new_client.pd = cluster.pd_address
        cluster.pd_flags = ["--pd-addr", cluster.pd_address]
        first = self.member_id(1)
        self.let_pd_lead(1)
        self.let_work(clients)
        cluster.pd.kill()
        self.let_work(clients)
        self.tell_longest("the first PD was killed", writers)

        self.restart_store(1, NEW)  # It remembers the other PDs.
        self.succeeds("pd-member", "remove", first)
        cluster.add_pd(join=cluster.pd_addresses[2])
        cluster.wait_for_pd_voters(3)
        self.let_work(clients)
        self.tell_longest("it was replaced", writers)
        self.stop_without_errors(clients)
        self.check_data(writers)

    def let_pd_lead(self, number):
        """On a busy machine, the member may look silent for a moment."""
        member = self.member_id(number)
        self.wait_for(f"PD {number} leads", lambda: (
            self.nokv("pd-member", "transfer", member).returncode == 0 and
            self.cluster.pd_leader() == number))

    def member_id(self, number):
        address = self.cluster.pd_addresses[number]
        members = self.cluster.wait_for_pd_members("members", bool)
        return next(member["id"] for member in members if member["address"] == address)

    def let_work(self, clients):
        """Returns when each client has begun and finished a step."""
        def steps(client):
            return client.done if isinstance(client, CommandLine) else client.steps

        wanted = [steps(client) + 2 for client in clients]
        time.sleep(LOAD_SECONDS)
        self.wait_for("all clients go on", lambda: all(
            steps(client) >= count for client, count in zip(clients, wanted)))

    @staticmethod
    def tell_longest(when, writers):
        longest = max(writer.longest_seconds for writer in writers)
        print(f"while {when} no command took longer than {longest:.2f} s", file=sys.stderr)
        for writer in writers:
            writer.longest_seconds = 0.0

    def split_regions(self, writers):
        """The old gateway and the old `nokv` must find the new regions."""
        for key in BORDERS:
            self.succeeds("region", "split", key)
        self.assertLessEqual(set(BORDERS), {each["start_key"] for each in self.regions().values()})
        time.sleep(LOAD_SECONDS)
        self.tell_longest("regions were split", writers)
        self.check_data([])

    def move_to_new_gateway(self, writers):
        cluster = self.cluster
        old = cluster.gateway
        self.addCleanup(old.kill)
        cluster.gateway, port = cluster.new_gateway("new-gateway")
        cluster.gateway.start()
        self.wait_for("the new gateway answers", lambda: processes.ask(port, "PING"))
        cluster.port = port
        for writer in writers:
            writer.move_to(port)
        self.assertEqual(old.stop(), 0, old.end_of_log())

    def check_data(self, writers):
        client = self.cluster.connect()
        try:
            for n in range(KEYS_BEFORE):
                text = f"value {n}"
                self.assertEqual(client.ask("GET", f"before:{n}"),
                                 f"${len(text)}\r\n{text}\r\n".encode())
            self.assertEqual([text for writer in writers for text in writer.check(client)], [])
        finally:
            client.close()

    def check_replicas_can_change(self):
        """Moves replicas to a new store, first by hand. Then PD replaces those of a lost store."""
        cluster = self.cluster
        command = cluster.pd.command
        cluster.pd.command = [*command, "--store-down-after", "5s"]
        self.restart_pd(NEW)
        self.wait_for("PD knows all leaders", lambda: self.are_on(1, 2, 3))
        self.succeeds("region", "pause")  # Otherwise PD fills the new store by itself.
        cluster.add_store(4)
        self.wait_for("store 4 is ready", lambda: self.is_ready(4))
        self.succeeds("region", "add-peer", 2, 4)
        leader = self.regions()[2]["leader_store_id"]
        self.succeeds("region", "remove-peer", 2, next(i for i in (1, 2, 3) if i != leader))

        cluster.stores[1].kill()
        seconds = self.wait_for("PD has replaced store 1", lambda: self.are_on(2, 3, 4))
        print(f"all replicas of a lost store were replaced after {seconds:.0f} s", file=sys.stderr)
        cluster.pd.command = command  # Old programs don't know the flag.

    def check_old_programs_are_refused(self):
        """Each old program must end by itself, with a clear error."""
        cluster = self.cluster
        store = cluster.stores[2]
        self.assertEqual(store.stop(), 0)
        self.refused(store.command,
                     f"version 3; this program reads up to 2|supports versions up to {OLD_VERSION}")
        self.refused(["nokv", "serve", "--store-id", "5",
                      "--workdir", os.path.join(cluster.folder, "store-5"),
                      "--pd-addr", cluster.topology["pd"]["addr"],
                      "--addr", f"127.0.0.1:{free_ports(1)[0]}"],
                     "the program of store 5 is too old")
        self.assertEqual(cluster.pd.stop(), 0)
        self.refused(cluster.pd.command, f"unknown kind|supports versions up to {OLD_VERSION}")

    def refused(self, command, pattern):
        result = subprocess.run([os.path.join(OLD, os.path.basename(command[0])), *command[1:]],
                                stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                timeout=processes.PATIENCE_SECONDS, check=False)
        self.assertEqual(result.returncode, FAILURE, result.stderr)
        self.assertRegex(result.stdout + result.stderr, pattern)


class WayBack(Case):
    def test_old_programs_can_take_over_again_until_the_last_store_is_new(self):
        cluster = self.cluster
        self.assertEqual(cluster.ask("SET", "kept", "yes"), b"+OK\r\n")
        for programs in (NEW, OLD):
            self.restart_pd(programs)
            for store in (1, 2):
                self.restart_store(store, programs)
            cluster.wait_until_it_serves()
        self.assertEqual(cluster.ask("GET", "kept"), b"$3\r\nyes\r\n")


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    NEW, OLD = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    OLD_VERSION = int(sys.argv.pop(1))
    for folder in (NEW, OLD):
        REASON = processes.missing(folder)
        if REASON:
            redis_server.skip(REASON)
    unittest.main(verbosity=2)
