#!/usr/bin/env python3
"""Counts and names the tests that were skipped, from their output.

ctest reports a program as passed even if it has skipped some of its cases. With --strict, the exit
code is 1 if allowed_skips.txt doesn't allow one of the skips.
"""

import argparse
import dataclasses
import json
import re
import sys
from pathlib import Path

ALLOWED = Path(__file__).with_name("allowed_skips.txt")
PROGRAM = re.compile(r"^\d+/\d+ Test: (\S+)$", re.MULTILINE)  # In ctest's LastTest.log.
CASE = re.compile(r"\s*(\w+) \(\w+\.[\w.]+\)")
CASE_SKIP = re.compile(r"""(?:^|\.\.\. (?:\(.*?\) )?)skipped (['"])(.*)\1$""")
OTHER_SKIP = re.compile(r"(?:\s*skipped|.*: SKIPPED)[:,] (.*)")  # From scripts and from support/skip.h.
CASE_COUNT = re.compile(r"^(?:OK|FAILED) \(.*skipped=(\d+)", re.MULTILINE)


@dataclasses.dataclass(frozen=True, order=True)
class Skip:
    test: str
    reason: str


def skips_of_program(program: str, output: str) -> list[Skip]:
    skips = []
    case = ""
    unnamed = sum(int(count) for count in CASE_COUNT.findall(output))
    for line in output.splitlines():
        if found := CASE.match(line):
            case = found[1]
        if found := CASE_SKIP.search(line):
            skips.append(Skip(f"{program} {case}", found[2]))
            unnamed -= 1
        elif found := OTHER_SKIP.match(line):
            skips.append(Skip(program, found[1]))
    return skips + [Skip(program, "no reason is printed; run unittest with verbosity=2")] * unnamed


def skips_of_log(log: Path) -> list[Skip]:
    parts = [log.stem, *PROGRAM.split(log.read_text(errors="replace"))]
    return [skip for name, output in zip(parts[::2], parts[1::2]) for skip in skips_of_program(name, output)]


def is_allowed(skip: Skip) -> bool:
    patterns = [line for line in ALLOWED.read_text().splitlines() if line and not line.startswith("#")]
    return any(re.fullmatch(pattern, skip.reason) for pattern in patterns)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("logs", nargs="+", type=Path, help="logs of ctest, or the output of a test")
    parser.add_argument("--strict", action="store_true", help="fail on a skip that is not allowed")
    parser.add_argument("--json", action="store_true", help="print the skips as JSON")
    options = parser.parse_args()
    skips = sorted(skip for log in options.logs for skip in skips_of_log(log))
    refused = [skip for skip in skips if options.strict and not is_allowed(skip)]
    if options.json:
        print(json.dumps([dataclasses.asdict(skip) | {"allowed": is_allowed(skip)} for skip in skips]))
    else:
        print(f"==> skips: {len(skips)}")
        for skip in skips:
            print(f"    {'NOT ALLOWED: ' if skip in refused else ''}{skip.test}: {skip.reason}")
    if refused:
        print(f"==> skips: FAILED. Install what is missing, or give a reason in {ALLOWED}", file=sys.stderr)
    return 1 if refused else 0


if __name__ == "__main__":
    sys.exit(main())
