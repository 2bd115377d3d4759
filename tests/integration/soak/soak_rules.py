"""The soak test's plan and judgements, as functions of values."""

import collections
import itertools
import math
import random
import statistics

ROUND_SECONDS = 75  # A usual round.
ROUNDS_PER_OPERATION = 5
GOAL = 0.2  # The last quarter may differ from the second one by this share.
RISE = 0.1
NOISE = {"memory": 8, "descriptors": 8, "disk": 32, "p99": 20, "rate": 0}  # MiB, files, MiB, ms.
BLIND_SECONDS = 30  # Twice the time in which the manual promises a finding.

Round = collections.namedtuple("Round", "lasting operation brief")
Trend = collections.namedtuple("Trend", "name second last misses_goal keeps_rising")


def plan(faults, operations, seconds, seed):
    """Yields rounds for ever. Those that fit into `seconds` have each fault and each operation."""
    rng = random.Random(seed)
    count = max(1, len(operations), seconds // ROUND_SECONDS)
    every = min(ROUNDS_PER_OPERATION, count // max(1, len(operations)))

    def shuffled(names):
        while names:
            yield from rng.sample(names, len(names))

    lasting, brief, operation = shuffled(faults), shuffled(faults), shuffled(operations)
    for number in itertools.count():
        yield Round(next(lasting, None), next(operation, None) if number % every == 0 else None,
                    list(itertools.islice(brief, max(2, math.ceil(len(faults) / count)))))


def medians(points, seconds, parts):
    """The median of the (time, value) points in each part of the run; None for a part without any."""
    values = [[value for at, value in points if at * parts // seconds == part] for part in range(parts)]
    return [statistics.median(each) if each else None for each in values]


def trend(name, points, seconds):
    """Judges the line `KIND/WHOSE`. The first quarter is for warming up. None if it has too few points."""
    kind = name.split("/")[0]
    _, second, third, last = medians(points, seconds, 4)
    if None in (second, third, last):
        return None
    eighths = [value for value in medians(points, seconds, 8)[2:] if value is not None]
    # Each eighth is compared with the one before the last. So a dip hides no leak, and a single step is none.
    step = (last - second) / 10
    rises = all(later > earlier + step for earlier, later in zip(eighths, eighths[2:]))
    return Trend(name, second, last,
                 kind in ("memory", "disk", "rate") and abs(last - second) > max(GOAL * second, NOISE[kind]),
                 kind != "rate" and rises and last - second > max(RISE * second, NOISE[kind]))


def is_falsely_well(now, complained_at, served_at):
    """Whether the status has had no finding for a long time in which a workload was not served."""
    return now - max(complained_at, served_at) > BLIND_SECONDS


class Versions:
    """The versions that reads of one writer's records may return. Version 0 is an absent record."""

    def __init__(self, count):
        self.known = [0] * count
        self.unsettled = collections.defaultdict(list)  # Writes without an answer may apply at any later time.

    def write(self, record, version, send):
        self.unsettled[record].append(version)
        send()
        self.unsettled[record].pop()
        self.known[record] = version

    def accept(self, record, version):
        """Whether a read may return this. Later reads are judged from there in any case."""
        before, self.known[record] = self.known[record], version
        if version != before and version in self.unsettled[record]:
            self.unsettled[record].remove(version)
            return True
        return version == before
