"""Runs `nokv backup` with its flags, and with damaged, missing, newer and locked files.

usage: run backup_command_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import contextlib
import fcntl
import glob
import json
import os
import random
import shutil
import signal
import struct
import subprocess
import unittest

from harness import cluster_case, cluster_processes as processes, redis_server
from harness.cluster_case import FAILURE, USAGE

KEYS = 200


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


def of_newer_format(data):
    changed = data[:8] + struct.pack("<I", 2) + data[12:-4]
    return changed + struct.pack("<I", crc32c(changed))


def with_changed_bit(data):
    return data[:20] + bytes([data[20] ^ 1]) + data[21:]


def rewrite(path, change):
    with open(path, "rb") as file:
        data = file.read()
    with open(path, "wb") as file:
        file.write(change(data))


def nokv(*arguments):
    return [os.path.join(cluster_case.PROGRAMS, "nokv"), *arguments]


class Backups(unittest.TestCase):
    """All tests share a cluster with data, an empty one, and an embedded database."""

    @classmethod
    def setUpClass(cls):
        stack = contextlib.ExitStack()
        cls.addClassCleanup(stack.close)
        cls.root = stack.enter_context(redis_server.scratch())
        cls.cluster, cls.empty = (
            stack.enter_context(processes.Cluster(cluster_case.PROGRAMS, f"{cls.root}/{name}", 1))
            for name in ("full", "empty"))
        for daemon in cls.empty.daemons():
            daemon.start()
        cls.cluster.start()
        cls.empty.wait_for_version(processes.CLUSTER_VERSION)
        rng = random.Random(1)
        for number in range(KEYS):
            assert cls.cluster.ask("SET", f"key{number}", rng.randbytes(2500).hex()) == b"+OK\r\n"
        cls.workdir = f"{cls.root}/db"
        subprocess.run(nokv("set", "--workdir", cls.workdir, "k", "--value-file", "-"), check=True,
                       input=rng.randbytes(3 << 20), stdout=subprocess.DEVNULL)
        cls.sources = {"cluster": ["--pd-addr", cls.cluster.pd_address],
                       "embedded": ["--workdir", cls.workdir]}

    def setUp(self):
        self.backups, self.target = f"{self.root}/backups", f"{self.root}/target"
        self.clear()

    def clear(self):
        for folder in (self.backups, self.target):
            shutil.rmtree(folder, ignore_errors=True)

    def backup(self, command, *arguments, code=0):
        result = subprocess.run(nokv("backup", command, "--backups", self.backups, *arguments),
                                capture_output=True, text=True, stdin=subprocess.DEVNULL,
                                timeout=processes.PATIENCE_SECONDS, check=False)
        self.assertEqual(result.returncode, code, result.stdout + result.stderr)
        return result

    def json(self, command, *arguments):
        return json.loads(self.backup(command, *arguments, "--json").stdout)

    def ids(self):
        return [backup["id"] for backup in self.json("list")["backups"]]

    def refused(self, arguments, *words, code=FAILURE):
        result = self.backup(*arguments, code=code)
        self.assertEqual(result.stdout, "")
        for word in words:
            self.assertIn(word, result.stderr)

    def refused_by_all_readers(self, *words):
        self.refused(["verify"], *words)
        self.refused(["restore", "1", "--to", self.target], *words)
        self.assertFalse(os.path.exists(self.target))
        self.refused(["restore", "1", "--pd-addr", self.empty.pd_address], *words)
        self.assertEqual(self.empty.ask("DBSIZE"), b":0\r\n")

    @contextlib.contextmanager
    def slow(self, command, *arguments):
        """Starts a command that would take long. Yields it and its first report of progress."""
        with subprocess.Popen(
                nokv("backup", command, "--backups", self.backups, *arguments, "--json", "--rate",
                     "4KiB"), stdout=subprocess.DEVNULL, stderr=subprocess.PIPE) as process:
            try:
                report = {}
                while not report.get("done_bytes"):
                    report = json.loads(process.stderr.readline())
                yield process, report
            finally:
                process.kill()

    def test_json_describes_the_backups_of_a_cluster(self):
        first = self.json("create", "--config", self.cluster.config)
        self.assertEqual(first.pop("copied_bytes"), first["size_bytes"])
        self.assertEqual(int(first["cluster_id"], 16), self.cluster.cluster_id())
        self.assertGreaterEqual(first["rows"], KEYS)
        self.assertLess(first["size_bytes"], first["data_bytes"])
        second = self.json("create", *self.sources["cluster"])
        self.assertLess(second.pop("copied_bytes"), first["size_bytes"] / 100)
        self.assertGreater(second["timestamp"], first["timestamp"])
        self.assertEqual(self.json("list"), {"backups": [first, second]})
        self.assertEqual(self.json("verify"), {"backups_checked": 2})
        self.assertEqual(self.json("delete", "1"), {"id": 1})
        self.assertEqual(self.json("restore", "2", "--to", self.target),
                         {"id": 2, "directory": self.target})
        for arguments in (["verify", "1"], ["delete", "1"], ["restore", "1", "--to", self.target]):
            self.refused(arguments, "no backup 1")

    def test_keep_deletes_the_oldest_backups(self):
        for source in self.sources.values():
            self.clear()
            deleted = [self.json("create", *source, "--keep", "2")["deleted"] for _ in range(3)]
            self.assertEqual(deleted, [[], [], [1]])
            self.assertIn("deleted backup 3", self.backup("create", *source, "--keep", "1").stdout)
            self.assertEqual(self.ids(), [4])
            self.backup("verify")

    def test_keep_for_keeps_the_backup_before_its_time(self):
        for source in self.sources.values():
            self.clear()
            for _ in range(3):
                self.assertEqual(self.json("create", *source, "--keep", "1", "--keep-for", "7d")["deleted"], [])
            self.assertEqual(self.json("create", *source, "--keep-for", "1ms")["deleted"], [1, 2])

    def test_the_latest_of_two_clusters_needs_an_id(self):
        self.backup("create", *self.sources["cluster"])
        self.backup("create", "--pd-addr", self.empty.pd_address)
        self.refused(["restore", "--at", "latest", "--to", self.target], "2 clusters", "1 for cluster", "2 for cluster")
        self.assertEqual(self.json("restore", "1", "--at", "latest", "--to", self.target)["id"], 1)

    def test_keep_says_that_an_unreadable_backup_prevents_freeing_space(self):
        for kind, name in [("cluster", "000001.cluster"), ("embedded", "000001.backup")]:
            self.clear()
            self.backup("create", *self.sources[kind])
            rewrite(f"{self.backups}/{name}", with_changed_bit)
            said = self.backup("create", *self.sources[kind], "--keep", "1").stderr
            self.assertIn("no space is freed while backup 1 can't be read", said)
            self.assertEqual(self.ids(), [1, 2])

    def test_keep_leaves_other_databases(self):
        other = f"{self.root}/other-database"
        subprocess.run(nokv("set", "--workdir", other, "key", "value"), check=True,
                       stdout=subprocess.DEVNULL)
        self.backup("create", "--workdir", other)
        for _ in range(2):
            self.backup("create", *self.sources["embedded"], "--keep", "1")
        self.assertEqual(self.ids(), [1, 3])

    def test_keep_leaves_other_clusters_and_backups_that_are_being_read(self):
        self.backup("create", "--pd-addr", self.empty.pd_address)
        self.backup("create", *self.sources["cluster"])
        with open(f"{self.backups}/READERS", "rb") as readers:
            fcntl.lockf(readers, fcntl.LOCK_SH)
            self.assertIn("old backups stay",
                          self.backup("create", *self.sources["cluster"], "--keep", "1").stderr)
            self.refused(["delete", "2"], "restores or verifies", "wait for its end")
        self.assertEqual(self.ids(), [1, 2, 3])
        self.backup("create", *self.sources["cluster"], "--keep", "1")
        self.assertEqual(self.ids(), [1, 4])

    def test_a_damaged_part_is_named_before_anything_is_written(self):
        self.backup("create", *self.sources["cluster"])
        part = max(glob.glob(f"{self.backups}/parts/??/*"), key=os.path.getsize)
        for cause, change in [("is truncated", lambda data: data[:-1]), ("is missing", None),
                              ("was changed", with_changed_bit)]:
            if change is None:
                os.remove(part)
            else:
                rewrite(part, change)
            self.refused_by_all_readers(part, cause)
            self.backup("create", *self.sources["cluster"])
            self.backup("verify")
        rewrite(part, of_newer_format)
        self.refused_by_all_readers(part, "newer format")

    def test_a_damaged_list_is_named(self):
        for cause, change in [("is truncated", lambda data: data[:25]),
                              ("was changed", with_changed_bit), ("newer format", of_newer_format)]:
            self.clear()
            self.backup("create", *self.sources["cluster"])
            rewrite(f"{self.backups}/000001.cluster", change)
            self.refused_by_all_readers("000001.cluster", cause)
            self.assertIn(cause, self.json("list")["backups"][0]["error"])
            self.assertIn("can't be read", self.backup("list").stdout)
            self.backup("delete", "1")
            self.assertEqual(glob.glob(f"{self.backups}/parts/*/*"), [])

    def test_damage_to_an_embedded_backup_is_named_before_anything_is_written(self):
        self.backup("create", *self.sources["embedded"])
        path = max(glob.glob(f"{self.backups}/*-*"), key=os.path.getsize)
        rewrite(path, lambda data: data[:-9000] + with_changed_bit(data[-9000:]))
        self.refused_by_all_readers(os.path.basename(path), "changed")
        rewrite(path, lambda data: data[:-9000])
        self.refused_by_all_readers(os.path.basename(path), "truncated")
        os.remove(path)
        self.refused_by_all_readers(os.path.basename(path), "is missing")

    def test_kinds_are_not_mixed_and_targets_must_be_empty(self):
        for kind, other in [("cluster", "embedded"), ("embedded", "cluster")]:
            self.clear()
            self.backup("create", *self.sources[kind])
            self.refused(["create", *self.sources[other]], kind, "one kind")
            self.refused(["restore", "1", "--to", self.workdir], "not empty", "--to")
            self.refused(["restore", "1", *self.sources["cluster"]], "not empty")
            self.assertEqual(self.ids(), [1])

    def test_a_limited_backup_shows_progress_and_stops_at_a_signal(self):
        for source in self.sources.values():
            self.clear()
            with self.slow("create", *source) as (process, report):
                self.assertIn("backing up", report["step"])
                self.refused(["create", *self.sources["cluster"]], "is locked")
                process.send_signal(signal.SIGTERM)
                self.assertEqual(process.wait(processes.PATIENCE_SECONDS), FAILURE)
            self.assertEqual(self.json("create", *source)["id"], 1)
            self.backup("verify")

    def test_a_killed_restore_into_a_directory_is_finished_by_the_next(self):
        get = nokv("get", "--workdir", self.target)
        for kind, key in [("cluster", ["--redis", "key1"]), ("embedded", ["k"])]:
            self.clear()
            self.backup("create", *self.sources[kind])
            with self.slow("restore", "1", "--to", self.target):
                pass
            self.assertEqual(subprocess.run(get + key, capture_output=True).returncode, FAILURE)
            self.backup("restore", "1", "--to", self.target)
            subprocess.run(get + key, capture_output=True, check=True)

    def test_wrong_command_lines_create_nothing(self):
        embedded, cluster = self.sources["embedded"], self.sources["cluster"]
        for arguments, word in [(["create"], "--workdir"), (["restore", "1"], "--to"),
                                (["create", *embedded, *cluster], "--pd-addr"),
                                (["restore", "1", "--to", self.target, *cluster], "--pd-addr"),
                                (["create", *embedded, "--keep", "0"], "at least 1"),
                                (["create", *embedded, "--keep", "-1"], "--keep"),
                                (["create", *embedded, "--keep-for", "7"], "with a unit"),
                                (["create", *embedded, "--keep-for", "0d"], "above 0"),
                                (["create", *embedded, "--rate", "fast"], "--rate")]:
            self.refused(arguments, word, code=USAGE)
        self.refused(["list"], "no such directory", "check the path")
        self.refused(["create", "--pd-addr", self.cluster.topology["stores"][0]["addr"]], "is not a PD")
        self.assertFalse(os.path.exists(self.backups))

    def test_a_directory_without_backups_fails_the_check(self):
        os.mkdir(self.backups)
        self.refused(["verify"], "there are no backups")

    def test_backups_inside_the_database_get_a_warning(self):
        subprocess.run(nokv("set", "--workdir", self.target, "k", "v"), check=True, capture_output=True)
        for folder, is_inside in [(f"{self.target}-backups", False), (f"{self.target}/bk", True)]:
            self.backups = folder
            result = self.backup("create", "--workdir", self.target)
            self.assertEqual("inside the database's directory" in result.stderr, is_inside)

    def test_the_rate_of_a_restore_does_not_limit_its_check(self):
        """At this rate, the check would take longer than the test waits."""
        self.backup("create", *self.sources["embedded"])
        rewrite(max(glob.glob(f"{self.backups}/*"), key=os.path.getsize),
                lambda data: data[:2 << 20] + bytes([data[2 << 20] ^ 1]) + data[(2 << 20) + 1:])
        self.refused(["restore", "1", "--pd-addr", self.empty.pd_address, "--rate", "1KiB"], "another backup")


if __name__ == "__main__":
    cluster_case.main(__doc__)
