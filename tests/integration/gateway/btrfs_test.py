"""A database on btrfs keeps all acknowledged values when another program fills the volume.

usage: run btrfs_test FOLDER_OF_PROGRAMS

Needs root, mkfs.btrfs and a kernel that can mount a file as a volume.
"""

import contextlib
import os
import subprocess
import sys
import unittest

from harness import redis_server, volumes
from harness.daemons import wait_until

IMAGE_BYTES = 400 << 20
KEYS = 8
PROGRAMS = VOLUME = None  # Set below.


def fill(path):
    """Writes a file until the disk is full, in ever smaller pieces."""
    with open(path, "wb", buffering=0) as file:
        for size in (1 << 20, 1 << 16, 1 << 12):
            with contextlib.suppress(OSError):
                while file.write(os.urandom(size)):
                    pass
            os.sync()


class Btrfs(unittest.TestCase):
    def test_values_stay_readable_when_another_program_fills_the_disk(self):
        self.fill_and_free("plain", has_snapshot=False)

    def test_writes_work_again_although_a_snapshot_shares_the_log(self):
        self.fill_and_free("shared", has_snapshot=True)

    def fill_and_free(self, name, has_snapshot):
        data = os.path.join(VOLUME, name)
        subprocess.run(["btrfs", "subvolume", "create", data], check=True, capture_output=True)
        gateway = redis_server.Nokv(os.path.join(PROGRAMS, "nokv-redis"), os.path.join(data, "db"))
        self.addCleanup(gateway.kill)
        client = gateway.connect()
        acknowledged = [n for n in range(KEYS) if client.ask("SET", f"before:{n}", n) == b"+OK\r\n"]
        self.assertEqual(len(acknowledged), KEYS)
        keys = [f"before:{n}" for n in acknowledged]
        if has_snapshot:
            subprocess.run(["btrfs", "subvolume", "snapshot", data, data + "-monday"], check=True,
                           capture_output=True)

        fill(os.path.join(VOLUME, "other"))
        keys += [f"full:{n}" for n in range(KEYS) if client.ask("SET", f"full:{n}", n) == b"+OK\r\n"]
        os.sync()  # Writes all pages back. Any without space would be lost.
        for key in keys:
            value = key.split(":")[1].encode()
            self.assertEqual(client.ask("GET", key), b"$%d\r\n%s\r\n" % (len(value), value))

        os.unlink(os.path.join(VOLUME, "other"))
        wait_until("a write", lambda: client.ask("SET", "after", "value") == b"+OK\r\n", seconds=30, poll_seconds=0.2)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    with redis_server.scratch() as scratch:
        VOLUME, why_not = volumes.mount_image(scratch, "btrfs", IMAGE_BYTES)
        if VOLUME is None:
            redis_server.skip(why_not)
        try:
            unittest.main(verbosity=2)
        finally:
            subprocess.run(["umount", "--lazy", VOLUME])
