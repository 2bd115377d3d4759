"""Counts what a set of processes asks of the kernel, without slowing them down much.

perf counts the tracepoints, which usually needs root. Wake-ups and processor time come from /proc.
"""

from __future__ import annotations

import functools
import glob
import re
import shutil
import subprocess
import sys
import time

from processes import cpu_seconds

# The first one needs Linux 6.3. Unlike those of system calls, it also sees sends through io_uring.
TRACEPOINTS = {
    "sock:sock_send_length": "messages",
    "raw_syscalls:sys_enter": "system_calls",
    "syscalls:sys_enter_fdatasync": "syncs",
    "syscalls:sys_enter_fsync": "syncs",
}


@functools.cache
def usable_tracepoints() -> list[str]:
    usable = []
    for name, figure in TRACEPOINTS.items():
        if shutil.which("perf") and subprocess.run(["perf", "stat", "-e", name, "true"],
                                                   capture_output=True, check=False).returncode == 0:
            usable.append(name)
        else:
            print(f"perf can't count {name}, so the table has no {figure}", file=sys.stderr)
    return usable


def sleeps_by_thread(process_ids: list[int]) -> dict[str, int]:
    """The voluntary context switches. Each one ends with a wake-up."""
    sleeps = {}
    for process_id in process_ids:
        for path in glob.glob(f"/proc/{process_id}/task/*/status"):
            try:
                with open(path) as file:
                    sleeps[path] = int(re.findall(r"^voluntary_ctxt_switches:\s*(\d+)", file.read(), re.M)[0])
            except OSError:
                continue  # The thread has ended.
    return sleeps


class Counts:
    """Counts from now on. Call stop() after `seconds`, while all processes are still running."""

    def __init__(self, process_ids: list[int], seconds: float) -> None:
        self.process_ids = process_ids
        self.seconds = seconds
        self.rates: dict[str, float] = {}
        self.perf = subprocess.Popen(
            ["perf", "stat", "-x", ";", "-e", ",".join(usable_tracepoints()),
             "-p", ",".join(map(str, process_ids)), "--", "sleep", f"{seconds:.3f}"],
            stderr=subprocess.PIPE, text=True) if usable_tracepoints() else None
        self.begin = time.monotonic()
        self.cpu_begin = cpu_seconds(process_ids)
        self.sleeps_begin = sleeps_by_thread(process_ids)

    def stop(self) -> None:
        seconds = time.monotonic() - self.begin
        self.rates["cpu_us"] = (cpu_seconds(self.process_ids) - self.cpu_begin) * 1e6 / seconds
        self.rates["wake_ups"] = sum(count - self.sleeps_begin.get(thread, 0) for thread, count
                                     in sleeps_by_thread(self.process_ids).items()) / seconds

    def per_second(self) -> dict[str, float]:
        """Waits for perf, which needs a while to remove its tracepoints. Call it once, after stop()."""
        output = self.perf.communicate()[1] if self.perf else ""
        if self.perf and self.perf.returncode != 0:
            print(f"perf has failed: {output.strip()}", file=sys.stderr)
        for count, name in re.findall(r"^(\d+);[^;]*;([^;]+);", output, re.M):
            figure = TRACEPOINTS[name]
            self.rates[figure] = self.rates.get(figure, 0) + int(count) / self.seconds
        return self.rates
