"""Base classes for tests with a cluster of real processes, and their main function."""

import hashlib
import os
import subprocess
import sys
import time
import unittest

from harness import cluster_processes as processes, redis_server
from harness.daemons import POLL_SECONDS, free_port, wait_until

PROGRAMS = None  # Set by main() from the command line.
FAILURE, USAGE = 1, 2


class BaseCase(unittest.TestCase):
    """A test that waits for processes. It may set `cluster`, whose logs then explain a failure."""

    patience_seconds = processes.PATIENCE_SECONDS
    poll_seconds = POLL_SECONDS
    enter = unittest.TestCase.enterContext

    def state(self):
        """Text that helps to understand a failure."""
        return ""

    def watched(self):
        """The daemons that must not end by themselves while the test waits."""
        return []

    def wait_for(self, what, holds):
        """Waits until `holds` returns true. Returns how many seconds it took."""
        def description():
            logs = self.cluster.ends_of_logs() if hasattr(self, "cluster") and not self.watched() else ""
            return f"{what() if callable(what) else what}\n{self.state()}\n{logs}"

        start = time.monotonic()
        wait_until(description, holds, seconds=self.patience_seconds, poll_seconds=self.poll_seconds,
                   watched=self.watched())
        return time.monotonic() - start


class Case(BaseCase):
    """Each test has a cluster of its own, which it starts."""

    def setUp(self):
        self.scratch = self.enter(redis_server.scratch())
        self.cluster = self.enter(processes.Cluster(PROGRAMS, os.path.join(self.scratch, "own")))

    def run_program(self, *command):
        return subprocess.run([os.path.join(PROGRAMS, command[0]), *command[1:]],
                              stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              timeout=processes.PATIENCE_SECONDS, check=False)

    def refused(self, command, *words, codes=(FAILURE,), unwanted=None):
        """Checks that the command fails soon, with all `words` in its error but not `unwanted`."""
        result = self.run_program(*command)
        self.assertIn(result.returncode, codes, result.stderr)
        for word in words:
            self.assertIn(word, result.stderr)
        if unwanted is not None:
            self.assertNotIn(unwanted, result.stderr)

    def pd(self, directory, port=None):
        address = f"127.0.0.1:{port or free_port()}"
        return ["nokv", "pd", "--config", self.cluster.config, "--workdir", directory,
                "--addr", address]

    def serve_elsewhere(self, store, directory):
        """The command that starts a store on an address of its own."""
        return [*self.cluster.serve(store, directory),
                "--addr", f"127.0.0.1:{free_port()}"]

    def directory(self, store):
        return os.path.join(self.cluster.folder, f"store-{store}")

    def pd_directory(self):
        return self.cluster.topology["pd"]["work_dir"]

    def stop(self):
        for daemon in reversed(self.cluster.daemons()):
            if daemon.runs():
                self.assertEqual(daemon.stop(), 0, daemon.end_of_log())

    def stop_and_start_again(self):
        """Restarts the cluster, and checks that it has kept its data."""
        self.stop()
        self.cluster.start()
        self.check_written()

    def write(self):
        self.assertEqual(self.cluster.ask("SET", "kept", "yes"), b"+OK\r\n")

    def check_written(self):
        self.assertEqual(self.cluster.ask("GET", "kept"), b"$3\r\nyes\r\n")


def checksums(path):
    """The checksum of one file, or of all in a folder but locks, which name their last owner."""
    if os.path.isfile(path):
        return {path: checksum(path)}
    return {name: checksum(name) for folder, _, files in os.walk(path)
            for name in (os.path.join(folder, file) for file in files if file != "LOCK")}


def checksum(path):
    with open(path, "rb") as file:
        return hashlib.sha256(file.read()).hexdigest()


def main(module):
    """The test's own main calls this. The first argument is the folder of the programs."""
    global PROGRAMS  # pylint: disable=global-statement
    if len(sys.argv) < 2:
        sys.exit(module)
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    reason = processes.missing(PROGRAMS)
    if reason:
        redis_server.skip(reason)
    unittest.main(verbosity=2)
