"""With default settings, a power cut on ext4 loses nothing that an embedded database has acknowledged.

usage: run power_cut_test FOLDER_OF_PROGRAMS DEFAULT_WRITER [unittest arguments]

Needs root, mkfs.ext4 and a kernel that can mount a file as a volume.
"""

import contextlib
import fcntl
import os
import shlex
import signal
import struct
import subprocess
import sys
import tempfile
import unittest
import uuid
from pathlib import Path

from harness import redis_server, volumes
from harness.daemons import PATIENCE_SECONDS, Daemon, free_port, listens, wait_until

IMAGE_BYTES = 2 << 30  # The file is sparse.
EXT4_IOC_SHUTDOWN, WITHOUT_JOURNAL_FLUSH = 0x8004587D, 2
BOOT_ID = "/proc/sys/kernel/random/boot_id"
KEYS = [f"key-{n}" for n in range(20)]
PROGRAMS = WRITER = VOLUME = ""  # Set below.


def cut_power() -> None:
    """Drops all that the volume has not written to its device. Later processes see a new boot."""
    folder = Path(VOLUME).parent
    descriptor = os.open(VOLUME, os.O_RDONLY)
    try:
        assert os.fstat(descriptor).st_dev != folder.stat().st_dev, "the volume is not mounted"
        fcntl.ioctl(descriptor, EXT4_IOC_SHUTDOWN, struct.pack("I", WITHOUT_JOURNAL_FLUSH))
    finally:
        os.close(descriptor)
    subprocess.run(["umount", VOLUME], check=True)
    subprocess.run(["mount", "-o", "loop", folder / "image", VOLUME], check=True)
    (folder / "boot_id").write_text(f"{uuid.uuid4()}\n")


class PowerCut(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = tempfile.mkdtemp(dir=VOLUME)
        subprocess.run(["sync", "--file-system", VOLUME], check=True)

    def nokv(self, line: str, code: int = 0) -> str:
        result = subprocess.run([f"{PROGRAMS}/nokv", *shlex.split(line)], cwd=self.folder, text=True, check=False,
                                stdin=subprocess.DEVNULL, capture_output=True, timeout=PATIENCE_SECONDS)
        self.assertEqual(result.returncode, code, f"{line}: {result.stderr}")
        return result.stdout.strip()

    def cut_after(self, line: str) -> None:
        self.nokv(line)
        cut_power()

    def start_gateway(self) -> tuple[Daemon, redis_server.Raw]:
        port = free_port()
        gateway = Daemon("gateway", [f"{PROGRAMS}/nokv-redis", "--workdir", f"{self.folder}/db",
                                     "--addr", f"127.0.0.1:{port}"], f"{VOLUME}.log")
        self.addCleanup(gateway.kill)
        gateway.start()
        wait_until("the gateway listens", lambda: listens(port), watched=[gateway])
        return gateway, self.enterContext(contextlib.closing(redis_server.Raw(port)))

    def test_the_cut_loses_a_write_without_a_sync(self) -> None:
        path = Path(self.folder, "file")
        path.write_text("not synced")
        cut_power()
        self.assertFalse(path.exists() and path.read_text() == "not synced")

    def test_the_library_keeps_each_write(self) -> None:
        for language in "c++", "c":
            for call in "set", "batch", "transaction":
                with self.subTest(language=language, call=call):
                    directory = f"{self.folder}/{language}-{call}/new/db"
                    writer = subprocess.run([WRITER, directory, language, call, *KEYS], check=False)
                    self.assertEqual(writer.returncode, -signal.SIGKILL)
                    cut_power()
                    self.assertEqual(len(self.nokv(f"scan --workdir {directory}").splitlines()), len(KEYS))
                    self.assertEqual(self.nokv(f"get --workdir {directory} {KEYS[-1]}"), KEYS[-1] * 100)

    def test_the_gateway_keeps_each_write(self) -> None:
        gateway, client = self.start_gateway()
        for key in KEYS:
            self.assertEqual(client.ask("SET", key, key * 100), b"+OK\r\n")
        self.assertEqual(client.ask("DEL", KEYS[0]), b":1\r\n")
        gateway.kill()
        cut_power()
        _, client = self.start_gateway()
        self.assertEqual(client.ask("EXISTS", KEYS[0]), b":0\r\n")
        for key in KEYS[1:]:
            self.assertEqual(client.ask("GET", key), redis_server.bulk(key * 100))

    def test_commands_keep_their_changes(self) -> None:
        self.cut_after("set --workdir db kept 1")
        self.cut_after("set --workdir db deleted 2")
        self.assertEqual(self.nokv("get --workdir db deleted"), "2")
        for line in "del --workdir db deleted", "compact --workdir db":
            self.cut_after(line)
            self.nokv("get --workdir db deleted", code=1)
            self.assertEqual(self.nokv("get --workdir db kept"), "1")
        self.cut_after("user add --workdir db root --admin --no-password")
        self.assertIn("root", self.nokv("user list --workdir db"))
        before = self.nokv("auth status --workdir db")
        self.cut_after("auth enable --workdir db")
        self.assertNotEqual(self.nokv("auth status --workdir db"), before)

    def test_commands_keep_their_copies(self) -> None:
        self.nokv("set --workdir db key value")
        self.cut_after("checkpoint --workdir db --to checkpoint")
        self.assertEqual(self.nokv("get --workdir checkpoint key"), "value")
        self.cut_after("backup create --workdir db --backups new/backups")
        for target, flags in ("whole", ""), ("part", "--prefix k"):
            self.cut_after(f"backup restore --backups new/backups 1 --to new/{target}/db {flags}")
            self.assertEqual(self.nokv(f"get --workdir new/{target}/db key"), "value")

    def test_a_saved_file_and_its_import_are_kept(self) -> None:
        gateway, client = self.start_gateway()
        self.assertEqual(client.ask("SET", "key", "value"), b"+OK\r\n")
        self.assertEqual(client.ask("SAVE"), b"+OK\r\n")
        gateway.kill()
        cut_power()
        self.cut_after("import --rdb db/dump.rdb --workdir imported")
        self.assertIn("value", self.nokv("get --workdir imported --redis key"))


def main() -> None:
    global PROGRAMS, WRITER, VOLUME
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    PROGRAMS, WRITER = os.path.abspath(sys.argv.pop(1)), os.path.abspath(sys.argv.pop(1))
    with redis_server.scratch() as scratch:
        volume, why_not = volumes.mount_image(scratch, "ext4", IMAGE_BYTES)
        VOLUME = volume or redis_server.skip(why_not)
        try:
            # Recovery tells a power cut from a kill by the boot ID. Other processes keep the real one.
            Path(scratch, "boot_id").write_text(f"{uuid.uuid4()}\n")
            for command in ["--make-rprivate", "/proc"], ["--bind", f"{scratch}/boot_id", BOOT_ID]:
                if subprocess.run(["mount", *command], check=False).returncode != 0:
                    redis_server.skip("this needs a mount: the boot ID can't be replaced")
            unittest.main(verbosity=2)
        finally:
            subprocess.run(["umount", "--lazy", VOLUME], check=False)


if __name__ == "__main__":
    main()
