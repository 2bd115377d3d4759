#!/usr/bin/env python3
"""Checks skips.py with the logs of real runs of ctest and unittest."""

import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

PROGRAM = """
import unittest
class Sample(unittest.TestCase):
    def test_something(self):
        {body}
unittest.main(verbosity={verbosity})
"""


def judge(body, *flags, verbosity=2):
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "sample.py").write_text(PROGRAM.format(body=body, verbosity=verbosity))
        Path(folder, "CTestTestfile.cmake").write_text(f'add_test(sample "{sys.executable}" sample.py)')
        subprocess.run(["ctest"], cwd=folder, capture_output=True, check=True)
        return subprocess.run([Path(__file__).with_name("skips.py"), *flags, "Testing/Temporary/LastTest.log"],
                              cwd=folder, capture_output=True, text=True, check=False)


class Skips(unittest.TestCase):
    def test_a_run_without_skips_passes(self):
        done = judge("pass", "--strict")
        self.assertEqual((done.returncode, done.stdout), (0, "==> skips: 0\n"))

    def test_a_skip_is_named_and_fails_only_a_strict_run(self):
        skip = "self.skipTest('no redis-server')"
        for body in (skip, f"with self.subTest(mode=1): {skip}", f"print('noise', flush=True); {skip}",
                     f"print('(seed 7) ', end='', flush=True); {skip}"):
            for flags, code in (([], 0), (["--strict"], 1)):
                done = judge(body, *flags)
                self.assertEqual(done.returncode, code)
                self.assertIn("skips: 1\n", done.stdout)
                self.assertIn("sample test_something: no redis-server", done.stdout)

    def test_an_allowed_skip_is_named_too(self):
        done = judge("self.skipTest('only at length')", "--strict")
        self.assertEqual(done.returncode, 0)
        self.assertIn("only at length", done.stdout)

    def test_a_skip_without_a_printed_reason_fails(self):
        self.assertEqual(judge("self.skipTest('only at length')", "--strict", verbosity=1).returncode, 1)

    def test_a_skip_of_a_whole_program_fails(self):
        done = judge("print('\\nskipped: there is no npm')", "--strict")
        self.assertEqual(done.returncode, 1)
        self.assertIn("sample: there is no npm", done.stdout)


if __name__ == "__main__":
    unittest.main(verbosity=2)
