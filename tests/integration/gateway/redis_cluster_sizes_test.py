"""Scripts with many keys and long pipelines work on a cluster. Prints times, and checks none of them.

With NOKV_TEST_SCALE=long the pipeline has 200,000 commands instead of 20,000.

Usage: run redis_cluster_sizes_test PROGRAMS [unittest arguments]
"""

import concurrent.futures
import contextlib
import os
import threading
import time

from harness import cluster_case, cluster_processes as processes
from harness.daemons import free_ports
from harness.redis_server import encode

IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
MIB = 1 << 20
REPLY_SECONDS = 500  # Also limits the time for sending a whole pipeline.
OK = b"+OK\r\n"

KEY_COUNTS = (100, 1000, 10_000)
# Covers the commit, and the gateway's periodic requests while a short script runs.
OTHER_REQUESTS_MAX = 100

PIPELINE_COMMANDS = 200_000 if IS_LONG else 20_000
RATE_WRITES = 50_000 if IS_LONG else 5000
BALLAST_MIB = 256
MEMORY_GROWTH_MIB_MAX = 128

ADD_UP = """
local sum = 0
for i = 1, tonumber(ARGV[2]) do sum = sum + redis.call('INCR', ARGV[1] .. i) end
return sum"""

# Each value names the next key, so the gateway can't fetch a key before it has the previous one.
FOLLOW_CHAIN = """
local links, key = 0, redis.call('GET', ARGV[1] .. 1)
while key do links, key = links + 1, redis.call('GET', key) end
redis.call('SET', ARGV[1] .. 'length', links)
return links"""

ADD_JOB = """
redis.call('SET', 'job:' .. ARGV[1], 'waiting')
return redis.call('RPUSH', KEYS[1], ARGV[1])"""


def integer(number):
    return b":%d\r\n" % number


class Case(cluster_case.Case):
    def setUp(self):
        super().setUp()
        self.metrics_port, = free_ports(1)
        self.cluster.gateway.command += ["--metrics-addr", f"127.0.0.1:{self.metrics_port}"]
        self.cluster.start()
        self.client = self.connect()

    def connect(self):
        client = self.cluster.connect()
        self.addCleanup(client.close)
        client.socket.settimeout(REPLY_SECONDS)
        return client

    def load(self, script):
        """Returns the name for EVALSHA."""
        return self.client.ask("SCRIPT", "LOAD", script).split()[1]

    def send(self, pipeline):
        """Sends the requests in another thread. `pipeline` has pairs of a request and its reply."""
        requests = b"".join(request for request, _ in pipeline)
        threading.Thread(target=self.client.send, args=(requests,), daemon=True).start()

    def check_replies(self, pipeline):
        for number, (request, reply) in enumerate(pipeline):
            self.assertEqual(self.client.reply(), reply, (number, request[:100]))


class UndeclaredKeys(Case):
    def test_requests_grow_linearly(self):
        for count in KEY_COUNTS:
            with self.subTest("independent keys", count=count):
                prefix = f"counter-{count}:"
                self.store({f"{prefix}{i}": 1 for i in range(1, count + 1)})
                requests = self.measure(f"{count} independent keys", [ADD_UP, 0, prefix, count], 2 * count)
                self.assertLess(requests, count / 10 + OTHER_REQUESTS_MAX)
            with self.subTest("chain", count=count):
                prefix = f"link-{count}:"
                self.store({f"{prefix}{i}": f"{prefix}{i + 1}" for i in range(1, count + 1)})
                requests = self.measure(f"a chain of {count} keys", [FOLLOW_CHAIN, 0, prefix], count)
                self.assertLess(requests, 2 * count + OTHER_REQUESTS_MAX)

    def store(self, values):
        self.assertEqual(self.client.ask("MSET", *(word for pair in values.items() for word in pair)), OK)

    def measure(self, what, words, result):
        """Runs a script. Returns the number of requests that the stores got meanwhile."""
        before = self.costs()
        self.assertEqual(self.client.ask("EVAL", *words), integer(result))
        requests, processor_seconds, seconds = (now - old for now, old in zip(self.costs(), before))
        print(f"\n{what}: {requests:.0f} requests, {1000 * processor_seconds:.0f} ms of the gateway's "
              f"processor time, {seconds:.2f} s", end="", flush=True)
        self.assertGreater(requests, 0)
        return requests

    def costs(self):
        return (sum(processes.metric(port, "nokv_store_command_duration_seconds_count")
                    for port in self.cluster.metrics_of_store.values()),
                processes.metric(self.metrics_port, "process_cpu_seconds_total"), time.monotonic())


class LongPipelines(Case):
    def test_mixed_commands_have_no_error_and_leave_room_for_others(self):
        add_job = self.load(ADD_JOB)
        pipeline = [pair for i in range(PIPELINE_COMMANDS // 10) for pair in self.ten_commands(i, add_job)]
        # A gateway that reads too far ahead would hold these arguments while the commands above run.
        ballast = [(encode("EVAL", "return #ARGV[1]", 0, bytes(MIB)), integer(MIB))] * BALLAST_MIB
        before_mib = self.peak_memory_mib()
        self.send(pipeline + ballast)
        begin = time.monotonic()
        with self.other_client() as latencies:
            self.check_replies(pipeline)
        seconds = time.monotonic() - begin
        self.check_replies(ballast)
        after_mib = self.peak_memory_mib()
        p99_ms = 1000 * sorted(latencies)[len(latencies) * 99 // 100]
        print(f"\n{len(pipeline)} commands in {seconds:.1f} s; the gateway's peak memory rose from "
              f"{before_mib} to {after_mib} MiB; another client had {len(latencies)} replies, "
              f"with a p99 of {p99_ms:.0f} ms", flush=True)
        self.assertLess(after_mib - before_mib, MEMORY_GROWTH_MIB_MAX)
        self.assertGreater(len(latencies), 5)

    def test_a_reply_does_not_wait_for_a_later_long_command(self):
        self.client.send(encode("INCR", "count") + encode("EVAL", "while true do end", 0))
        self.assertEqual(self.client.reply(), integer(1))
        self.assertNotIn(b"errorstat_", self.connect().ask("INFO", "errorstats"))  # The script still runs.
        self.assertRegex(self.client.reply(), b"^-")

    def test_scripts_have_no_error(self):
        script = self.load("return redis.call('SET', KEYS[1], ARGV[1])")
        rates = {}
        for kind, words in [("plain", ["SET"]), ("script", ["EVALSHA", script, 1])]:
            pipeline = [(encode(*words, f"{kind}:{i}", i), OK) for i in range(RATE_WRITES)]
            begin = time.monotonic()
            self.send(pipeline)
            self.check_replies(pipeline)
            rates[kind] = RATE_WRITES / (time.monotonic() - begin)
            keys = [f"{kind}:{i}" for i in range(RATE_WRITES)]
            self.assertEqual(self.client.ask("EXISTS", *keys), integer(RATE_WRITES))
        print(f"\npipelined writes a second: {rates['script']:.0f} as scripts, {rates['plain']:.0f} as "
              f"plain commands, a ratio of {rates['script'] / rates['plain']:.2f}", flush=True)

    @staticmethod
    def ten_commands(i, add_job):
        """The replies show that each earlier command was applied once, and in order."""
        return [(encode("SET", f"value:{i}", f"{i:08}"), OK),
                (encode("INCR", "count"), integer(i + 1)),
                (encode("HSET", "hash", i, i), integer(1)),
                (encode("EVALSHA", add_job, 1, "list", i), integer(i + 1)),
                (encode("GET", f"value:{i}"), b"$8\r\n%08d\r\n" % i),
                (encode("ZADD", "board", i, i), integer(1)),
                (encode("MULTI"), OK),
                (encode("INCR", "blocks"), b"+QUEUED\r\n"),
                (encode("DEL", f"job:{i}"), b"+QUEUED\r\n"),
                (encode("EXEC"), b"*2\r\n" + integer(i + 1) + integer(1))]

    @contextlib.contextmanager
    def other_client(self):
        """Increments a key meanwhile. Yields a list that gets the seconds of each command."""
        client, latencies, stopping = self.connect(), [], threading.Event()

        def count():
            while not latencies or not stopping.wait(0.002):
                begin = time.monotonic()
                self.assertEqual(client.ask("INCR", "other"), integer(len(latencies) + 1))
                latencies.append(time.monotonic() - begin)

        with concurrent.futures.ThreadPoolExecutor() as threads:
            counting = threads.submit(count)
            try:
                yield latencies
            finally:
                stopping.set()
            counting.result()

    def peak_memory_mib(self):
        with open(f"/proc/{self.cluster.gateway.process.pid}/status", encoding="ascii") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmHWM:")) // 1024


if __name__ == "__main__":
    cluster_case.main(__doc__)
