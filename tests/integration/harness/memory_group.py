"""Limits the memory of a process with a control group, its page cache included. Needs root, and
cgroups of version 1 or 2.
"""

import contextlib
import os
import time

ROOT = "/sys/fs/cgroup"
END_SECONDS = 10  # The kernel may take a moment until an ended process has left its group.


def missing():
    """Why this machine can't limit memory, or None if it can."""
    if os.geteuid() != 0:
        return "control groups need root"
    try:
        with MemoryGroup("test", 1 << 30):
            return None
    except OSError as error:
        return f"there are no control groups for memory: {error}"


class MemoryGroup:
    """A context manager. All processes of the group must end before it does."""

    CONTROLLER, LIMIT_OF_VERSION_1, LIMIT_OF_VERSION_2 = "memory", "memory.limit_in_bytes", "memory.max"

    def __init__(self, name, limit_bytes):
        is_version_1 = os.path.isdir(os.path.join(ROOT, self.CONTROLLER))
        self.folder = os.path.join(ROOT, self.CONTROLLER if is_version_1 else "",
                                   f"nokv-{os.getpid()}-{name}")
        self.limit = self.LIMIT_OF_VERSION_1 if is_version_1 else self.LIMIT_OF_VERSION_2
        self.limit_bytes = limit_bytes

    def __enter__(self):
        os.mkdir(self.folder)
        try:
            with open(os.path.join(self.folder, self.limit), "w", encoding="utf-8") as file:
                file.write(str(self.limit_bytes))
        except OSError:
            os.rmdir(self.folder)
            raise
        return self

    def __exit__(self, *_):
        deadline = time.monotonic() + END_SECONDS
        while time.monotonic() < deadline:
            with contextlib.suppress(OSError):
                return os.rmdir(self.folder)
            time.sleep(0.05)
        os.rmdir(self.folder)

    def add(self, process):
        with open(os.path.join(self.folder, "cgroup.procs"), "w", encoding="utf-8") as file:
            file.write(str(process.pid))

    def limited(self, command):
        """The command that runs this one in the group, with the same process ID."""
        return ["sh", "-c", 'echo $$ >"$0" && exec "$@"',
                os.path.join(self.folder, "cgroup.procs"), *command]
