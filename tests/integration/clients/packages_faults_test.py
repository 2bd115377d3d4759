"""Clients of all packages together, while stores, PD's leader and the holder of a lock are killed or paused.

usage: run packages_faults_test FOLDER_OF_PROGRAMS FOLDER_OF_PACKAGES [unittest arguments]

With NOKV_TEST_SCALE=long, each fault happens six times.
"""

import collections
import concurrent.futures
import contextlib
import itertools
import random
import signal
import socket
import threading
import time
from pathlib import Path

from clients import packages
from clients.proxy import Proxy
from harness import cluster_case, cluster_processes as processes, port_forward, redis_server


class Client:
    """Reads lists and appends to them, and records each attempt for the isolation checker."""

    def __init__(self, number, agent):
        self.number, self.agent, self.lines, self.commits = number, agent, [], 0

    def note(self, *words):
        self.lines.append(" ".join(map(str, (self.number, *words))))

    def read(self, key):
        value = self.agent.expect("[-+]*", "get", key=key).strip("-")
        self.note("read", f'"{key}"', *([f'"{item}"' for item in value.split("+")[1:]] or "-"))
        return value

    def append(self, key):
        item = f"{self.number}.{len(self.lines)}"
        self.agent.expect("ok", "put", key=key, value=f"{self.read(key)}+{item}")
        self.note("append", f'"{key}"', f'"{item}"')

    def transact(self):
        # New keys from time to time keep the lists short.
        seen, *changed = random.sample([f"list/{letter}{time.monotonic() // 2:.0f}" for letter in "abcdef"], 3)
        began, answer = time.monotonic_ns(), self.agent.ask("run")
        while answer == "attempt":
            self.note("begin", began)
            self.read(seen)
            for key in changed[:random.randint(1, 2)]:
                self.append(key)
            began, answer = time.monotonic_ns(), self.agent.ask("commit")
            # The next attempt may take its snapshot before the agent answers.
            self.note(*(("aborted", began) if answer == "attempt" else ("committed", time.monotonic_ns())))
        assert answer == "ok", f"{self.agent.language}: {answer}"
        self.agent.expect(str(self.commits + 1), "add", key=f"count/{self.number}", count=1)
        self.commits += 1

    def run(self, stop):
        while not stop.is_set():
            self.transact()


def follow_counters(agent):
    """Checks that a watch delivers each step of each counter once. Returns their sum."""
    counts = collections.Counter()
    while True:
        for key, value in (change.split("=") for change in agent.expect("[1-9]*", "next").split()[1:]):
            if key == "count/end":
                return counts.total()
            counts[key] += 1
            assert counts[key] == int(value), (agent.language, key, value, counts)


class Faults(packages.Case):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(redis_server.scratch())
        cls.cluster = cls.enterClassContext(
            processes.Cluster(cluster_case.PROGRAMS, cls.folder, borders=["list/c", "list/e"], pds=3))
        cls.store = cls.cluster.start().addresses[1]
        cls.cluster.wait_until_stores_are_ready()

    @contextlib.contextmanager
    def stopped(self, daemon, is_killed):
        daemon.kill() if is_killed else processes.pause(daemon.process)
        try:
            yield
        finally:
            daemon.start() if is_killed else daemon.process.send_signal(signal.SIGCONT)
        self.cluster.wait_until_stores_are_ready()
        self.cluster.wait_for_pd_voters(3)

    def test_no_call_fails_and_the_history_is_serializable(self):
        threads, stop = self.enter(concurrent.futures.ThreadPoolExecutor(20)), threading.Event()
        clients = [Client(number, agent.connect(self.store, prefix="")) for number, agent in enumerate(self.agents())]
        watchers = [agent.connect(self.store, prefix="") for agent in self.agents()]
        for agent in watchers:
            agent.expect("ok", "watch", prefix="count/", timeout=3_600_000)
        watches = [threads.submit(follow_counters, agent) for agent in watchers]
        runs = [threads.submit(client.run, stop) for client in clients]

        def all_make_progress():
            goals = {client: client.commits + 10 for client in clients}
            self.wait_for("progress", lambda: [run.result() for run in runs + watches if run.done()]
                          or all(client.commits >= goal for client, goal in goals.items()))

        for turn, is_pd, is_killed in itertools.product(range(6 if packages.IS_LONG else 1), (0, 1), (0, 1)):
            all_make_progress()
            victim = self.cluster.pds[self.cluster.pd_leader()] if is_pd else self.cluster.stores[1 + (turn + is_killed) % 3]
            with self.stopped(victim, is_killed):
                all_make_progress()
        stop.set()
        total = sum(run.result() or client.commits for run, client in zip(runs, clients))
        clients[0].agent.expect("ok", "put", key="count/end", value="")
        self.assertEqual({watch.result() for watch in watches}, {total})
        history = Path(self.folder, "history.txt")
        history.write_text("\n".join(["nokv-transactions 1", *(line for each in clients for line in each.lines), ""]))
        packages.run(Path(cluster_case.PROGRAMS, "nokv-check-transactions"), "--level", "serializable", history)

    def test_behind_a_tcp_load_balancer_clients_leave_a_paused_store(self):
        listener, backend = socket.create_server(("127.0.0.1", 0)), self.store
        threading.Thread(target=port_forward.forward, daemon=True,
                         args=(listener, lambda: socket.create_connection(tuple(backend.split(":"))))).start()
        agents = [agent.connect(f"127.0.0.1:{listener.getsockname()[1]}", alone=True) for agent in self.agents()]
        with self.stopped(self.cluster.stores[1], is_killed=False):
            backend = self.cluster.addresses[2]
            # Also if no call waits long enough to give up the store.
            self.for_all(lambda agent: self.wait_for("a value", lambda: agent.ask("get", key="a", timeout=700) == "-"), agents)
            self.for_all(packages.Agent.end, agents)

    def test_a_holder_on_a_slow_network_hears_of_the_loss_before_the_next_has_the_lock(self):
        def check(language):
            with Proxy([self.store]) as proxy, packages.Agent(language) as first, packages.Agent(language) as second:
                first.connect(proxy.address)
                second.connect(self.store)
                proxy.plan("commit", "drop", "pass")  # The answer comes with the repeat.
                token = int(first.ask("lock", key="slow", ttl=6000))
                proxy.plan("batch_get", "drop")
                self.assertGreater(int(second.ask("lock", key="slow")), token)
                first.expect("false", "held")

        self.for_all(check)

    def test_a_paused_holder_of_a_lock_cannot_write_after_the_next(self):
        def check(pair):
            first, second = (agent.connect(self.store, prefix=pair[0].language) for agent in pair)
            token = int(first.ask("lock", key="lock", ttl=3000))
            lease = first.ask("version", key="lock/lease")
            self.wait_for("a renewal", lambda: first.ask("version", key="lock/lease") != lease)
            first.expect("attempt", "run", unchecked=True)
            first.expect("ok", "check")
            first.expect("ok", "put", key="guarded", value="late")
            processes.pause(first.process)
            self.assertGreater(int(second.ask("lock", key="lock", ttl=600_000)), token)
            first.process.send_signal(signal.SIGCONT)
            first.expect("attempt", "commit")
            first.expect("LOCK_LOST: *", "check")
            first.ask("fail")
            self.wait_for("the holder knows", lambda: first.ask("held") == "false")
            first.expect("ok", "release")
            second.expect("- ", "many", key="guarded,lock/token")
            second.end()

        others = self.agents()
        self.for_all(check, list(zip(self.agents(), others[1:] + others[:1])))


if __name__ == "__main__":
    packages.main(__doc__)
