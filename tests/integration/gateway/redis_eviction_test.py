"""An embedded gateway keeps its data within `maxmemory`, and a cluster refuses the setting.
With NOKV_TEST_SCALE=long, a cache of 1 GiB with 128 MiB of memory gets 10 GiB.

Usage: run redis_eviction_test PROGRAMS [unittest arguments]
"""

import contextlib
import os
import pathlib
import random
import subprocess
import urllib.request

import redis

from harness import cluster_case, gateway_case, redis_server
from harness.daemons import free_port, wait_until

MIB = 1 << 20
LIMIT_BYTES = (1024 if os.environ.get("NOKV_TEST_SCALE") == "long" else 24) * MIB
LOG_BYTES = 96 * MIB  # The reserve and the newest segments of the log, for any size of the data.

SET = "return redis.call('set', 'k', 'v')"
LIBRARY = f"""#!lua name=library
redis.register_function('refused', function() return 1 end)
redis.register_function{{function_name='allowed', callback=function() {SET} end, flags={{'allow-oom'}}}}"""
COMPARED = [
    *(f"CONFIG {words}" for size in ("5k", "5KB", "7m", "1gb", "9b", "-1", "1.5g", "1tb", "x", "0")
      for words in (f"SET maxmemory {size}", "GET maxmemory")),
    "CONFIG SET maxmemory-policy lru", "CONFIG SET maxmemory-samples 0", "CONFIG SET lfu-log-factor -1",
    "CONFIG SET maxmemory-policy Volatile-LFU lfu-log-factor 0 lfu-decay-time 0", "CONFIG GET maxmemory-policy",
    "SET k v", "OBJECT FREQ k", "GET k", "EXISTS k", "OBJECT FREQ k", "OBJECT IDLETIME k", "OBJECT FREQ absent",
    "FLUSHALL", "SET k v", "OBJECT FREQ k", "RPUSH list a b", ["FUNCTION", "LOAD", LIBRARY],
    "CONFIG SET maxmemory 1", "SET k w", "GET k", "LPOP list", "RPUSH list c", "RENAME list other",
    "MULTI", "SET k w", "EXEC", "FCALL refused 0", "FCALL allowed 0",
    ["EVAL", SET, 0], ["EVAL", "redis.call('del', 'k') " + SET, 0], ["EVAL", "#!lua flags=allow-oom\n" + SET, 0],
    ["EVAL", "#!lua\nreturn 1", 0], ["EVAL", "#!lua flags=no-writes\nreturn 1", 0],
    "EXPIRE k 1000", "EXISTS k", "CONFIG SET maxmemory-policy allkeys-random", "DBSIZE", "FCALL allowed 0",
    "CONFIG SET maxmemory 0", "SET k v", "OBJECT FREQ k",
]


def program():
    return os.path.join(cluster_case.PROGRAMS, "nokv-redis")


def disk_bytes(directory):
    total = 0
    for path in pathlib.Path(directory).rglob("*"):
        with contextlib.suppress(FileNotFoundError):
            total += path.stat().st_blocks * 512
    return total


def heap_bytes(process):
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text(encoding="ascii")
    return int(status.split("RssAnon:")[1].split()[0]) << 10


def used_bytes(client):
    def when_settled():
        info = client.info("memory")
        return not info["maxmemory_counting"] and info["used_memory"] <= info["maxmemory"] and info["used_memory"]
    return wait_until("the data is counted, and within its limit", when_settled)


def write_pages(client, prefix, total_bytes):
    """Writes values of all types, with expiries. Each gets its expiry atomically."""
    chance = random.Random(prefix)
    noise = chance.randbytes(MIB)
    block = client.pipeline()
    while total_bytes > 0:
        key, kind = f"{prefix}:{total_bytes}", chance.randrange(400)
        if kind < 5:
            parts = {noise[i:i + 500]: i for i in range(chance.choice([2, 200]))}
            [lambda: block.hset(key, mapping=parts), lambda: block.sadd(key, *parts), lambda: block.zadd(key, parts),
             lambda: block.rpush(key, *parts), lambda: block.xadd(key, parts)][kind]()
            block.expire(key, 100_000)
            total_bytes -= 500 * len(parts)
        else:
            size = 600_000 if kind == 5 else chance.choice([100, 1000, 4000, 20_000])
            block.set(key, noise[:size], ex=100_000)
            total_bytes -= size
        if len(block) >= 50 or total_bytes <= 0:
            block.execute()


class Embedded(cluster_case.Case):
    def setUp(self):
        self.directory = redis_server.workdir(self.enter(redis_server.scratch()))

    def start(self, *flags, **popen):
        self.server = redis_server.Nokv(program(), self.directory, *flags, **popen)
        self.addCleanup(self.server.kill)
        return self.enter(redis.Redis(port=self.server.port))

    def connect(self, server):
        return self.enter(contextlib.closing(server.connect()))

    def test_ten_times_the_limit(self):
        flags = ["--memory", str(LIMIT_BYTES // 8), "--maxmemory", str(LIMIT_BYTES),
                 "--maxmemory-policy", "volatile-lru"]
        client = self.start(*flags)
        kept = [{f"kept:{part}:{i}": os.urandom(1000) for i in range(LIMIT_BYTES // 100_000)} for part in range(10)]
        for part, values in enumerate(kept):
            client.mset(values)
            write_pages(client, part, LIMIT_BYTES)
            print(f"written {(part + 1) * LIMIT_BYTES // MIB} MiB, disk {disk_bytes(self.directory) // MIB} MiB, "
                  f"heap {heap_bytes(self.server.process) // MIB} MiB", flush=True)
            self.assertLess(client.info()["used_memory"], 1.1 * LIMIT_BYTES)
            wait_until("the disk space is free", lambda: disk_bytes(self.directory) < 2 * LIMIT_BYTES + LOG_BYTES)
        used = used_bytes(client)
        self.assertGreater(used, 0.95 * LIMIT_BYTES)
        self.server.process.kill()
        self.server.process.wait()
        client = self.start(*flags)
        self.assertEqual(used_bytes(client), used)
        for values in kept:
            self.assertTrue(client.mget(values) == list(values.values()))

    def test_events_invalidations_and_counters(self):
        metrics = f"127.0.0.1:{free_port()}"
        client = self.start("--metrics-addr", metrics,
                            env={**os.environ, "NOKV_MAXMEMORY": "1MiB", "NOKV_MAXMEMORY_POLICY": "volatile-ttl"})
        client.config_set("notify-keyspace-events", "Ee")
        client.set("page", bytes(400_000), ex=100_000)
        subscriber, tracker = self.connect(self.server), self.connect(self.server)
        subscriber.ask("SUBSCRIBE", "__keyevent@0__:evicted")
        for words in ("HELLO 3", "CLIENT TRACKING ON", "STRLEN page"):
            tracker.ask(*words.split())
        client.set("kept", b"x" * 800_000)
        self.assertEqual(subscriber.reply(), redis_server.encode("message", "__keyevent@0__:evicted", "page"))
        self.assertEqual(tracker.reply(), b">2\r\n$10\r\ninvalidate\r\n" + redis_server.encode("page"))
        self.assertEqual(client.info()["evicted_keys"], 1)
        client.config_resetstat()
        self.assertEqual(client.info()["evicted_keys"], 0)
        with urllib.request.urlopen(f"http://{metrics}/metrics") as page:
            found = dict(line.rsplit(" ", 1) for line in page.read().decode().splitlines())
        for name, value in ("evicted_keys_total", 1), ("maxmemory_bytes", MIB), \
                ("maxmemory_used_bytes", used_bytes(client)):
            self.assertEqual(float(found["nokv_gateway_" + name]), value)

    def test_replies_are_those_of_redis(self):
        self.start()
        real = redis_server.RealRedis()
        self.addCleanup(real.stop)
        ours, theirs = self.connect(self.server), self.connect(real)
        for command in COMPARED:
            words = command.split() if isinstance(command, str) else command
            with self.subTest(words):
                self.assertEqual(ours.ask(*words), theirs.ask(*words))

    def test_a_block_fails_if_the_limit_is_reached_before_exec(self):
        client = self.start()
        other = self.connect(self.server)
        other.ask("MULTI")
        other.ask("SET", "k", "v")
        client.config_set("maxmemory", 1)
        self.assertRegex(other.ask("EXEC"), b"^-EXECABORT .* OOM command not allowed")
        self.assertEqual(other.ask("EXISTS", "k"), b":0\r\n")

    def test_restore_sets_the_usage(self):
        client = self.start("--maxmemory-policy", "allkeys-lru")
        client.set("k", "v")
        client.restore("idle", 0, client.dump("k"), idletime=5000)
        self.assertGreaterEqual(client.object("idletime", "idle"), 5000)
        client.config_set("maxmemory-policy", "allkeys-lfu", "lfu-decay-time", 0)
        client.restore("busy", 0, client.dump("k"), frequency=100)
        self.assertEqual(client.object("freq", "busy"), 100)


class OnCluster(gateway_case.OnCluster):
    def test_the_settings_are_refused(self):
        client = self.enter(contextlib.closing(redis_server.Raw(self.port)))
        for name, value, default in ("maxmemory", "1gb", "0"), ("maxmemory-policy", "allkeys-lru", "noeviction"):
            self.assertIn(b"a cluster evicts no keys, because", client.ask("CONFIG", "SET", name, value))
            self.assertEqual(client.ask("CONFIG", "SET", name, default), b"+OK\r\n")
            refused = subprocess.run([*self.gateway.command, "--" + name, value], capture_output=True, check=False)
            self.assertEqual(refused.returncode, 2)
            self.assertIn(b"a cluster evicts no keys, because", refused.stderr)


if __name__ == "__main__":
    cluster_case.main(__doc__)
