"""One process of a cluster with three PDs fails at a time, under load.

After kill -9 of a store or a PD, no client may get an error. While a process is stopped or cut off,
service must come back, and the histories must be correct. Timestamps must always be unique and in
order. The tests print how long writes paused.

usage: run cluster_failover_test FOLDER_OF_PROGRAMS STALLED_DISK_LIBRARY [unittest arguments]

With NOKV_TEST_SCALE=long there are 100 kills, each other fault comes five times, and service must be
back within 5 s. NOKV_TEST_KILLS and NOKV_TEST_ROUNDS set these numbers. NOKV_TEST_SEED repeats the
choices of a run, though not its timing. A failed test leaves its histories and logs.
"""

import collections
import os
import sys
import time
import unittest

import cluster_failover_clients as clients
import cluster_history_faults as faults
import cluster_history_test as history
import cluster_txn_history_clients as transactions
from cluster_history_cluster import HOSTS_WITH_THREE_PDS, Cluster
from harness import cluster_history_network as networks, cluster_processes as processes, grpc_client, redis_server
from harness.cluster_load import StrictWriter

IS_LONG = history.IS_LONG
KILLS = int(os.environ.get("NOKV_TEST_KILLS") or (100 if IS_LONG else 4))
ROUNDS = int(os.environ.get("NOKV_TEST_ROUNDS") or (5 if IS_LONG else 0))  # 0: only a few faults.
PDS = 3
STORE_LEADER, STORE_FOLLOWER = "store that leads", "store that only follows"
PD_LEADER, PD_FOLLOWER = "PD leader", "PD follower"
WRITERS = 3
TRANSACTION_CLIENTS = 3
DEAD_SECONDS = 1.0  # At least, so that the others must go on without the victim.
FAULT_SECONDS = 2.5  # At least. It is long enough for a new leader.
CALM_SECONDS = 0.5
BACK_SECONDS_MAX = 5
AHEAD_SECONDS_MAX = 0.5  # How far a new leader of PD may move the cluster's time.
COMMITS_MIN = 10  # Fewer prove nothing.


class Case(history.Case):
    def setUp(self):
        super().setUp()
        self.tell(f"seed {history.SEED}")
        self.cluster = None
        self.probes, self.readers, self.running = [], [], []

    def enter(self, cluster):
        self.cluster = self.enterContext(cluster)
        return cluster

    def start_clients(self, more):
        for client in more:
            self.addCleanup(client.stopping.set)
            client.start()
        self.running += more
        return more

    def start_readers(self):
        cluster_id = self.cluster.cluster_id()
        self.readers = self.start_clients([clients.TimestampReader(address, cluster_id)
                                           for address in self.cluster.pd_addresses.values()])

    def stop_clients(self):
        for client in self.running:
            client.stopping.set()
        for client in self.running:
            client.stop()

    def watched(self):
        return self.cluster.daemons()

    def wait_until_served(self, seconds):
        """Waits so long, and then until each probe has made a new write."""
        time.sleep(seconds)
        since = time.monotonic()
        self.wait_for("all regions serve writes",
                      lambda: all(probe.last_served > since for probe in self.probes))

    def longest_gap(self, begin, end):
        return max(probe.longest_gap(begin, end) for probe in self.probes)

    def check_timestamps(self):
        self.assertEqual([error for each in [*self.readers, *self.probes] for error in each.errors], [])
        for reader in self.readers:
            self.assertTrue(reader.timestamps, f"{reader.address}: {reader.last_refusal}")
        timestamps = [each for reader in self.readers for each in reader.timestamps]
        self.assertEqual(clients.disorders(timestamps)[:10], [])
        ahead = max(0, *(each.ahead_seconds for each in timestamps))
        self.tell(f"{len(timestamps)} timestamps in order, at most {ahead:.2f} s ahead of the clock")
        if IS_LONG:
            self.assertLess(ahead, AHEAD_SECONDS_MAX)


class Kills(Case):
    def test_no_client_gets_an_error(self):
        cluster = self.enter(processes.Cluster(history.PROGRAMS, self.folder, slot_regions=3,
                                               borders=(clients.BORDER,), pds=PDS)).start()
        cluster.wait_until_stores_are_ready()
        stores = [store["addr"] for store in cluster.topology["stores"]]
        self.start_readers()
        self.probes = self.start_clients([clients.Probe(("127.0.0.1", cluster.port), key, 0.01)
                                          for key in cluster.keys])
        writers = self.start_clients([StrictWriter(cluster.port, f"writer-{i}")
                                      for i in range(WRITERS)])
        payers = self.start_clients([clients.Payer(stores[i:] + stores[:i], i)
                                     for i in range(len(stores))])
        self.wait_until_served(CALM_SECONDS)

        pauses = collections.defaultdict(list)
        for victim, kind in self.victims():
            down, back = self.kill_and_restart(victim, kind)
            pauses[f"{kind} is killed"].append(down)
            pauses[f"{kind} returns"].append(back)
            self.assertEqual([error for each in [*writers, *payers] for error in each.errors], [])
        self.stop_clients()
        self.tell(f"pauses of writes in seconds, while a\n{clients.distribution(pauses)}")
        self.check_timestamps()
        self.check_data(writers, payers, stores[0])
        self.passed = True

    def victims(self):
        """Yields daemons with their kind. Of four, two are stores, and at least one of these leads a
        region of the gateway. The others are PD's leader and one of its followers."""
        cluster = self.cluster
        regions = [region["id"] for region in cluster.topology["regions"] if "start_slot" in region]
        plan = ([STORE_LEADER, PD_LEADER, "any store", PD_FOLLOWER] * KILLS)[:KILLS]
        for kind in self.rng.sample(plan, KILLS):
            if kind in (PD_LEADER, PD_FOLLOWER):
                leader, followers = faults.pd_roles(cluster)
                yield leader if kind == PD_LEADER else self.rng.choice(followers), kind
            else:
                leaders = [cluster.leader(region) for region in regions]
                store = self.rng.choice(leaders if kind == STORE_LEADER else list(cluster.stores))
                yield cluster.stores[store], STORE_LEADER if store in leaders else STORE_FOLLOWER

    def kill_and_restart(self, victim, kind):
        """Returns the longest pause of writes while the victim was dead, and while it came back."""
        cluster = self.cluster
        killed = time.monotonic()
        victim.kill()
        self.wait_until_served(DEAD_SECONDS)
        restarted = time.monotonic()
        victim.start()
        self.wait_for(f"{victim.name} is back", self.are_all_ready)
        if kind in (PD_LEADER, PD_FOLLOWER):
            cluster.wait_for_pd_voters(PDS)
        self.wait_until_served(CALM_SECONDS)
        pauses = self.longest_gap(killed, restarted), self.longest_gap(restarted, time.monotonic())
        self.tell(f"kill -9 of {victim.name} ({kind}): writes paused for {pauses[0]:.2f} s, and for "
                  f"{pauses[1]:.2f} s at its return")
        return pauses

    def are_all_ready(self):
        ports = [*self.cluster.metrics_of_store.values(), *self.cluster.metrics_of_pds.values()]
        return all(processes.page(port, "/readyz")[0] == 200 for port in ports)

    def check_data(self, writers, payers, address):
        self.assertEqual([error for each in [*writers, *payers] for error in each.errors], [])
        client = self.cluster.connect()
        self.addCleanup(client.close)
        self.assertEqual([text for writer in writers for text in writer.check(client)], [])
        store = grpc_client.Store(address)
        for payer in payers:
            self.assertGreater(len(payer.commits), 0)
            self.assertEqual(payer.commits, sorted(set(payer.commits)))
            self.assertEqual(payer.stored_balances(store), payer.balances)
        self.tell(f"{sum(writer.acknowledged for writer in writers)} writes, the longest in "
                  f"{max(writer.longest_seconds for writer in writers):.2f} s; "
                  f"{sum(len(payer.commits) for payer in payers)} transfers, the longest in "
                  f"{max(payer.longest_seconds for payer in payers):.2f} s")


class Silences(Case):
    """The victim's connections stay open, so the others must notice that it says nothing."""

    def test_while_a_process_is_stopped(self):
        self.under_each(faults.PAUSES_OF_ONE * ROUNDS or [faults.pause_leader, faults.pause_pd_leader])

    def test_while_a_process_is_cut_off(self):
        self.need_network()
        groups = [faults.PARTITIONS_OF_A_STORE, faults.PARTITIONS_OF_A_PD]
        self.under_each(sum(groups, []) * ROUNDS or [self.rng.choice(group) for group in groups])

    def under_each(self, kinds):
        cluster = self.enter(Cluster(history.PROGRAMS, history.STALLED_DISK, self.folder,
                                     history.NETWORK, transactions.BORDERS, pds=PDS))
        cluster.wait_until_it_serves(processes.PATIENCE_SECONDS)
        cluster.wait_for_pd_voters(PDS)
        first, last, *workers = [
            transactions.Client(cluster.store_addresses, True, self.folder, history.SEED)
            for _ in range(2 + TRANSACTION_CLIENTS)]
        with first:
            self.wait_for("a transaction commits", lambda: first.transact(first.open_accounts))
        commands = history.Round(cluster, os.path.join(self.folder, "commands"), history.SEED)
        commands.clients = commands.clients[::2]  # The other clients need the processors, too.
        self.start_clients([*workers, *commands.clients])
        self.start_readers()
        self.probes = self.start_clients([
            clients.Probe(address, cluster.keys(f"probe-{number}", region, 1)[0], 0.1)
            for number, address in enumerate(cluster.gateway_addresses) for region in cluster.regions])
        self.wait_until_served(CALM_SECONDS)

        pauses = collections.defaultdict(list)
        for kind in self.rng.sample(kinds, len(kinds)):
            pauses[kind.__name__].append(self.inject(kind))
        self.stop_clients()
        self.tell(f"seconds until service was back\n{clients.distribution(pauses)}")

        self.check_timestamps()
        self.judge(commands)
        with last:
            self.wait_for("a transaction commits", lambda: last.transact(last.read_all))
        self.judge_transactions([first, last, *workers])
        cluster.check()
        if IS_LONG:
            self.assertLessEqual(max(map(max, pauses.values())), BACK_SECONDS_MAX)
        self.passed = True

    def inject(self, kind):
        """Heals the fault only when all regions serve through all gateways. Returns the longest
        pause of writes, during the fault or after it."""
        begin = time.monotonic()  # On a busy machine, the election may end before all rules are set.
        with kind(self.cluster, self.rng) as what:
            self.tell(what)
            self.wait_until_served(FAULT_SECONDS)
        healed = time.monotonic()
        self.cluster.wait_for_pd_voters(PDS)
        self.wait_for("all stores are ready", self.cluster.are_stores_ready)
        self.wait_until_served(CALM_SECONDS)
        pauses = self.longest_gap(begin, healed), self.longest_gap(healed, time.monotonic())
        self.tell(f"writes paused for {pauses[0]:.2f} s, and for {pauses[1]:.2f} s after healing")
        return max(pauses)

    def judge_transactions(self, everybody):
        self.assertEqual([text for client in everybody for text in client.strange], [])
        code, words = transactions.check(history.PROGRAMS, everybody, "serializable")
        committed = sum(client.outcomes["committed"] for client in everybody)
        self.tell(f"{committed} commits, {words.strip()}")
        self.assertEqual(code, 0, words)
        self.assertGreater(committed, COMMITS_MIN)


class Order(unittest.TestCase):
    @staticmethod
    def disorders(*calls):
        return clients.disorders([clients.Timestamp(*call, 0, "") for call in calls])

    def test_calls_that_overlap_may_have_any_order(self):
        self.assertEqual(self.disorders((0, 3, 20), (1, 2, 30), (1, 4, 10), (5, 6, 40)), [])

    def test_a_repeated_and_a_stale_timestamp_are_found(self):
        self.assertEqual(len(self.disorders((0, 2, 10), (1, 3, 10))), 1)
        self.assertEqual(len(self.disorders((0, 1, 30), (0, 2, 10), (3, 4, 20))), 1)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    history.NETWORK_REFUSAL = None if networks.is_inside() else networks.refusal()
    if history.NETWORK_REFUSAL is None and not networks.is_inside():
        networks.enter()
    history.PROGRAMS = os.path.abspath(sys.argv.pop(1))
    history.STALLED_DISK = os.path.abspath(sys.argv.pop(1))
    REASON = grpc_client.missing() or processes.missing(history.PROGRAMS)
    if REASON:
        redis_server.skip(REASON)
    if history.NETWORK_REFUSAL is None:
        history.NETWORK = networks.Network(HOSTS_WITH_THREE_PDS)
    with redis_server.scratch() as generated:
        clients.load(generated)
        unittest.main(verbosity=2)
