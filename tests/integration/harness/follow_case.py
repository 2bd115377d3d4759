"""Base class for tests of `nokv import --from`: a source, writers, and the running import."""

import contextlib
import functools
import json
import os
import random
import signal
import subprocess
import threading

from harness import cluster_case, cluster_processes as processes, daemons, redis_server
from harness.daemons import free_port

try:
    import redis
    from harness import redis_data
except ImportError:
    redis_server.skip("there is no Python module redis")

SEED = int(os.environ.get("NOKV_TEST_SEED", random.randrange(10 ** 9)))
PATIENCE = processes.PATIENCE_SECONDS

wait_until = functools.partial(daemons.wait_until, poll_seconds=0.01)  # Some states last only moments.


def read(path):
    with open(path, encoding="utf-8") as file:
        return file.read()


class Import:
    """A running `nokv import --follow --json`."""

    def __init__(self, command, folder):
        self.paths = [os.path.join(folder, name) for name in ("stdout", "stderr")]
        with open(self.paths[0], "wb") as out, open(self.paths[1], "wb") as errors:
            self.process = subprocess.Popen([*command, "--follow", "--json"], stdout=out,
                                            stderr=errors)

    def lines(self):
        return [json.loads(line) for line in read(self.paths[0]).split("\n")[:-1]]

    def errors(self):
        return read(self.paths[1])

    def wait_until(self, what, holds):
        def holds_while_it_runs():
            assert self.process.poll() is None, self.errors()
            return holds()
        wait_until(lambda: f"{what}: {self.lines()[-3:]} {self.errors()}", holds_while_it_runs)

    def wait_for(self, state):
        self.wait_until(state, lambda: [line["state"] for line in self.lines()[-1:]] == [state])

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        self.process.send_signal(signal.SIGINT)
        return self.process.wait(PATIENCE)

    def finish(self, state="complete"):
        self.wait_for("caught_up")
        assert self.stop() == 0, self.errors()
        assert self.lines()[-1]["state"] == state, self.lines()[-1]
        return self.lines()[-1]


class Case(cluster_case.Case):
    def setUp(self):
        super().setUp()
        print(f"(NOKV_TEST_SEED={SEED}) ", end="", flush=True)
        self.rng = random.Random(SEED)
        self.count = 0
        self.workdir = self.new_path()

    def new_path(self):
        self.count += 1
        return os.path.join(self.scratch, f"folder-{self.count}")

    def new_folder(self):
        path = self.new_path()
        os.mkdir(path)
        return path

    def start_source(self, program="redis-server", *flags):
        """Sets `port`, `client` and `server`."""
        self.port = free_port()
        self.server = self.enter(subprocess.Popen(
            [program, "--port", str(self.port), "--bind", "127.0.0.1", "--save", "",
             "--dir", self.new_folder(), "--repl-diskless-sync-delay", "0",
             "--repl-backlog-size", "64mb", *flags], stdout=subprocess.DEVNULL))
        self.addCleanup(self.server.kill)
        wait_until("the source starts", lambda: processes.ask(self.port, "PING") == b"+PONG\r\n")
        self.client = self.enter(redis.Redis("127.0.0.1", self.port, socket_timeout=PATIENCE))

    def full_copies(self):
        return self.client.info("stats")["sync_full"]

    def cluster_flags(self):
        """Starts a new, empty cluster."""
        self.cluster = self.enter(processes.Cluster(cluster_case.PROGRAMS, self.new_path())).start()
        self.assertEqual(self.cluster.ask("FLUSHALL"), b"+OK\r\n")
        return [*self.cluster.pd_flags, "--staging", self.new_path()]

    def command(self, *flags, login=""):
        target = [] if "--staging" in flags else ["--workdir", self.workdir]
        return [os.path.join(cluster_case.PROGRAMS, "nokv"), "import", "--from",
                f"redis://{login}127.0.0.1:{self.port}", *target, *flags]

    def follow(self, *flags):
        running = Import(self.command(*flags), self.new_folder())
        self.addCleanup(running.kill)
        return running

    @contextlib.contextmanager
    def writes(self, write=redis_data.mutate):
        """Writes to the source in the background."""
        ended, failures = threading.Event(), []

        def run(rng):
            try:
                while not ended.wait(0.0005):
                    write(self.client, rng)
            except Exception as error:  # pylint: disable=broad-except
                failures.append(error)
        thread = threading.Thread(target=run, args=[random.Random(self.rng.random())])
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()
        self.assertEqual(failures, [])

    def target_port(self, flags=()):
        """The port of a gateway for the finished target."""
        if "--staging" in flags:
            wait_until("the cluster is open", lambda: self.cluster.ask("GET", "none") == b"$-1\r\n")
            return self.cluster.port
        gateway = redis_server.Nokv(os.path.join(cluster_case.PROGRAMS, "nokv-redis"), self.workdir)
        self.addCleanup(gateway.kill)
        return gateway.port

    def assert_equals_source(self, flags=(), change=lambda content: content):
        self.assertEqual(redis_data.differences(change(redis_data.content(self.port)),
                                                change(redis_data.content(self.target_port(flags)))),
                         [])

    def assert_is_closed(self):
        self.refused(["nokv", "stats", "--workdir", self.workdir])
