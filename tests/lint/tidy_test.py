#!/usr/bin/env python3
"""Runs tidy.py, with the project's checks, on small repositories."""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

HERE = pathlib.Path(__file__).resolve().parent

HEADER = """#pragma once
struct [[nodiscard]] Status {};
Status Save();
struct __attribute__((capability("mutex"))) Mutex {
  void AssertHeld() __attribute__((assert_capability()));
};
struct Counter {
  Mutex mutex;
  int count __attribute__((guarded_by(mutex)));
};
"""
OLD = """#include "status.h"

int First() { return 1; }
int Second() { return 2; }
int Third() { return 3; }
void Old() { Save(); }
"""
DROPS_A_STATUS = '#include "status.h"\nvoid New() { Save(); }\n'


class TidyTest(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        shutil.copy(HERE.parents[1] / ".clang-tidy", self.root)
        self.write(".gitignore", "build\n")
        self.write("status.h", HEADER)
        self.write("engine/old.cc", OLD)
        self.git("init")
        self.old = self.commit()

    def write(self, name, text):
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def git(self, *arguments):
        return subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@localhost", *arguments],
                              cwd=self.root, check=True, capture_output=True, text=True).stdout.strip()

    def commit(self):
        self.git("add", "--all")
        self.git("commit", "--message", "Change")
        return self.git("rev-parse", "HEAD")

    def run_tidy(self, *arguments):
        self.write("build/tidy/compile_commands.json", json.dumps([
            {"directory": str(self.root), "file": str(path),
             "command": f"c++ -std=c++20 -I{self.root} -o CMakeFiles/engine.dir/a.o -c '{path}'"}
            for path in self.root.glob("engine/**/*.cc")]))
        return subprocess.run(
            [sys.executable, "-B", HERE / "tidy.py", "--root", self.root, "--old", self.old, "--json",
             *arguments],
            env={**os.environ, "CCACHE_DIR": str(self.root / "build/cache")},
            capture_output=True, text=True, check=False)

    def findings(self, *arguments):
        done = self.run_tidy(*arguments)
        places = [f"{found['path']}:{found['line']}" for found in json.loads(done.stdout)["findings"]]
        self.assertEqual(done.returncode, 1 if places else 0, done.stderr)
        return places

    def test_a_dropped_status_in_a_new_file_fails_before_and_after_its_commit(self):
        self.write("engine/new one_test.cc", DROPS_A_STATUS)
        self.assertEqual(self.findings(), ["engine/new one_test.cc:2"])
        self.commit()
        self.assertEqual(self.findings(), ["engine/new one_test.cc:2"])

    def test_a_missing_lock_in_a_changed_line_fails_and_an_old_finding_does_not(self):
        self.write("engine/old.cc", OLD.replace("int Second() { return 2; }",
                                                "\n\nint Second(Counter& c) { return c.count; }"))
        self.assertEqual(self.findings(), ["engine/old.cc:6"])

    def test_a_deleted_lock_fails_although_no_line_is_new(self):
        self.write("engine/user.cc", '#include "status.h"\nvoid Add(Counter& c) {\n'
                                     "  c.mutex.AssertHeld();\n  ++c.count;\n}\n")
        self.old = self.commit()
        self.write("engine/user.cc", '#include "status.h"\nvoid Add(Counter& c) {\n  ++c.count;\n}\n')
        self.assertEqual(self.findings(), ["engine/user.cc:3"])

    def test_a_tree_behind_a_symbolic_link_is_checked(self):
        link = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())) / "link"
        link.symlink_to(self.root)
        self.root = link
        self.write("engine/new.h", "#pragma once\n" + DROPS_A_STATUS)
        self.write("engine/new.cc", '#include "engine/new.h"\nvoid Other() { Save(); }\n')
        self.assertEqual(sorted(self.findings()), ["engine/new.cc:2", "engine/new.h:3"])

    def test_a_moved_file_is_still_old(self):
        (self.root / "engine/part").mkdir()
        self.git("mv", "engine/old.cc", "engine/part/old.cc")
        self.git("mv", "status.h", "engine/status.h")
        moved = OLD.replace("status.h", "engine/status.h")
        self.write("engine/part/old.cc", moved)
        self.commit()
        self.write("engine/part/old.cc", moved.replace("Save(); }", "Save(); }  // A comment."))
        self.assertEqual(json.loads(self.run_tidy().stdout)["files"], 0)
        self.write("engine/part/old.cc", moved + "void New() { Save(); }\n")
        self.assertEqual(self.findings(), ["engine/part/old.cc:7"])
        self.write("engine/part/old.cc", moved + "".join(f"int Added{i}();\n" for i in range(50)))
        self.assertEqual(self.findings(), [])  # Although it no longer resembles the old file.

    def test_new_files_that_no_target_uses_are_checked(self):
        self.write("examples/unlisted.cc", DROPS_A_STATUS)
        self.write("engine/unused.h", "#pragma once\n" + DROPS_A_STATUS.replace("void", "inline void"))
        self.assertEqual(self.findings(), ["engine/unused.h:3", "examples/unlisted.cc:2"])

    def test_a_changed_header_is_checked_through_a_file_that_includes_it(self):
        self.write("engine/part.h", '#pragma once\n#include "status.h"\n')
        self.write("engine/user.cc", '#include "engine/part.h"\n')
        self.old = self.commit()
        self.write("engine/part.h", '#pragma once\n#include "status.h"\ninline void New() { Save(); }\n')
        self.assertEqual(self.findings(), ["engine/part.h:3"])

    def test_a_file_that_clang_cannot_read_fails_although_the_error_is_in_an_old_line(self):
        self.write("engine/old.cc", OLD.replace('#include "status.h"', "int Zero();"))
        self.assertEqual(self.findings(), ["engine/old.cc:6"])

    def test_since_leaves_out_files_that_did_not_change_after_the_commit(self):
        self.write("engine/earlier.cc", DROPS_A_STATUS)
        since = self.commit()
        self.write("engine/later.cc", DROPS_A_STATUS)
        self.assertEqual(self.findings("--since", since), ["engine/later.cc:2"])

    def test_files_of_one_target_keep_their_own_findings(self):
        self.write("engine/a.cc", DROPS_A_STATUS.rstrip())
        self.write("engine/b.cc", "int Fine() { return 1; }\n")
        self.write("engine/c.cc", "\n" + DROPS_A_STATUS.replace("New", "Newer"))
        self.assertEqual(self.findings(), ["engine/a.cc:2", "engine/c.cc:3"])
        self.write("engine/a.cc", "int Mended() { return 1; }\n")
        self.assertEqual(self.findings(), ["engine/c.cc:3"])

    def test_a_file_that_needs_the_include_of_another_fails(self):
        self.write("engine/a.cc", '#include "status.h"\n')
        self.write("engine/b.cc", "Status Other() { return {}; }\n")
        self.assertEqual(self.findings(), ["engine/b.cc:1"])

    def test_files_with_the_same_names_inside_are_checked_alone(self):
        self.write("engine/a.cc", DROPS_A_STATUS)
        self.write("engine/b.cc", DROPS_A_STATUS)
        self.assertEqual(self.findings(), ["engine/a.cc:2", "engine/b.cc:2"])

    def test_without_the_history_nothing_counts_as_passed(self):
        shutil.rmtree(self.root / ".git")
        done = self.run_tidy()
        self.assertEqual(done.returncode, 77)
        self.assertIn("no file was checked", done.stderr)


if __name__ == "__main__":
    if not shutil.which("clang-tidy") or not shutil.which("git"):
        print("skipped: needs clang-tidy and git (deploy/install_deps.sh installs them)")
        sys.exit(77)
    unittest.main(verbosity=2)
