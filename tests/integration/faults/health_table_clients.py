"""The clients of health_table_test.py. Each uses one store or gateway, and writes and reads a new key
in one region after the other.
"""

import itertools
import socket
import threading
import time

from harness import cluster_processes as processes, grpc_client, redis_server
from harness.daemons import Failure
from health_table_cluster import AWAKE, PORT, PREFIXES

CALL_SECONDS = 3
SLOW_SECONDS = 1  # A slower write and read count as an interruption in the table, but don't fail a row.
PAUSE_SECONDS = 0.3


class RedisConnection(redis_server.Raw):
    def __init__(self, cluster, node):  # pylint: disable=super-init-not-called
        self.socket = cluster.operator.context().wrap_socket(
            socket.create_connection((node.host, PORT), CALL_SECONDS), server_hostname=node.host)
        self.buffer = bytearray()

    def ask(self, *words):
        reply = super().ask(*words)
        if reply.startswith(b"-"):
            raise ConnectionError(reply.decode().strip())
        return reply

    def write(self, key):
        self.ask("SET", key, key)

    def has(self, keys):
        return self.ask("MGET", *keys) == redis_server.encode(*keys)


class GrpcConnection:
    def __init__(self, cluster, node):
        self.store = grpc_client.Store(node.address, cluster.operator.channel(node.address))

    def begin(self):
        return self.store.stub.Begin(grpc_client.txn.BeginRequest(), timeout=CALL_SECONDS).start_ts

    def write(self, key):
        self.store.commit(self.begin(), [grpc_client.put(key, key)], seconds=CALL_SECONDS)

    def has(self, keys):
        request = grpc_client.txn.BatchGetRequest(keys=[key.encode() for key in keys], read_ts=self.begin())
        found = self.store.stub.BatchGet(request, timeout=CALL_SECONDS).found
        return sorted(pair.value.decode() for pair in found) == sorted(keys)

    def close(self):
        self.store.channel.close()


class Client:
    """A context manager that works in a thread. The test may change `regions` and `pause` meanwhile."""

    numbers = itertools.count()

    def __init__(self, cluster, node):
        self.cluster, self.node, self.connection = cluster, node, None
        self.kind, self.prefixes = GrpcConnection, PREFIXES
        if node.role == "gateway":
            self.kind = RedisConnection
            self.prefixes = ["{%s}" % processes.Cluster.key_in(region) for region in cluster.slot_regions]
        self.regions, self.pause = AWAKE, PAUSE_SECONDS
        self.acknowledged, self.lost, self.error = [], [], None
        self.served_at = [0] * len(PREFIXES)  # By region: the start of the last turn that has succeeded.
        self.failed_at = 0
        self.resumed_at = 0  # The end of the last interruption.
        self.stop, self.thread = threading.Event(), threading.Thread(target=self.work)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        self.thread.join()
        self.disconnect()

    def disconnect(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def attempt(self, action, *arguments):
        try:
            self.connection = self.connection or self.kind(self.cluster, self.node)
            action(*arguments)
            return True
        except (OSError, EOFError, grpc_client.grpc.RpcError) as error:
            self.error = error.details() if hasattr(error, "details") else repr(error)
            self.failed_at = time.monotonic()
            self.disconnect()
            return False

    def write_and_read(self, key):
        self.connection.write(key)
        self.acknowledged.append(key)
        self.read([key])

    def read(self, keys):
        if not self.connection.has(keys):
            self.lost += keys

    def work(self):
        region = 0
        while not self.stop.is_set():
            began = time.monotonic()
            if not self.attempt(self.write_and_read, f"{self.prefixes[region]}-{next(self.numbers)}"):
                self.stop.wait(PAUSE_SECONDS)
                continue
            if self.failed_at > self.resumed_at or time.monotonic() - began > SLOW_SECONDS:
                self.resumed_at = time.monotonic()
            self.served_at[region] = began
            region = (region + 1) % self.regions
            self.stop.wait(self.pause)

    def has_served(self, since, seconds=0):
        """Whether all its regions have served, that many seconds after `since` and the last failure."""
        return min(self.served_at[:self.regions]) > max(since, self.failed_at) + seconds

    def check_writes(self):
        """Reads all acknowledged writes on a new connection. The thread must have ended."""
        for first in range(0, len(self.acknowledged), 500):
            keys = self.acknowledged[first:first + 500]
            self.cluster.wait_until(f"{self.node.name} reads", lambda keys=keys: self.attempt(self.read, keys))
        self.disconnect()
        if self.lost:
            raise Failure(f"{self.node.name} has LOST acknowledged writes among {self.lost}")
