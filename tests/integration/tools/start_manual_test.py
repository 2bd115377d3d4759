"""Runs the commands of docs/start.md in a scratch folder, with a copy of deploy/ and free ports.

A block `sh` starts a server, after Ctrl-C for the one before. The commands that install and build
only record their arguments, which must be those of quickstart.sh. tests/fresh_machine.sh runs that.

usage: start_manual_test.py FOLDER_OF_PROGRAMS [unittest arguments]
"""

import re
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from harness import cluster_case, cluster_processes as processes, redis_server
from harness.daemons import free_port, wait_until

SOURCES = Path(__file__).resolve().parents[3]
PORTS = {6380: 1, 2379: 3, 20170: 3, 9100: 13}  # The first port of each range, and its length.


class StartPage(unittest.TestCase):
    def setUp(self):
        if shutil.which("redis-cli") is None:
            self.skipTest("there is no redis-cli")
        self.top = Path(self.enterContext(redis_server.scratch()))
        self.ports = {}
        for first, count in PORTS.items():
            free = free_port(count)
            self.ports.update({str(first + i): str(free + i) for i in range(count)})
        shutil.copytree(SOURCES / "deploy", self.top / "deploy")
        for name in "deploy/run_local_cluster.sh", "deploy/raft_config.example.json":
            (self.top / name).write_text(self.with_free_ports(name))
        (self.top / "build/cluster").mkdir(parents=True)
        (self.top / "build/cluster/bin").symlink_to(cluster_case.PROGRAMS)
        for name in "deploy/install_deps.sh", "cmake":
            (self.top / name).write_text('#!/bin/sh\necho "${0##*/} $*" >>builds\n')
            (self.top / name).chmod(0o755)
        # With --no-raw, redis-cli prints as in a terminal.
        self.prelude = 'PATH=$PWD:$PATH\nredis-cli() { command redis-cli --no-raw "$@"; }\n'
        self.server = None

    def with_free_ports(self, name):
        return re.sub(r"\d+", lambda number: self.ports.get(number[0], number[0]),
                      (SOURCES / name).read_text())

    def stop_server(self):
        if self.server:
            self.server.send_signal(signal.SIGINT)
            self.assertEqual(self.server.wait(processes.PATIENCE_SECONDS), 0)

    def start_server(self, command):
        self.stop_server()
        log = self.top / "log"
        with log.open("w") as output:
            # A test in the background inherits an ignored SIGINT, which bash can't trap.
            self.server = subprocess.Popen(
                ["bash", "-c", f"{self.prelude}exec env --default-signal=INT {command}"],
                cwd=self.top, stdout=output, stderr=output)
        self.addCleanup(self.server.kill)
        self.addCleanup(self.stop_server)
        wait_until(lambda: f"it is ready: {log.read_text()}",
                   lambda: re.search(r" ready(:| on)", log.read_text()))

    def run_command(self, command, shown):
        result = subprocess.run(["bash", "-c", self.prelude + command], cwd=self.top, text=True,
                                capture_output=True, timeout=processes.PATIENCE_SECONDS, check=False)
        self.assertEqual(result.returncode, 0, f"{command}: {result.stderr}")
        pattern = ".*".join(map(re.escape, shown.split("...")))
        self.assertRegex(result.stdout, rf"\A{pattern}\Z", command)
        if command.startswith("export "):
            self.prelude += command + "\n"

    def test_the_commands_print_what_the_page_shows(self):
        page = self.with_free_ports("docs/start.md")
        for kind, block in re.findall(r"(?ms)^```(\w*)\n(.*?)^```", page):
            self.assertIn(kind, ("sh", "console"))
            if kind == "sh":
                self.start_server(block)
            for example in re.split(r"(?m)^\$ ", block)[1:]:
                self.run_command(*example.split("\n", 1))
        builds = (self.top / "builds").read_text().splitlines()
        self.assertEqual(builds[:3], builds[3:])


if __name__ == "__main__":
    cluster_case.main(__doc__)
