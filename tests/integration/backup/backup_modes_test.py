"""Backs up a running embedded gateway, and moves data between the two modes.

usage: run backup_modes_test FOLDER_OF_PROGRAMS [TEST...]
"""

import contextlib
import functools
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import threading
import time
import unittest

import redis

from harness import cluster_case, cluster_processes as processes, daemons, redis_data, redis_server
from harness.daemons import free_port

IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
HAS_OWN_MOUNTS = "NOKV_OWN_MOUNTS" in os.environ  # The test restarts itself with them if it may.
KILLS = 40 if IS_LONG else 3
LAST_BACKUP = "nokv_gateway_last_backup_timestamp_seconds"
NOBODY = 65534
LONG_ELEMENT = random.Random(1).randbytes(10_000_000)
LONG_MEMBER = random.Random(2).randbytes(100_000)

wait_until = functools.partial(daemons.wait_until, poll_seconds=0.005)  # Some states last only moments.


def client_of(port):
    return redis.Redis(port=port, socket_timeout=processes.PATIENCE_SECONDS)


class Writer(threading.Thread):
    """Adds to a counter and to a list in one transaction, until the gateway ends or stop()."""

    def __init__(self, port):
        super().__init__()
        self.client, self.count, self.is_stopping = client_of(port), 0, False

    def run(self):
        with contextlib.suppress(redis.ConnectionError):
            while not self.is_stopping:
                both = self.client.pipeline().incr("count").rpush("counted", "x" * 300)
                self.count = both.execute()[0]
                time.sleep(0.002)

    def stop(self):
        self.is_stopping = True
        self.join()


class Gateways(cluster_case.Case):
    def setUp(self):
        self.scratch = self.enter(redis_server.scratch())
        self.data, self.backups = self.path("data"), self.path("backups")
        self.create = ["backup", "create", "--workdir", self.data, "--backups", self.backups]

    def path(self, name):
        return os.path.join(self.scratch, name)

    def start(self, directory, **options):
        metrics = free_port()
        gateway = redis_server.Nokv(
            options.pop("program", os.path.join(cluster_case.PROGRAMS, "nokv-redis")), directory,
            "--memory", "64MiB", "--metrics-addr", f"127.0.0.1:{metrics}", **options)
        self.addCleanup(lambda: gateway.process.poll() is None and gateway.kill())
        gateway.metrics, gateway.client = metrics, client_of(gateway.port)
        return gateway

    def nokv(self, *words):
        result = self.run_program("nokv", *words, "--json")
        self.assertEqual(result.returncode, 0, result.stderr)
        return json.loads(result.stdout)

    def spawn(self, *words):
        tool = subprocess.Popen([os.path.join(cluster_case.PROGRAMS, "nokv"), *words], text=True,
                                stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
        self.addCleanup(lambda: tool.returncode is None and (tool.kill(), tool.communicate()))
        return tool

    def restore(self, number, name, backups=None):
        self.nokv("backup", "restore", "--backups", backups or self.backups, str(number),
                  "--to", self.path(name))
        return self.path(name)

    def assert_content(self, port, expected):
        self.assertEqual(redis_data.differences(expected, redis_data.content(port, True)), [])

    def assert_copy(self, directory, expected):
        copy = self.start(directory)
        self.assert_content(copy.port, expected)
        copy.kill()

    @staticmethod
    def fill(gateway, megabytes=4):
        """Returns the content."""
        client = client_of(gateway.port)
        redis_data.fill(client, 1, 200, large=False)
        for number in range(10 * megabytes):
            client.set(f"filler:{number}", os.urandom(100_000))
        return redis_data.content(gateway.port, True)

    def checkpoints(self):
        with contextlib.suppress(FileNotFoundError):
            return os.listdir(os.path.join(self.data, ".checkpoints"))
        return []

    def small_disk(self, size):
        """Returns the path of a new file system. Only this process and its children see it."""
        if not HAS_OWN_MOUNTS:
            self.skipTest("this user may not mount a small disk")
        volume = self.path("volume")
        os.mkdir(volume)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "none", volume], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", volume], check=True)
        return volume

    @staticmethod
    def resize(volume, size):
        subprocess.run(["mount", "-o", f"remount,size={size}", volume], check=True)


class WhileServing(Gateways):
    def assert_counted(self, directory, at_least):
        copy = self.start(directory)
        count = int(copy.client.get("count"))
        self.assertGreaterEqual(count, at_least)
        self.assertEqual(copy.client.llen("counted"), count)
        copy.kill()

    def write_on(self, gateway):
        writer = Writer(gateway.port)
        writer.start()
        self.addCleanup(writer.stop)
        wait_until("a write is acknowledged", lambda: writer.count > 0)
        return writer

    def test_copies_have_all_acknowledged_writes_and_later_backups_copy_little(self):
        self.data = self.create[3] = self.path("a long name " * 12)
        gateway = self.start(self.data)
        self.fill(gateway)
        writer = self.write_on(gateway)
        self.assertEqual(processes.metric(gateway.metrics, LAST_BACKUP), 0)
        began = int(time.time())

        counts = [writer.count]
        first = self.nokv(*self.create)
        counts.append(writer.count)
        second = self.nokv(*self.create)
        counts.append(writer.count)
        self.nokv("checkpoint", "--workdir", self.data, "--to", self.path("checkpoint"))

        self.assertLess(second["copied_bytes"], first["copied_bytes"] / 2)
        for count, copy in zip(counts, [self.restore(1, "first"), self.restore(2, "second"),
                                        self.path("checkpoint")]):
            self.assert_counted(copy, count)
        wait_until("the checkpoints are gone", lambda: not self.checkpoints())
        noted = processes.metric(gateway.metrics, LAST_BACKUP)
        self.assertGreaterEqual(noted, began)
        self.assertEqual(gateway.stop(), 0)
        self.assertNotIn(".socket", os.listdir(self.data))
        self.assertEqual(processes.metric(self.start(self.data).metrics, LAST_BACKUP), noted)

    def test_the_backup_of_a_killed_gateway_counts_in_its_next_metrics(self):
        gateway = self.start(self.data)
        gateway.client.set("key", "value")
        gateway.kill()
        created = self.nokv(*self.create)
        self.assertEqual(processes.metric(self.start(self.data).metrics, LAST_BACKUP),
                         created["created_ms"] // 1000)

    def test_a_directory_of_another_program_is_refused_with_advice(self):
        gateway = self.start(self.data)
        os.remove(os.path.join(self.data, ".socket"))  # As with an older gateway.
        for command in (self.create, ["checkpoint", "--workdir", self.data, "--to", self.backups]):
            self.refused(["nokv", *command], f"process {gateway.process.pid}", "DB::Backup()")
        self.assertFalse(os.path.exists(self.backups))

    def test_root_copies_the_gateway_of_another_user_and_leaves_it_usable(self):
        if os.geteuid() != 0:
            self.skipTest("only root can start a gateway as another user")
        os.chown(self.scratch, NOBODY, NOBODY)
        program = shutil.copy(os.path.join(cluster_case.PROGRAMS, "nokv-redis"), self.scratch)
        other = {"program": program, "user": NOBODY, "group": NOBODY, "umask": 0o077}
        gateway = self.start(self.data, **other)
        gateway.client.set("key", "online")
        self.nokv(*self.create)
        self.assertGreater(processes.metric(gateway.metrics, LAST_BACKUP), 0)
        gateway.client.set("key", "stopped")
        gateway.kill()
        self.nokv(*self.create)

        self.assertEqual(self.start(self.data, **other).client.get("key"), b"stopped")
        for number, value in enumerate([b"online", b"stopped"], start=1):
            self.assertEqual(self.start(self.restore(number, str(number))).client.get("key"), value)

    def test_a_read_only_mount_of_the_directory_is_enough(self):
        volume = self.small_disk("1m")
        gateway = self.start(self.data)
        expected = self.fill(gateway, megabytes=1)
        subprocess.run(["mount", "--bind", "-o", "ro", self.data, volume], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", volume], check=True)

        self.nokv("backup", "create", "--workdir", volume, "--backups", self.backups)
        self.nokv("checkpoint", "--workdir", volume, "--to", self.path("checkpoint"))

        self.assertGreater(processes.metric(gateway.metrics, LAST_BACKUP), 0)
        self.assert_copy(self.restore(1, "restored"), expected)
        self.assert_copy(self.path("checkpoint"), expected)

    def test_kills_of_the_tool_and_of_the_gateway_damage_nothing(self):
        rng = random.Random(3)
        gateway = self.start(self.data)
        self.fill(gateway)
        self.nokv(*self.create)
        for kill in range(2 * KILLS):
            writer = self.write_on(gateway)
            tool = self.spawn(*self.create, "--rate", "20MiB")
            wait_until("it has begun", lambda: self.checkpoints() or tool.poll() is not None)
            time.sleep(rng.uniform(0, 0.25))
            if kill % 2 == 0:
                tool.kill()
            else:
                gateway.kill()
                gateway = self.start(self.data)
            errors = tool.communicate()[1]
            if tool.returncode > 0:
                self.assertIn("run the same command again", errors)
            writer.stop()
            wait_until("the checkpoints are gone", lambda: not self.checkpoints())
        last = self.nokv(*self.create)["id"]
        self.nokv("backup", "verify", "--backups", self.backups)
        for number in range(2, last):
            self.assert_counted(self.restore(number, f"restored-{number}"), 1)
        self.assert_copy(self.restore(last, "last"), redis_data.content(gateway.port, True))

    def test_a_killed_checkpoint_does_not_open_and_a_second_run_finishes(self):
        rng = random.Random(4)
        expected = self.fill(self.start(self.data), megabytes=8)
        volume = self.small_disk("256m")  # There the tool must copy.
        for kill in range(KILLS):
            copy = os.path.join(volume, "copy")
            tool = self.spawn("checkpoint", "--workdir", self.data, "--to", copy)
            wait_until("it has begun", lambda: os.path.exists(copy) or tool.poll() is not None)
            time.sleep(rng.uniform(0, 0.003 * (kill % 5)))
            tool.send_signal(signal.SIGKILL)
            tool.communicate()
            if self.run_program("nokv", "stats", "--workdir", copy).returncode != 0:
                self.nokv("checkpoint", "--workdir", self.data, "--to", copy)
            self.assert_copy(copy, expected)
            shutil.rmtree(copy)

    def test_copies_and_restores_to_a_full_disk_fail_and_a_second_run_finishes(self):
        volume = self.small_disk("2m")
        expected = self.fill(self.start(self.data))
        self.nokv(*self.create)
        backups, restored, copy = (os.path.join(volume, name) for name in ("b", "r", "c"))
        commands = [["backup", "restore", "--backups", self.backups, "1", "--to", restored],
                    ["checkpoint", "--workdir", self.data, "--to", copy],
                    ["backup", "create", "--workdir", self.data, "--backups", backups]]
        for command in commands:
            self.refused(["nokv", *command], "space")
        self.assertEqual(os.listdir(volume), ["b"])
        self.assertEqual(self.nokv("backup", "list", "--backups", backups)["backups"], [])

        self.resize(volume, "256m")
        for command in commands:
            self.nokv(*command)

        for directory in (restored, copy, self.restore(1, "again", backups)):
            self.assert_copy(directory, expected)

    def test_a_gateway_on_a_full_disk_serves_on_and_is_backed_up_when_it_has_space(self):
        volume = self.small_disk("96m")
        self.data = self.create[3] = os.path.join(volume, "data")
        gateway = self.start(self.data)
        expected = self.fill(gateway, megabytes=1)
        with contextlib.suppress(OSError), open(os.path.join(volume, "filler"), "wb", 0) as filler:
            while True:
                filler.write(bytes(1 << 20))

        result = self.run_program("nokv", *self.create)  # The engine's reserve may be enough.

        if result.returncode != 0:
            self.assertIn("space on the gateway's disk", result.stderr)
        self.assert_content(gateway.port, expected)
        os.remove(os.path.join(volume, "filler"))
        self.assert_copy(self.restore(self.nokv(*self.create)["id"], "restored"), expected)


class BetweenModes(Gateways):
    def setUp(self):
        super().setUp()
        if reason := processes.missing(cluster_case.PROGRAMS):
            self.skipTest(reason)
        self.cluster = self.enter(processes.Cluster(cluster_case.PROGRAMS, self.path("cluster")))
        self.cluster.gateway.command += ["--timeout", "60s"]
        for daemon in [self.cluster.pd, *self.cluster.stores.values()]:
            daemon.start()
        self.cluster.wait_for_version(processes.CLUSTER_VERSION)
        self.to_cluster = ["backup", "restore", "--backups", self.backups, *self.cluster.pd_flags]

    @staticmethod
    def add_hard_cases(client):
        client.hset("old name", mapping={"long": LONG_ELEMENT, LONG_MEMBER: 1, "short": 2})
        client.rename("old name", "long:hash")
        client.rpush("long:list", "first", LONG_ELEMENT, "last")
        client.xadd("long:stream", {"field": LONG_ELEMENT}, id="1-1")
        client.set("long:string", LONG_ELEMENT)
        client.sadd("long:set", LONG_MEMBER, "short")
        client.zadd("long:zset", {LONG_MEMBER + b"%d" % i: 1 for i in range(3)})
        client.rename("large:set", "renamed")
        client.set("counter", 41, pxat=redis_data.FAR_MS)
        rng = random.Random(5)
        for size in [5000] + [10] * 60:  # The last changes stay in a journal.
            client.zadd("ranked", {rng.randrange(10_000): rng.random() for _ in range(size)})
        client.sadd("deleted", *range(5000))
        client.delete("deleted")

    def check_values(self, port, expected):
        """Also checks what a read of whole values doesn't use."""
        self.assert_content(port, expected)
        client = client_of(port)
        self.assertEqual(client.dbsize(), sum(database == 0 for database, _ in expected))
        ranked = expected[0, b"ranked"]["value"]
        for rank in range(0, len(ranked), 97):
            self.assertEqual(client.zrank("ranked", ranked[rank][0]), rank)
        self.assertIsInstance(client.execute_command("FCALL", "library0_number", 0), int)

    @staticmethod
    def change_values(port, step):
        """Returns the replies."""
        client = client_of(port)
        replies = [
            client.incr("counter"), client.execute_command("PEXPIRETIME", "counter"),
            client.hset("long:hash", "short", step), client.hstrlen("long:hash", "long"),
            client.lpush("long:list", step), client.setrange("long:string", 5_000_000, step),
            client.zadd("long:zset", {LONG_MEMBER + step: 1}), client.zpopmin("ranked", 3),
            client.sadd("renamed", step), client.sadd(b"new:" + step, *range(2000)),
            client.rpop("large:list", 100), client.xlen("large:stream")]
        if step == b"last":
            replies += [client.hdel("long:hash", "long", LONG_MEMBER), client.xdel("long:stream", "1-1"),
                        client.lrem("long:list", 0, LONG_ELEMENT), client.delete("long:string")]
        return replies + [client.delete("large:hash" if step == b"last" else "large:zset")]

    def test_all_data_is_equal_from_embedded_to_cluster_to_embedded(self):
        self.nokv("set", "--workdir", self.data, "plain", "value")
        self.nokv("set", "--workdir", self.data, "expiring", "value", "--ttl", "1000h")
        plain = self.nokv("get", "--workdir", self.data, "expiring")
        source = self.start(self.data)
        redis_data.fill(source.client, 6, 20_000 if IS_LONG else 600)
        self.add_hard_cases(source.client)
        self.nokv(*self.create)

        self.nokv(*self.to_cluster, "1")

        self.cluster.gateway.start()
        self.cluster.wait_until_it_serves(["served"])
        wait_until("the gateway stores pieces",
                   lambda: self.cluster.ask("SETRANGE", "served", 9_999_999, "x")[:1] == b":")
        self.cluster.ask("DEL", "served")
        self.check_values(self.cluster.port, redis_data.content(source.port, True))
        self.assertEqual(self.change_values(self.cluster.port, b"first"),
                         self.change_values(source.port, b"first"))
        backups = self.path("cluster-backups")
        self.nokv("backup", "create", *self.cluster.pd_flags, "--backups", backups)

        restored = self.restore(1, "restored", backups)

        self.assertEqual(self.nokv("get", "--workdir", restored, "expiring"), plain)
        self.assertEqual(self.nokv("get", "--workdir", restored, "plain")["value"], "value")
        final = self.start(restored)
        self.check_values(final.port, redis_data.content(source.port, True))
        self.assertEqual(final.client.info("keyspace"), source.client.info("keyspace"))
        replies = self.change_values(source.port, b"last")
        expected = redis_data.content(source.port, True)
        for port in (final.port, self.cluster.port):
            self.assertEqual(self.change_values(port, b"last"), replies)
            self.assert_content(port, expected)

    def test_content_that_does_not_fit_is_refused_before_anything_is_written(self):
        self.nokv("set", "--workdir", self.data, "fits", "value")
        self.nokv("set", "--workdir", self.data, "--system", "\\xffmine", "value")
        self.nokv(*self.create)

        self.refused(["nokv", *self.to_cluster, "1"], '"\\xffmine"', "nothing was written")

        self.nokv("del", "--workdir", self.data, "--system", "\\xffmine")
        self.nokv(*self.create)
        self.nokv(*self.to_cluster, "2")  # The cluster is still empty and open.

    def test_the_backup_of_a_cluster_is_restored_after_a_full_disk_and_after_kills(self):
        volume = self.small_disk("6m")
        self.cluster.gateway.start()
        self.cluster.wait_until_it_serves()
        expected = self.fill(self.cluster, megabytes=8)
        self.nokv("backup", "create", *self.cluster.pd_flags, "--backups", self.backups)
        target = os.path.join(volume, "restored")
        restore = ["backup", "restore", "--backups", self.backups, "1", "--to", target]

        self.refused(["nokv", *restore], "space")

        self.assertEqual(os.listdir(volume), [])
        self.resize(volume, "256m")
        rng = random.Random(7)
        for _ in range(KILLS):
            tool = self.spawn(*restore, "--rate", "60MiB")
            wait_until("it has begun", lambda: os.path.exists(target) or tool.poll() is not None)
            time.sleep(rng.uniform(0, 0.35))
            tool.kill()
            tool.communicate()
            if self.run_program("nokv", "stats", "--workdir", target).returncode != 0:
                self.nokv(*restore)
            self.assert_copy(target, expected)
            shutil.rmtree(target)


if __name__ == "__main__":
    if not HAS_OWN_MOUNTS and shutil.which("unshare") and subprocess.run(
            ["unshare", "--mount", "mount", "-t", "tmpfs", "none", "/tmp"],
            capture_output=True, check=False).returncode == 0:
        os.execvpe("unshare", ["unshare", "--mount", sys.executable, "-B", *sys.argv],
                   {**os.environ, "NOKV_OWN_MOUNTS": "1"})
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    cluster_case.PROGRAMS = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
