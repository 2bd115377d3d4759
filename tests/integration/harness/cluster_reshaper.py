"""Makes the regions of a running cluster split, merge and move while a test does something else.

It uses the commands of an operator, and ignores their failures, because the cluster may have faults.
PD forgets its counts when it is killed, so the changes are counted in the list of regions.
"""

import collections
import json
import os
import subprocess
import threading

from harness import cluster_processes as processes

PD_FLAGS = ["--merge-after", "1s"]
PAUSE_SECONDS = 0.3
KEPT_MAX = 3  # Borders that it keeps at a time.
DRAIN_STEPS, DRAIN_EVERY_STEPS = 6, 20


def slot_border(slot):
    """The key at which a slot of Redis database 0 begins."""
    return f"hex:ff7200{slot:04x}"


def borders_around(redis_keys):
    """Borders that give each of these keys a region of its own."""
    return sorted({slot_border(processes.slot_of(key) + step)
                   for key in redis_keys for step in (0, 1)})


class Reshaper(threading.Thread):
    """A context manager. It splits at `borders`, which are written as `nokv region list` prints
    them, and releases them again. With `drains` it also empties one store after the other, which
    needs a spare store. `counts` has the numbers of splits, merges and moves so far."""

    client_flags = ()  # Credentials for `nokv`.

    def __init__(self, programs, pd_address, borders, rng, drains=False):
        super().__init__(daemon=True)
        self.program, self.pd_address = os.path.join(programs, "nokv"), pd_address
        self.borders, self.rng, self.drains = list(borders), rng, drains
        self.counts = collections.Counter(splits=0, merges=0, moves=0)
        self.voters = None  # By region: the stores of its voters.
        self.kept = set()  # Borders that it has asked for, and not released yet.
        self.draining = None
        self.stopping = threading.Event()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, kind, error, trace):
        self.stopping.set()
        self.join(processes.PATIENCE_SECONDS)

    def run(self):
        steps = 0
        while not self.stopping.wait(PAUSE_SECONDS):
            regions = self.look()
            if regions is None:
                continue
            self.change_a_border({region["start_key"]: region for region in regions})
            steps += 1
            if steps % DRAIN_EVERY_STEPS < DRAIN_EVERY_STEPS - DRAIN_STEPS:
                self.end_drain()
            elif self.drains and self.draining is None:
                self.begin_drain()
        self.end_drain()
        for key in self.kept:
            self.nokv("region", "release", key)

    def nokv(self, *words):
        """The output, or None after a failure."""
        done = subprocess.run(
            [self.program, *map(str, words), "--pd-addr", self.pd_address, "--timeout", "1s", *self.client_flags],
            stdin=subprocess.DEVNULL, capture_output=True, text=True,
            timeout=processes.PATIENCE_SECONDS, check=False)
        return done.stdout if done.returncode == 0 else None

    def look(self):
        """Counts the changes since the last call. Returns the regions, or None if some are missing."""
        regions = json.loads(self.nokv("region", "list", "--json") or "{}").get("regions", [])
        starts, ends = ([region[name] for region in regions] for name in ("start_key", "end_key"))
        if ["-", *ends] != [*starts, "-"] or not regions:
            return None
        voters = {region["id"]: {replica["store_id"] for replica in region["replicas"]
                                 if replica["role"] == "voter"} for region in regions}
        if self.voters is not None:
            self.counts["splits"] += len(voters.keys() - self.voters.keys())
            self.counts["merges"] += len(self.voters.keys() - voters.keys())
            self.counts["moves"] += sum(len(voters[region] - self.voters[region])
                                        for region in voters.keys() & self.voters.keys())
        self.voters = voters
        return regions

    def change_a_border(self, by_start):
        self.kept -= {key for key in by_start if not by_start[key]["is_start_kept"]}
        done = sorted(self.kept & by_start.keys())
        free = [key for key in self.borders if key not in by_start]
        if done and (len(done) >= KEPT_MAX or not free):
            self.nokv("region", "release", self.rng.choice(done))
        elif free:
            key = self.rng.choice(free)
            self.kept.add(key)  # Also after a failure, because only the answer may have been lost.
            self.nokv("region", "split", key, "--no-wait")

    def begin_drain(self):
        self.draining = self.rng.choice(sorted(set().union(*self.voters.values())))
        self.nokv("store", "decommission", self.draining, "--no-wait")

    def end_drain(self):
        if self.draining and self.nokv("store", "decommission", self.draining, "--cancel"):
            self.draining = None
