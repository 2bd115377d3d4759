"""The variants of NoKV that one run of a benchmark compares: programs, flags and numbers of regions."""

from __future__ import annotations

import argparse
import dataclasses
import os
import shlex
import statistics

REGIONS_MAX = 999  # A topology file has at most 1,000, and a gateway needs one more.


@dataclasses.dataclass(frozen=True)
class Variant:
    name: str
    programs: str  # The folder.
    regions: int
    store_flags: tuple[str, ...]
    is_secured: bool = False  # With TLS, checking, and a user who has only some prefixes.

    def label(self) -> str:
        return f"{self.name}, {self.regions} region{'s' if self.regions > 1 else ''}"


def numbers(text: str) -> list[int]:
    """Parses an option such as 3,300."""
    found = [int(word) for word in text.split(",")]
    if min(found) < 1:
        raise ValueError(text)
    return list(dict.fromkeys(found))


def add_variant_options(parser: argparse.ArgumentParser, regions: str) -> None:
    parser.add_argument("--bin", required=True, action="append", metavar="[NAME=]FOLDER",
                        help="folder of NoKV's programs; repeat it with names to compare several")
    parser.add_argument("--store-flags", action="append", default=[], metavar="NAME=FLAGS",
                        help="more flags of `nokv serve` for the --bin of this name")
    parser.add_argument("--regions", type=numbers, default=regions, metavar="N[,N...]",
                        help=f"numbers of regions, each for a cluster of its own (default: {regions})")
    parser.add_argument("--dir", required=True, help="the data is below it, and is deleted after use")
    parser.add_argument("--json", metavar="FILE", help="gets every measurement")


def add_secured_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--secured", action="append", default=[], metavar="NAME",
                        help="run the --bin of this name with TLS, and as a user with a password "
                             "and permissions for some prefixes")


def variants_of(parser: argparse.ArgumentParser, options: argparse.Namespace) -> list[Variant]:
    """Each --bin with each number of regions. A --bin without a name is called nokv."""
    folders: dict[str, str] = {}
    for text in options.bin:
        name, _, folder = text.partition("=")
        if not folder or os.path.isdir(text):
            name, folder = "nokv", text
        if name in folders:
            parser.error(f"two --bin have the name {name}; use NAME=FOLDER")
        if not os.access(os.path.join(folder, "nokv"), os.X_OK):
            parser.error(f"--bin: {folder} has no program nokv")
        folders[name] = folder
    flags: dict[str, tuple[str, ...]] = dict.fromkeys(folders, ())
    for text in options.store_flags:
        name, _, words = text.partition("=")
        if name not in folders:
            parser.error(f"--store-flags: no --bin has the name {name}")
        flags[name] += tuple(shlex.split(words))
    secured = getattr(options, "secured", [])
    for name in secured:
        if name not in folders:
            parser.error(f"--secured: no --bin has the name {name}")
    if max(options.regions) > REGIONS_MAX:
        parser.error(f"--regions: at most {REGIONS_MAX}")
    return [Variant(name, folder, regions, flags[name], name in secured)
            for regions in options.regions for name, folder in folders.items()]


def spread(values: list[float], form: str) -> str:
    """The median, and for several values also their range."""
    median = format(statistics.median(values), form)
    return f"{median} ({min(values):{form}}..{max(values):{form}})" if len(values) > 1 else median
