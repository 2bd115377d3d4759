"""Runs deploy/install_deps.sh while other processes have apt's locks, as on a new machine that updates
itself. apt is the real one, with its state in a scratch folder: nothing is installed there, and no
source has packages, so the script ends with apt's message about that.

usage: run install_deps_test PATH_OF_THE_SCRIPT [unittest arguments]
"""

import fcntl
import os
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest

SCRIPT = None  # Set below from the command line.
TIMEOUT_SECONDS = 60

CONFIG = """
Dir::State "{0}/state";
Dir::State::status "{0}/dpkg/status";
Dir::Cache "{0}/cache";
Dir::Etc::sourcelist "/dev/null";
Dir::Etc::sourceparts "/dev/null";
"""


class InstallDepsTest(unittest.TestCase):
    def setUp(self):
        self.root = tempfile.mkdtemp(prefix="nokv-apt-")
        self.addCleanup(shutil.rmtree, self.root)
        for folder in ["state/lists/partial", "cache/archives/partial", "dpkg"]:
            os.makedirs(os.path.join(self.root, folder))
        with open(self.path("dpkg/status"), "w", encoding="utf-8"):
            pass
        with open(self.path("apt.conf"), "w", encoding="utf-8") as file:
            file.write(CONFIG.format(self.root))

    def path(self, name):
        return os.path.join(self.root, name)

    def lock(self, name):
        file = open(self.path(name), "w", encoding="utf-8")  # Closing it unlocks.
        self.addCleanup(file.close)
        fcntl.lockf(file, fcntl.LOCK_EX)
        return file

    def test_waits_for_other_apt_processes(self):
        lists, dpkg = self.lock("state/lists/lock"), self.lock("dpkg/lock-frontend")
        script = subprocess.Popen(
            [SCRIPT, "run"], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            env={**os.environ, "APT_CONFIG": self.path("apt.conf"),
                 "DPKG_ADMINDIR": self.path("dpkg")})
        self.addCleanup(script.stdout.close)
        timer = threading.Timer(TIMEOUT_SECONDS, script.kill)
        timer.start()
        self.addCleanup(timer.cancel)

        output = ""
        for line in script.stdout:
            output += line
            if "waiting for another apt process" in line:  # `apt update` would fail at once.
                lists.close()
            if "Waiting for cache lock" in line:  # `apt install` waits, and prints this.
                dpkg.close()
        script.wait()
        self.assertTrue(lists.closed and dpkg.closed, output)
        self.assertNotIn("apt-get update failed", output)
        self.assertIn("Unable to locate package ccache", output)
        self.assertEqual(script.returncode, 100, output)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    SCRIPT = os.path.abspath(sys.argv.pop(1))
    if os.geteuid() != 0 or shutil.which("apt-get") is None:
        print("skipped: installing needs root and apt")
        sys.exit(77)
    unittest.main(verbosity=2)
