"""Asks git which lines of C++ are newer than a commit. A file that only moved is as old as before."""

from __future__ import annotations

import ast
import pathlib
import re
import subprocess

# The programs in tests/consumer compile only with headers that their test installs or writes.
PATTERNS = ("*.cc", "*.h", ":!tests/consumer")
DIFF = ("diff", "--unified=0", "--inter-hunk-context=0", "--find-renames", "-l0", "--ignore-cr-at-eol",
        "--diff-filter=d", "--no-color", "--no-ext-diff", "--text", "--src-prefix=a/", "--dst-prefix=b/")
HUNK = re.compile(r"\n@@ -\S+ \+(\d+).*")
# A move changes the includes and comments that name the file. They are not code to check.
NO_CODE = re.compile(r'^\s*(#\s*include\b.*|//.*)?$|\s+// (?!NOLINT)[^"]*$')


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


def moves_since(root: pathlib.Path, commit: str) -> dict[str, str]:
    """Maps moved files to their paths in `commit`. One diff misses those that have also changed much."""
    log = git(root, "log", "--reverse", "--format=", "--name-status", "--find-renames", "-l0", "--diff-filter=R",
              "--relative", f"{commit}..HEAD", "--", *PATTERNS)
    moves: dict[str, str] = {}
    for old, new in re.findall(r"^R\d+\t(.*)\t(.*)", log, re.MULTILINE):
        moves[new] = moves.pop(old, old)
    existed = set(git(root, "ls-tree", "-r", "--name-only", commit).split("\n"))
    return {new: old for new, old in moves.items() if old in existed}


def changes_since(root: pathlib.Path, commit: str) -> dict[str, set[int]]:
    """Returns the files whose code differs from `commit`, each with the numbers of its new lines.

    Changes that are not committed count. A file that only lost lines has an empty set.
    """
    changes: dict[str, set[int]] = {}
    old_paths = moves_since(root, commit)
    for diff in git(root, *DIFF, "--relative", commit, "--", *PATTERNS).split("\ndiff --git "):
        if not (header := re.search(r"^--- (.*)\n(\+\+\+ .*)", diff, re.MULTILINE)):
            continue
        path = path_in_diff(header[2])
        if header[1] == "/dev/null" and path in old_paths:
            diff = git(root, *DIFF, f"{commit}:./{old_paths[path]}", "--", path)
        parts = HUNK.split(diff)
        for start, hunk in zip(parts[1::2], parts[2::2]):
            removed, added = ([NO_CODE.sub("", line[1:]) for line in hunk.split("\n") if line.startswith(sign)]
                              for sign in "-+")
            if list(filter(None, removed)) != list(filter(None, added)):
                changes.setdefault(path, set()).update(n for n, code in enumerate(added, int(start)) if code)
    untracked = git(root, "ls-files", "-z", "--others", "--exclude-standard", "--", *PATTERNS)
    for path in filter(None, untracked.split("\0")):
        changes[path] = set(range(1, (root / path).read_bytes().count(b"\n") + 2))
    return changes
