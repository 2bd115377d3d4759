"""Opens an embedded database that an older program wrote. All values must be there, and scans must
get them copied into key order in the background.

usage: run engine_upgrade_test FOLDER_OF_NEW_PROGRAMS FOLDER_OF_OLD_PROGRAMS [unittest arguments]
"""

import os
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

from harness.daemons import free_port
from harness.redis_server import Nokv, encode

NEW = OLD = None  # Folders of programs. Set below from the command line.
KEYS = 100_000  # With their values, enough for several flushes and a merge.
VALUE_BYTES = 1000
KEYS_TOGETHER = 100
PATIENCE_SECONDS = 120


def value_of(number):
    return (b"%d " % number).ljust(VALUE_BYTES, b"v")


def groups_of_numbers():
    return (range(first, first + KEYS_TOGETHER) for first in range(0, KEYS, KEYS_TOGETHER))


def sorted_bytes(metrics_address):
    with urllib.request.urlopen(f"http://{metrics_address}/metrics", timeout=10) as page:
        lines = page.read().decode().splitlines()
    return next(float(line.split()[1]) for line in lines
                if line.startswith("nokv_engine_sorted_written_bytes_total"))


class EngineUpgradeTest(unittest.TestCase):
    def start(self, programs, directory, *flags):
        server = Nokv(os.path.join(programs, "nokv-redis"), directory, *flags)
        self.addCleanup(lambda: server.process.returncode is None and server.kill())
        client = server.connect()
        self.addCleanup(client.close)
        return server, client

    def check_values(self, client):
        for numbers in groups_of_numbers():
            self.assertEqual(client.ask("MGET", *numbers), encode(*map(value_of, numbers)))

    def test_old_values_are_read_and_moved_into_key_order(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        server, client = self.start(OLD, directory)
        for numbers in groups_of_numbers():
            words = [word for number in numbers for word in (number, value_of(number))]
            self.assertEqual(client.ask("MSET", *words), b"+OK\r\n")
        self.assertEqual(server.stop(), 0)

        metrics_address = f"127.0.0.1:{free_port()}"
        server, client = self.start(NEW, directory, "--metrics-addr", metrics_address)
        self.check_values(client)
        self.assertEqual(sorted_bytes(metrics_address), 0)
        deadline = time.monotonic() + PATIENCE_SECONDS
        while sorted_bytes(metrics_address) < KEYS * VALUE_BYTES * 3 / 4:
            self.assertLess(time.monotonic(), deadline, "the values were not sorted")
            cursor = None
            while cursor != b"0":  # To find the type of a key, SCAN reads its value.
                reply = client.ask("SCAN", cursor or 0, "COUNT", 10_000, "TYPE", "list")
                cursor = reply.split(b"\r\n")[2]
        self.check_values(client)
        self.assertEqual(server.stop(), 0)
        subprocess.run([os.path.join(NEW, "nokv"), "verify", "--workdir", directory], check=True,
                       capture_output=True, timeout=PATIENCE_SECONDS)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    NEW, OLD = (os.path.abspath(sys.argv.pop(1)) for _ in range(2))
    unittest.main(verbosity=2)
