"""64 clients and a long job change the same keys through gRPC, the C++ library or two gateways. All
must finish within 5 attempts, and clients that take no turns must commit while the others go on.

usage: run contention_test FOLDER_OF_PROGRAMS TRANSACTION_CLIENTS [unittest arguments]
"""

import concurrent.futures
import contextlib
import functools
import itertools
import json
import os
import random
import select
import subprocess
import sys
import threading
import time

from harness import cluster_case, cluster_operator, cluster_processes as processes, grpc_client, redis_server
from harness.grpc_client import CALL_SECONDS

PROGRAM = None  # Set below from the command line.
KEYS = [f"k{number:02}" for number in range(100)]
SHAPES = [(1, 1), (100, 10)]  # The number of keys, and how many of them a transaction changes.
CLIENTS = 64
LOSSES_BEFORE_TURN = 2
ATTEMPTS_MAX = 5
JOB_SECONDS = 0.5
SCRIPT = """
for _, key in ipairs(KEYS) do redis.call('SET', key, (redis.call('GET', key) or 0) + 1) end
for _ = 1, tonumber(ARGV[1]) do end
return #KEYS
"""


class Threads:
    """Each thread calls `add(number, keys)` again and again, which may return its attempts."""

    def __init__(self, add, count, shape):
        self.served, self.stopping = set(), threading.Event()
        pool = concurrent.futures.ThreadPoolExecutor(count)
        self.futures = [pool.submit(self.run, add, number, shape) for number in range(count)]
        pool.shutdown(wait=False)

    def run(self, add, number, shape):
        (choices, picks), added, attempts = shape, 0, 0
        while not self.stopping.is_set():
            attempts = max(attempts, add(number, random.sample(KEYS[:choices], picks)) or 0)
            added += picks
            self.served.add(number)
        return added, attempts

    def is_served(self):
        for future in self.futures:
            if future.done():
                future.result()  # Raises its exception.
        return len(self.served) == len(self.futures)

    def stop(self):
        self.stopping.set()

    def result(self):
        added, attempts = zip(*(future.result(CALL_SECONDS) for future in self.futures))
        return sum(added), max(attempts)


class Program:
    """Like Threads, for the clients in a process of `transaction_clients`."""

    def __init__(self, case, *words):
        self.process = case.enter(subprocess.Popen([PROGRAM, case.cluster.pd_address, *map(str, words)],
                                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        case.addCleanup(self.process.kill)

    def is_served(self):
        assert self.process.poll() is None, f"{self.process.args} has ended: {self.process.stdout.read()}"
        return bool(select.select([self.process.stdout], [], [], 0)[0])

    def stop(self):
        self.process.stdin.close()

    def result(self):
        assert self.process.wait(CALL_SECONDS) == 0, self.process.stdout.read()
        result = json.loads(self.process.stdout.readlines()[-1])
        return result["added"], max(result["attempts"])


class Contention(cluster_operator.OperatorCase):
    patience_seconds = 120

    def setUp(self):
        self.start(pd_flags=processes.NO_SPLITS, borders=("k33", "k66"))
        self.succeeds("region", "pause")  # Turns are lost when a leader moves.
        self.stores = [grpc_client.Store(address) for address in self.cluster.addresses.values()]
        for store in self.stores:
            self.addCleanup(store.channel.close)
        self.added = 0

    def add(self, number, keys, takes_turns=True, seconds=0):
        txn, stub = grpc_client.txn, self.stores[number % len(self.stores)].stub
        for losses in itertools.count():
            field = "for_update" if takes_turns and losses >= LOSSES_BEFORE_TURN else "keys"
            begun = self.call(stub.BeginAndGet, txn.BeginAndGetRequest(**{field: map(str.encode, keys)}))
            values = {row.key.decode(): int(row.value) for row in begun.found}
            turn = begun.turn if field == "for_update" else None
            time.sleep(seconds)
            if turn and seconds:
                self.call(stub.KeepAlive, txn.KeepAliveRequest(turn=turn))
            puts = [grpc_client.put(key, str(values.get(key, 0) + 1)) for key in keys]
            commit = txn.CommitRequest(start_ts=begun.start_ts, mutations=puts, turn=turn, will_take_turn=takes_turns)
            if self.call(stub.Commit, commit):
                return losses + 1

    @staticmethod
    def call(method, request):
        """Returns None after a conflict."""
        try:
            return method(request, timeout=CALL_SECONDS)
        except grpc_client.grpc.RpcError as error:
            if error.code() != grpc_client.grpc.StatusCode.ABORTED:
                raise
            return None

    def await_commits(self, group):
        self.addCleanup(group.stop)
        self.wait_for("each client has committed", group.is_served)
        return group

    def contend(self, clients, start_job, start_without_turns):
        """Returns the most attempts of the clients and the job."""
        groups = [self.await_commits(clients), self.await_commits(start_job())]
        groups[1].stop()
        groups.append(self.await_commits(start_without_turns()))
        for group in groups:
            group.stop()
        added, attempts = zip(*(group.result() for group in groups))
        print(f"clients, job, clients without turns: {added} additions, {attempts} attempts")
        self.added += sum(added)
        return max(attempts[:2])

    def check_transactions(self, start):
        """`start(count, shape, seconds)` starts clients."""
        for shape in SHAPES:
            attempts = self.contend(start(CLIENTS, shape, 0), lambda: start(1, (100, 100), JOB_SECONDS),
                                    lambda: Threads(functools.partial(self.add, takes_turns=False), 2, shape))
            self.assertEqual(sum(map(int, self.stores[0].read(*KEYS).values())), self.added)
            self.assertLessEqual(attempts, ATTEMPTS_MAX)

    def test_grpc(self):
        self.check_transactions(lambda count, shape, seconds: Threads(
            functools.partial(self.add, seconds=seconds), count, shape))

    def test_library(self):
        self.check_transactions(lambda count, shape, seconds: Program(
            self, "contend", count, *shape, int(seconds * 1000)))

    def test_two_gateways(self):
        ports, metrics = [], []
        for name in ("first-gateway", "second-gateway"):
            gateway, port = self.cluster.new_gateway(name, "--timeout", "20s")
            ports.append(port)
            metrics.append(self.cluster.serve_metrics(gateway))
            self.addCleanup(gateway.kill)
            gateway.start()
            self.wait_for(f"{name} serves", lambda: processes.ask(port, "SET", name, 1) == b"+OK\r\n")

        def start(count, shape, command):
            links = [self.enter(contextlib.closing(redis_server.Raw(ports[i % 2]))) for i in range(count)]
            return Threads(lambda i, keys: self.assertRegex(links[i].ask(*command(keys)), rb"^:\d"), count, shape)

        for shape in SHAPES:
            self.contend(start(CLIENTS, shape, lambda keys: ("EVAL", SCRIPT, len(keys), *keys, 0)),
                         lambda: start(1, (100, 100), lambda keys: ("EVAL", SCRIPT, 100, *keys, 30_000_000)),
                         lambda: start(2, (shape[0], 1), lambda keys: ("INCR", *keys)))
            self.assertEqual(sum(int(self.cluster.ask("GET", key).split()[1]) for key in KEYS), self.added)
        self.wait_for("a gateway reports turns", lambda: any(
            processes.metric(port, "nokv_gateway_turns_total") for port in metrics))
        attempts = max(processes.metric(port, "nokv_gateway_command_attempts_max") for port in metrics)
        print(f"gateways: {attempts} attempts")
        self.assertIn(attempts, range(2, ATTEMPTS_MAX + 1))

    def test_the_turn_of_a_killed_client_ends(self):
        holder = Program(self, "hold", "k00")
        self.wait_for("the client has its turn", holder.is_served)
        waiting = self.stores[0].stub.BeginAndGet.future(
            grpc_client.txn.BeginAndGetRequest(for_update=[b"k00"]), timeout=CALL_SECONDS)
        self.assertRaises(grpc_client.grpc.FutureTimeoutError, waiting.result, timeout=1)
        holder.process.kill()
        self.assertEqual(waiting.result().found[0].value, b"0")


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    PROGRAM = os.path.abspath(sys.argv.pop(2))
    if grpc_client.missing():
        redis_server.skip(grpc_client.missing())
    with redis_server.scratch() as generated:
        grpc_client.load(generated)
        cluster_case.main(__doc__)
