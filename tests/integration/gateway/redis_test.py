"""The real nokv-redis process: its protocol, its data after kills, its flags, and how it ends.

Usage: run redis_test NOKV_REDIS_BINARY
"""

import os
import resource
import signal
import socket
import subprocess
import sys
import threading
import time
import unittest
import urllib.error
import urllib.request

from harness import redis_server
from harness.daemons import free_port, wait_until
from harness.redis_server import Nokv, encode

INFO_FIELDS = """
redis_version redis_build_id redis_mode os arch_bits process_id run_id tcp_port uptime_in_seconds
uptime_in_days connected_clients blocked_clients maxclients client_recent_max_input_buffer used_memory
used_memory_human used_memory_rss used_memory_peak used_memory_peak_human used_memory_lua
total_system_memory maxmemory maxmemory_policy mem_fragmentation_ratio loading
rdb_changes_since_last_save rdb_bgsave_in_progress rdb_last_save_time rdb_last_bgsave_status
rdb_last_bgsave_time_sec aof_enabled aof_rewrite_in_progress aof_last_rewrite_time_sec
aof_last_bgrewrite_status total_connections_received total_commands_processed
instantaneous_ops_per_sec instantaneous_input_kbps total_net_input_bytes rejected_connections
expired_keys evicted_keys keyspace_hits keyspace_misses pubsub_channels pubsub_patterns latest_fork_usec
role connected_slaves master_repl_offset master_replid repl_backlog_size used_cpu_sys used_cpu_user
used_cpu_sys_children cluster_enabled
"""

BINARY = sys.argv[1] if len(sys.argv) > 1 else ""


class Case(unittest.TestCase):
    def setUp(self):
        self.scratch = redis_server.scratch()
        self.directory = redis_server.workdir(self.scratch.name)
        self.servers = []

    def tearDown(self):
        for server in self.servers:
            if server.process.poll() is None:
                server.kill()
        self.scratch.cleanup()

    def start(self, *flags, **popen):
        server = Nokv(BINARY, self.directory, *flags, **popen)
        self.servers.append(server)
        return server

    def run_briefly(self, *arguments):
        return subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=30)


class Protocol(Case):
    def test_pipeline(self):
        client = self.start().connect()
        count = 10000
        client.send(b"".join(encode("SET", "k%d" % i, i) + encode("INCR", "n") for i in range(count)))
        for i in range(count):
            self.assertEqual(client.reply(), b"+OK\r\n")
            self.assertEqual(client.reply(), b":%d\r\n" % (i + 1))
        self.assertEqual(client.ask("DBSIZE"), b":%d\r\n" % (count + 1))

    def test_byte_by_byte(self):
        client = self.start().connect()
        for byte in encode("SET", "k", "v\r\n") + b"GET k\r\n":
            client.send(bytes([byte]))
        self.assertEqual(client.reply(), b"+OK\r\n")
        self.assertEqual(client.reply(), b"$3\r\nv\r\n\r\n")

    def test_garbage_closes_only_its_sender(self):
        server = self.start()
        good = server.connect()
        bad = server.connect()
        bad.send(b"PING\r\n*1\r\n$x\r\n")
        self.assertEqual(bad.rest(), b"+PONG\r\n-ERR Protocol error: invalid bulk length\r\n")
        for noise in (os.urandom(100000), b"*2147483647\r\n$5\r\n", b"$" * 70000):
            noisy = server.connect()
            try:
                noisy.send(noise)
                noisy.socket.shutdown(socket.SHUT_WR)
                noisy.rest()
            except OSError:
                pass
        self.assertEqual(good.ask("PING"), b"+PONG\r\n")

    def test_half_closed_client_is_answered(self):
        client = self.start().connect()
        client.send(encode("SET", "k", "v") + encode("GET", "k"))
        client.socket.shutdown(socket.SHUT_WR)
        self.assertEqual(client.rest(), b"+OK\r\n$1\r\nv\r\n")

    def test_large_values(self):
        client = self.start().connect()
        for size in (255, 256, 65536, 1 << 20, 20 << 20):
            value = os.urandom(1024) * (size // 1024) + b"x" * (size % 1024)
            self.assertEqual(client.ask("SET", "k", value), b"+OK\r\n")
            self.assertEqual(client.ask("GET", "k"), b"$%d\r\n%s\r\n" % (len(value), value))

    def test_slow_reader_does_not_stop_others(self):
        server = self.start()
        slow = server.connect()
        slow.ask("SET", "k", b"v" * (1 << 20))
        slow.send(encode("GET", "k") * 100)
        other = server.connect()
        for _ in range(100):
            self.assertEqual(other.ask("PING"), b"+PONG\r\n")
        for _ in range(100):
            self.assertEqual(len(slow.reply()), (1 << 20) + len(b"$1048576\r\n\r\n"))

    def test_many_clients_count_together(self):
        server = self.start()
        clients, each = 50, 200

        def count():
            client = server.connect()
            for _ in range(each):
                client.ask("INCR", "n")

        threads = [threading.Thread(target=count) for _ in range(clients)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(server.connect().ask("GET", "n"), b"$5\r\n10000\r\n")

    def test_library(self):
        try:
            import redis
        except ImportError:
            self.skipTest("python3-redis is not installed")
        client = redis.Redis(port=self.start().port, socket_timeout=10)
        self.assertTrue(client.set("k", "v", ex=100, nx=True))
        self.assertIsNone(client.set("k", "v", nx=True))
        self.assertEqual(client.get("k"), b"v")
        self.assertEqual(client.info()["redis_version"], "7.4.0")
        # The fields that exporters, agents and status pages read.
        self.assertEqual([name for name in INFO_FIELDS.split() if name not in client.info()], [])
        self.assertEqual(client.info("keyspace")["db0"], {"keys": 1, "expires": 1, "avg_ttl": 0})
        pipeline = client.pipeline(transaction=False)
        for i in range(100):
            pipeline.incr("n")
        self.assertEqual(pipeline.execute(), list(range(1, 101)))
        # Transactions are redis-py's default.
        self.assertEqual(client.pipeline().incr("n").incrby("n", 10).execute(), [101, 111])
        self.assertEqual(set(client.scan_iter("*")), {b"k", b"n"})

        def double(pipeline):
            value = int(pipeline.get("n"))
            pipeline.multi()
            pipeline.set("n", 2 * value)

        client.set("n", 1)
        threads = [threading.Thread(target=client.transaction, args=(double, "n")) for _ in range(20)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(client.get("n"), b"%d" % 2 ** 20)


class Durability(Case):
    def fill_then_kill(self, *flags):
        server = self.start(*flags)
        client = server.connect()
        for i in range(500):
            self.assertEqual(client.ask("SET", "k%d" % i, "v%d" % i * (i % 100)), b"+OK\r\n")
        client.ask("DEL", "k0", "k1")
        client.ask("SET", "other", "1")
        client.ask("SELECT", "3")
        client.ask("SET", "k", "in 3", "EX", "1000")
        server.kill()

        client = self.start(*flags).connect()
        self.assertEqual(client.ask("DBSIZE"), b":499\r\n")
        for i in range(2, 500):
            value = b"v%d" % i * (i % 100)
            self.assertEqual(client.ask("GET", "k%d" % i), b"$%d\r\n%s\r\n" % (len(value), value))
        client.ask("SELECT", "3")
        self.assertEqual(client.ask("DBSIZE"), b":1\r\n")
        self.assertIn(client.ask("TTL", "k"), [b":%d\r\n" % s for s in range(900, 1001)])

    def test_kill_keeps_what_was_acknowledged(self):
        self.fill_then_kill()

    def test_kill_keeps_what_was_acknowledged_at_level_2(self):
        self.fill_then_kill("--durability", "L2")

    def test_mset_is_all_or_nothing_across_kills(self):
        self.write_across_kills(lambda client, words: client.ask("MSET", *words))

    def test_a_multi_block_is_all_or_nothing_across_kills(self):
        def write(client, words):
            client.send(encode("MULTI") + b"".join(map(encode, ["SET"] * 50, words[::2], words[1::2])))
            replies = [client.reply() for _ in range(51)] + [client.ask("EXEC")]
            self.assertEqual(replies[1:51], [b"+QUEUED\r\n"] * 50)
            return replies[-1][5:10]

        self.write_across_kills(write)

    def write_across_kills(self, write):
        keys = 50
        for attempt in range(5):
            server = self.start()
            client = server.connect()
            killer = threading.Timer(0.05 + 0.03 * attempt, server.process.kill)
            killer.start()
            acknowledged = 0
            try:
                for i in range(1, 1000000):
                    words = [w for k in range(keys) for w in ("m%d" % k, "%d-%d" % (attempt, i))]
                    if write(client, words) != b"+OK\r\n":
                        break
                    acknowledged = i
            except (EOFError, OSError):
                pass
            killer.join()
            server.process.communicate()

            server = self.start()
            client = server.connect()
            client.send(encode("MGET", *["m%d" % k for k in range(keys)]))
            values = set(client.reply().split(b"\r\n")[2::2])
            self.assertEqual(len(values), 1, values)
            seen_attempt, seen = map(int, values.pop().split(b"-"))
            if acknowledged:
                self.assertEqual(seen_attempt, attempt)
                self.assertGreaterEqual(seen, acknowledged)
            self.assertEqual(client.ask("DBSIZE"), b":%d\r\n" % keys)
            server.kill()

    def test_count_is_exact_across_kills(self):
        for attempt in range(5):
            server = self.start()
            client = server.connect()
            killer = threading.Timer(0.1, server.process.kill)
            killer.start()
            try:
                for i in range(1000000):
                    client.send(
                        encode("SET", "a%d" % i, "v")
                        + encode("SET", "b%d" % (i % 7), "v", "PX", str(1 + i % 20))
                        + encode("DEL", "a%d" % (i - 3))
                    )
                    for _ in range(3):
                        client.reply()
                    if i % 500 == 499:
                        client.ask("FLUSHALL")
            except (EOFError, OSError):
                pass
            killer.join()
            server.process.communicate()
        server = self.start()
        client = server.connect()
        # The last keys expire within 20 ms. Then nothing changes any more.
        wait_until("the keys are gone", lambda: client.ask("EXISTS", *["b%d" % i for i in range(7)]) == b":0\r\n",
                   seconds=10, poll_seconds=0.01)
        total = 0
        for start in range(0, 200000, 10000):
            total += int(client.ask("EXISTS", *["a%d" % i for i in range(start, start + 10000)])[1:])
        # Expired keys count until they are noticed.
        wait_until(lambda: f"{total} keys, not {client.ask('DBSIZE')}",
                   lambda: client.ask("DBSIZE") == b":%d\r\n" % total, seconds=10, poll_seconds=0.01)

    def test_flushall_survives_a_kill(self):
        server = self.start()
        client = server.connect()
        client.ask("MSET", "a", "1", "b", "2")
        self.assertEqual(client.ask("FLUSHALL"), b"+OK\r\n")
        client.ask("SET", "c", "3")
        server.kill()
        client = self.start().connect()
        self.assertEqual(client.ask("MGET", "a", "b", "c"), b"*3\r\n$-1\r\n$-1\r\n$1\r\n3\r\n")
        self.assertEqual(client.ask("DBSIZE"), b":1\r\n")

    def test_a_full_disk_takes_removals(self):
        volume = os.path.join(self.scratch.name, "volume")
        os.mkdir(volume)
        small_disk = ["unshare", "--mount", "sh", "-c",
                      'mount -t tmpfs -o size=96m tmpfs "$0" && exec "$@"', volume]
        if subprocess.run([*small_disk, "true"], capture_output=True).returncode != 0:
            self.skipTest("this user may not mount a small disk")
        self.directory = redis_server.workdir(volume)
        port = free_port()
        client = self.start("--memory", "64MiB", "--metrics-addr", "127.0.0.1:%d" % port,
                            prefix=small_disk).connect()
        count = 0
        reply = b"+OK\r\n"
        while reply == b"+OK\r\n":
            reply = client.ask("SET", "k%d" % count, b"v" * 100000)
            count += reply == b"+OK\r\n"
        self.assertTrue(reply.startswith(b"-OOM "), reply)
        with self.assertRaises(urllib.error.HTTPError) as refusal:
            urllib.request.urlopen("http://127.0.0.1:%d/readyz" % port, timeout=10)
        self.assertRegex(refusal.exception.read().decode(), "^the disk is full: .*, since 2")
        self.assertEqual(client.ask("DEL", *["k%d" % i for i in range(100)]), b":100\r\n")
        self.assertEqual(client.ask("DBSIZE"), b":%d\r\n" % (count - 100))
        self.assertEqual(client.ask("FLUSHALL"), b"+OK\r\n")
        self.assertEqual(client.ask("EXISTS", "k200"), b":0\r\n")

    def test_keys_expire_and_are_counted_down(self):
        server = self.start()
        client = server.connect()
        for i in range(1000):
            client.ask("SET", "k%d" % i, "v", "PX", "150")
        client.ask("SET", "stays", "v")
        deadline = time.monotonic() + 15
        while client.ask("DBSIZE") != b":1\r\n" and time.monotonic() < deadline:
            time.sleep(0.02)
        self.assertEqual(client.ask("DBSIZE"), b":1\r\n")
        self.assertEqual(client.ask("GET", "k5"), b"$-1\r\n")
        self.assertIn(b"expired_keys:1000", client.ask("INFO", "stats"))


class Process(Case):
    def test_termination_is_orderly(self):
        for sig in (signal.SIGTERM, signal.SIGINT):
            server = self.start()
            client = server.connect()
            client.ask("INCR", "n")
            self.assertEqual(server.stop(sig), 0)
            self.assertEqual(client.rest(), b"")
        client = self.start().connect()
        self.assertEqual(client.ask("GET", "n"), b"$1\r\n2\r\n")

    def test_ready_line(self):
        server = self.start()
        self.assertIn("nokv-redis ready on 127.0.0.1:%d, data in" % server.port, server.ready_line)

    def test_second_process_is_refused(self):
        server = self.start()
        other = self.run_briefly("--workdir", self.directory, "--addr", "127.0.0.1:0")
        self.assertEqual(other.returncode, 1)
        self.assertIn(str(server.process.pid), other.stderr)
        self.assertIn("choose another --workdir", other.stderr)

    def test_address_in_use(self):
        server = self.start()
        other = self.run_briefly(
            "--workdir", self.directory + "2", "--addr", "127.0.0.1:%d" % server.port
        )
        self.assertEqual(other.returncode, 1)
        self.assertIn("cannot listen on 127.0.0.1:%d" % server.port, other.stderr)
        self.assertIn("choose another --addr", other.stderr)

    def test_a_file_in_the_way(self):
        path = os.path.join(self.scratch.name, "file")
        with open(path, "wb"):
            pass
        for workdir in (path, os.path.join(path, "below")):
            result = self.run_briefly("--workdir", workdir, "--addr", "127.0.0.1:0")
            self.assertEqual(result.returncode, 1)
            self.assertIn(path, result.stderr)
            self.assertIn("this path is a file", result.stderr)

    def test_a_port_that_is_not_for_this_user(self):
        with open("/proc/sys/net/ipv4/ip_unprivileged_port_start", encoding="ascii") as first:
            if int(first.read()) <= 1:
                self.skipTest("every port is for everybody here")
        os.chmod(self.scratch.name, 0o777)
        somebody = {"user": "nobody"} if os.geteuid() == 0 else {}
        try:
            result = subprocess.run([BINARY, "--workdir", self.directory, "--addr", "127.0.0.1:1"],
                                    capture_output=True, text=True, timeout=30, cwd="/", **somebody)
        except PermissionError:
            self.skipTest("nobody may not run programs from here")
        self.assertEqual(result.returncode, 1)
        self.assertIn("cannot listen on 127.0.0.1:1", result.stderr)
        self.assertIn("choose a port from 1024 on", result.stderr)

    def test_a_silent_client_is_asked_whether_it_lives(self):
        server = self.start()
        client = server.connect()
        client.ask("PING")
        with open("/proc/net/tcp", encoding="ascii") as table:
            rows = [line.split() for line in table][1:]
        # Local address, state (1: established), and the timer (2: keep-alive) with its time in ticks.
        timers = [row[5] for row in rows
                  if row[1].endswith(":%04X" % server.port) and int(row[3], 16) == 1]
        self.assertEqual(len(timers), 1)
        kind, ticks = (int(part, 16) for part in timers[0].split(":"))
        self.assertEqual(kind, 2)
        self.assertLessEqual(ticks / os.sysconf("SC_CLK_TCK"), 300)

    def test_more_clients_than_descriptors(self):
        server = self.start("--memory", "64MiB", preexec_fn=lambda: resource.setrlimit(
            resource.RLIMIT_NOFILE, (256, 256)))
        first = server.connect()
        self.assertEqual(first.ask("CONFIG", "GET", "maxclients"),
                         encode("maxclients", "128"))
        crowd = [server.connect() for _ in range(300)]
        refused = [client for client in crowd[127:] if client.rest().startswith(b"-ERR max number")]
        self.assertEqual(len(refused), 173)
        for i in range(100):  # Needs new files.
            self.assertEqual(first.ask("SET", "k%d" % i, b"v" * 200000), b"+OK\r\n")
        for client in crowd:
            client.close()

        def is_served():
            try:
                return server.connect().ask("PING") == b"+PONG\r\n"
            except (EOFError, OSError):
                return False

        deadline = time.monotonic() + 15
        while not is_served():
            self.assertLess(time.monotonic(), deadline)

    def test_password(self):
        server = self.start("--requirepass", "secret")
        client = server.connect()
        self.assertEqual(client.ask("GET", "k"), b"-NOAUTH Authentication required.\r\n")
        self.assertTrue(client.ask("AUTH", "wrong").startswith(b"-WRONGPASS"))
        self.assertEqual(client.ask("AUTH", "secret"), b"+OK\r\n")
        self.assertEqual(client.ask("GET", "k"), b"$-1\r\n")

    def test_wrong_command_lines(self):
        for flags, words in (
            (["--nonsense"], "--nonsense"),
            (["--addr", "0.0.0.0:0"], "--requirepass"),
            (["--addr", "nowhere"], '--addr "nowhere"'),
            (["--metrics-addr", "nowhere"], '--metrics-addr "nowhere"'),
            (["--durability", "L3"], "L3"),
            (["--memory", "lots"], '--memory "lots"'),
            (["--memory", "0"], "--memory 0"),
            (["--memory", "9999999t"], "--memory 9999999t"),
            (["--maxclients", "0"], "maxclients"),
            (["--log-level", "loud"], "loud"),
        ):
            result = self.run_briefly("--workdir", self.directory, *flags)
            self.assertEqual(result.returncode, 2, flags)
            self.assertIn(words, result.stderr)
            self.assertFalse(os.path.exists(self.directory))

    def test_addresses_of_the_placement_driver(self):
        if "--pd-addr" not in self.run_briefly("--help").stdout:
            self.skipTest("this build serves no clusters")
        # The address is checked first. Then the timeout 0 is refused, so nothing connects.
        for address in ("pd:2379", "pd_1.example.internal:2379", "127.0.0.1:2379", "[::1]:2379"):
            result = self.run_briefly("--pd-addr", address, "--timeout", "0")
            self.assertEqual(result.returncode, 2)
            self.assertIn("--timeout 0", result.stderr)
        for address in ("pd", "pd:0", "-pd:1", ":2379"):
            result = self.run_briefly("--pd-addr=" + address, "--timeout", "0")
            self.assertEqual(result.returncode, 2)
            self.assertIn("--pd-addr %s: " % address, result.stderr)

    def test_flags_of_the_program_before(self):
        if "--raft-config" not in self.run_briefly("--help").stdout:
            self.skipTest("this build serves no clusters")
        config = os.path.join(self.scratch.name, "none.json")
        result = self.run_briefly("--raft-config", config, "--addr-scope", "docker",
                                  "--addr", "127.0.0.1:6380")
        self.assertEqual(result.returncode, 2)
        self.assertIn(config, result.stderr)
        # With --pd-addr, the file need not exist. The timeout 0 is refused, so nothing connects.
        result = self.run_briefly("--config", config, "--pd-addr", "127.0.0.1:1", "--timeout", "0")
        self.assertIn("--timeout 0", result.stderr)

    def test_help(self):
        result = self.run_briefly("--help")
        self.assertEqual(result.returncode, 0)
        for flag in ("--workdir", "--addr", "--durability", "--requirepass", "--metrics-addr",
                     "--memory", "--maxclients", "--insecure", "--no-io-uring", "--log-level"):
            self.assertIn(flag, result.stdout)

    def test_metrics(self):
        port = free_port()
        server = self.start("--metrics-addr", "127.0.0.1:%d" % port)
        client = server.connect()
        client.ask("SET", "k", "v")
        client.ask("GET", "nothing")
        client.ask("INCR", "k")

        def page(path):
            return urllib.request.urlopen("http://127.0.0.1:%d%s" % (port, path), timeout=10).read()

        metrics = page("/metrics").decode()
        self.assertIn('nokv_gateway_commands_total{command="set",result="ok"} 1\n', metrics)
        self.assertIn('nokv_gateway_commands_total{command="incr",result="error"} 1\n', metrics)
        self.assertIn("nokv_gateway_keyspace_misses_total 1\n", metrics)
        self.assertIn('nokv_gateway_keys{database="0"} 1\n', metrics)
        self.assertIn("nokv_engine_writes_total", metrics)
        self.assertIn(b'"NoKV.Stats"', page("/debug/vars"))
        self.assertEqual(page("/healthz"), b"ok\n")
        self.assertEqual(page("/readyz"), b"ok\n")


if __name__ == "__main__":
    if not BINARY:
        sys.exit(__doc__)
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], warnings="ignore", verbosity=2)
