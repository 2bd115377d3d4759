"""Data moves in from a Redis that accepts no replicas, and expiring fields move in and out.

NOKV_TEST_REDIS_SERVERS names other programs than redis-server.

Usage: run redis_hosted_test PROGRAMS [unittest arguments]
"""

import json
import os
import subprocess

from harness import cluster_case
from harness.follow_case import PATIENCE, SEED, Case, redis, redis_data, wait_until

HOSTED = [word for name in ("PSYNC", "SYNC", "REPLCONF", "CONFIG", "MIGRATE")
          for word in ("--rename-command", name, "")]
LOGIN = "copier:secret@"


class Scans(Case):
    def allow(self, rules):
        self.client.execute_command("ACL", "SETUSER", "copier", "on", ">secret", *rules.split())

    def imported(self, *flags, login=""):
        result = self.run_program(*self.command("--json", *flags, login=login))
        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertIn("no snapshot", result.stderr)
        report = json.loads(result.stdout)
        self.assertIs(report["snapshot"], False)
        return report

    def test_the_copy_of_a_quiet_server_is_equal(self):
        for program in redis_data.servers():
            with self.subTest(program=program):
                self.workdir = self.new_path()
                self.start_source(program, *HOSTED)
                redis_data.fill(self.client, SEED, 300)
                redis_data.expire_fields(self.client, SEED)
                self.refused(self.command("--follow"), "PSYNC", "without --follow")
                self.imported()
                self.assert_equals_source()

    def test_a_cluster_gets_all_databases_without_info(self):
        self.start_source()
        redis_data.fill(self.client, SEED, 100, large=False)
        self.allow("~* +@all -@dangerous")
        flags = self.cluster_flags()
        self.imported(*flags, login=LOGIN)
        self.assert_equals_source(flags)

    def test_keys_that_stay_arrive_while_others_come_and_go(self):
        def churn(client, rng):
            keys = [f"short:{rng.random()}" for _ in range(5000)]
            client.mset(dict.fromkeys(keys, 1))
            client.delete(*keys)
        self.start_source()
        kept = {f"kept:{number}": b"%d" % number for number in range(3000)}
        self.client.mset(kept)
        with self.writes(churn):
            self.imported("--scan")
        self.assertEqual(self.full_copies(), 0)
        target = self.enter(redis.Redis("127.0.0.1", self.target_port()))
        self.assertEqual(target.mget(kept), list(kept.values()))

    def test_what_the_source_withholds_is_named(self):
        self.start_source()
        self.client.set("session", 1, ex=10 ** 6)
        self.client.copy("session", "other", destination_db=3)
        for rules, *words in [("+info", "refused SCAN", "+scan"), ("+scan +dump", 'DUMP "session"'),
                              ("~*", "expiries", "database 3"), ("+pttl", "database 3")]:
            self.allow(rules)
            self.refused(self.command(login=LOGIN), *words)
        self.assertEqual(self.imported("--skip-unsupported", login=LOGIN)["keys"], 1)
        target = self.enter(redis.Redis("127.0.0.1", self.target_port()))
        self.assertAlmostEqual(target.ttl("session"), 10 ** 6, delta=3600)


class ExpiringFields(Case):
    def start_gateway(self, flags=()):
        """Returns a client of a gateway with expiring fields, its port, and its content."""
        port = self.target_port(flags)
        client = self.enter(redis.Redis("127.0.0.1", port, socket_timeout=PATIENCE))
        for key, size, step in ("small", 4, 2), ("all", 3, 1), ("expiring", 3, 1), ("large", 1500, 3):
            client.hset(key, mapping=dict.fromkeys(range(size), "value"))
            for number, fields in enumerate([range(0, size, step), [0]]):
                client.execute_command("HPEXPIREAT", key, redis_data.FAR_MS + number, "FIELDS",
                                       len(fields), *fields)
        client.pexpireat("expiring", redis_data.FAR_MS + 10)
        return client, port, redis_data.content(port)

    def export(self, port, header):
        path = os.path.join(self.new_folder(), "dump.rdb")
        subprocess.run(["redis-cli", "-p", str(port), "--rdb", path], check=True, capture_output=True,
                       timeout=PATIENCE)
        with open(path, "rb") as file:
            self.assertEqual(file.read(9), header)
        return path

    def assert_arrives(self, expected, *words):
        """Runs a command of `nokv` whose last flag takes a new directory."""
        self.workdir = self.new_path()
        result = self.run_program("nokv", *words, self.workdir)
        self.assertEqual(result.returncode, 0, result.stderr)
        port = self.target_port()
        self.assertEqual(redis_data.differences(expected, redis_data.content(port)), [])
        self.export(port, b"REDIS0012")  # So the index of such hashes has arrived too.

    def test_they_outlast_exports_imports_and_backups(self):
        for flags in [], self.cluster_flags():
            client, port, expected = self.start_gateway(flags)
            for dialect, header in ("redis", b"REDIS0012"), ("valkey", b"VALKEY080"):
                client.config_set("rdb-dialect", dialect)
                self.assert_arrives(expected, "import", "--rdb", self.export(port, header), "--workdir")
                self.assert_arrives(expected, "import", "--scan", "--from", f"redis://127.0.0.1:{port}", "--workdir")
            if flags:
                backup = self.new_path()
                result = self.run_program("nokv", "backup", "create", *self.cluster.pd_flags, "--backups", backup)
                self.assertEqual(result.returncode, 0, result.stderr)
                self.assert_arrives(expected, "backup", "restore", "--backups", backup, "1", "--to")
            client.delete("all", "expiring", "large")
            client.execute_command("HPERSIST", "small", "FIELDS", 2, 0, 2)
            self.export(port, b"REDIS0010")

    def test_they_expire_while_the_source_is_followed(self):
        def write(client, rng):
            key, field = f"hash:{rng.randrange(5)}", rng.randrange(4)
            client.execute_command(*rng.choice([
                ["HSETEX", key, "PX", rng.randrange(1, 9), "FIELDS", 1, field, 1], ["HINCRBY", key, field, 1],
                ["HSETEX", key, "KEEPTTL", "FIELDS", 1, field, 2], ["HSETNX", key, field, 3],
                ["HPEXPIRE", key, 5, rng.choice(["NX", "XX", "GT", "LT"]), "FIELDS", 2, field, 0],
                ["HPERSIST", key, "FIELDS", 2, field, 1], ["HGETEX", key, "PX", 5, "FIELDS", 2, field, 2],
                ["EVAL", "redis.pcall('RENAME', KEYS[1], KEYS[2])", 2, key, f"kept:{rng.random()}"]]))
        for program in redis_data.servers():
            self.start_source(program)
            if not redis_data.has_field_expiry(self.client):
                continue
            flags = self.cluster_flags()
            with self.writes(write):
                running = self.follow(*flags)
                running.wait_for("caught_up")
                wait_until("many hashes are kept", lambda: self.client.dbsize() > 500)
            self.client.execute_command("HSETEX", "lasting", "EX", 10 ** 6, "FIELDS", 1, "field", 1)
            running.finish()
            self.assert_equals_source(flags)
            self.export(self.cluster.port, b"REDIS0012")

    def test_servers_that_have_them_read_ours(self):
        client, port, expected = self.start_gateway()
        migrate = ["", 0, 60_000, "COPY", "KEYS", "small", "all", "large"]
        for program in redis_data.servers():
            self.start_source(program)
            if not redis_data.has_field_expiry(self.client):
                with self.assertRaisesRegex(redis.ResponseError, "version"):
                    client.execute_command("MIGRATE", "127.0.0.1", self.port, *migrate)
                continue
            is_valkey = "valkey_version" in self.client.info()
            client.config_set("rdb-dialect", "valkey" if is_valkey else "redis")
            client.execute_command("MIGRATE", "127.0.0.1", self.port, *migrate)
            self.client.restore("expiring", redis_data.FAR_MS + 10, client.dump("expiring"), absttl=True)
            self.assertEqual(redis_data.differences(expected, redis_data.content(self.port)), [])
            path = self.export(port, b"VALKEY080" if is_valkey else b"REDIS0012")
            self.start_source(program, "--dir", os.path.dirname(path))
            self.assertEqual(redis_data.differences(expected, redis_data.content(self.port)), [])


if __name__ == "__main__":
    cluster_case.main(__doc__)
