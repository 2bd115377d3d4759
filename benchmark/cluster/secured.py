"""Makes the certificates and users of a secured variant. They last only for one measurement."""

from __future__ import annotations

import os
import secrets
import subprocess
from collections.abc import Sequence

from processes import Group

ADMIN, USER = "admin", "bench"
PASSWORD = secrets.token_hex(16)  # Both users have it.


class Secrets:
    """Daemons get `node_flags`, and nokv-cluster-bench gets `user_flags`."""

    def __init__(self, programs: str, processes: Group) -> None:
        self.program, self.processes = os.path.join(programs, "nokv"), processes
        folder = os.path.join(processes.folder, "certs")
        for kind in ("ca", "node"):
            self.run("certs", kind, "--dir", folder)
        self.ca, self.cert, self.key, self.password_file = (
            os.path.join(folder, name) for name in ("ca.pem", "node.pem", "node-key.pem", "password"))
        with open(self.password_file, "w") as file:
            file.write(PASSWORD)
        self.node_flags = ["--tls-ca", self.ca, "--tls-cert", self.cert, "--tls-key", self.key]
        self.user_flags = ["--tls-ca", self.ca, "--user", USER, "--password-file", self.password_file]

    def run(self, *words: str) -> None:
        subprocess.run([self.program, *words], stdout=subprocess.DEVNULL, check=True)

    def enable_checking(self, flags: Sequence[str], prefixes: Sequence[str]) -> None:
        """Adds both users to the database that `flags` name. USER gets the prefixes."""
        def await_success(*words: str) -> None:
            # A new cluster refuses until all its processes have reported to PD.
            self.processes.wait_until(f"nokv {' '.join(words[:2])} succeeds", lambda: subprocess.run(
                [self.program, *words, *flags], capture_output=True, check=False).returncode == 0)

        password = ["--new-password-file", self.password_file]
        await_success("user", "add", ADMIN, "--admin", *password)
        self.run("user", "add", USER, *password, *flags)
        for prefix in prefixes:
            self.run("user", "grant", USER, "readwrite", prefix, *flags)
        await_success("auth", "enable")
