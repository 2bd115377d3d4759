"""SAVE, BGSAVE and `redis-cli --rdb`, with an embedded database and on a cluster.

usage: run redis_save_test PROGRAMS [unittest's arguments]

Each server in NOKV_TEST_REDIS_SERVERS loads the files, and the client beside it fetches them.
"""

import contextlib
import functools
import os
import shutil
import subprocess
import sys
import tempfile
import threading

from harness import cluster_case, cluster_processes, daemons, gateway_case, redis_server
from harness.daemons import free_port
from harness.redis_server import encode

try:
    import redis

    from harness import redis_data
except ImportError:
    redis_server.skip("python3-redis is not installed")

OK = b"+OK\r\n"
STARTED = b"+Background saving started\r\n"
BUSY = b"-ERR Background save already in progress\r\n"
SYNC = encode("REPLCONF", "capa", "eof", "rdb-only", 1) + encode("SYNC")
ACCOUNTS = 50

wait_until = functools.partial(daemons.wait_until, poll_seconds=0.005)  # Some states last only moments.


def client_of(server):
    """The command-line client that belongs to a server."""
    folder, name = os.path.split(server)
    return os.path.join(folder, name.replace("server", "cli"))


@contextlib.contextmanager
def loaded(path, server=None):
    """Starts a server with a copy of the file, and yields its port."""
    port = free_port()
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryFile() as log:
        shutil.copy(path, os.path.join(folder, "dump.rdb"))
        process = subprocess.Popen(
            [server or redis_data.servers()[0], "--port", str(port), "--bind", "127.0.0.1",
             "--save", "", "--dir", folder, "--sanitize-dump-payload", "yes"], stdout=log)
        try:
            wait_until("the file is loaded", lambda: process.poll() is not None
                       or cluster_processes.ask(port, "PING") == b"+PONG\r\n")
            log.seek(0)
            assert process.poll() is None, log.read().decode(errors="replace")
            yield port
        finally:
            process.kill()
            process.wait()


class BothModes:
    """The tests for both modes. `file` is where the gateway must save."""

    def connect(self):
        return self.enter(contextlib.closing(redis_server.Raw(self.port)))

    def client(self):
        return self.enter(redis.Redis(port=self.port))

    def fetch(self, *words, server=None):
        return subprocess.run(
            [client_of(server or redis_data.servers()[0]), "-p", str(self.port), *words],
            capture_output=True, timeout=cluster_processes.PATIENCE_SECONDS, check=False)

    def wait_for_save(self):
        client = self.client()
        wait_until("the save has ended",
                   lambda: not client.info("persistence")["rdb_bgsave_in_progress"])
        return client.info("persistence")["rdb_last_bgsave_status"]

    def add_long_string(self):
        """It needs no space in the database, but 500 MB in a file."""
        gateway_case.wait_until_it_stores_large_values(self.port)
        self.assertEqual(self.connect().ask("SETRANGE", "long", 499_999_999, "x"), b":500000000\r\n")

    def test_other_servers_load_the_same_data(self):
        gateway_case.wait_until_it_stores_large_values(self.port)
        client = self.client()
        redis_data.fill(client, seed=1, keys=300)
        expected = redis_data.content(self.port, counters=True)
        self.assertTrue(client.save())
        settings = client.config_get("d[ib]*")
        self.assertTrue(os.path.samefile(os.path.join(settings["dir"], settings["dbfilename"]),
                                         self.file))
        fetched, piped = (os.path.join(self.scratch, name) for name in ("fetched", "piped"))
        for server in redis_data.servers():
            result = self.fetch("--rdb", fetched, server=server)
            self.assertEqual(result.returncode, 0, result.stderr)
            with open(piped, "wb") as file:
                file.write(self.fetch("--rdb", "-", server=server).stdout)
            for path in (self.file, fetched, piped):
                with self.subTest(server=server, file=path), loaded(path, server) as port:
                    self.assertEqual(
                        redis_data.differences(expected, redis_data.content(port, counters=True)), [])
            self.assertEqual(self.fetch("--functions-rdb", fetched, server=server).returncode, 0)
            with loaded(fetched, server) as port:
                self.assertEqual(redis_data.content(port),
                                 {key: code for key, code in expected.items() if key[0] == "library"})

    def test_a_file_shows_one_moment(self):
        """Each transfer changes two strings, a large hash, and a list in another database."""
        client, is_done, acknowledged = self.client(), threading.Event(), [0]
        client.mset({f"filler{i}": i for i in range(10_000)})
        client.hset("copies", mapping={"padding": "p" * 5000})

        def transfer():
            while not is_done.is_set():
                number = acknowledged[0]
                block = client.pipeline()
                for account, amount in ((number % ACCOUNTS, 1), (number * 7 % ACCOUNTS // 2, -1)):
                    block.incrby(f"account{account}", amount).hincrby("copies", account, amount)
                block.incr("count").execute_command("SELECT", 9).rpush("log", number)
                block.execute_command("SELECT", 0).execute()
                acknowledged[0] += 1

        writer = threading.Thread(target=transfer)
        writer.start()
        self.addCleanup(writer.join)
        self.addCleanup(is_done.set)
        before = 0
        for save in (lambda: self.assertEqual(self.connect().ask("SAVE"), OK),
                     lambda: self.assertEqual(self.fetch("--rdb", self.file).returncode, 0)):
            wait_until("there are new transfers", lambda: acknowledged[0] > before + 20)
            before = acknowledged[0]
            save()
            with loaded(self.file) as port, redis.Redis(port=port) as copy:
                balances = copy.mget(f"account{i}" for i in range(ACCOUNTS))
                self.assertEqual(sum(int(balance or 0) for balance in balances), 0)
                self.assertEqual(copy.hmget("copies", range(ACCOUNTS)), balances)
                self.assertGreaterEqual(int(copy["count"]), before)
                self.assertEqual(redis.Redis(port=port, db=9).llen("log"), int(copy["count"]))

    def test_the_commands_of_saving(self):
        raw = self.connect()
        before = raw.ask("LASTSAVE")
        raw.send(encode("SET", "key", "earlier") + encode("BGSAVE", "SCHEDULE")
                 + encode("SET", "key", "later"))
        self.assertEqual([raw.reply() for _ in range(3)], [OK, STARTED, OK])
        wait_until("LASTSAVE changes", lambda: raw.ask("LASTSAVE") != before)
        with loaded(self.file) as port:
            self.assertEqual(redis.Redis(port=port)["key"], b"earlier")

        raw.send(encode("MULTI") + encode("BGSAVE") + encode("SET", "key", "block") + encode("EXEC"))
        self.assertEqual([raw.reply() for _ in range(4)][-1],
                         b"*2\r\n+Background saving scheduled\r\n" + OK)
        self.assertEqual(self.wait_for_save(), "ok")
        with loaded(self.file) as port:
            self.assertEqual(redis.Redis(port=port)["key"], b"block")

        others = [self.connect() for _ in range(3)]
        for other in others:
            other.send(encode("SAVE"))
        self.assertEqual([other.reply() for other in others], [OK] * 3)
        self.assertEqual(self.client().info("persistence")["rdb_saves"], 5)

        for name in ("SAVE", "SYNC"):
            raw.ask("MULTI")
            self.assertEqual(raw.ask(name), b"-ERR Command not allowed inside a transaction\r\n")
            self.assertTrue(raw.ask("EXEC").startswith(b"-EXECABORT"))
        for words, error in [
                (["EVAL", "return redis.call('BGSAVE')", 0], b"not allowed from script"),
                (["BGSAVE", "NOW"], b"syntax error"), (["REPLCONF", "capa"], b"syntax error"),
                (["CONFIG", "SET", "dir", self.scratch + "/other"], b"immutable"),
                (["CONFIG", "SET", "dbfilename", "other"], b"immutable"),
                (["PSYNC", "?", -1], b"can't have replicas"), (["SYNC"], b"can't have replicas")]:
            self.assertIn(error, raw.ask(*words))

    def test_slow_readers_are_few_and_delay_no_shutdown(self):
        self.add_long_string()

        def begin():
            reader = self.connect()
            reader.send(SYNC)
            self.assertEqual(reader.reply(), OK)
            return reader, reader._line()  # pylint: disable=protected-access

        readers = [begin() for _ in range(5)]
        self.assertEqual([line[:5] for _, line in readers], [b"$EOF:"] * 4 + [b"-ERR "])
        self.assertIn(b"try again later", readers[-1][1])
        self.assertEqual(self.connect().ask("SET", "key", 1), OK)
        self.assertLess(self.client().info("memory")["used_memory_peak"], 400 << 20)
        readers[0][0].close()
        wait_until("another reader may begin", lambda: begin()[1].startswith(b"$EOF:"))
        self.assertEqual(self.gateway.stop(), 0)
        reader, line = readers[1]
        self.assertFalse(reader.rest().endswith(line[5:-2]))


class Embedded(BothModes, gateway_case.Embedded):
    flags = ["--memory", "64MiB"]

    def setUp(self):
        super().setUp()
        self.file = os.path.join(self.scratch, "data", "dump.rdb")
        self.wait_for_start()

    def wait_for_start(self):
        wait_until("the gateway serves", lambda: cluster_processes.ask(self.port, "PING"))

    def restart(self, *flags, prefix=()):
        self.gateway.kill()
        self.gateway.command = [*prefix, *self.gateway.command, *flags]
        self.gateway.start()
        self.wait_for_start()

    def test_a_kill_or_a_stop_leaves_the_previous_file(self):
        unfinished = os.path.join(self.scratch, "data", ".dump.rdb.tmp")
        self.assertEqual(self.connect().ask("SAVE"), OK)
        previous = cluster_case.checksum(self.file)
        for number in range(20):  # A file of 10 GB takes much longer than this test waits.
            self.connect().ask("SETRANGE", number, 499_999_999, "x")
        for end in (self.gateway.kill, lambda: self.assertEqual(self.gateway.stop(), 0)):
            raw = self.connect()
            raw.send(encode("BGSAVE") + encode("BGSAVE") + encode("SAVE"))
            self.assertEqual([raw.reply() for _ in range(3)], [STARTED, BUSY, BUSY])
            wait_until("the save has begun", lambda: os.path.exists(unfinished))
            end()
            self.restart()
            self.assertEqual(cluster_case.checksum(self.file), previous)
            self.assertFalse(os.path.exists(unfinished))
        self.assertEqual(self.gateway.stop(), 0)
        copy = os.path.join(self.scratch, "copy")
        result = self.run_program("nokv", "checkpoint", "--workdir", os.path.dirname(self.file),
                                  "--to", copy)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertNotIn("dump.rdb", os.listdir(copy))

    def test_a_full_disk_is_reported_and_leaves_the_previous_file(self):
        volume = os.path.join(self.scratch, "volume")
        os.mkdir(volume)
        small_disk = ["unshare", "--mount", "sh", "-c",
                      'mount -t tmpfs -o size=4m tmpfs "$0" && exec "$@"', volume]
        if subprocess.run([*small_disk, "true"], capture_output=True).returncode != 0:
            self.skipTest("this user may not mount a small disk")
        metrics = free_port()
        self.restart("--rdb-file", volume + "/my.rdb", "--metrics-addr", f"127.0.0.1:{metrics}",
                     prefix=small_disk)
        inside = f"/proc/{self.gateway.process.pid}/root{volume}"
        raw = self.connect()
        self.assertEqual(raw.ask("SAVE"), OK)
        previous, saved_at = cluster_case.checksum(inside + "/my.rdb"), raw.ask("LASTSAVE")
        self.add_long_string()
        self.assertRegex(raw.ask("SAVE"), b"^-ERR .*not saved.*No space left")
        self.assertEqual(raw.ask("BGSAVE"), STARTED)
        self.assertEqual(self.wait_for_save(), "err")
        self.assertEqual(raw.ask("LASTSAVE"), saved_at)
        self.assertIn("No space left", self.gateway.end_of_log())
        self.assertEqual(cluster_processes.metric(metrics, "nokv_gateway_rdb_save_failures_total"), 2)
        self.assertEqual(cluster_case.checksum(inside + "/my.rdb"), previous)
        self.assertEqual(sorted(os.listdir(inside)), [".my.rdb.lock", "my.rdb"])
        raw.ask("FLUSHALL")
        self.assertEqual(raw.ask("SAVE"), OK)
        self.assertEqual(self.wait_for_save(), "ok")

    def test_a_file_needs_the_password(self):
        self.restart("--requirepass", "secret")
        for name in ("SAVE", "BGSAVE", "REPLCONF", "SYNC"):
            self.assertTrue(self.connect().ask(name).startswith(b"-NOAUTH"))
        self.assertNotEqual(self.fetch("--rdb", "-").returncode, 0)
        self.assertTrue(self.fetch("-a", "secret", "--rdb", "-").stdout.startswith(b"REDIS0010"))

    def test_a_wrong_path_is_refused_at_the_start(self):
        for path in ("", self.scratch + "/", self.scratch + "/absent/dump.rdb"):
            self.refused(["nokv-redis", "--workdir", self.scratch + "/other", "--rdb-file", path,
                          "--addr", f"127.0.0.1:{free_port()}"],
                         "--rdb-file", codes=(cluster_case.USAGE,))


class OnCluster(BothModes, gateway_case.OnCluster):
    flags = ["--timeout", "30s"]

    def setUp(self):
        folder = self.enter(redis_server.scratch())
        self.prefix = ["env", "--chdir", folder]
        self.file = os.path.join(folder, "dump.rdb")
        super().setUp()


if __name__ == "__main__":
    if shutil.which(redis_data.servers()[0]) is None:
        redis_server.skip("redis-server is not installed")
    sys.exit(cluster_case.main(__doc__))
