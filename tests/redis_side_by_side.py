"""Uses a NoKV gateway as a Redis client does, then measures it beside redis-server.

usage: redis_side_by_side.py PORT REDIS_PORT [TEST...]

The tests are those of redis-benchmark, and xadd. Without any, they are set, get, incr and mset; `all`
stands for tests of all types of values.

The gateway must answer on PORT. A redis-server with an append-only file, synced every second, is
started on REDIS_PORT in a folder of its own and ended again: like the gateway at its default level,
it promises that an acknowledged write survives the process, and not that it survives a power cut.
Rounds alternate between the two. The table has medians, with the lowest and highest ratio.
"""

import csv
import io
import os
import statistics
import subprocess
import sys
import tempfile
import time

import redis

ROUNDS = 9
REQUESTS = {1: 100_000, 16: 400_000}  # By pipelining depth.
CLIENTS = 50
SHORT = ["set", "get", "incr", "mset"]
ALL = [*SHORT, "lpush", "rpop", "sadd", "hset", "zadd", "lrange_100", "xadd"]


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


def run_benchmark(port, depth, *what):
    """Requests per second by test."""
    command = ["redis-benchmark", "-p", str(port), "-P", str(depth), "-n", str(REQUESTS[depth]),
               "-c", str(CLIENTS), "-r", "100000", "--csv", *what]
    output = subprocess.run(command, check=True, capture_output=True, text=True).stdout
    return {row["test"]: float(row["rps"]) for row in csv.DictReader(io.StringIO(output))}


def benchmark(port, depth, tests):
    known = [test for test in tests if test != "xadd"]
    figures = run_benchmark(port, depth, "-t", ",".join(known)) if known else {}
    if "xadd" in tests:
        added = run_benchmark(port, depth, "XADD", "mystream", "*", "field", "__rand_int__")
        figures["XADD"] = next(iter(added.values()))
    # This is only the preparation for LRANGE.
    return {test: rate for test, rate in figures.items() if "needed to" not in test}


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


def compare(port, redis_port, tests):
    print(f"redis-benchmark -c {CLIENTS} -r 100000 on {os.cpu_count()} cores, median of {ROUNDS}")
    print(f"{'test':<20} {'-P':>3} {'nokv/s':>10} {'redis/s':>10} {'ratio':>6}")
    for depth in REQUESTS:
        rounds = []
        for _ in range(ROUNDS):
            theirs = benchmark(redis_port, depth, tests)
            rounds.append((benchmark(port, depth, tests), theirs))
        for test in rounds[0][0]:
            our, their = (statistics.median(figures[i][test] for figures in rounds) for i in (0, 1))
            ratios = [ours[test] / theirs[test] for ours, theirs in rounds]
            print(f"{test:<20} {depth:>3} {our:>10.0f} {their:>10.0f} {our / their:>6.2f} "
                  f"({min(ratios):.2f}..{max(ratios):.2f})")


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
            compare(port, redis_port, ALL if "all" in tests else tests)
        finally:
            server.terminate()
            server.wait()


if __name__ == "__main__":
    main()
