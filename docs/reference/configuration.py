#!/usr/bin/env python3
"""Writes configuration.md, beside this file, from the --help of the programs.

usage: docs/reference/configuration.py FOLDER_OF_PROGRAMS
"""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

PAGE = Path(__file__).with_suffix(".md")
PROGRAMS = ["nokv", "nokv-redis", "nokv-config"]
INTRODUCTION = """# Configuration

<!-- Generated. To update it, run: docs/reference/configuration.py build/release/bin -->

This page lists every flag of the daemons [`nokv pd`](#nokv-pd), [`nokv serve`](#nokv-serve) and
[`nokv-redis`](#nokv-redis), and of the tools [`nokv`](#nokv) and [`nokv-config`](#nokv-config). Each command also has
`--help`. A flag overrides its environment variable. See also the [examples](cli.md), the
[topology file](../../ops/topology/README.md) and the [benchmark programs](../../benchmark/README.md)."""

# CLI11 starts a description in column 30, on the next line if the name is too long.
ENTRY = re.compile(r"^  (\S.{27,}\n {30}|\S.{27})(.*)", re.MULTILINE)


def prose(text: str) -> str:
    """Escapes Markdown's special characters, except in code."""
    return re.sub(r"(`.*?`)|[\\*<$]", lambda found: found[1] or "\\" + found[0], text)


def table(rows: list[list[str]]) -> str:
    lines = ["| " + " | ".join(cell.replace("|", r"\|") for cell in row) + " |" for row in rows]
    return "\n".join([lines[0], "|---" * len(rows[0]) + "|", *lines[1:]])


def flag_row(entry: str, description: str) -> list[str]:
    """`entry` looks like "--db N:INT in [0 - 15]=0 Needs: --redis"."""
    entry, *rules = re.split(r" (?=REQUIRED|\(Env:|Needs:|Excludes:)", entry)
    # The equals sign of ID=HOST:PORT belongs to the type.
    entry, *default = re.split(r"=(?![A-Z]{2})", entry, maxsplit=1)
    entry, *values = re.split(r":(?:\w+ in |(?=\{))", entry, maxsplit=1)
    notes = [prose(description), *(f"Values: `{allowed}`" for allowed in values)]
    for rule in rules:
        kind, _, names = rule.strip("()").replace("Env:", "Variable:").partition(":")
        # CLI11 orders these names by their addresses in memory.
        notes.append(f"{kind}: `{'`, `'.join(sorted(names.split()))}`" if names else "Required")
    notes += [f"Default: `{value}`" for value in default]
    return [f"`{entry.strip().replace(',-', ', -')}`", ". ".join(notes)]


def sections(folder: Path, command: list[str], shared: dict[str, str]) -> Iterator[str]:
    """Yields the paragraphs of a command and its subcommands.

    `shared` collects the groups of flags that are printed only once, by their titles.
    """
    # The help shows the values of some variables as defaults.
    env = {name: value for name, value in os.environ.items() if not name.startswith("NOKV_")}
    text = subprocess.check_output([folder / command[0], *command[1:], "--help"], env=env, text=True)
    yield f"{'#' * (len(command) + 1)} {' '.join(command)}"
    yield prose(text.partition("\n")[0].rstrip(".")) + "."
    header = ["argument", "meaning"]
    flags, groups, children = [], [], []
    for title, body in re.findall(r"^(?!Example)(\w.*):\n((?:  .*\n)+)", text, re.MULTILINE):
        entries = [(name.strip(), description) for name, description in ENTRY.findall(body)]
        if title != "Positionals" and not body.startswith("  -"):
            children.append((title, [name.split(", ") for name, _ in entries]))
            continue
        rows = [flag_row(*entry) for entry in entries if entry[0] != "-h,--help"]
        group = table([header, *rows])
        if title not in ("Positionals", "Options") and shared.setdefault(title, group) == group:
            groups.append(f"Further flags: [{title}](#{title.lower().replace(' ', '-')}).")
        else:
            flags += rows
    if flags:
        yield table([header, *flags])
    yield from groups
    for title, commands in children:
        yield f"{title}: " + ", ".join(
            f"[`{'` or `'.join(names)}`](#{'-'.join([*command, names[0]])})" for names in commands)
    for _, commands in children:
        for names in commands:
            yield from sections(folder, [*command, names[0]], shared)


def page(folder: Path) -> str:
    shared: dict[str, str] = {}
    parts = [part for program in PROGRAMS for part in sections(folder, [program], shared)]
    parts += [f"## {title}\n\n{group}" for title, group in shared.items()]
    return "\n\n".join([INTRODUCTION, *parts]) + "\n"


if __name__ == "__main__":
    if len(sys.argv) != 2 or not Path(sys.argv[1], "nokv").is_file():
        sys.exit(__doc__)
    PAGE.write_text(page(Path(sys.argv[1]).resolve()), encoding="utf-8")
