"""Samples the soak test's processes and `nokv status`, and draws the samples."""

import collections
import contextlib
import itertools
import json
import math
import os
import pathlib
import re
import signal
import statistics
import threading
import time

import soak_rules as rules
from soak_cluster import size_bytes

SAMPLE_SECONDS = 2
DISK_BYTES_MAX = 14_500_000_000
COLOURS = [*(f"C{number}" for number in range(10)), "black", "navy", "gold", "lime"]
PANELS = {"rate": "steps a second", "p99": "p99, ms", "memory": "memory, MiB", "descriptors": "descriptors",
          "disk": "disk space, MiB", "cpu": "CPU, %"}


def own_ticks() -> int:
    own = 0
    for path in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            own += sum(map(int, (path / "stat").read_text().rpartition(")")[2].split()[11:15]))
    return own


def cpu_ticks():
    """All ticks of the machine, those of this PID namespace, and those of other programs."""
    user, nice, system, *rest = map(int, pathlib.Path("/proc/stat").read_text().split()[1:9])
    # A process that ends during a count hands its ticks to its parent, so they are missed or counted twice.
    own = statistics.median(own_ticks() for _ in range(3))
    return user + nice + system + sum(rest), own, user + nice + system + rest[-1] - own


class Monitor:
    """A context manager with two threads. A sample has `at`, `is_calm`, and values named `KIND/WHOSE`."""

    def __init__(self, cluster, workloads):
        self.cluster, self.workloads, self.journal = cluster, workloads, cluster.journal
        self.samples, self.steps = [], collections.Counter()
        self.calm_since, self.disk_bytes_max = math.inf, 0
        self.sampled_at = self.complained_at = time.monotonic()
        self.status = 0, []  # The start of the last `nokv status`, and its problems and warnings.
        self.ticks = collections.deque([cpu_ticks()], maxlen=10)
        self.stopping = threading.Event()
        self.threads = [threading.Thread(target=self.repeat, args=[task]) for task in (self.sample, self.read_status)]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def repeat(self, task):
        while not self.stopping.wait(SAMPLE_SECONDS):
            with self.journal.going_on("the monitor"):
                task()

    def read_status(self):
        began = time.monotonic()
        self.cluster.status()
        if self.cluster.findings != self.status[1]:
            self.journal.detail(f"status: {self.cluster.findings or 'all is well'}")
        self.status = began, self.cluster.findings
        if self.cluster.findings:
            self.complained_at = time.monotonic()
        for each in self.workloads:
            if each.fails_over and rules.is_falsely_well(began, self.complained_at, each.all_served_at()):
                self.journal.find("false status", f"all is well, but {each.name} is not served: {each.error}")

    def sample(self):
        before, self.sampled_at = self.sampled_at, time.monotonic()
        sample = {"at": self.journal.seconds(), "is_calm": self.calm_since <= before, **self.resources()}
        for workload in self.workloads:
            latencies = sorted(workload.latencies.popleft() for _ in range(len(workload.latencies)))
            self.steps[workload.name] += len(latencies)
            if workload.is_timed:
                sample[f"rate/{workload.name}"] = len(latencies) / (self.sampled_at - before)
                if latencies:
                    sample[f"p99/{workload.name}"] = 1000 * latencies[len(latencies) * 99 // 100]
        self.samples.append(sample)
        with open(os.path.join(self.cluster.folder, "samples.jsonl"), "a", encoding="utf-8") as file:
            print(json.dumps(sample), file=file)
        self.disk_bytes_max = max(self.disk_bytes_max, size_bytes(self.cluster.folder))
        if self.disk_bytes_max > DISK_BYTES_MAX:
            self.journal.find("drift", f"the run takes more than {DISK_BYTES_MAX / 1e9} GB of disk space")
            self.stopping.set()
            os.kill(os.getpid(), signal.SIGTERM)  # Interrupts the main thread, which writes the report.

    def resources(self):
        values = collections.Counter({"disk/backup": size_bytes(self.cluster.backups) >> 20})
        for node in self.cluster.having("store", "pd"):
            size_mib = size_bytes(self.cluster.workdir(node.name)) >> 20
            values[f"disk/all {node.role}s"] += size_mib
            if node.role == "store":
                values[f"disk/{node.name}"] = size_mib
        for daemon in [*self.cluster.daemons(), self.cluster.follower]:
            if process := daemon.process:
                with contextlib.suppress(OSError):  # A fault may end it meanwhile.
                    for kib in re.findall(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text()):
                        values[f"memory/{daemon.name}"] = int(kib) / 1024
                        values[f"descriptors/{daemon.name}"] = len(os.listdir(f"/proc/{process.pid}/fd"))
        self.ticks.append(cpu_ticks())
        total, own, others = (max(0, last - first) for first, last in zip(self.ticks[0], self.ticks[-1]))
        self.journal.other_cpu = others / total
        return {**values, "cpu/this test": 100 * own / total, "cpu/other programs": 100 * others / total}


def draw(samples, findings, title, path):
    from matplotlib.figure import Figure  # It needs much memory, so it is loaded after the run.
    figure = Figure(figsize=(11, 12), layout="constrained")
    figure.suptitle(f"{title}\nDots: medians between faults. Vertical red lines: findings.")
    minutes = [sample["at"] / 60 for sample in samples]
    names = sorted({name for sample in samples for name in sample})
    calms = [list(group) for is_calm, group in itertools.groupby(samples, lambda sample: sample["is_calm"]) if is_calm]
    colours = {}
    for axes, (kind, label) in zip(figure.subplots(len(PANELS), sharex=True), PANELS.items()):
        for name in (name for name in names if name.startswith(kind + "/")):
            whose, is_speed = name.partition("/")[2], kind in ("rate", "p99")
            colour = colours.setdefault(whose, COLOURS[len(colours) % len(COLOURS)])
            axes.plot(minutes, [sample.get(name, math.nan) for sample in samples], color=colour, linewidth=0.7,
                      alpha=0.2 if is_speed else 1, label=None if is_speed else whose)
            if is_speed:
                medians = [statistics.median([each[name] for each in calm if name in each] or [math.nan]) for calm in calms]
                axes.plot([calm[0]["at"] / 60 for calm in calms], medians, ".", color=colour, zorder=3, label=whose)
        for finding in findings:
            axes.axvline(min(finding.at / 60, minutes[-1]), color="red", linewidth=0.8)
        axes.set(ylabel=label, xlim=(0, minutes[-1]), **({"yscale": "log"} if kind == "p99" else {"ylim": (0, None)}))
        axes.legend(loc="upper left", bbox_to_anchor=(1, 1), fontsize=8, frameon=False, labelspacing=0.2)
    axes.set_xlabel("minutes")
    figure.savefig(path, dpi=90)
