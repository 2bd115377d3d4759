"""Bank transfers on a cluster with TLS and users, while processes are killed and paused and regions split and merge.

A mirror of the C++ library and a gRPC consumer must have the right sum after every transaction, and equal the snapshot
at each progress. The consumer is killed too, and resumes at another store. Meanwhile blocked clients of one gateway
must get all jobs of another one.

usage: run watch_bank_test FOLDER_OF_PROGRAMS BANK_MIRROR

NOKV_TEST_SECONDS is the time of the faults: 20, or 600 with NOKV_TEST_SCALE=long.
"""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import os
import pathlib
import random
import signal
import sys
import threading
import time

from harness import cluster_processes, cluster_reshaper, grpc_client, watches

MIRROR = None  # Set below from the command line.
SECONDS = int(os.environ.get("NOKV_TEST_SECONDS", 600 if os.environ.get("NOKV_TEST_SCALE") == "long" else 20))
ACCOUNTS = [f"bank/{number:02}" for number in range(30)]
QUEUE, DONE = "jobs:{1}:waiting", "jobs:{1}:done"


class SecuredReshaper(cluster_reshaper.Reshaper):
    def __init__(self, cluster):
        borders = ACCOUNTS[3::4] + cluster_reshaper.borders_around(["1"])
        super().__init__(cluster.programs, cluster.pd_address, borders, random.Random())
        self.cluster = cluster

    def nokv(self, *words):
        done = self.cluster.manage(*words, "--timeout", "1s")
        return done.stdout if done.returncode == 0 else None


def transfer(store):
    """An account without money is deleted. A receipt of 0 expires soon."""
    start_ts, accounts, amount = store.begin(), random.sample(ACCOUNTS, 2), random.randint(1, 3)
    found = store.read(*accounts, read_ts=start_ts)
    mutations = [{"kind": "MUTATION_KIND_PUT_WITH_TTL", "key": f"{accounts[0]}/{start_ts}".encode(),
                  "value": b"0" * random.choice((1, 400)), "ttl_ms": 500}] * (amount == 1)
    for account, change in zip(accounts, (amount, -amount)):
        balance = int(found.get(account, 0)) + change
        mutations.append(grpc_client.put(account, str(balance)) if balance else
                         {"kind": "MUTATION_KIND_DELETE", "key": account.encode()})
    store.commit(start_ts, mutations)


class Bank(watches.WatchCase):
    def setUp(self):
        cluster = self.start(("readwrite", "bank/"), ("readwrite", "jobs:"), borders=ACCOUNTS[10::10],
                             pd_flags=[*cluster_reshaper.PD_FLAGS, "--gc-lag", "120s"])
        self.second_gateway = cluster.add_gateway()
        self.file = pathlib.Path(cluster.folder, "consumer.json")
        self.file.write_text(json.dumps(
            {"rows": {}, "transactions": 0, "position": {"after_ts": self.stores[0].begin()}}))
        credentials = [self.user.ca, self.user.user, self.user.password]
        self.mirror = cluster.daemon("mirror", [MIRROR, cluster.pd_address, *credentials])
        self.consumer = cluster.daemon("consumer", [
            sys.executable, "-B", str(pathlib.Path(__file__).with_name("bank_consumer.py")), str(self.file),
            *credentials, *cluster.addresses.values()])
        cluster.add(self.mirror)
        cluster.add(self.consumer)
        self.wait_for("the mirror is loaded", lambda: self.mirrored()[0])
        self.stopping = threading.Event()
        self.threads = self.enter(concurrent.futures.ThreadPoolExecutor(5))
        self.addCleanup(cluster.kill)  # This ends blocked clients.
        self.addCleanup(self.stopping.set)

    def mirrored(self):
        """The mirror's timestamp, and its numbers of loads, transactions and expiries."""
        lines = [line.split() for line in pathlib.Path(self.mirror.log).read_text().splitlines()]
        return next(([*map(int, words)] for words in reversed(lines) if "".join(words).isdigit()), [0] * 4)

    def consumed(self):
        return json.loads(self.file.read_text())

    def transfer_until_stopped(self, store):
        count = 0
        while not self.stopping.wait(random.uniform(0, 0.15)):
            try:
                transfer(store)
                count += 1
            except grpc_client.grpc.RpcError as error:
                self.assertIn(error.code().name, ("ABORTED", *watches.PASSING_CODES), error)
        return count

    def add_jobs(self):
        with contextlib.closing(self.user.redis(self.cluster.port)) as client:
            client.socket.settimeout(None)
            jobs = itertools.takewhile(lambda _: not self.stopping.wait(0.2), itertools.count())
            added = {job for job in jobs if client.ask("RPUSH", QUEUE, job).startswith(b":")}
            self.assertRegex(client.ask("RPUSH", QUEUE, "end"), b"^:")
        return added

    def do_jobs(self):
        with contextlib.closing(self.user.redis(self.second_gateway)) as client:
            client.socket.settimeout(None)
            while client.ask("BLMOVE", QUEUE, DONE, "LEFT", "RIGHT", 0) != b"$3\r\nend\r\n":
                pass
            return [int(job) for job in client.ask("LRANGE", DONE, 0, -2).split()[2::2]]

    def harm(self, action, target):
        cluster = self.cluster
        cluster.check()
        daemon = {"store": cluster.stores[random.randint(1, 3)], "PD": cluster.pd, "consumer": self.consumer,
                  "mirror": self.mirror}[target]
        if action == "pause":
            cluster_processes.pause(daemon.process)
            time.sleep(random.uniform(0.2, 3))
            daemon.process.send_signal(signal.SIGCONT)
        else:
            daemon.kill()
            time.sleep(random.uniform(0, 2))
            if daemon is self.consumer:
                daemon.command.append(daemon.command.pop(-3))  # Another store comes first.
            daemon.start()
        time.sleep(random.uniform(0.5, 3))

    def test_mirror_and_consumer_follow_the_transfers(self):
        writers = [self.threads.submit(self.transfer_until_stopped, store) for store in self.stores]
        added, done = self.threads.submit(self.add_jobs), self.threads.submit(self.do_jobs)
        kinds = itertools.cycle(["kill store", "kill consumer", "pause store", "kill PD", "pause mirror",
                                 "kill store", "pause store", "pause PD", "kill consumer", "kill store", "pause store"])
        faults, end = collections.Counter(), time.monotonic() + SECONDS
        with SecuredReshaper(self.cluster) as reshaper:
            self.wait_for("a split and a merge", lambda: reshaper.counts["splits"] and reshaper.counts["merges"])
            while time.monotonic() < end or faults.total() < 4:
                faults[kind := next(kinds)] += 1
                self.harm(*kind.split())
        self.cluster.wait_until_stores_are_ready()
        self.cluster.wait_until_it_serves()
        self.stopping.set()
        acknowledged = sum(writer.result(self.patience_seconds) for writer in writers)
        jobs = done.result(self.patience_seconds)
        self.assertEqual((added.result() - set(jobs), len(set(jobs))), (set(), len(jobs)))

        now = self.connect(1).begin()
        self.wait_for("both have all transactions", lambda: (
            min(self.mirrored()[0], self.consumed()["position"]["after_ts"]) >= now and
            self.mirrored()[2] == self.consumed()["transactions"]))
        _, loads, transactions, expiries = self.mirrored()
        print(f"{transactions} transactions ({acknowledged} acknowledged), {expiries} expiries, {len(jobs)} jobs, "
              f"{dict(faults)}, {dict(reshaper.counts)}", file=sys.stderr)
        self.assertEqual(loads, 1)
        self.assertGreaterEqual(transactions, acknowledged)
        self.assertGreater(min(acknowledged, expiries, len(jobs)), 0)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    MIRROR = os.path.abspath(sys.argv.pop(2))
    watches.main(__doc__)
