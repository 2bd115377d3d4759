"""Uses a NoKV gateway as a Redis client does, then measures it beside redis-server.

usage: redis_side_by_side.py PORT REDIS_PORT [TEST...]

The tests are those of redis-benchmark, and xadd. Without any, they are set, get, incr and mset; `all`
stands for tests of all types of values.

The gateway must answer on PORT. A redis-server with an append-only file, synced every second, is
started on REDIS_PORT in a folder of its own and ended again: like a gateway with --durability L1,
it promises that an acknowledged write survives the process, and not that it survives a power cut.

The speed of a shared machine changes within seconds. So a round runs one command on both servers,
one right after the other, and they take turns to go first. The table has medians of the rounds: the
rates, and their ratio with its lowest and highest value.

A run begins when both servers are idle, so that neither works during the other's turn. Work that a
server puts off until then does not lower its rate. It does count in the last two columns: the
processor time of the server's process for each command, in microseconds. The stores of a cluster
are not included.
"""

import collections
import csv
import io
import os
import statistics
import subprocess
import sys
import tempfile
import time

import redis

ROUNDS = 11
CLIENTS = 50
REQUESTS_MAX = {1: 100_000, 16: 400_000}  # Of one run, by pipelining depth.
RUN_SECONDS = 1.5  # A slow server, such as a cluster, gets only the requests for about this time.
IDLE_SECONDS = 0.05  # A server is idle if it needs less than a tenth of a processor for this time.
SHORT = ["set", "get", "incr", "mset"]
ALL = [*SHORT, "lpush", "rpop", "sadd", "hset", "zadd", "lrange_100", "xadd"]
# The commands that `redis-benchmark -t` doesn't have, or runs only together with another one.
COMMANDS = {"lrange_100": ["LRANGE", "mylist", "0", "99"],
            "xadd": ["XADD", "mystream", "*", "field", "__rand_int__"]}

Run = collections.namedtuple("Run", "rate processor_us")


def check_client(port):
    """What any client library does: connect, pipeline, expire, scan."""
    client = redis.Redis(port=port, decode_responses=True)
    assert client.ping()
    assert client.set("python", "value")
    assert client.get("python") == "value"
    assert client.get("python:absent") is None
    with client.pipeline() as pipeline:
        for number in range(100):
            pipeline.set(f"python:{number}", number)
        assert pipeline.execute() == [True] * 100
    keys = [f"python:{number}" for number in range(100)]
    assert client.mget(keys) == [str(number) for number in range(100)]
    assert client.set("python:short", "value", px=60_000)
    assert 0 < client.pttl("python:short") <= 60_000
    assert client.delete(*keys) == 100
    assert client.exists(*keys) == 0
    print("python3-redis: set, get, pipeline, mget, expiry, delete: as expected")


class Server:
    """One of the two servers."""

    def __init__(self, port):
        self.port = port
        self.client = redis.Redis(port=port)

    def benchmark(self, test, depth, requests):
        """Requests per second."""
        command = ["redis-benchmark", "-p", str(self.port), "-P", str(depth), "-n", str(requests),
                   "-c", str(CLIENTS), "-r", "100000", "--csv", *COMMANDS.get(test, ["-t", test])]
        output = subprocess.run(command, check=True, capture_output=True, text=True).stdout
        return float(next(csv.DictReader(io.StringIO(output)))["rps"])

    def processor_seconds(self):
        """Redis rewrites its append-only file in a child, whose time is known when it has ended."""
        while self.client.info("persistence").get("aof_rewrite_in_progress"):
            time.sleep(IDLE_SECONDS)
        used = self.client.info("cpu")
        return sum(used[f"used_cpu_{name}"] for name in ("sys", "user", "sys_children", "user_children"))

    def wait_until_idle(self):
        """Returns the processor time so far. Stops waiting for a server that other clients keep busy."""
        used = self.processor_seconds()
        for _ in range(200):
            time.sleep(IDLE_SECONDS)
            before, used = used, self.processor_seconds()
            if used - before < IDLE_SECONDS / 10:
                break
        return used

    def run(self, test, depth, requests):
        elements = {"rpop": requests, "lrange_100": 100}.get(test, 0)
        if (missing := elements - self.client.llen("mylist")) > 0:
            self.benchmark("lpush", 16, missing)
        before = self.wait_until_idle()
        rate = self.benchmark(test, depth, requests)
        return Run(rate, (self.wait_until_idle() - before) / requests * 1e6)

    def warm_up(self, test, depth):
        """Returns the number of requests for a run."""
        if test == "get":
            self.benchmark("mset", 16, 30_000)  # Then 95 % of the keys exist.
        rate = self.run(test, depth, REQUESTS_MAX[depth] // 20).rate
        return min(REQUESTS_MAX[depth], max(int(rate * RUN_SECONDS), 4 * CLIENTS * depth))


def start_redis(port, folder):
    server = subprocess.Popen(
        ["redis-server", "--port", str(port), "--bind", "127.0.0.1", "--dir", folder]
        + ["--appendonly", "yes", "--appendfsync", "everysec", "--save", ""],
        stdout=subprocess.DEVNULL,
    )
    for _ in range(100):
        try:
            redis.Redis(port=port).ping()
            return server
        except redis.ConnectionError:
            time.sleep(0.1)
    server.kill()
    sys.exit("redis-server does not answer")


def measure(servers, test, depth):
    """The runs of each server."""
    requests = {server: server.warm_up(test, depth) for server in servers}
    runs = {server: [] for server in servers}
    for number in range(ROUNDS):
        for server in servers if number % 2 else reversed(servers):
            runs[server].append(server.run(test, depth, requests[server]))
    return runs.values()


def compare(servers, tests):
    print(f"redis-benchmark -c {CLIENTS} -r 100000 on {os.cpu_count()} cores, median of {ROUNDS}")
    print(f"{'test':<11} {'-P':>3} {'nokv/s':>9} {'redis/s':>9} {'ratio':>6} {'':<12} {'nokv us':>8} {'redis us':>8}")
    for depth in REQUESTS_MAX:
        for test in tests:
            runs = measure(servers, test, depth)
            our, their = (Run(*map(statistics.median, zip(*own))) for own in runs)
            ratios = [ours.rate / theirs.rate for ours, theirs in zip(*runs)]
            print(f"{test.upper():<11} {depth:>3} {our.rate:>9.0f} {their.rate:>9.0f} "
                  f"{statistics.median(ratios):>6.2f} ({min(ratios):.2f}..{max(ratios):.2f}) "
                  f"{our.processor_us:>8.1f} {their.processor_us:>8.1f}", flush=True)


def main():
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    port, redis_port, tests = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3:] or SHORT
    unknown = sorted(set(tests) - {*ALL, "all"})
    if unknown:
        sys.exit(f"redis_side_by_side.py: unknown tests: {' '.join(unknown)}; choose from all {' '.join(ALL)}")
    check_client(port)
    with tempfile.TemporaryDirectory() as folder:
        server = start_redis(redis_port, folder)
        try:
            compare([Server(port), Server(redis_port)], ALL if "all" in tests else tests)
        finally:
            server.terminate()
            server.wait()


if __name__ == "__main__":
    main()
