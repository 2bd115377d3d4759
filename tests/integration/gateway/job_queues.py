"""The job queues of applications/ on a gateway: for each a process that adds jobs, and workers."""

import os
import subprocess

from harness import npm_packages
from harness.daemons import Daemon, wait_until

WORKERS = 2
PYTHON = "/usr/bin/python3"  # The Python of the distribution, which has its packages.

# The commands that add jobs, and those of a worker.
COMMANDS = {
    "BullMQ": (["node", "bullmq_jobs.js", "add"], ["node", "bullmq_jobs.js", "work"]),
    "Celery": ([PYTHON, "celery_jobs.py", "add"], [PYTHON, "celery_jobs.py", "work"]),
    "RQ": ([PYTHON, "rq_jobs.py", "add"], [PYTHON, "rq_jobs.py", "work"]),
    "Sidekiq": (["ruby", "sidekiq_jobs.rb", "add"],
                ["sidekiq", "--require", "./sidekiq_jobs.rb", "--concurrency", "2"]),
}


def missing(name, modules):
    """Why this machine can't run the queue, or None. Installs packages from npm in the folder `modules`."""
    if name == "BullMQ":
        return npm_packages.install(modules)
    package = {"Celery": "python3-celery", "RQ": "python3-rq", "Sidekiq": "ruby-sidekiq"}[name]
    query = subprocess.run(["dpkg-query", "-W", "-f=${db:Status-Status}", package],
                           capture_output=True, text=True, check=False)
    return None if query.stdout == "installed" else f"{package} is not installed"


class JobQueue:
    """A context manager for the processes. `variables` are for their environment."""

    def __init__(self, name, folder, port, variables=()):
        self.name, self.folder, self.wanted = name, folder, 0
        os.makedirs(folder)
        environment = ["env", "--chdir", npm_packages.APPLICATIONS, f"JOBS={folder}",
                       f"REDIS_URL=redis://127.0.0.1:{port}/0", *variables]
        add, work = ([*environment, *command] for command in COMMANDS[name])
        self.adder = self.daemon("adder", add)
        self.workers = [self.daemon(f"worker-{i}", work) for i in range(WORKERS)]

    def daemon(self, name, command):
        return Daemon(f"{self.name} {name}", command,
                      os.path.join(self.folder, name + ".log"))

    def __enter__(self):
        self.want(0)
        self.adder.start()
        return self

    def __exit__(self, kind, error, trace):
        for daemon in (self.adder, *self.workers):
            daemon.kill()

    def work(self):
        for worker in self.workers:
            worker.start()

    def want(self, more):
        """Lets this many more jobs be added."""
        self.wanted += more
        path = os.path.join(self.folder, "wanted")
        with open(path + ".new", "w", encoding="utf-8") as file:
            file.write(f"{self.wanted}\n")
        os.replace(path + ".new", path)

    def jobs(self, state):
        """The numbers of the jobs that were `added`, `begun` or `done`."""
        try:
            with open(os.path.join(self.folder, state), encoding="utf-8") as file:
                return {int(line) for line in file.read().split("\n")[:-1]}
        except FileNotFoundError:
            return set()

    def wait(self, state, count=None):
        """Waits until this many jobs, or all wanted ones, are `added` or `done`."""
        count = count or self.wanted
        wait_until(lambda: f"{count} jobs of {self.name} are {state}; added and not done: "
                           f"{sorted(self.jobs('added') - self.jobs('done'))}",
                   lambda: len(self.jobs(state)) >= count, watched=[self.adder, *self.workers])
