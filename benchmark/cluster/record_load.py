"""Writes the records of nokv-cluster-bench before a measurement, and prepares its command line."""

from __future__ import annotations

import os
import subprocess

from variants import Variant

FILL_BATCH_BYTES = 100_000  # etcd limits the size of a request.
FILL_BATCH_RECORDS = 100


def bench_of(variant: Variant) -> str:
    """Each variant is measured with its own program, because the client library is part of it."""
    return os.path.join(variant.programs, "nokv-cluster-bench")


def clients_flag(clients: list[int]) -> list[str]:
    """The most clients come first. They fill the client's cache of regions, which a single client
    would still be doing when its warm-up ends."""
    return ["--clients", ",".join(map(str, sorted(clients, reverse=True)))]


class Filler:
    """Fills all clusters of a run in the same way: in batches if one of the programs can do that."""

    def __init__(self, variants: list[Variant], *, records: int, value_bytes: int) -> None:
        self.data_flags = ["--records", str(records), "--value-bytes", str(value_bytes)]
        batch = max(1, min(FILL_BATCH_RECORDS, FILL_BATCH_BYTES // max(value_bytes, 1)))
        self.command = [bench_of(variants[-1])]
        # A secured variant comes last, because older programs lack the flags for credentials.
        for program in map(bench_of, sorted(variants, key=lambda variant: variant.is_secured)):
            if b"--fill-batch" in subprocess.run([program, "--help"], capture_output=True, check=True).stdout:
                self.command = [program, "--fill-batch", str(batch)]

    def fill(self, target_flags: list[str]) -> list[str]:
        """Returns the flags for a measurement on these records."""
        flags = [*target_flags, *self.data_flags]
        subprocess.run([*self.command, *flags, "--operations", "get", "--clients", "1", "--warmup", "0",
                        "--seconds", "0.01"], stdout=subprocess.DEVNULL, check=True)
        return [*flags, "--filled"]
