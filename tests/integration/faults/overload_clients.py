"""Clients in a closed loop, for overload_test.py. One thread drives all clients of a workload, so
that many cost little more CPU time than few.
"""

import collections
import dataclasses
import os
import queue
import random
import select
import socket
import tempfile
import time

from harness import grpc_client, redis_server

WARMUP_SECONDS = 0.5
WRITE_SHARE = 0.25
BURST_SECONDS = 20


@dataclasses.dataclass(frozen=True)
class Workload:
    name: str
    is_grpc: bool
    value_bytes: tuple  # Keys take turns with these sizes.
    keys: int           # Clients read these, and write others.
    client_counts: tuple

    def values(self):
        return [os.urandom(size) for size in self.value_bytes]


class Run:
    """Chooses the operations, and counts their results. To bound the disk space, writes become reads
    after `burst_bytes` in each BURST_SECONDS."""

    def __init__(self, workload, seconds, burst_bytes):
        self.workload, self.values, self.burst_bytes = workload, workload.values(), burst_bytes
        self.seconds, self.start, self.end = seconds, 0, 0
        self.written, self.errors = collections.Counter(), collections.Counter()
        self.successes = 0

    def begin(self):
        self.start = time.monotonic() + WARMUP_SECONDS
        self.end = self.start + self.seconds

    def goes_on(self):
        return time.monotonic() < self.end

    def choose(self, client):
        """Returns a key, and a value or None for a read."""
        number = random.randrange(self.workload.keys)
        burst = (time.monotonic() - self.start + WARMUP_SECONDS) // BURST_SECONDS
        if random.random() >= WRITE_SHARE or self.written[burst] >= self.burst_bytes:
            return key_of(self.workload, number), None
        value = self.values[number % len(self.values)]
        self.written[burst] += len(value)
        return key_of(self.workload, self.workload.keys + client), value

    def note(self, error):
        if error:
            self.errors[error] += 1
        elif self.start <= time.monotonic() < self.end:
            self.successes += 1


def key_of(workload, number):
    return b"%d:%s" % (number, workload.name.encode())


class RedisClient:
    ROOM = bytearray(1 << 20)

    def __init__(self, number, port):
        self.number, self.socket = number, socket.create_connection(("127.0.0.1", port))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.setblocking(False)
        self.unsent, self.head, self.missing = [], b"", None

    def ask(self, key, value):
        self.head, self.missing = b"", None
        if value is None or len(value) < 10_000:
            self.unsent = [redis_server.encode(*(("SET", key, value) if value else ("GET", key)))]
        else:
            self.unsent = [b"*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$%d\r\n" % (len(key), key, len(value)),
                           memoryview(value), b"\r\n"]
        self.send()

    def send(self):
        try:
            while self.unsent:
                self.unsent[0] = self.unsent[0][self.socket.send(self.unsent[0]):]
                if not self.unsent[0]:
                    self.unsent.pop(0)
        except BlockingIOError:
            pass

    def receive(self):
        """Returns True if the reply is complete. `head` has its beginning."""
        while self.missing != 0:
            try:
                size = self.socket.recv_into(self.ROOM)
            except BlockingIOError:
                return False
            if size == 0:
                raise ConnectionResetError()
            if self.missing is not None:
                self.missing -= size
                continue
            received = len(self.head) + size
            self.head += self.ROOM[:min(size, 2000)]
            line, end, _ = self.head.partition(b"\r\n")
            if end:
                body = int(line[1:]) + 2 if line.startswith(b"$") and line != b"$-1" else 0
                self.missing = len(line) + 2 + body - received
        return True

    def error(self):
        if not self.head.startswith((b"-", b"$-1")):
            return None
        return " ".join(word for word in self.head.decode().split()[:6] if not word[0].isdigit())


def drive_redis(run, count, ports):
    clients = [RedisClient(number, ports[number % len(ports)]) for number in range(count)]
    clients = {client.socket.fileno(): client for client in clients}
    run.begin()
    with select.epoll() as poller:
        for descriptor, client in clients.items():
            poller.register(descriptor, select.EPOLLIN | select.EPOLLOUT | select.EPOLLET)
            client.ask(*run.choose(client.number))
        while run.goes_on():
            for descriptor, _ in poller.poll(0.1):
                client = clients[descriptor]
                try:
                    client.send()
                    if client.receive():
                        run.note(client.error())
                        client.ask(*run.choose(client.number))
                except ConnectionError:
                    run.note("disconnected")
                    client.socket.close()
    for client in clients.values():
        client.socket.close()


def connect_grpc(addresses):
    if grpc_client.grpc is None:
        with tempfile.TemporaryDirectory() as folder:
            grpc_client.load(folder)
    options = [("grpc.use_local_subchannel_pool", 1)]  # A connection for each channel.
    return [grpc_client.Store(address, grpc_client.grpc.insecure_channel(address, options))
            for address in addresses]


def commit_of(start_ts, key, value):
    txn = grpc_client.txn
    return txn.CommitRequest(start_ts=start_ts, mutations=[
        txn.Mutation(kind=txn.MUTATION_KIND_PUT, key=key, value=value)])


def drive_grpc(run, count, addresses):
    stores, answers = connect_grpc(addresses * 2), queue.SimpleQueue()

    def call(client, method, request, write=None):
        future = getattr(stores[client % len(stores)].stub, method).future(
            request, timeout=grpc_client.CALL_SECONDS)
        future.add_done_callback(lambda done: answers.put((client, done, write)))

    def ask(client):
        key, value = run.choose(client)
        if value is None:
            call(client, "Get", grpc_client.txn.GetRequest(key=key))
        else:
            call(client, "Begin", grpc_client.txn.BeginRequest(), (key, value))

    run.begin()
    for client in range(count):
        ask(client)
    while run.goes_on():
        client, done, write = answers.get()
        if write and not done.exception():
            call(client, "Commit", commit_of(done.result().start_ts, *write))
            continue
        run.note(done.exception() and (grpc_client.reason(done) or done.code().name))
        ask(client)
    for store in stores:
        store.channel.close()


def fill(workload, targets):
    """Writes the keys that the clients read. `targets` are ports of gateways or addresses of stores."""
    values = workload.values()
    client = connect_grpc(targets[:1])[0] if workload.is_grpc else redis_server.Raw(targets[0])
    for number in range(workload.keys):
        key, value = key_of(workload, number), values[number % len(values)]
        if workload.is_grpc:
            client.stub.Commit(commit_of(client.begin(), key, value), timeout=grpc_client.CALL_SECONDS)
        elif all(client.ask("SET", key, value) != b"+OK\r\n" for _ in range(10)):
            raise RuntimeError(f"the gateway doesn't store {key}")
    (client.channel if workload.is_grpc else client).close()


def drive(workload, targets, count, seconds, burst_bytes):
    """Returns the successful operations a second, and the errors. At the end, the clients disconnect
    without waiting for their replies."""
    run = Run(workload, seconds, burst_bytes)
    (drive_grpc if workload.is_grpc else drive_redis)(run, count, targets)
    return run.successes / seconds, dict(run.errors)
