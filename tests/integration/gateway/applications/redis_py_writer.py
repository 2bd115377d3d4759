"""Writes keys with redis-py until it is killed. The README describes the writers.

Usage: redis_py_writer.py sentinel|cluster
"""

import itertools
import os
import sys
import time

import redis
import redis.backoff
import redis.cluster
import redis.retry

PORTS = [int(port) for port in os.environ["GATEWAY_PORTS"].split()]


def through_sentinel():
    sentinel = redis.Sentinel([("127.0.0.1", port) for port in PORTS])
    return sentinel.master_for("nokv", retry_on_error=[redis.ConnectionError],
                               retry=redis.retry.Retry(redis.backoff.ConstantBackoff(0.1), 30))


def in_cluster_mode():
    """Version 4.3.4 fails with "cannot pickle" if it must create a startup node's connection later."""
    nodes = [redis.cluster.ClusterNode("127.0.0.1", port,
                                       redis_connection=redis.Redis("127.0.0.1", port, decode_responses=True))
             for port in PORTS]
    return redis.RedisCluster(startup_nodes=nodes, dynamic_startup_nodes=False)


def main():
    client = {"sentinel": through_sentinel, "cluster": in_cluster_mode}[sys.argv[1]]()
    with open(os.environ["WRITTEN"], "a", buffering=1, encoding="utf-8") as written:
        for number in itertools.count():
            client.set(f"redis-py:{number}", number)
            written.write(f"{number}\n")
            time.sleep(0.002)


main()
