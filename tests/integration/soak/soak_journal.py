"""The progress and the findings of a soak test. All threads may use the journal."""

import collections
import contextlib
import datetime
import os
import re
import subprocess
import time
import traceback

from harness.daemons import Failure

FINDINGS_MAX = 200
REPEATS_SHOWN = 3

Finding = collections.namedtuple("Finding", "at kind text")


class WrongAnswer(Exception):
    pass


def likeness(text):
    """Is equal for messages that begin alike, except for their numbers."""
    return re.sub(r"\d+", "", text.partition("\n")[0])[:80]


class Journal:
    def __init__(self, folder):
        self.path, self.began = os.path.join(folder, "journal.log"), time.monotonic()
        self.findings, self.repeats = [], collections.Counter()
        self.other_cpu = 0  # The share of the machine that other programs have used lately.

    def seconds(self):
        return time.monotonic() - self.began

    def detail(self, text):
        """Writes only to the file, with the time of day for comparison with the daemons' logs."""
        with open(self.path, "a", encoding="utf-8") as file:
            file.write(f"{datetime.datetime.now():%T.%f} {text}\n")

    def tell(self, text):
        self.detail(text)
        print(f"{self.seconds():6.0f} s  {text}", flush=True)

    def find(self, kind, text):
        if len(self.findings) >= FINDINGS_MAX:
            return
        self.repeats[kind, likeness(text)] += 1
        if self.repeats[kind, likeness(text)] <= REPEATS_SHOWN:
            if self.other_cpu > 0.25:
                text = f"[other programs used {self.other_cpu:.0%} of the CPUs] {text}"
            self.findings.append(Finding(self.seconds(), kind, text[:4000]))
            self.tell(f"FINDING, {kind}: {text[:4000]}")

    @contextlib.contextmanager
    def going_on(self, what, failure="stall"):
        """Turns an exception into a finding."""
        try:
            yield
        except WrongAnswer as error:
            self.find("wrong answer", f"{what}: {error}")
        except (Failure, subprocess.TimeoutExpired) as error:
            self.find(failure, f"{what}: {error}")
        except Exception as error:
            self.find("unexpected error", f"{what}: {error!r}\n{traceback.format_exc()}")
