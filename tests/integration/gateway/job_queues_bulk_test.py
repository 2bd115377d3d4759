"""Runs job queues of other projects with many jobs, on a gateway with its default settings. A fifth or
more of the jobs are due at the same moment, some have 1 MB, and a tenth fail once. Then the library
cleans up. Each job must be done once, and no call may fail. Prints the times, and checks none of them.

With NOKV_TEST_SCALE=long each queue has 50,000 jobs, and also runs on redis-server. NOKV_TEST_QUEUES has
the names of the queues to run, for example "BullMQ RQ"; the default is all.

Usage: run job_queues_bulk_test PROGRAMS [unittest arguments]
"""

import base64
import collections
import hashlib
import json
import os
import random
import subprocess
import time
import unittest

import job_queues
from harness import cluster_case, cluster_processes as processes, gateway_case, npm_packages, redis_server
from harness.daemons import Daemon
from job_queues import PYTHON

IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
# A worker of RQ or Celery has only one or two jobs at a time.
WORKERS = {"BullMQ": 4, "Celery": 8, "RQ": 32, "Sidekiq": 4} if IS_LONG else collections.defaultdict(lambda: 2)
STEP_SECONDS = 1800 if IS_LONG else processes.PATIENCE_SECONDS  # For adding, and for cleaning up.
LARGE_BYTES = 1_000_000

Size = collections.namedtuple("Size", "jobs due large")
FULL_SIZE = Size(50_000, 10_000, 50)
SMALL_SIZES = {"BullMQ": Size(1200, 1000, 4), "Celery": Size(100, 40, 4), "RQ": Size(100, 40, 4),
               "Sidekiq": Size(300, 100, 4)}

SCRIPTS = {"BullMQ": ["node", "bullmq_bulk.js"], "Celery": [PYTHON, "celery_bulk.py"],
           "RQ": [PYTHON, "rq_bulk.py"], "Sidekiq": ["ruby", "sidekiq_bulk.rb"]}
SIDEKIQ_WORKER = ["sidekiq", "--require", "./sidekiq_bulk.rb", "--concurrency", "10"]

TIMES = collections.defaultdict(dict)  # By queue and server: the seconds of each step.


def make_jobs(size):
    """Pairs of a number and a text. Job 3 is large, delayed and fails once."""
    large = range(3, size.jobs, size.jobs // size.large + 1)
    # RQ compresses jobs, so the large texts are random.
    return [(number, base64.b64encode(random.randbytes(LARGE_BYTES * 3 // 4)).decode()
             if number in large else f"text {number}") for number in range(size.jobs)]


class BulkQueue:
    """The processes of one queue. Its steps raise AssertionError if a call of the library fails."""

    def __init__(self, name, folder, port, modules):
        self.name, self.folder = name, folder
        self.size = FULL_SIZE if IS_LONG else SMALL_SIZES[name]
        self.jobs = make_jobs(self.size)
        self.due_at = int(time.time()) + 1
        os.makedirs(folder)
        with open(os.path.join(folder, "plan.json"), "w", encoding="utf-8") as file:
            json.dump({"due_at": self.due_at, "due": self.jobs[:self.size.due],
                       "ready": self.jobs[self.size.due:]}, file)
        self.environment = ["env", "--chdir", npm_packages.APPLICATIONS, f"JOBS={folder}",
                            f"REDIS_URL=redis://127.0.0.1:{port}/0", f"NODE_PATH={modules}/node_modules"]
        work = SIDEKIQ_WORKER if name == "Sidekiq" else [*SCRIPTS[name], "work"]
        self.workers = [Daemon(f"{name} worker {i}", [*self.environment, *work],
                               os.path.join(folder, f"worker-{i}.log")) for i in range(WORKERS[name])]

    def run(self):
        """Returns the seconds of each step."""
        seconds = {"add": self.call("add")}
        time.sleep(max(0, self.due_at - time.time()))  # The workers find all delayed jobs due.
        try:
            seconds["work"] = self.work()
            self.stop_workers()
        finally:
            for worker in self.workers:
                worker.kill()
        seconds["clean"] = self.call("clean")
        return seconds

    def call(self, step):
        begin = time.monotonic()
        result = subprocess.run([*self.environment, *SCRIPTS[self.name], step], stdin=subprocess.DEVNULL,
                                capture_output=True, text=True, timeout=STEP_SECONDS, check=False)
        if result.returncode != 0:
            raise AssertionError(f"{self.name}: {step} failed\n{result.stderr[-5000:]}")
        return time.monotonic() - begin

    def work(self):
        begin = progress_at = time.monotonic()
        for worker in self.workers:
            worker.start()
        done = 0
        while done < len(self.jobs):
            time.sleep(1 if IS_LONG else 0.05)
            before, done = done, len(self.noted("done"))
            if done > before:
                progress_at = time.monotonic()
            ended = [worker.name for worker in self.workers if worker.has_failed()]
            if ended or time.monotonic() - progress_at > processes.PATIENCE_SECONDS:
                logs = "\n".join(worker.end_of_log(30)[-5000:] for worker in self.workers)
                raise AssertionError(f"{self.name}: {done} of {len(self.jobs)} jobs are done; ended by "
                                     f"themselves: {ended}; errors: {self.noted('errors')[:20]}\n{logs}")
        return time.monotonic() - begin

    def stop_workers(self):
        """Lets them store the results of their last jobs."""
        for worker in self.workers:
            worker.process.terminate()
        for worker in self.workers:
            worker.process.wait(processes.PATIENCE_SECONDS)

    def noted(self, name):
        try:
            with open(os.path.join(self.folder, name), encoding="utf-8") as file:
                return file.read().split("\n")[:-1]
        except FileNotFoundError:
            return []


class Queues:
    """The queues use the server of a test, one after the other."""

    # Libraries send a script again after this error.
    harmless_errors = {"NOSCRIPT"}

    def test_every_job_is_done_and_no_call_fails(self):
        gateway_case.wait_until_it_stores_large_values(self.port)
        modules = os.path.join(os.path.dirname(cluster_case.PROGRAMS), "npm")
        for name in os.environ.get("NOKV_TEST_QUEUES", " ".join(SCRIPTS)).split():
            with self.subTest(name):
                reason = job_queues.missing(name, modules)
                if reason:
                    self.skipTest(reason)
                self.check(BulkQueue(name, os.path.join(self.scratch, name), self.port, modules))

    def check(self, queue):
        self.assertEqual(processes.ask(self.port, "CONFIG", "RESETSTAT"), b"+OK\r\n")
        TIMES[f"{queue.name}, {queue.size.jobs} jobs"][self.server_name] = queue.run()
        self.assertEqual(queue.noted("errors")[:20], [])
        done = queue.noted("done")
        wanted = {f"{number} {hashlib.sha256(text.encode()).hexdigest()}" for number, text in queue.jobs}
        self.assertEqual(sorted(wanted.symmetric_difference(done))[:10], [], "lost or damaged jobs")
        self.assertEqual(len(done), len(wanted), "jobs were done twice")
        failed = [name for name in os.listdir(queue.folder) if name.startswith("failed-")]
        self.assertEqual(len(failed), len(wanted) // 10)
        # Libraries hide some errors, so ask the server too.
        statistics = processes.ask(self.port, "INFO", "errorstats").decode()
        codes = {line.removeprefix("errorstat_").split(":")[0]
                 for line in statistics.split() if line.startswith("errorstat_")}
        self.assertEqual(codes - self.harmless_errors, set(), statistics)


class Embedded(Queues, gateway_case.Embedded):
    server_name = "embedded"
    flags = []


class OnCluster(Queues, gateway_case.OnCluster):
    server_name = "cluster"
    flags = []


@unittest.skipUnless(IS_LONG, "only at length")
class OnRedis(Queues, cluster_case.Case):
    server_name = "redis-server"
    harmless_errors = {"NOSCRIPT", "ERR"}  # ioredis tries CLIENT SETINFO, which Redis 7.0 lacks.

    def setUp(self):
        if not redis_server.RealRedis.available():
            self.skipTest("there is no redis-server 7.0")
        self.scratch = self.enter(redis_server.scratch())
        server = redis_server.RealRedis()
        self.addCleanup(server.stop)
        self.port = server.port


def tearDownModule():
    for queue, servers in TIMES.items():
        print(f"\n{queue}")
        for server, seconds in servers.items():
            steps = ", ".join(f"{step} {value:.1f}" for step, value in seconds.items())
            print(f"  {server:12} {sum(seconds.values()):7.1f} s ({steps})")


if __name__ == "__main__":
    cluster_case.main(__doc__)
