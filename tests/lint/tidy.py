#!/usr/bin/env python3
"""Runs clang-tidy on new C++ code, and fails if it finds something in a new file or a changed line.

Code is new if it differs from the commit given with --old. Findings in older lines are only counted. In
a changed file, a missing lock fails in any line, because the change may have deleted the lock. An error
that keeps clang from reading a file always fails.

A file is checked again only if something changed that can affect the result: the file, a header that it
includes, its compiler flags, .clang-tidy, or the packages with clang-tidy and the system's headers. The
results are kept beside the compiler cache.

The exit code is 0 without new findings, 1 with some, and 77 if git can't tell which code is new.
"""

from __future__ import annotations

import argparse
import concurrent.futures
import contextlib
import dataclasses
import functools
import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time

import new_code
import tidy_together

OLD_COMMIT = "a9b168c9"  # The code of this commit is older than the check, and gets no lint pass.
KEPT_SECONDS = 30 * 24 * 3600  # An unused result is deleted after this time.
INCLUDE = re.compile(rb'^\s*#\s*include\s*["<]([^">]+)[">]', re.MULTILINE)
PLACE = re.compile(r"^/.*?(?=:\d+:\d+: )", re.MULTILINE)
DIAGNOSTIC = re.compile(r"^(?:(\S.*?):(\d+):\d+: )?(?:fatal error|error|warning): ", re.MULTILINE)


def output_of(*command: str) -> str:
    """What the command prints, or nothing if it fails or does not exist."""
    try:
        return subprocess.run(command, capture_output=True, text=True, check=False).stdout
    except OSError:
        return ""


class Sources:
    """The source files of a build, and what they include."""

    def __init__(self, root: pathlib.Path, build: pathlib.Path) -> None:
        self.root = root
        self.build = build
        entries: dict[pathlib.Path, dict[str, str]] = {}
        for entry in json.loads((build / "compile_commands.json").read_text(encoding="utf-8")):
            path = pathlib.Path(entry["file"]).resolve()
            if path.is_file() and not path.is_relative_to(build):  # Generated code has its own style.
                entries.setdefault(path, entry)
        self.commands = {path: entry["command"] for path, entry in entries.items()}
        # Several targets may compile a file. clang-tidy would check it once for each of them.
        self.database = build / "clang-tidy"
        self.database.mkdir(exist_ok=True)
        (self.database / "compile_commands.json").write_text(json.dumps(list(entries.values())),
                                                             encoding="utf-8")

    @functools.cache
    def read(self, path: pathlib.Path) -> tuple[str, list[pathlib.Path]]:
        """A hash of the file, and the files of the project that it includes."""
        content = path.read_bytes()
        included = []
        for name in INCLUDE.findall(content):
            for folder in (self.root, path.parent, self.build / "generated"):
                if (folder / name.decode()).is_file():
                    included.append(folder / name.decode())
                    break
        return hashlib.sha256(content).hexdigest(), included

    @functools.cache
    def with_includes(self, source: pathlib.Path) -> list[pathlib.Path]:
        """The file and everything of the project that it includes, directly or not."""
        found = {source}
        pending = [source]
        while pending:
            for path in self.read(pending.pop())[1]:
                if path not in found:
                    found.add(path)
                    pending.append(path)
        return sorted(found)

    def that_check(self, changed: pathlib.Path, chosen: set[pathlib.Path]) -> pathlib.Path:
        """The file to run clang-tidy on if `changed` has changed.

        For a header it is the source file of its name. Otherwise it is a file that includes the header:
        one that is checked anyway, or the one that includes least else. A file that the build does not use
        is checked itself, and clang-tidy takes the flags of a file near it.
        """
        if changed.suffix == ".cc":
            return changed
        users = [source for source in self.commands if changed in self.with_includes(source)]
        own = changed.with_suffix(".cc")
        return min(users, default=changed,
                   key=lambda user: (user != own, user not in chosen, len(self.with_includes(user))))


class Results:
    """Runs clang-tidy, and keeps what it printed in a file that is named by a hash of all inputs."""

    def __init__(self, sources: Sources) -> None:
        self.sources = sources
        compiler_cache = output_of("ccache", "--get-config", "cache_dir").strip()
        self.folder = pathlib.Path(compiler_cache or pathlib.Path.home() / ".cache") / "clang-tidy"
        try:
            self.folder.mkdir(parents=True, exist_ok=True)
            (self.folder / "writable").touch()
        except OSError:
            self.folder = sources.build / "clang-tidy-results"
            self.folder.mkdir(exist_ok=True)
        self.common = (output_of("clang-tidy", "--version") + output_of("dpkg-query", "-W", "*-dev")
                       + (sources.root / ".clang-tidy").read_text(encoding="utf-8"))

    def place(self, source: pathlib.Path) -> pathlib.Path:
        """Where the result of this file is, with everything as it is now."""
        parts = [self.common, self.sources.commands.get(source, "")]
        for path in self.sources.with_includes(source):
            parts += [str(path), self.sources.read(path)[0]]
        inputs = "\0".join(parts).replace(str(self.sources.root), "")  # Clones share their results.
        return self.folder / f"{hashlib.sha256(inputs.encode()).hexdigest()}.txt"

    def of(self, source: pathlib.Path) -> str:
        """What clang-tidy prints about the file, with paths from the root of the project."""
        place = self.place(source)
        with contextlib.suppress(FileNotFoundError):
            os.utime(place)  # Keeps the result for longer.
            return place.read_text(encoding="utf-8")
        done = subprocess.run(["clang-tidy", "--quiet", "-p", str(self.sources.database), str(source)],
                              capture_output=True, text=True, errors="replace", check=False)
        text = self.text_of(done, source)
        if not any(finding.stops_the_check for finding in findings_in(text)):
            self.keep(source, text)
        return text

    def of_group(self, group: list[pathlib.Path]) -> list[str]:
        """The same for files of one target. Only files that don't pass together are checked alone."""
        missing = [source for source in group if not self.place(source).exists()]
        if len(missing) > 1:
            command = self.sources.commands[missing[0]]
            done = tidy_together.check(missing, command, self.sources.root / ".clang-tidy")
            findings = findings_in(self.text_of(done, missing[0]))
            if not any(finding.stops_the_check for finding in findings):
                places = {self.sources.root / finding.path for finding in findings}
                for source in missing:
                    is_clean = places.isdisjoint(path.resolve() for path in self.sources.with_includes(source))
                    if is_clean and tidy_together.compiles_alone(source, command):
                        self.keep(source, "")
        return [self.of(source) for source in group]

    def text_of(self, done: subprocess.CompletedProcess[str], source: pathlib.Path) -> str:
        """The output of a run, with paths from the root of the project."""
        text = PLACE.sub(lambda path: os.path.relpath(os.path.realpath(path[0]), self.sources.root), done.stdout)
        if done.returncode not in (0, 1) or (done.returncode == 1 and not DIAGNOSTIC.search(text)):
            return f"error: clang-tidy ended with code {done.returncode} on {source}\n{done.stderr}"
        return text

    def keep(self, source: pathlib.Path, text: str) -> None:
        """Saves the result of a file."""
        unfinished = self.place(source).with_suffix(f".{os.getpid()}")
        unfinished.write_text(text, encoding="utf-8")
        unfinished.rename(self.place(source))

    def delete_old(self) -> None:
        """Deletes results that no run has used for a while."""
        for place in self.folder.iterdir():
            with contextlib.suppress(FileNotFoundError):  # Another run may delete them too.
                if time.time() - place.stat().st_mtime > KEPT_SECONDS:
                    place.unlink()


@dataclasses.dataclass(frozen=True)
class Finding:
    """One error or warning, with its notes and quoted lines."""

    path: str  # Empty if the finding has no place.
    line: int
    text: str

    @property
    def stops_the_check(self) -> bool:
        """Whether clang could not read the file. Then it does not report the other findings."""
        return not self.path or "[clang-diagnostic-error]" in self.text

    def is_new(self, new_lines: dict[str, set[int]]) -> bool:
        """Whether the finding fails the run. `new_lines` has the files with changed code."""
        if self.stops_the_check:
            return True
        return self.path in new_lines and (self.line in new_lines[self.path] or "-thread-safety-" in self.text)


def findings_in(text: str) -> list[Finding]:
    """Splits the output of clang-tidy."""
    starts = list(DIAGNOSTIC.finditer(text))
    ends = [start.start() for start in starts[1:]] + [len(text)]
    return [Finding(start[1] or "", int(start[2] or 0),
                    text[start.start():end].rstrip())
            for start, end in zip(starts, ends)]


def parse_options() -> argparse.Namespace:
    """Reads the command line."""
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--root", type=pathlib.Path, default=pathlib.Path(__file__).resolve().parents[2],
                        help="the source tree (default: the one with this script)")
    parser.add_argument("--build", type=pathlib.Path,
                        help="folder with compile_commands.json (default: build/tidy in the source tree)")
    parser.add_argument("--old", metavar="COMMIT", default=OLD_COMMIT,
                        help="code of this commit is old (default: %(default)s)")
    parser.add_argument("--since", metavar="COMMIT", help="check only files that changed after this commit")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(), help="files at a time")
    parser.add_argument("--show-old", action="store_true", help="print the findings in old code too")
    parser.add_argument("--json", action="store_true", help="print the result as JSON")
    parser.add_argument("files", type=pathlib.Path, nargs="*", help="check only these files")
    options = parser.parse_args()
    options.root = options.root.resolve()
    options.build = (options.build or options.root / "build/tidy").resolve()
    if not shutil.which("clang-tidy"):
        parser.error("there is no clang-tidy; deploy/install_deps.sh installs it")
    if not (options.build / "compile_commands.json").is_file():
        parser.error(f"{options.build} has no compile_commands.json; `tests/run.sh tidy` creates it")
    if options.jobs < 1:
        parser.error("--jobs must be at least 1")
    for path in options.files:
        if not path.is_file() or path.suffix not in (".cc", ".h"):
            parser.error(f"{path} is not a .cc or .h file")
    return options


def main() -> int:
    """Returns the exit code."""
    options = parse_options()
    try:
        new_lines = new_code.changes_since(options.root, options.old)
        names = new_code.changes_since(options.root, options.since) if options.since else new_lines
    except new_code.NoHistory as error:
        print(f"tidy.py: no file was checked: {error}\nCheck the names of the commits. A shallow clone needs "
              "`git fetch --unshallow`.", file=sys.stderr)
        return 77
    changed = [path.resolve() for path in options.files] or [options.root / name for name in names]

    sources = Sources(options.root, options.build)
    files: set[pathlib.Path] = set()
    for path in sorted(changed, key=lambda path: (path.suffix, path)):  # Source files before headers.
        files.add(sources.that_check(path, files))
    results = Results(sources)
    results.delete_old()
    findings: list[Finding] = []
    count = 0
    with concurrent.futures.ThreadPoolExecutor(options.jobs) as threads:
        for texts in threads.map(results.of_group, tidy_together.groups_of(sorted(files), sources.commands)):
            count += len(texts)
            print(f"[{count}/{len(files)}] checked", file=sys.stderr, flush=True)
            for text in texts:
                findings += [finding for finding in findings_in(text) if finding not in findings]

    new = [finding for finding in findings if finding.is_new(new_lines)]
    if options.json:
        print(json.dumps({"files": len(files), "old_findings": len(findings) - len(new),
                          "findings": [dataclasses.asdict(finding) for finding in new]}))
    else:
        for finding in findings if options.show_old else new:
            print(finding.text)
        print(f"clang-tidy: {len(files)} files, {len(new)} findings in new code, "
              f"{len(findings) - len(new)} in old code")
    return 1 if new else 0


if __name__ == "__main__":
    sys.exit(main())
