"""Runs clang-tidy on several source files of one target as if they were one file.

Most of its time goes into the system's headers, which it then reads only once. Each file must still compile
alone, which takes a quarter of the time of a check.
"""

from __future__ import annotations

import bisect
import collections
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile

FILES_MAX = 16


def flags_of(command: str) -> list[str]:
    """The arguments of a compiler's command, without its source file and its object file."""
    words = shlex.split(command)[1:]
    return [word for before, word in zip(["", *words], words) if not {before, word} & {"-c", "-o"}]


def groups_of(files: list[pathlib.Path], commands: dict[pathlib.Path, str]) -> list[list[pathlib.Path]]:
    """Puts files together that have the same target and flags. Large groups come first."""
    similar = collections.defaultdict(list)
    for path in files:
        command = commands.get(path, "")
        target = re.search(r"CMakeFiles/([^/]+)\.dir/", command)
        similar[(target[1], *flags_of(command)) if target else (str(path),)].append(path)
    groups = [paths[first:first + FILES_MAX]
              for paths in similar.values() for first in range(0, len(paths), FILES_MAX)]
    return sorted(groups, key=len, reverse=True)


def compiles_alone(source: pathlib.Path, command: str) -> bool:
    """Asks the compiler that comes with clang-tidy. False if there is none."""
    compiler = pathlib.Path(shutil.which("clang-tidy") or "").resolve().with_name("clang++")
    return compiler.exists() and subprocess.run(
        [str(compiler), "-fsyntax-only", "-w", *flags_of(command), str(source)],
        capture_output=True, check=False).returncode == 0


def check(files: list[pathlib.Path], command: str, config: pathlib.Path) -> subprocess.CompletedProcess[str]:
    """Runs clang-tidy. The places in its output are those in the single files."""
    # The texts are joined, and not included, because some checks look only at the main file.
    texts = [path.read_bytes() + b"\n" for path in files]
    lines_before = [sum(text.count(b"\n") for text in texts[:index]) for index in range(len(texts))]

    def place(found: re.Match[str]) -> str:
        index = bisect.bisect_left(lines_before, int(found[1])) - 1
        return f"{files[index]}:{int(found[1]) - lines_before[index]}:"

    with tempfile.TemporaryDirectory() as folder:
        joined = pathlib.Path(folder) / "joined.cc"
        joined.write_bytes(b"".join(texts))
        done = subprocess.run(
            ["clang-tidy", "--quiet", f"--config-file={config}", str(joined), "--", *flags_of(command)],
            capture_output=True, text=True, errors="replace", check=False)
    done.stdout = re.sub(rf"^{re.escape(str(joined))}:(\d+):", place, done.stdout, flags=re.MULTILINE)
    return done
