"""The workloads of the soak test. Each checks its answers at once or after each round, and then forgets them."""

import collections
import contextlib
import itertools
import os
import pathlib
import random
import re
import shutil
import subprocess
import threading
import time

import cluster_history_clients
from clients import packages, packages_faults_test
from gateway import job_queues
from harness import cluster_reshaper
from health_table_cluster import PORT
from soak_journal import WrongAnswer

CALL_MS = 10_000
CHECK_SECONDS = 60
PASSING_ERRORS = ("UNAVAILABLE", "OUTCOME_UNKNOWN", "CONFLICT", "SNAPSHOT_TOO_OLD", "REFUSED")
DISK_FULL = re.compile(rb"-OOM NoKV: .*disk")  # Writes get it until a full store has handed over.
LISTS = [f"list/{letter}" for letter in "abcdef"]


class Workload:
    """Calls step() for each of `clients` in a thread. A fault may make a step raise OSError or EOFError."""

    name, pause_seconds = "", 0.2
    is_timed = True  # A step is a request, whose latency counts.
    fails_over = True  # It goes on while one process has a fault.

    def __init__(self, cluster, options):
        self.cluster, self.options, self.journal = cluster, options, cluster.journal
        self.clients, self.threads, self.stopping = [None], [], threading.Event()
        self.served_at = {}  # By client: the start of its last step that has succeeded.
        self.latencies = collections.deque(maxlen=100_000)  # The monitor takes them.
        self.error, self.round = None, 0

    def start(self):
        self.round += 1
        self.prepare()
        self.stopping.clear()
        self.served_at = dict.fromkeys(self.clients, time.monotonic())
        self.threads = [threading.Thread(target=self.work, args=[client], daemon=True) for client in self.clients]
        for thread in self.threads:
            thread.start()

    def stop(self):
        self.stopping.set()
        for thread in self.threads:
            thread.join()
        self.served_at = {}

    def work(self, client):
        while not self.stopping.wait(self.pause_seconds * (3 if self.options.light else 1)):
            began = time.monotonic()
            with self.journal.going_on(self.name):
                if self.attempt(self.step, client):
                    self.served_at[client] = began
                    self.latencies.append(time.monotonic() - began)
                    continue
            self.stopping.wait(0.2)

    def attempt(self, action, *arguments):
        """Whether the action has neither failed nor returned False."""
        try:
            return action(*arguments) is not False
        except (OSError, EOFError) as error:
            self.error = repr(error)
            self.journal.detail(f"{self.name}: {self.error}")
            return False

    def insist(self, action, *arguments):
        self.cluster.wait_until(lambda: f"{self.name}: {self.error}", lambda: self.attempt(action, *arguments))

    def all_served_at(self):
        return min(self.served_at.values(), default=time.monotonic())

    def prepare(self):
        """Runs before each round."""

    def check(self):
        """Runs after each round, while this workload is stopped and the cluster is healthy."""

    def folder(self):
        path = pathlib.Path(self.cluster.folder, f"{self.name}-{self.round}")
        path.mkdir(exist_ok=True)
        return path

    def check_histories(self, checker, *flags):
        """Keeps the round's files only if the checker doesn't accept them."""
        done = subprocess.run([os.path.join(self.options.checkers, checker), *self.folder().glob("*.txt"), *flags,
                               "--seconds", str(CHECK_SECONDS)], capture_output=True, text=True, check=False)
        self.journal.detail(f"{self.name}: {done.stdout.strip()}")
        if done.returncode == 0:
            shutil.rmtree(self.folder())
        else:
            self.journal.find("wrong answer" if done.returncode == 1 else "not checked",
                              f"{self.folder()}: {done.stdout}{done.stderr}")


class RegisterClient(cluster_history_clients.PipelineClient):
    def __init__(self, cluster, number, *arguments, pairs):
        super().__init__(number, cluster.gateways, *arguments, pairs=pairs)
        self.cluster = cluster

    def connect(self):
        self.connection = self.connection or self.cluster.redis(self.random.choice(self.gateways))
        return True

    def outcome(self, name, reply):
        return "fail" if name != "GET" and DISK_FULL.match(reply) else super().outcome(name, reply)


class Registers(Workload):
    """Pipelines, scripts and MULTI blocks at both gateways must be linearizable."""

    name, pause_seconds = "redis-history", 0.1

    def prepare(self):
        keys = self.keys = [f"app/{number}/{self.round}" for number in range(13)]
        self.files = contextlib.ExitStack()
        self.clients = [self.files.enter_context(RegisterClient(
            self.cluster, number, keys[:6], keys[6:9], self.folder(), f"{self.options.seed}/{self.round}",
            pairs=[keys[9:11], keys[11:]])) for number in range(4)]

    def step(self, client):
        if not client.do_all([client.choose() for _ in range(client.random.randint(1, 3))]):
            client.disconnect()
            raise ConnectionError("an error, or no answer")

    def check(self):
        with self.files:
            reader = self.clients[0]
            self.insist(reader.read_keys)
            self.insist(lambda: reader.connect() and reader.connection.ask("DEL", *self.keys))
        for text in {text for client in self.clients for text in client.strange}:
            self.journal.find("wrong answer", f"{self.name}: {text}")
        self.check_histories("nokv-check-history", "--picture", self.folder() / "violation.html")


class Agent(packages.Agent):
    def __init__(self, language, cluster):
        super().__init__(language)
        self.cluster = cluster
        cluster.resources.callback(self.process.kill)
        self.connect(",".join(store.address for store in cluster.stores.values()), prefix="app/",
                     ca=cluster.user.ca, user=cluster.user.user, password=cluster.user.password)

    def ask(self, op, **arguments):
        answer = super().ask(op, **{"timeout": CALL_MS, **arguments})
        if answer.startswith(PASSING_ERRORS):
            raise ConnectionError(f"{answer} ({self.language})")
        if answer == "NO_ANSWER":  # A late answer would be taken for that of the next call.
            self.cluster.journal.find("stall", f"{op} of {self.language} ignores its timeout")
            self.process.kill()
        return answer

    def running(self):
        """Returns this agent, or a new one if it has ended."""
        if self.process.poll() is None:
            return self
        self.cluster.journal.find("process ended", f"a client in {self.language}, with code {self.process.returncode}")
        return Agent(self.language, self.cluster)


class ListClient(packages_faults_test.Client):
    """Unlike its base, it outlasts outages, in which calls fail."""

    numbers = itertools.count()

    def __init__(self, agent, seed):
        super().__init__(next(self.numbers), agent)
        self.rng, self.counter = random.Random(f"{seed}/{agent.language}"), f"count/{agent.language}"
        self.count = self.additions = 0  # The last sum, and the highest possible one.

    def run_transaction(self, seen, changed):
        began, answer = time.monotonic_ns(), self.agent.ask("run")
        while answer == "attempt":
            self.note("begin", began)
            self.read_and_append(seen, changed)
            began, outcome = time.monotonic_ns(), "unknown"
            try:
                answer = self.agent.ask("commit")
                outcome = {"attempt": "aborted", "ok": "committed"}.get(answer, outcome)
            except ConnectionError as error:
                outcome = outcome if str(error).startswith("OUTCOME_UNKNOWN") else "aborted"
                raise
            finally:
                self.note(outcome, began if outcome == "aborted" else time.monotonic_ns())
                if outcome == "unknown":
                    self.number = next(self.numbers)
        if answer != "ok":
            raise WrongAnswer(f"a transaction in {self.agent.language}: {answer}")

    def read_and_append(self, seen, changed):
        try:
            for key in seen:
                self.read(key)
            for key in changed:
                self.append(key)
        except (OSError, AssertionError):
            self.note("aborted", time.monotonic_ns())
            while self.agent.ask("fail") == "attempt":
                pass
            raise

    def add(self):
        self.additions += 1
        before, self.count = self.count, int(self.agent.ask("add", key=self.counter, count=1))
        if not before < self.count <= self.additions:
            raise WrongAnswer(f"{self.counter} went from {before} to {self.count} after {self.additions} additions")


class Transactions(Workload):
    """Transactions of all client packages must be serializable, and their additions apply at most once."""

    name = "transactions"

    def __init__(self, cluster, options):
        super().__init__(cluster, options)
        self.clients = [ListClient(Agent(language, cluster), options.seed) for language in packages.LANGUAGES]

    def prepare(self):
        self.keys = set()
        for client in self.clients:
            client.lines.clear()

    def step(self, client):
        client.agent = client.agent.running()
        # New keys from time to time keep the lists short.
        keys = [f"{name}/{self.round}.{time.monotonic() // 10:.0f}" for name in client.rng.sample(LISTS, 3)]
        self.keys.update(keys)
        client.run_transaction(keys[:1], keys[client.rng.randint(1, 2):])
        client.add()

    def check(self):
        for key in self.keys:
            self.insist(self.clients[0].run_transaction, [key], [])
        (self.folder() / "history.txt").write_text(
            "\n".join(["nokv-transactions 1", *(line for client in self.clients for line in client.lines), ""]))
        self.check_histories("nokv-check-transactions", "--level", "serializable")
        self.insist(lambda: self.clients[0].agent.expect("ok", "clear", prefix="list/"))


class Watcher:
    def __init__(self, agent):
        self.agent, self.counts, self.is_open = agent, {}, False

    def open(self):
        self.agent, self.counts = self.agent.running(), {}
        self.agent.expect("ok", "watch", prefix="count/", timeout=2_000_000_000)
        self.agent.send("next")
        self.is_open = True

    def receive(self):
        """Returns whether a commit has arrived."""
        if not self.is_open:
            self.open()
        if (answer := self.agent.answer(0.5)) == "NO_ANSWER":
            return False
        if not answer[0].isdigit():
            self.is_open = False
            raise WrongAnswer(f"the watch in {self.agent.language} has ended: {answer}")
        self.agent.send("next")
        for key, value in (change.split("=") for change in answer.split()[1:]):
            before, self.counts[key] = self.counts.get(key), int(value)
            if before not in (None, int(value) - 1):
                raise WrongAnswer(f"the watch in {self.agent.language} has {key}={value} after {before}")
        return True


class Watches(Workload):
    """One watch of each package lasts for the whole run. It must deliver each addition once, and in order."""

    name, pause_seconds, is_timed = "watches", 0, False

    def __init__(self, cluster, options, writers):
        super().__init__(cluster, options)
        self.clients, self.writers = [Watcher(Agent(language, cluster)) for language in packages.LANGUAGES], writers

    def step(self, client):
        return client.receive()

    def check(self):
        def catch_up(client, key, count):
            while client.counts.get(key, 0) < count:
                if not client.receive():
                    raise TimeoutError(f"{client.agent.language} lacks {key}={count}")

        for client, goal in itertools.product(self.clients, [(each.counter, each.count) for each in self.writers]):
            self.insist(catch_up, client, *goal)


class Jobs(Workload):
    """BullMQ must finish each job that it has accepted. Each of its processes knows only one gateway."""

    name, pause_seconds, is_timed, fails_over = "jobs", 0.5, False, False

    def __init__(self, cluster, options):
        super().__init__(cluster, options)
        user, self.done_bytes = cluster.user, 0
        queue = self.queue = job_queues.JobQueue("BullMQ", os.path.join(cluster.folder, "jobs"), PORT, [
            f"NODE_PATH={options.npm}/node_modules", f"NODE_EXTRA_CA_CERTS={user.ca}"])
        for daemon, gateway in zip([*queue.workers, queue.adder], itertools.cycle(cluster.gateways)):
            daemon.command.insert(daemon.command.index("node"),
                                  f"REDIS_URL=rediss://{user.user}:{user.password}@{gateway.address}/0")
            cluster.applications.append(daemon)
        cluster.resources.enter_context(queue).work()
        self.checked = set()

    def step(self, _):
        self.queue.want(1)
        before, self.done_bytes = self.done_bytes, os.path.getsize(os.path.join(self.queue.folder, "done"))
        return self.done_bytes > before

    def check(self):
        added = self.queue.jobs("added") - self.checked
        self.checked |= added
        self.cluster.wait_until(lambda: f"the accepted jobs {sorted(added - self.queue.jobs('done'))}",
                                lambda: added <= self.queue.jobs("done"))


class Reshaping(Workload):
    """Splits and merges the regions of the other workloads."""

    name, pause_seconds, is_timed, fails_over = "regions", 3, False, False

    def __init__(self, cluster, options):
        super().__init__(cluster, options)
        borders = [*(f"app/{key}" for key in (*LISTS, "count/h")), *map(cluster_reshaper.slot_border, (4000, 8000, 12000))]
        self.reshaper = cluster_reshaper.Reshaper(cluster.programs, cluster.pd_address, borders, random.Random(options.seed))
        self.reshaper.client_flags = cluster.client_flags

    def step(self, _):
        if regions := self.reshaper.look():
            self.reshaper.change_a_border({region["start_key"]: region for region in regions})

    def all_served_at(self):
        return time.monotonic()  # Nobody waits for it.
