"""Asks git which lines of C++ are newer than a commit. A file that only moved is as old as before."""

from __future__ import annotations

import ast
import pathlib
import re
import subprocess

# The programs in tests/consumer/names compile only with a header that their test writes.
PATTERNS = ("*.cc", "*.h", ":!tests/consumer/names")
HUNK = re.compile(r"@@ -\S+ \+(\d+)")
# A move changes the includes and comments that name the file. They are not code to check.
NO_CODE = re.compile(r"\s*(#\s*include\b.*|//.*)?")


class NoHistory(Exception):
    """The age of the code is unknown, for example in an unpacked archive or a shallow clone."""


def git(root: pathlib.Path, *arguments: str) -> str:
    """Returns what git prints. The options make that independent of the user's configuration."""
    command = ["git", "-c", f"safe.directory={root}", "-c", "core.quotePath=false", *arguments]
    try:
        done = subprocess.run(command, cwd=root, capture_output=True, check=False)
    except OSError as error:
        raise NoHistory(f"can't run git: {error}") from error
    if done.returncode != 0:
        raise NoHistory(f"git {arguments[0]} failed: {done.stderr.decode(errors='replace').strip()}")
    return done.stdout.decode(errors="replace")


def path_in_diff(header: str) -> str:
    """Returns the path of a line such as `+++ b/path`. git quotes some paths, and ends others with a tab."""
    name = header.removeprefix("+++ ").removesuffix("\t")
    if name.startswith('"'):
        name = ast.literal_eval(name)
    return name.removeprefix("b/")


def changes_since(root: pathlib.Path, commit: str) -> dict[str, set[int]]:
    """Returns the files whose code differs from `commit`, each with the numbers of its new lines.

    Changes that are not committed count. A file that only lost lines has an empty set.
    """
    diff = git(root, "diff", "--unified=0", "--inter-hunk-context=0", "--find-renames", "-l0", "--ignore-cr-at-eol",
               "--diff-filter=d", "--no-color", "--no-ext-diff", "--text", "--relative",
               "--src-prefix=a/", "--dst-prefix=b/", commit, "--", *PATTERNS)
    changes: dict[str, set[int]] = {}
    path = ""
    number = 0  # In the new file; 0 before the first hunk of a file.
    for line in diff.split("\n"):
        if line.startswith("diff --git "):
            number = 0
        elif hunk := HUNK.match(line):
            number = max(int(hunk[1]), 1)
        elif number == 0:
            if line.startswith("+++ "):
                path = path_in_diff(line)
        elif line.startswith(("+", "-")):
            if not NO_CODE.fullmatch(line[1:]):
                changes.setdefault(path, set()).update([number] if line[0] == "+" else [])
            number += line[0] == "+"
    untracked = git(root, "ls-files", "-z", "--others", "--exclude-standard", "--", *PATTERNS)
    for path in filter(None, untracked.split("\0")):
        changes[path] = set(range(1, (root / path).read_bytes().count(b"\n") + 2))
    return changes
