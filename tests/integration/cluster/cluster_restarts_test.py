"""Restarts the stores of a cluster in turn, with 200 regions under load. Clients must see no error.
Then any store can be lost. Operators must see meanwhile which replicas are missing or lag.

usage: run cluster_restarts_test FOLDER_OF_PROGRAMS [unittest arguments]

NOKV_TEST_SECONDS sets for how long stores are restarted. With NOKV_TEST_SCALE=long it is 10 minutes,
otherwise each store is restarted once.
"""

import concurrent.futures
import contextlib
import os
import random
import time

from harness import cluster_case, cluster_load as load, cluster_operator

IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
RESTART_SECONDS = float(os.environ.get("NOKV_TEST_SECONDS", 600 if IS_LONG else 0))
REGIONS = 200
CLIENTS = 8
LOST_STORES = (1, 2, 3) if IS_LONG else (2,)  # Each is killed when the one before it is back.
LAG_ENTRIES = 1024  # Operators are told about replicas that lack more.


class Client(load.StrictWriter):
    """Also reads what it wrote earlier."""

    def step(self):
        super().step()
        n = random.randrange(len(self.once))
        found = self.ask("GET", f"{self.prefix}:{n}")
        if found is not None and not found.startswith(b"-"):
            self.check_once(n, found)


class Restarts(cluster_operator.OperatorCase):
    def are_missing(self, *stores):
        """Whether `nokv region list` and PD's metrics show that the replicas of these stores are
        missing, and no others."""
        return (all((replica["state"] == "missing") == (replica["store_id"] in stores)
                    for region in self.regions().values() for replica in region["replicas"]) and
                all(self.metric_of_pd(f'store_up{{store="{store}"}}') == (store not in stores)
                    for store in self.cluster.stores))

    def lagging(self, store):
        return self.metric_of_pd(f'store_replicas_catching_up{{store="{store}"}}')

    def have_caught_up(self):
        return (self.are_on(*self.cluster.stores) and self.are_missing() and
                all(self.is_ready(store) and not self.lagging(store)
                    for store in self.cluster.stores))

    def start_again(self, store):
        store.start()
        self.wait_for(f"{store.name} has caught up", self.have_caught_up)

    def test_any_store_can_be_lost_after_many_restarts(self):
        cluster = self.start(slot_regions=REGIONS - 1)
        self.check_what_operators_see()
        clients = [Client(cluster.port, f"client-{n}") for n in range(CLIENTS)]
        for client in clients:
            self.addCleanup(client.stopping.set)
            client.start()

        begin, restarts = time.monotonic(), 0
        while restarts < len(cluster.stores) or time.monotonic() < begin + RESTART_SECONDS:
            store = cluster.stores[1 + restarts % len(cluster.stores)]
            self.assertEqual(store.stop(), 0)
            self.start_again(store)
            restarts += 1
        self.assertEqual(
            self.errors(f"{restarts} restarts in {time.monotonic() - begin:.0f} s", clients), [])

        for lost in LOST_STORES:
            for store in cluster.stores.values():
                if not store.runs():
                    self.start_again(store)
            cluster.stores[lost].kill()
            cluster.wait_until_it_serves()  # All regions.
        for error in self.errors("stores were killed", clients):
            print(error[:200])  # Nobody may know whether a write in progress was done.
        for client in clients:
            client.stop()
        self.assertEqual(self.wrong(clients), [])

    def check_what_operators_see(self):
        """Stops a store for so long that one of its replicas lags."""
        self.wait_for("all stores are up to date", self.have_caught_up)
        store = self.cluster.stores[1]
        self.assertEqual(store.stop(), 0)
        self.wait_for("its replicas are missing", lambda: self.are_missing(1))
        self.assertEqual(self.lagging(1), 0)
        with contextlib.closing(self.cluster.connect()) as client:
            for n in range(LAG_ENTRIES + 100):
                self.assertEqual(client.ask("SET", self.cluster.keys[0], n), b"+OK\r\n")
        self.wait_for("one of them lags", lambda: self.lagging(1) == 1)
        self.start_again(store)

    @staticmethod
    def errors(when, clients):
        """The errors since the last call. Also prints what the clients did since then."""
        errors, commands, longest_seconds = [], 0, 0.0
        for client in clients:
            longest_seconds = max(longest_seconds, client.longest_seconds)
            commands += client.acknowledged
            errors += client.errors
            client.errors, client.acknowledged, client.longest_seconds = [], 0, 0.0
        print(f"{when}: {commands} commands, {len(errors)} failed, none took longer than "
              f"{longest_seconds:.2f} s")
        return errors

    def wrong(self, clients):
        """Reads everything that the clients wrote, from the stores that are left."""
        def check(client):
            with contextlib.closing(self.cluster.connect()) as connection:
                return client.check(connection)

        with concurrent.futures.ThreadPoolExecutor(len(clients)) as threads:
            return [text for found in threads.map(check, clients) for text in found]


if __name__ == "__main__":
    cluster_case.main(__doc__)
