"""`nokv import --rdb` gives the data of Redis, in a directory and in a cluster. Bad files, kills and a
full disk leave nothing that looks complete. Also runs the commands of docs/develop/from-redis.md.

NOKV_TEST_REDIS_SERVERS names other programs than redis-server. NOKV_TEST_SCALE=long kills more often.

Usage: run redis_import_test PROGRAMS [unittest arguments]
"""

import gzip
import json
import os
import random
import re
import shutil
import signal
import struct
import subprocess
import time

from harness import cluster_case, cluster_processes as processes, redis_server
from harness.cluster_case import FAILURE, USAGE
from harness.daemons import free_port
from tools import manual_test

try:
    import redis
    from harness import redis_data
except ImportError:
    redis_server.skip("there is no Python module redis")

IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
SEED = int(os.environ.get("NOKV_TEST_SEED", random.randrange(10 ** 9)))
ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "..")
PATIENCE = processes.PATIENCE_SECONDS


def text(data):
    return struct.pack(">BI", 0x80, len(data)) + data


def string(key, value):
    return b"\0" + text(key) + text(value)


def rdb(*items):
    """A file without a checksum."""
    return b"REDIS0010" + b"".join(items) + b"\xff" + bytes(8)


def stored(name):
    return os.path.join(ROOT, "tests", "data", "rdb", name + ".rdb")


def many_strings(count, size):
    return rdb(*(string(b"key:%d" % i, b"%0*d" % (size, i)) for i in range(count)))


class Case(cluster_case.Case):
    poll_seconds = 0.005

    def setUp(self):
        super().setUp()
        print(f"(NOKV_TEST_SEED={SEED}) ", end="", flush=True)
        self.rng = random.Random(SEED)
        self.file, self.workdir, self.staging = map(self.path, ("dump.rdb", "data", "staging"))

    def path(self, name):
        return os.path.join(self.scratch, name)

    def write_file(self, data):
        with open(self.file, "wb") as file:
            file.write(data)

    def start(self, command, **popen):
        process = self.enter(subprocess.Popen(command, **popen))
        self.addCleanup(process.kill)
        return process

    def source(self, program="redis-server", keys=600, large=True):
        """Starts a server, fills it, and lets it save `self.file`."""
        port = free_port()
        if os.path.exists(self.file):
            os.remove(self.file)
        self.start([program, "--port", str(port), "--bind", "127.0.0.1", "--save", "",
                    "--dir", self.scratch], stdout=subprocess.DEVNULL)
        self.wait_for("Redis starts", lambda: processes.ask(port, "PING") == b"+PONG\r\n")
        with redis.Redis(port=port) as client:
            redis_data.fill(client, SEED, keys, large)
            redis_data.expire_fields(client, SEED)
            client.save()
        return port

    def gateway(self, workdir=None):
        gateway = redis_server.Nokv(os.path.join(cluster_case.PROGRAMS, "nokv-redis"),
                                    workdir or self.workdir)
        self.addCleanup(gateway.kill)
        return gateway.port

    def empty_cluster(self, cluster=None):
        """Returns the flags for an import into it."""
        cluster = (cluster or self.cluster).start()
        self.assertEqual(cluster.ask("FLUSHALL"), b"+OK\r\n")
        return [*cluster.pd_flags, "--staging", self.staging]

    def command(self, *flags, file=None):
        return [os.path.join(cluster_case.PROGRAMS, "nokv"), "import", "--rdb", file or self.file,
                *(flags or ("--workdir", self.workdir))]

    def imported(self, *flags, file=None):
        result = self.run_program(*self.command(*flags, file=file), "--json")
        self.assertEqual(result.returncode, 0, result.stderr)
        return json.loads(result.stdout)

    def assert_equal_content(self, source, port):
        self.assertEqual(redis_data.differences(redis_data.content(source, counters=True),
                                                redis_data.content(port, counters=True)), [])

    def assert_stays_changeable(self, port):
        before = redis_data.content(port)
        with redis.Redis(port=port, socket_timeout=PATIENCE) as client:
            self.assertEqual(client.dbsize(), sum(database == 0 for database, _ in before))
            ranked = before[0, b"large:zset"]["value"]
            self.assertEqual(client.zrem("large:zset", ranked[0][0]), 1)
            self.assertEqual(client.zrank("large:zset", ranked[12345][0]), 12344)
            self.assertEqual(client.lpop("large:list"), before[0, b"large:list"]["value"][0])
            # A new collection must not get the ID of an imported one.
            self.assertEqual(client.sadd("large:new", *range(2000)), 2000)
            self.assertTrue(client.copy("large:hash", "large:copy"))
            self.assertEqual(client.hgetall("large:copy"), before[0, b"large:hash"]["value"])
            self.assertIsInstance(client.execute_command("FCALL", "library0_number", 0), int)
            for _ in range(200):
                redis_data.mutate(client, self.rng)
        self.assertEqual(redis_data.content(port)[0, b"large:set"], before[0, b"large:set"])

    def assert_nothing_opens(self):
        self.assertEqual(self.run_program("nokv", "stats", "--workdir", self.workdir).returncode, FAILURE)


class GoodFiles(Case):
    def test_random_data_equals_its_source_in_both_modes(self):
        for number, program in enumerate(redis_data.servers()):
            with self.subTest(program), processes.Cluster(
                    cluster_case.PROGRAMS, self.path(f"cluster-{number}")) as cluster:
                source = self.source(program)
                workdir = self.path(f"data-{number}")
                report = self.imported("--workdir", workdir)
                self.assertEqual(report, {"keys": 608, "expired_keys": 0, "libraries": 2,
                                          "unsupported": []})
                flags = self.empty_cluster(cluster)
                self.assertEqual(self.imported(*flags), report)
                self.assertFalse(os.path.exists(self.staging))
                for port in (self.gateway(workdir), cluster.port):
                    self.assert_equal_content(source, port)
                    self.assert_stays_changeable(port)
                self.refused(self.command(*flags), "empty")
                self.assertFalse(os.path.exists(self.staging))

    def test_the_stored_files_of_newer_servers(self):
        def content(name):
            self.imported("--workdir", self.path(name), "--skip-unsupported", file=stored(name))
            return redis_data.content(self.gateway(self.path(name)), counters=True)

        expected = content("redis-7.0")
        self.assertEqual(expected[0, b"expiring"],
                         {"type": "string", "expiry": 4000000000123, "value": b"value"})
        for name in ("redis-7.4", "redis-8.8", "valkey-9.1"):
            self.assertEqual(redis_data.differences(expected, content(name)), [], name)
            newer = content(name + "-newer")
            self.assertEqual(newer[0, b"fields:small"]["field expiries"], {b"b": redis_data.FAR_MS})
            self.assertEqual(newer[0, b"fields:table"]["field expiries"], {b"c": redis_data.FAR_MS})
        self.refused(self.command(file=stored("redis-8.8-newer")), "modules", '"vectors"')
        self.assertEqual(sorted(key for _, key in newer), [b"fields:small", b"fields:table", b"persisted", b"plain"])

    def test_a_pipe_may_be_slow_and_have_more_bytes(self):
        data = rdb(string(b"a", b"1"), b"\xfc" + struct.pack("<Q", 1000) + string(b"old", b"2"))
        process = self.start(self.command(file="-"), stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        process.stdin.write(data[:3])
        process.stdin.flush()
        time.sleep(0.3)
        output, _ = process.communicate(data[3:] + b"0" * 1_000_000, timeout=PATIENCE)
        self.assertEqual(output.decode(), f"imported 1 key into {self.workdir}; 1 key has expired\n")
        self.assertEqual(processes.ask(self.gateway(), "KEYS", "*"), b"*1\r\n$1\r\na\r\n")


class Refusals(Case):
    def test_a_bad_file_is_named_and_leaves_nothing(self):
        self.source(keys=60, large=False)
        with open(self.file, "rb") as file:
            good = file.read()
        at = good.index(b"redis-ver")
        for data, *words in [
                (good[:self.rng.randrange(9, len(good))], "truncated"),
                (good[:at] + b"R" + good[at + 1:], "checksum"),
                (b"REDIS0099" + good[9:], "version 99", "newer"),
                (rdb(string(b"a\n", b"1"), string(b"a\n", b"2")), '"a\\n"', "twice"),
                (b"", "is empty"), (b"some other text\n", "not an RDB file"),
                (gzip.compress(good), "gzip -dc"), (redis_server.encode("SELECT", 0), "AOF"),
                (rdb(b"\xfa" + text(b"aof-preamble") + text(b"1")) + redis_server.encode("PING"), "AOF")]:
            with self.subTest(words):
                self.write_file(data)
                self.refused(self.command(), *words)
                self.assertFalse(os.path.exists(self.workdir))
        self.refused(self.command(file=self.scratch), "is a directory")
        self.refused(self.command(file=self.path("absent")), "absent")

    def test_unsupported_content_is_named_with_its_keys(self):
        self.write_file(rdb(string(b"kept", b"1"), b"\xfe\x11",
                            *(string(b"\x1b%d" % i, b"") for i in range(300))))
        listing = self.path("listing")
        self.refused([*self.command(), "--list-unsupported", listing], "databases above 15",
                     '"\\x1b0" in database 17', "295 more", "--skip-unsupported", unwanted="\x1b")
        with open(listing, encoding="ascii") as file:
            self.assertEqual([line.split("\t")[:2] for line in file],
                             [["17", f"\\x1b{i}"] for i in range(300)])
        found = json.loads(self.run_program(*self.command(), "--json").stdout)["unsupported"]
        self.assertEqual((found[0]["count"], found[0]["first_keys"][1]),
                         (300, {"database": 17, "key": "\\x1b1"}))
        self.assertFalse(os.path.exists(self.workdir))
        self.refused([*self.command(), "--list-unsupported", self.file], "overwrite", codes=(USAGE,))
        report = self.imported("--workdir", self.workdir, "--skip-unsupported")
        self.assertEqual((report["keys"], report["unsupported"]), (1, found))

    def test_a_directory_that_is_not_empty_stays_as_it_is(self):
        self.write_file(rdb(string(b"a", b"1")))
        self.imported()
        before = cluster_case.checksums(self.scratch)
        self.refused(self.command(), "not empty", "--workdir")
        self.refused(self.command("--workdir", self.scratch), "not empty")
        self.refused(self.command("--workdir", self.file), "--workdir")
        self.assertEqual(cluster_case.checksums(self.scratch), before)

    def test_wrong_command_lines(self):
        for flags in (["--rdb", "f"], ["--workdir", "d"], ["--rdb", "f", "--workdir", ""],
                      ["--rdb", "f", "--workdir", "d", "--follow"],
                      ["--rdb", "f", "--workdir", "d", "--config", "c"]):
            self.refused(["nokv", "import", *flags], codes=(USAGE,))


class Interruptions(Case):
    def test_after_kills_the_same_command_finishes(self):
        self.write_file(many_strings(20_000, 400))
        began = time.monotonic()
        self.imported("--workdir", self.path("timed"))
        seconds = time.monotonic() - began
        for _ in range(200 if IS_LONG else 10):
            process = self.start(self.command(), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            time.sleep(self.rng.uniform(0, seconds))
            process.kill()
            self.assertIn(process.wait(), (0, -signal.SIGKILL))
            if self.run_program("nokv", "stats", "--workdir", self.workdir).returncode == 0:
                self.assert_has_all_strings()
                shutil.rmtree(self.workdir)
        self.imported()
        self.assert_has_all_strings()

    def assert_has_all_strings(self):
        found = self.run_program("nokv", "get", "--redis", "--workdir", self.workdir, "key:19999")
        self.assertEqual(int(found.stdout), 19999)
        self.assertEqual(self.run_program("nokv", "verify", "--workdir", self.workdir).returncode, 0)

    def test_a_signal_ends_the_wait_for_a_pipe(self):
        process = self.start(self.command(file="-"), stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        process.stdin.write(many_strings(10, 10)[:-20])
        process.stdin.flush()
        self.wait_for("the import begins", lambda: os.path.exists(self.workdir + "/incomplete"))
        self.assert_nothing_opens()
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(PATIENCE), FAILURE)
        self.assertFalse(os.path.exists(self.workdir))

    def test_a_full_disk_leaves_nothing(self):
        self.write_file(many_strings(3000, 10_000))
        os.mkdir(self.workdir)
        mount = ["unshare", "--mount", "mount", "-t", "tmpfs", "none", self.workdir]
        if subprocess.run(mount, capture_output=True, check=False).returncode != 0:
            self.skipTest("this user may not mount a small disk")
        script = ('mount -t tmpfs -o size=$SIZE none "$0" && ! "$@" && test -z "$(ls "$0")" && '
                  'mount -o remount,size=300m "$0" && "$@"')
        for size in ("1m", "30m", f"{self.rng.randrange(2, 40)}m"):
            result = subprocess.run(
                ["unshare", "--mount", "sh", "-c", script, self.workdir, *self.command()],
                env={**os.environ, "SIZE": size}, capture_output=True, text=True, timeout=PATIENCE,
                check=False)
            self.assertIn("imported 3000 keys", result.stdout, result.stderr)
            self.assertIn("more space", result.stderr)

    def test_a_cluster_stays_closed_after_a_kill_until_the_same_file_is_imported(self):
        source = self.source(large=IS_LONG)
        flags = self.empty_cluster()
        other = self.path("other.rdb")
        with open(other, "wb") as file:
            file.write(rdb(string(b"other", b"1"))[:-3])
        self.refused(self.command(*flags, file=other), "truncated")
        self.assertEqual(self.cluster.ask("GET", "other"), b"$-1\r\n")
        with open(other, "ab") as file:
            file.write(bytes(3))

        def is_closed():
            return self.cluster.ask("GET", "other").startswith(b"-LOADING")

        # Each step takes about half a second at this rate.
        rate = ["--rate", str(2 * os.path.getsize(self.file))]
        process = self.start(self.command(*flags, *rate), stderr=subprocess.DEVNULL)
        self.wait_for("the cluster is closed", lambda: is_closed() or process.poll() is not None)
        time.sleep(self.rng.uniform(0, 0.3))
        process.kill()
        process.wait()
        result = self.run_program(*self.command(*flags, file=other))
        self.assertEqual(result.returncode, FAILURE)
        if "--start-over" in result.stderr:  # On a busy machine, the kill may have come too late.
            self.imported(*flags)
        self.wait_for("the cluster is open", lambda: not is_closed())
        self.assert_equal_content(source, self.cluster.port)
        self.assertFalse(os.path.exists(self.staging) and os.listdir(self.staging))


class Manual(Case):
    def test_the_recipes_work(self):
        with open(os.path.join(ROOT, "docs/develop/from-redis.md"), encoding="utf-8") as file:
            examples = manual_test.examples(file.read())
        source = self.source(keys=20, large=False)
        processes.ask(source, "SET", "greeting", "hello")
        self.empty_cluster()
        ports = {str(port): str(free_port()) for port in range(6380, 6391)}
        ports.update({"6379": str(source), "2379": self.cluster.pd_address.split(":")[1]})
        script = ["exec 2>&1"]
        for command, _, _ in examples:
            command = re.sub(r"\b\d{4}\b", lambda port: ports.get(port[0], port[0]), command)
            if command.endswith("&"):
                server = re.search(r"(?:--addr 127.0.0.1:|--port )(\d+)", command)
                command = f"{command[:-1]} >/dev/null 2>&1 & " + (
                    f"until redis-cli -p {server[1]} PING 2>&1 | grep -q PONG; do sleep 0.02; done"
                    if server else "")
            script += [command, f"echo '{manual_test.MARK}'"]
        os.mkdir(self.workdir)
        with open(self.path("output"), "w+", encoding="utf-8") as output:
            shell = subprocess.Popen(
                ["bash", "-c", "\n".join(script)], cwd=self.workdir, stdin=subprocess.DEVNULL,
                stdout=output, start_new_session=True,
                env={**os.environ, "PATH": cluster_case.PROGRAMS + ":" + os.environ["PATH"]})
            self.addCleanup(os.killpg, shell.pid, signal.SIGKILL)  # Its servers still run.
            shell.wait(2 * PATIENCE)
            output.seek(0)
            printed = output.read().split(manual_test.MARK)
        self.assertEqual(len(printed), len(examples) + 1)
        for (command, documented, _), lines in zip(examples, printed):
            # A busy machine also gets lines of progress.
            lines = [line for line in lines.split("\n") if not re.search(r"B/s\b| \.\.\.$", line)]
            self.assertEqual(manual_test.differences(command, documented, lines), [])


if __name__ == "__main__":
    cluster_case.main(__doc__)
