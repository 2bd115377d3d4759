"""Transactions over several regions from the command line, on a cluster of real processes.

usage: run cluster_txn_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import concurrent.futures
import json
import os
import subprocess
import sys
import time
import unittest

from harness import cluster_processes as processes, redis_server

PROGRAMS = None  # Set below from the command line.
TIMEOUT_SECONDS = 60
USAGE = 2


class Txn(unittest.TestCase):
    """Three regions: keys before "h", from "h" to "p", and from "p" on."""

    @classmethod
    def setUpClass(cls):
        scratch = redis_server.scratch()
        folder = scratch.__enter__()
        cls.addClassCleanup(scratch.__exit__, None, None, None)
        cls.cluster = processes.Cluster(PROGRAMS, folder, borders=("h", "p"))
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)
        cls.cluster.start()

    def nokv(self, *arguments, lines=None, code=0):
        command = [os.path.join(PROGRAMS, "nokv"), arguments[0], "--pd-addr",
                   self.cluster.topology["pd"]["addr"], *arguments[1:]]
        result = subprocess.run(command, input=lines, capture_output=True, text=True,
                                timeout=TIMEOUT_SECONDS, check=False)
        self.assertEqual(result.returncode, code, result.stdout + result.stderr)
        return result.stdout if code == 0 else result.stdout + result.stderr

    def txn(self, lines, *arguments, code=0):
        return json.loads(self.nokv("txn", "--json", *arguments, lines=lines, code=code))

    def test_there_is_no_write_skew_by_default(self):
        def leave(pair, own, other):
            lines = f"get {other}{pair}\n{delay}put {own}{pair} gone\n"
            command = [os.path.join(PROGRAMS, "nokv"), "txn", "--json", "--pd-addr", self.cluster.topology["pd"]["addr"]]
            result = json.loads(subprocess.run(command, input=lines, capture_output=True, text=True,
                                               timeout=TIMEOUT_SECONDS, check=False).stdout)
            return result["committed"] and result["reads"][f"{other}{pair}"] is None

        delay = "get unrelated\n" * 500
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            for pair in range(3):
                self.assertFalse(all(list(pool.map(leave, (pair, pair), "az", "za"))))
        self.assertTrue(self.txn("get a0\nput z9 1\n", "--snapshot-isolation")["committed"])
        self.nokv("txn", "--serializable", "--snapshot-isolation", lines="", code=USAGE)

    def test_keys_of_three_regions_are_written_together(self):
        written = self.txn("put alice 70\nput kate 20\nput zoe 10\nget alice\n")
        self.assertTrue(written["committed"])
        self.assertGreater(written["commit_ts"], written["start_ts"])
        self.assertEqual(written["reads"], {"alice": "70"})  # Its own write.
        read = self.txn("get alice\nget kate\nget zoe\nget nobody\n")
        self.assertEqual(read["reads"], {"alice": "70", "kate": "20", "nobody": None, "zoe": "10"})
        for key in ("alice", "kate", "zoe"):
            history = json.loads(self.nokv("mvcc", "--json", key))
            self.assertEqual(history["versions"][0]["commit_ts"], written["commit_ts"])
            self.assertIsNone(history["lock"])

    def test_lines_are_taken_as_people_write_them(self):
        self.nokv("txn", lines="# Names\r\n\r\n  PUT\tanna Anna  Smith \r\nput zed x\r\ndel zed")
        self.assertEqual(self.txn("get anna\nget zed")["reads"],
                         {"anna": "Anna  Smith ", "zed": None})
        self.assertEqual(self.txn("SET anna 1\nget anna")["reads"], {"anna": "1"})

    def test_a_store_that_is_taken_for_pd_gives_a_reason(self):
        store = self.cluster.topology["stores"][0]["addr"]
        result = subprocess.run([os.path.join(PROGRAMS, "nokv"), "kv", "get", "k", "--pd-addr", store],
                                capture_output=True, text=True, timeout=TIMEOUT_SECONDS)
        self.assertIn("check its address", result.stderr)

    def test_files_are_taken_as_editors_save_them(self):
        command = [os.path.join(PROGRAMS, "nokv"), "txn", "--pd-addr", self.cluster.topology["pd"]["addr"]]
        for encoding, end in (("utf-8-sig", "\r\n"), ("utf-16", "\r\n"), ("utf-8", "\r")):
            text = f"# saved{end}put saved {encoding} \u00e4{end}put saved2 x{end}"
            subprocess.run(command, input=text.encode(encoding), check=True, timeout=TIMEOUT_SECONDS)
            self.assertEqual(self.txn("get saved\n")["reads"], {"saved": f"{encoding} \u00e4"})

    def test_a_client_that_reaches_only_pd_commits_over_three_regions(self):
        forward = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "harness", "port_forward.py")
        pd_port = self.cluster.topology["pd"]["addr"].split(":")[1]
        result = subprocess.run(
            [sys.executable, forward, pd_port, "2379", os.path.join(PROGRAMS, "nokv"), "txn"],
            input="put a-far 1\nput i-far 2\nput z-far 3\n", capture_output=True, text=True,
            timeout=TIMEOUT_SECONDS, check=False)
        if result.returncode == 77:
            self.skipTest("a network of its own needs root")
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertEqual(self.txn("get a-far\nget z-far\n")["reads"], {"a-far": "1", "z-far": "3"})

    def test_a_bad_line_writes_nothing_and_is_named(self):
        for line, words in (("pot b 1", "use get, put or del"), ("get", "no key"),
                            ("get a b", "one key"), ("put \\xff 1", "belong to the system")):
            said = self.nokv("txn", lines=f"put before 1\n{line}\n", code=USAGE)
            self.assertIn("line 2", said)
            self.assertIn(words, said)
        self.assertEqual(self.txn("get before\n")["reads"], {"before": None})

    def test_input_that_can_not_be_read_writes_nothing(self):
        command = [os.path.join(PROGRAMS, "nokv"), "txn", "--pd-addr",
                   self.cluster.topology["pd"]["addr"]]
        folder = os.open(PROGRAMS, os.O_RDONLY)
        self.addCleanup(os.close, folder)
        result = subprocess.run(command, stdin=folder, capture_output=True, text=True,
                                timeout=TIMEOUT_SECONDS, check=False)
        self.assertEqual(result.returncode, 1)
        self.assertIn("read standard input: Is a directory; nothing was written", result.stderr)

    def test_the_time_of_typing_does_not_count(self):
        command = [os.path.join(PROGRAMS, "nokv"), "txn", "--timeout", "4s", "--pd-addr",
                   self.cluster.topology["pd"]["addr"]]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as typed:
            typed.stdin.write("put slow 1\n")
            typed.stdin.flush()
            time.sleep(4.5)
            said, _ = typed.communicate("get slow\n", timeout=TIMEOUT_SECONDS)
        self.assertEqual(typed.returncode, 0, said)
        self.assertTrue(said.startswith("slow  1\ncommitted at "), said)

    def test_values_that_are_no_text_are_told_apart_from_text(self):
        self.nokv("txn", "--hex", lines="put 62 ff00fe\nput 74 5c786666\n")
        read = self.txn("get b\nget t\nget nobody\n")
        self.assertEqual(read["reads"], {"b": "/wD+", "nobody": None, "t": "\\xff"})
        self.assertEqual(read["reads_encoding"], {"b": "base64", "nobody": None, "t": "utf8"})

    def test_versions_are_shown_for_people(self):
        self.nokv("txn", lines="put history one\n")
        self.nokv("txn", lines="del history\n")
        shown = self.nokv("mvcc", "history")
        self.assertLess(shown.index("delete"), shown.index("one"))
        self.assertIn("not locked", shown)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    REASON = processes.missing(PROGRAMS)
    if REASON:
        redis_server.skip(REASON)
    unittest.main(verbosity=2)
