"""The command line of nokv-ycsb: what it refuses and when, and which files it leaves then.

usage: run ycsb_test PATH_OF_NOKV_YCSB [unittest arguments]
"""

import glob
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

YCSB = None  # Set below from the command line.
TIMEOUT_SECONDS = 120

OK, FAILURE, USAGE = 0, 1, 2
# The smallest possible run, with the engine that does nothing.
QUICK = ["--engines", "null", "--workloads", "load", "--records", "10", "--operations", "10",
         "--warmup", "0", "--runs", "1", "--threads", "1"]


def memory_groups():
    """The control groups that runs with a memory limit have left."""
    return glob.glob("/sys/fs/cgroup/nokv-ycsb-*") + glob.glob("/sys/fs/cgroup/memory/nokv-ycsb-*")


def control_groups_can_be_made():
    root = "/sys/fs/cgroup/memory" if os.path.isdir("/sys/fs/cgroup/memory") else "/sys/fs/cgroup"
    return os.access(root, os.W_OK)


class CommandLine(unittest.TestCase):
    def setUp(self):
        self.root = tempfile.mkdtemp(prefix="nokv-ycsb-")
        self.addCleanup(shutil.rmtree, self.root)
        self.data = os.path.join(self.root, "data")

    def ycsb(self, *arguments, code=OK):
        """Runs the program in the scratch folder and checks its exit code."""
        result = subprocess.run([YCSB, *arguments], cwd=self.root, capture_output=True, text=True,
                                timeout=TIMEOUT_SECONDS, check=False)
        self.assertEqual(result.returncode, code, f"{arguments}: {result}")
        return result

    def test_help_and_version(self):
        self.assertRegex(self.ycsb("--version").stdout, r"^nokv-ycsb \d+\.\d+\.\d+\n$")
        text = self.ycsb("--help").stdout
        for flag in ["--engines", "--dir", "--json", "--memory-limit", "--version"]:
            self.assertIn(flag, text)

    def test_what_is_not_understood_is_refused(self):
        for flags, word in [(["--fast"], "--fast"), (["--engines", "paper"], "paper"),
                            (["--records", "0"], "--records"), (["--durability", "L3"], "L3")]:
            self.assertIn(word, self.ycsb(*QUICK, *flags, code=USAGE).stderr)

    def test_a_workload_that_runs_out_of_time_leaves_no_record_missing(self):
        # Without the limit, U would take a day. E is cut too, and C reads all that E inserts.
        file = os.path.join(self.root, "cut.json")
        self.ycsb("--engines", "nokv", "--workloads", "U,E,C", "--records", "100", "--runs", "1",
                  "--update-rate", "10", "--updates", "1000000", "--scans", "2000000",
                  "--operations", "100000", "--warmup", "0", "--value-size", "8", "--threads", "4",
                  "--seconds", "1", "--dir", self.data, "--json", file)
        with open(file, encoding="utf-8") as results:
            _, updates, scans, reads = json.load(results)
        self.assertLessEqual(updates["operations"], 11)
        self.assertEqual(reads["records"], scans["records"])

    def test_an_empty_name_is_refused_and_nothing_is_run(self):
        for flag in ["--dir", "--json"]:
            result = self.ycsb(*QUICK, flag, "", code=USAGE)
            self.assertIn(flag, result.stderr)
            self.assertIn("give a path", result.stderr)
            self.assertEqual(result.stdout, "")
        self.assertEqual(os.listdir(self.root), [])

    def test_a_file_that_can_not_be_written_is_refused_before_the_load(self):
        for file in [os.path.join(self.root, "none", "l1.json"), self.root]:
            result = self.ycsb(*QUICK, "--dir", self.data, "--json", file, code=FAILURE)
            self.assertIn(file, result.stderr)
            self.assertIn("--json", result.stderr)
            self.assertEqual(result.stdout, "")
            self.assertFalse(os.path.exists(self.data))

    def test_a_directory_that_can_not_be_made_is_named(self):
        file = os.path.join(self.root, "file")
        with open(file, "w", encoding="utf-8"):
            pass
        self.assertIn(file, self.ycsb(*QUICK, "--dir", file, code=FAILURE).stderr)

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_the_memory_of_an_engine_is_limited(self):
        if not control_groups_can_be_made():
            self.skipTest("control groups are read-only here")
        before = memory_groups()  # Those of killed runs, which nobody removes.
        result = self.ycsb(*QUICK, "--dir", self.data, "--memory-limit", "64m")
        self.assertIn("at most 64 MiB", result.stdout)
        # The operations of the load alone take 64 MB.
        many = ["2000000" if argument == "10" else argument for argument in QUICK]
        result = self.ycsb(*many, "--dir", self.data, "--memory-limit", "32m", code=FAILURE)
        self.assertIn("--memory-limit", result.stderr)
        self.assertEqual(memory_groups(), before)

    @unittest.skipUnless(os.geteuid() == 0, "needs root to become another user")
    def test_a_memory_limit_without_root_is_refused(self):
        os.chmod(self.root, 0o777)
        result = subprocess.run([YCSB, *QUICK, "--dir", self.data, "--memory-limit", "64m"],
                                cwd=self.root, capture_output=True, text=True, user=65534,
                                timeout=TIMEOUT_SECONDS, check=False)
        self.assertEqual(result.returncode, FAILURE, result)
        self.assertIn("--memory-limit needs root", result.stderr)
        self.assertFalse(os.path.exists(self.data))

    def test_arrays_run_the_workloads_that_read(self):
        file = os.path.join(self.root, "arrays.json")
        # Most scans are longer than the array.
        self.ycsb("--engines", "array,array-sorted", "--workloads", "C,M,E", "--records", "10",
                  "--operations", "500", "--scans", "500", "--runs", "1", "--json", file)
        with open(file, encoding="utf-8") as written:
            reads = [m["operations"] for m in json.load(written) if m["workload"] != "load"]
        self.assertEqual(reads, [500] * 6)

    def test_an_array_that_is_larger_than_the_memory_is_refused(self):
        result = self.ycsb("--engines", "array", "--value-size", "16m", code=FAILURE)
        self.assertIn("half of the memory", result.stderr)

    def test_measurements_replace_those_of_an_earlier_run(self):
        file = os.path.join(self.root, "l1.json")
        with open(file, "w", encoding="utf-8") as earlier:
            earlier.write("x" * 100_000)
        self.ycsb(*QUICK, "--dir", self.data, "--json", file)
        with open(file, encoding="utf-8") as written:
            measured = json.load(written)
        self.assertEqual([(m["engine"], m["workload"]) for m in measured], [("null", "load")])
        self.assertEqual(os.listdir(self.data), [])


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    YCSB = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
