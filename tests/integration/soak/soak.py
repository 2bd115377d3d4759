"""Runs all workloads on one cluster under all faults. docs/internals/testing.md describes it. Needs root."""

import argparse
import contextlib
import fnmatch
import importlib.util
import math
import os
import pathlib
import random
import re
import signal
import sys
import time

sys.dont_write_bytecode = True
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "faults"))  # Its modules import each other by name.

import cluster_history_faults as history
import soak_data as data
import soak_rules as rules
import soak_workloads as workloads
from clients import packages
from harness import cluster_history_network as networks, cluster_rows, grpc_client, memory_group, npm_packages
from soak_cluster import Cluster
from soak_faults import FAULTS, OPERATIONS
from soak_journal import Journal, likeness
from soak_monitor import Monitor, draw

FELT_SECONDS = 8  # Clients must be served in steps that begin this long after a lasting fault.
LASTING_SECONDS_MAX = 45
CALM_SECONDS = 10
TRENDS_SECONDS_MIN = 3600  # In a shorter run, caches and old versions still grow in the second quarter.
FAILED_ROUNDS_MAX = 3  # In a row.


class Soak:
    def __init__(self, cluster, options):
        self.cluster, self.options, self.journal = cluster, options, cluster.journal
        self.missing = set(options.faults)  # These have not occurred yet.
        self.known_findings = set()  # These have outlasted a recovery, and are not waited for again.
        self.rounds = 0
        self.data = [data.Data(cluster, options, kind) for kind in (data.PackageRecords, data.RedisRecords)]
        for workload in self.data:
            self.journal.tell(f"writing {options.data_mib // 2} MiB of {workload.name}")
            workload.for_all_records(data.Owner.write)
        cluster.start_backup(min(max(options.seconds // 16, 240), 600))
        transactions = workloads.Transactions(cluster, options)
        self.reshaping = workloads.Reshaping(cluster, options)
        self.workloads = [*self.data, workloads.Registers(cluster, options), transactions, self.reshaping,
                          workloads.Watches(cluster, options, transactions.clients), workloads.Jobs(cluster, options)]
        self.monitor = Monitor(cluster, self.workloads)

    def run(self):
        self.journal.began = time.monotonic()
        with self.monitor, contextlib.ExitStack() as running:
            for workload in self.workloads:
                workload.start()
                running.callback(workload.stop)
            self.recover()
            if "kill-everything" in self.missing:  # Later it spares the protected nodes.
                self.brief("kill-everything")
                self.recover()
            self.cluster.protected = {self.cluster.having(role)[0] for role in ("pd", "store", "gateway")}
            self.run_rounds()

    def run_rounds(self):
        failed = 0
        chosen = ([name for name in names if name in self.options.faults] for names in (FAULTS, OPERATIONS))
        for planned in rules.plan(*chosen, self.options.seconds, self.options.seed):
            self.rounds += 1
            failed = 0 if self.run_round(planned) else failed + 1
            self.journal.tell(f"== round {self.rounds}: {len(self.missing)} faults to come, "
                              f"{self.monitor.steps.total()} steps, {len(self.journal.findings)} findings")
            if failed == FAILED_ROUNDS_MAX:
                self.journal.find("ended early", "the cluster doesn't recover")
                return
            if self.journal.seconds() >= self.options.seconds and not self.missing:
                return

    def run_round(self, planned):
        """Returns whether the cluster has recovered."""
        if planned.lasting:
            with self.injected(planned.lasting) as effect:
                if effect:
                    self.observe(planned.lasting, effect)
        # The loss of a disk is only safe while all other replicas are there.
        with self.injected(planned.operation) if planned.operation and self.recover() else contextlib.nullcontext():
            for name in planned.brief:
                self.brief(name)
        if not self.recover():
            return False
        self.measure()
        for workload in self.workloads:
            workload.stop()
            with self.journal.going_on(workload.name):
                workload.check()
            workload.start()
        return True

    def random_for(self, name):
        return random.Random(f"{self.options.seed}/{self.rounds}/{name}")

    @contextlib.contextmanager
    def injected(self, name):
        """Returns the Effect of a fault or an operation, or None if it could not begin."""
        self.missing.discard(name)
        with self.journal.going_on(name), contextlib.ExitStack() as active:
            effect = None
            with self.journal.going_on(f"the start of {name}"):
                self.cluster.wait_until_all_answer("/healthz")  # A daemon may refuse to start with a fault.
                self.cluster.wait_until("PD lists the stores", self.cluster.survey)
                effect = active.enter_context((FAULTS | OPERATIONS)[name](self.cluster, self.random_for(name)))
                self.journal.tell(f"{name}: {effect.text}")
            yield effect
            self.cluster.check()
        self.cluster.may_end = set()
        self.journal.detail(f"{name} has ended")

    def brief(self, name):
        rng = self.random_for(f"time of {name}")
        with self.injected(name):
            time.sleep(rng.uniform(*rng.choice([history.SHORT_SECONDS, history.LONG_SECONDS])))
        time.sleep(rng.uniform(*history.CALM_SECONDS))

    def observe(self, name, effect):
        """Keeps a fault until the status has named it, and the other processes serve."""
        began, is_named = time.monotonic(), not effect.finding
        time.sleep(FELT_SECONDS)
        while True:
            self.cluster.check()
            findings = [text for text in self.monitor.status[1] if likeness(text) not in self.known_findings]
            is_named = is_named or any(re.search(effect.finding, text) for text in findings)
            waiting = {each.name: each.error for each in self.workloads
                       if each.fails_over and not effect.is_outage and each.all_served_at() < began + FELT_SECONDS}
            if (is_named and not waiting) or time.monotonic() > began + LASTING_SECONDS_MAX:
                break
            time.sleep(0.5)
        self.journal.tell(f"  after {time.monotonic() - began:.0f} s: {(findings or ['all is well'])[0][:100]}")
        if not is_named:
            self.journal.find("false status", f"{name} ({effect.text}) is not named: {findings or 'all is well'}")
        if waiting:
            self.journal.find("stall", f"{name} ({effect.text}) stops {waiting}")

    def recover(self):
        """Waits until all is well, and each client is served. Returns whether that has happened."""
        began = time.monotonic()

        def obstacles():
            asked_at, findings = self.monitor.status
            return ([text for text in findings if likeness(text) not in self.known_findings]
                    + [f"{each.name}: {each.error}" for each in self.workloads if each.all_served_at() < began]
                    or ([] if asked_at > began and self.cluster.is_replicated() else ["three replicas"]))

        with self.journal.going_on("after the faults"):
            self.cluster.wait_until(lambda: str(obstacles()), lambda: not obstacles())
            self.journal.tell(f"  recovered in {time.monotonic() - began:.0f} s")
            return True
        self.known_findings.update(map(likeness, self.monitor.status[1]))
        self.cluster.save_state(f"round-{self.rounds}")
        return False

    def measure(self):
        """Lets the clients of the data run without pauses, because a paced rate would hide a slower cluster."""
        for workload in [] if self.options.light else self.data:
            workload.pause_seconds = 0
        self.monitor.calm_since = time.monotonic()
        time.sleep(CALM_SECONDS)
        self.monitor.calm_since = math.inf
        for workload in self.data:
            workload.pause_seconds = workload.PAUSE_SECONDS

    def check_the_end(self):
        cluster, journal, snapshot = self.cluster, self.journal, None
        journal.tell("reading all data, and comparing the replicas")
        for workload in self.workloads:
            with journal.going_on(workload.name):
                workload.check()
                if workload in self.data:
                    workload.for_all_records(data.Owner.read)
        with journal.going_on("the replicas", "failed check"):
            cluster.run_long("region", "compare", *cluster.pd_flags, *cluster.client_flags)
        with journal.going_on("the backup"):
            snapshot = data.backed_up_snapshot(cluster)
        cluster.save_state("end")
        journal.tell("stopping the cluster, and verifying its files")
        for node in reversed(cluster.daemons()):
            with journal.going_on(node.name, "failed check"):
                cluster.stop(node)
                if node.role == "store":
                    cluster.run_long("verify", "--workdir", cluster.workdir(node.name))
        cluster.kill()
        cluster.resources.close()
        if not any(finding.kind in ("wrong answer", "failed check", "ended early") for finding in journal.findings):
            cluster.delete_disks()
        if snapshot:
            journal.tell("restoring the backup")
            with journal.going_on("the restore", "failed check"):
                data.check_restore(cluster, *snapshot)

    def judge_trends(self):
        """Returns the lines of a table."""
        samples, table = self.monitor.samples, [f"{'':<26}{'2nd quarter':>12}{'4th quarter':>12}"]
        names = [f"{kind}/{each.name}" for kind in ("rate", "p99") for each in self.workloads if each.is_timed]
        names += sorted(f"{kind}/{node.name}" for kind in ("memory", "descriptors")
                        for node in [*self.cluster.protected, self.cluster.follower])
        for name in [*names, "disk/all stores", "disk/all pds", "disk/backup"]:
            points = [(sample["at"], sample[name]) for sample in samples
                      if name in sample and (sample["is_calm"] or not name.startswith(("rate", "p99")))]
            trend = rules.trend(name, points, samples[-1]["at"])
            verdict = "too few samples" if not trend else ", ".join(
                ["differs by more than a fifth"] * trend.misses_goal + ["keeps rising"] * trend.keeps_rising)
            figures = f"{trend.second:12.1f}{trend.last:12.1f}" if trend else ""
            table.append(f"{name:<26}{figures}  {verdict}".rstrip())
            if verdict and self.options.seconds >= TRENDS_SECONDS_MIN:
                self.journal.find("drift", f"{name}: {verdict}")
        return table + ["Drift fails only a run of an hour or more."] * (self.options.seconds < TRENDS_SECONDS_MIN)

    def report(self):
        options, findings, samples = self.options, self.journal.findings, self.monitor.samples
        title = (f"Seed {options.seed}: {samples[-1]['at'] / 60:.0f} minutes, {options.data_mib} MiB of data, "
                 f"{len(options.faults) - len(self.missing)} of {len(FAULTS | OPERATIONS)} faults and operations"
                 + ", light load" * options.light)
        lines = [title, f"steps: {dict(self.monitor.steps)}", f"regions: {dict(self.reshaping.reshaper.counts)}",
                 f"most disk space: {self.monitor.disk_bytes_max / 1e9:.1f} GB", "", *self.judge_trends(), ""]
        lines += [f"{each.at:6.0f} s  {each.kind}: {each.text.splitlines()[0][:300]}" for each in findings]
        lines.append(f"FAILED, findings: {len(findings)}" if findings else "passed")
        pathlib.Path(options.dir, "report.txt").write_text("\n".join(lines) + "\n")
        print("", *lines, f"The report, soak.png, the samples and the logs are in {options.dir}", sep="\n")
        draw(samples, findings, title, os.path.join(options.dir, "soak.png"))


def duration(text):
    if not re.fullmatch(r"\d+[smh]", text):
        raise argparse.ArgumentTypeError("give a number with s, m or h, such as 10m")
    return int(text[:-1]) * {"s": 1, "m": 60, "h": 3600}[text[-1]]


def parse_options():
    parser = argparse.ArgumentParser(prog="tests/integration/run soak", description=__doc__)
    add, path, build = parser.add_argument, os.path.abspath, packages.ROOT / "build"
    add("programs", type=path, help="folder with nokv and nokv-redis")
    add("--duration", dest="seconds", metavar="TIME", type=duration, default="2h",
        help="the run goes on after this time until each fault has occurred (2h)")
    add("--seed", type=int, default=random.randrange(10 ** 6), help="repeats the faults, though not their timing")
    add("--data-mib", type=int, default=1200, help="size of the data without its replicas (1200)")
    add("--faults", nargs="+", default=["*"], metavar="PATTERN", help="only these, such as 'store/disk-*'")
    add("--light", action="store_true", help="a third of the load, and never unpaced")
    for flag, default, text in [
            ("--dir", time.strftime("soak/%Y%m%d-%H%M%S"), "new folder for the data and the results"),
            ("--checkers", "release/bin", "folder with nokv-check-history and nokv-check-transactions"),
            ("--stalled-disk", "release/tests/integration/libnokv_stalled_disk.so", "library for faults of disks"),
            ("--clients", "clients", "folder that `tests/integration/run packages` has filled"),
            ("--npm", "release/npm", "folder in which BullMQ is installed if it is missing")]:
        add(flag, type=path, default=str(build / default), metavar="PATH", help=f"{text} (build/{default})")
    options = parser.parse_args()
    for pattern in options.faults:
        if not fnmatch.filter(FAULTS | OPERATIONS, pattern):
            parser.error(f"no fault matches {pattern}; there are: {' '.join(FAULTS | OPERATIONS)}")
    options.faults = {name for pattern in options.faults for name in fnmatch.filter(FAULTS | OPERATIONS, pattern)}
    for needed in (f"{options.programs}/nokv", f"{options.checkers}/nokv-check-history", options.stalled_disk,
                   f"{options.clients}/app"):
        if not os.path.exists(needed):
            parser.error(f"there is no {needed}; `tests/run.sh soak` builds it")
    if os.path.exists(options.dir):
        parser.error(f"{options.dir} exists; give --dir a new folder")
    if not importlib.util.find_spec("matplotlib"):
        parser.error("there is no matplotlib; `deploy/install_deps.sh all` installs it")
    return options


def main(options):
    if not networks.is_inside():
        if reason := memory_group.missing() or grpc_client.missing() or npm_packages.install(options.npm):
            return f"the soak test can't run: {reason}"
        networks.enter([*networks.UNSHARE, "--mount-proc"])  # A user namespace could not mount ext4.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    packages.FOLDER = pathlib.Path(options.clients)
    sys.path.append(f"{options.clients}/app/python")
    cluster_rows.load()
    os.makedirs(options.dir)
    journal = Journal(options.dir)
    journal.tell(f"seed {options.seed}, in {options.dir}")
    with Cluster(options.programs, options.dir, journal) as cluster:
        cluster.start(options.stalled_disk)
        soak = Soak(cluster, options)
        try:
            with journal.going_on("the run"):
                soak.run()
                soak.check_the_end()
        except KeyboardInterrupt:
            journal.find("ended early", "interrupted")
    if soak.monitor.samples:
        soak.report()
    return 1 if journal.findings else 0


if __name__ == "__main__":
    sys.exit(main(parse_options()))
