"""Fields of hashes expire and are removed, in both modes and after restores. At length, a hash has a million.

Usage: run redis_field_expiry_test PROGRAMS [unittest arguments]
"""

import contextlib
import os
import pathlib
import statistics
import time

import redis

from harness import cluster_case, cluster_processes as processes, redis_server

IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
HALF = 500_000 if IS_LONG else 3000
DAY_MS = 86_400_000


def now_ms(client):
    seconds, micros = client.time()
    return seconds * 1000 + micros // 1000


def fill(client, prefix, expiry_ms, step_ms):
    for part in range(HALF // 500):
        words = [word for i in range(500) for word in (f"{prefix}{part * 500 + i:07}", os.urandom(100))]
        client.execute_command("HSETEX", "h", "PXAT", expiry_ms + part * step_ms, "FIELDS", 500, *words)


def print_times(client, when):
    medians = []
    for command in ("HLEN h", "HGET h a{:07}", "HTTL h FIELDS 1 a{:07}", "HEXPIRE h 99999 FIELDS 1 a{:07}",
                    "HRANDFIELD h", "HSCAN h 0"):
        times = []
        for i in range(9):
            start = time.monotonic()
            client.execute_command(*command.format(i).split())
            times.append(time.monotonic() - start)
        medians.append(f"{command.split()[0]} {statistics.median(times) * 1000:.2f} ms")
    print(f"{when}: {', '.join(medians)}", flush=True)


class Fields(cluster_case.Case):
    poll_seconds = 0.05
    patience_seconds = 900 if IS_LONG else processes.PATIENCE_SECONDS

    def connect(self, port):
        return self.enter(redis.Redis(port=port, socket_timeout=self.patience_seconds))

    def embedded(self, name="data"):
        gateway = redis_server.Nokv(os.path.join(cluster_case.PROGRAMS, "nokv-redis"), f"{self.scratch}/{name}",
                                    "--memory", "128MiB")
        self.addCleanup(gateway.kill)
        return self.connect(gateway.port)

    def disk_mib(self):
        blocks = 0
        for path in pathlib.Path(self.scratch).rglob("*"):
            with contextlib.suppress(FileNotFoundError):
                blocks += path.stat().st_blocks
        return blocks // 2048

    def check_events(self, client):
        client.config_set("notify-keyspace-events", "KA")
        events = self.enter(client.pubsub())
        events.subscribe("__keyspace@0__:small")
        messages = (message["data"] for message in events.listen())
        next(messages)
        client.hset("small", mapping={"a": 1, "b": 2})
        self.assertEqual(next(messages), b"hset")
        for field, wanted in (("a", [b"hexpire", b"hexpired"]), ("b", [b"hexpire", b"hexpired", b"del"])):
            client.execute_command("HPEXPIRE", "small", 1, "FIELDS", 1, field)
            self.assertEqual([next(messages) for _ in wanted], wanted)
        self.assertEqual((client.dbsize(), client.info()["expired_subkeys"], client.info()["expired_keys"]), (0, 2, 0))
        client.config_set("notify-keyspace-events", "")

    def check_large_hash(self, client):
        start_ms = now_ms(client)
        fill(client, "a", start_ms + DAY_MS, step_ms=7919)
        usage = client.memory_usage("h")  # It includes expired fields until they are removed.
        instant_ms = now_ms(client) + 2 * (now_ms(client) - start_ms)
        fill(client, "b", instant_ms, step_ms=0)
        print_times(client, f"{client.hlen('h')} fields")
        full_mib = self.disk_mib()
        self.wait_for("half of the fields expire", lambda: now_ms(client) > instant_ms and client.hlen("h") < 2 * HALF)
        print_times(client, "half have just expired")

        def is_swept():
            self.assertEqual((client.hlen("h"), client.hget("h", "b0000001")), (HALF, None))
            self.assertEqual({name[:1] for name in client.hrandfield("h", 5)}, {b"a"})
            return client.memory_usage("h") == usage

        self.wait_for("the expired fields are removed", is_swept)
        print_times(client, f"removed after {now_ms(client) - instant_ms} ms")
        for first in range(1, HALF, 500):
            client.execute_command("HPEXPIRE", "h", 100, "FIELDS", 500, *(f"a{first + i:07}" for i in range(500)))
        self.wait_for("one field is left", lambda: client.memory_usage("h") < 300)
        self.assertEqual(client.hkeys("h"), [b"a0000000"])
        if IS_LONG:
            seconds = self.wait_for(lambda: f"{self.disk_mib()} of {full_mib} MiB", lambda: self.disk_mib() < full_mib / 3)
            print(f"the disk space fell from {full_mib} to {self.disk_mib()} MiB after {seconds:.0f} s")

    def test_embedded(self):
        client = self.embedded()
        self.check_events(client)
        self.check_large_hash(client)

    def test_cluster(self):
        self.cluster.gateway.command += ["--timeout", "60s"]
        if IS_LONG:
            self.cluster.pd.command += ["--gc-lag", "20s"]
        self.cluster.start()
        self.wait_for("fields can expire", lambda: self.cluster.ask("HEXPIRE", "h", 1, "FIELDS", 1, "f")[:1] == b"*")
        client = self.connect(self.cluster.port)
        client.flushall()
        self.check_events(client)
        self.check_large_hash(client)

    def test_restored_fields_are_removed_in_both_modes(self):
        def backup(*words):
            processes.output_of(self.run_program("nokv", "backup", *words))

        for daemon in [self.cluster.pd, *self.cluster.stores.values()]:
            daemon.start()
        commands = self.embedded().pipeline()
        for key, value in (("small", "v"), ("large", "v" * 5000)):
            commands.execute_command("HSETEX", key, "PXAT", 1 << 45, "FIELDS", 1, "late", value)
            commands.execute_command("HSETEX", key, "PX", 1, "FIELDS", 1, "soon", value)
        commands.execute_command("CLIENT", "PAUSE", DAY_MS).execute()  # So the backup has the expired fields.
        first, second = (["--backups", f"{self.scratch}/{name}"] for name in ("first", "second"))
        backup("create", "--workdir", f"{self.scratch}/data", *first)
        self.cluster.wait_for_version(processes.CLUSTER_VERSION)
        backup("restore", *first, *self.cluster.pd_flags, "1")
        backup("create", *second, *self.cluster.pd_flags)
        backup("restore", *second, "1", "--to", f"{self.scratch}/restored")
        self.cluster.gateway.command += ["--timeout", "60s"]
        self.cluster.gateway.start()
        self.cluster.wait_until_it_serves()
        for client in (self.embedded("restored"), self.connect(self.cluster.port)):
            for key in ("small", "large"):
                self.assertEqual(client.execute_command("HPEXPIRETIME", key, "FIELDS", 2, "late", "soon"), [1 << 45, -2])
                self.assertEqual((client.hlen(key), client.ttl(key)), (1, -1))
            self.wait_for("the expired fields are removed", lambda: client.info("stats")["expired_subkeys"] == 2)


if __name__ == "__main__":
    cluster_case.main(__doc__)
