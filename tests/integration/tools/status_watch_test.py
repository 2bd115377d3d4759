"""`nokv status --watch` in a pipe and on a terminal, while PD ends and comes back.

usage: run status_watch_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import json
import os
import pty
import select
import signal
import subprocess
import sys
import termios
import time
import unittest

from harness import cluster_processes as processes, redis_server

PROGRAMS = None  # Set below from the command line.
CLEAR = b"\x1b[H\x1b[J"


class Watch(unittest.TestCase):
    def setUp(self):
        scratch = self.enterContext(redis_server.scratch())
        self.cluster = self.enterContext(processes.Cluster(PROGRAMS, scratch, stores=1))
        self.unread = b""

    def watch(self, *flags, output=subprocess.PIPE, interval="100ms"):
        process = self.enterContext(subprocess.Popen(
            [os.path.join(PROGRAMS, "nokv"), "status", *self.cluster.pd_flags, "--watch",
             "--interval", interval, "--timeout", "500ms", *flags], stdin=subprocess.DEVNULL,
            stdout=output, stderr=subprocess.PIPE, env={**os.environ, "TERM": "xterm"}))
        self.addCleanup(process.kill)
        return process

    def read_until(self, descriptor, separator, holds):
        """Returns the first part of the output that satisfies `holds`."""
        deadline = time.monotonic() + processes.PATIENCE_SECONDS
        part = b""
        while True:
            while separator not in self.unread:
                left = deadline - time.monotonic()
                self.assertTrue(left > 0 and select.select([descriptor], [], [], left)[0], part)
                data = os.read(descriptor, 65536)
                self.assertTrue(data, f"the output has ended after {part}")
                self.unread += data
            part, self.unread = self.unread.split(separator, 1)
            if holds(part):
                return part

    def ends_cleanly(self, process):
        self.assertEqual(process.wait(processes.PATIENCE_SECONDS), 0)
        self.assertEqual(process.stderr.read(), b"")

    def test_json_goes_on_through_an_outage_of_pd(self):
        process = self.watch("--json")

        def report_in_which(holds):
            return json.loads(self.read_until(process.stdout.fileno(), b"\n",
                                              lambda line: holds(json.loads(line))))
        report_in_which(lambda report: not report["pd"]["is_up"])
        self.cluster.start()
        well = report_in_which(lambda report: report["is_well"] and report["gateways"] and
                               report["answers"]["spare_stores"]["number"] == 0)
        self.assertEqual(well["gateways"][0]["address"], f"127.0.0.1:{self.cluster.port}")
        self.assertEqual(well["answers"]["last_backup"]["value"], "Never")

        self.cluster.pd.kill()
        down = report_in_which(lambda report: not report["pd"]["is_up"])
        self.assertEqual(down["answers"]["health"]["level"], "outage")
        self.assertIn("start PD", down["answers"]["findings"][0]["next_step"])
        self.cluster.pd.start()
        report_in_which(lambda report: report["is_well"])
        process.send_signal(signal.SIGINT)
        self.assertEqual((self.unread + process.stdout.read()).rsplit(b"\n", 1)[-1], b"")
        self.ends_cleanly(process)

    def test_a_pipe_gets_plain_text_and_its_end_is_noticed_during_the_pause(self):
        process = self.watch(interval="1h")
        start = self.read_until(process.stdout.fileno(), b"PROBLEM: ", bool)
        self.assertRegex(start, rb"^20.* UTC, every 1h\noutage\n")
        process.stdout.close()
        self.ends_cleanly(process)

    def test_a_terminal_is_redrawn_without_scrolling(self):
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        termios.tcsetwinsize(terminal, (7, 80))
        process = self.watch(output=terminal)
        for _ in range(2):
            lines = self.read_until(screen, CLEAR, bool).splitlines()
            self.assertEqual(lines[1], b"outage")
            self.assertEqual(lines[5:], [b"(more in a larger window)"])
        process.send_signal(signal.SIGINT)
        self.ends_cleanly(process)

    def test_a_wrong_interval_is_refused(self):
        for flags in (["--interval", "1s"], ["--watch", "--interval", "0"]):
            result = subprocess.run(
                [os.path.join(PROGRAMS, "nokv"), "status", *self.cluster.pd_flags, *flags],
                capture_output=True, text=True, timeout=processes.PATIENCE_SECONDS, check=False)
            self.assertEqual(result.returncode, 2)
            self.assertIn("--interval", result.stderr)


def main():
    global PROGRAMS  # pylint: disable=global-statement
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    if reason := processes.missing(PROGRAMS):
        redis_server.skip(reason)
    unittest.main(verbosity=2)


if __name__ == "__main__":
    main()
