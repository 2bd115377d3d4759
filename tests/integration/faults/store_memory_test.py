"""Bursts of large gRPC messages wait their turn in a store, and careless clients block nobody.

usage: run store_memory_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import collections
import os
import re
import sys
import threading
import time
import unittest

from harness import cluster_processes as processes, grpc_client, redis_server
from harness.grpc_client import CALL_SECONDS, put

PROGRAMS = None  # Set below from the command line.
LARGE = "v" * 3_000_000
GROWTH_MIB_MAX = 320  # Each burst has about twice as much.
SERVICE = "/nokv.txn.v1.Transactions/"


def own_mib(daemon):
    """The memory of a process without mapped files. 0 with a sanitizer, which keeps much more."""
    with open(f"/proc/{daemon.process.pid}/status", encoding="ascii") as file:
        sizes = dict(re.findall(r"(\w+):\s+(\d+) kB", file.read()))
    return 0 if int(sizes["VmSize"]) > 1 << 32 else int(sizes["RssAnon"]) >> 10


class Memory(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(redis_server.scratch())
        cls.cluster = cls.enterClassContext(processes.Cluster(PROGRAMS, folder))
        for store in cls.cluster.stores.values():
            store.command += ["--memory", "64MiB"]
        cls.cluster.start()

    def connect(self, address=None):
        """A client with a connection of its own, whose window stays small."""
        address = address or self.cluster.topology["stores"][0]["addr"]
        channel = grpc_client.grpc.insecure_channel(address, [
            ("grpc.use_local_subchannel_pool", 1), ("grpc.http2.bdp_probe", 0),
            ("grpc.max_receive_message_length", 17 << 20)])
        self.addCleanup(channel.close)
        return grpc_client.Store(address, channel)

    def burst(self, method, requests, clients=None, daemon=None):
        """Sends all requests at once, and checks the memory. Returns the count of each status."""
        clients = clients or [self.connect() for _ in range(20)]
        daemon = daemon or self.cluster.stores[1]
        before = peak = own_mib(daemon)
        calls = [clients[n % len(clients)].channel.unary_unary(method, response_deserializer=len)
                 .future(request, timeout=CALL_SECONDS) for n, request in enumerate(requests)]
        while not all(call.done() for call in calls):
            peak = max(peak, own_mib(daemon))
            time.sleep(0.01)
        codes = collections.Counter(call.code().name for call in calls)
        print(f"{method}: {before} to {peak} MiB, {dict(codes)}")
        self.assertLess(peak - before, GROWTH_MIB_MAX)
        return codes

    def commits(self, count, values):
        client = self.connect()
        return [grpc_client.txn.CommitRequest(
            start_ts=client.begin(), mutations=[put(f"{values}/{n}/{i}", LARGE)
                                                for i in range(values)]).SerializeToString()
                for n in range(count)]

    def test_large_commits_after_small_ones_all_succeed(self):
        clients = [self.connect() for _ in range(50)]
        for client in clients:
            client.write(small="1")
        self.assertEqual(self.burst(SERVICE + "Commit", self.commits(150, 1), clients), {"OK": 150})

    def test_one_of_many_largest_transactions_succeeds(self):
        codes = self.burst(SERVICE + "Commit", self.commits(6, 22))
        self.assertEqual(set(codes) - {"RESOURCE_EXHAUSTED"}, {"OK"})

    def test_large_reads_all_succeed(self):
        client, txn = self.connect(), grpc_client.txn
        client.write(a=LARGE, b=LARGE, c=LARGE)
        get = txn.GetRequest(key=b"a").SerializeToString()
        self.assertEqual(self.burst(SERVICE + "Get", [get] * 200), {"OK": 200})
        batch = txn.BatchGetRequest(keys=[b"a", b"b", b"c"], read_ts=client.begin())
        self.assertEqual(self.burst(SERVICE + "BatchGet", [batch.SerializeToString()] * 60),
                         {"OK": 60})

    def test_large_requests_to_other_services_wait_too(self):
        unknown_field = b"\xfa\x7f\x80\x80\x80\x02" + bytes(4 << 20)
        pd = [self.connect(self.cluster.topology["pd"]["addr"])]
        for method, *where in (["/grpc.health.v1.Health/Check"], ["/nokv.kv.v1.Kv/KvGet"],
                               ["/nokv.pd.v1.PdGroup/GetMembers", pd, self.cluster.pds[1]]):
            self.assertEqual(self.burst(method, [unknown_field] * 150, *where), {"OK": 150})

    def test_stalled_uploads_block_nobody(self):
        end = threading.Event()
        self.addCleanup(end.set)
        stalled = [client.channel.stream_unary(SERVICE + "Commit").future(iter(end.wait, True))
                   for client in [self.connect() for _ in range(5)] for _ in range(10)]
        self.connect().write(beside=LARGE)
        self.assertFalse(all(call.done() for call in stalled))

    def test_unread_scans_block_nobody_and_can_go_on(self):
        client, careless = self.connect(), self.connect()
        client.write(**{f"row{n:03}": "v" * 10_000 for n in range(400)})
        request = grpc_client.txn.ScanRequest(start_key=b"row", end_key=b"rox",
                                              read_ts=client.begin())
        scans = [careless.stub.Scan(request) for _ in range(300)]
        rows = [len(next(scan).found) for scan in scans]
        self.assertEqual(len(client.scan("row", "rox")), 400)
        self.assertEqual(rows[-1] + sum(len(page.found) for page in scans[-1]), 400)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    REASON = grpc_client.missing() or processes.missing(PROGRAMS)
    if REASON:
        redis_server.skip(REASON)
    with redis_server.scratch() as generated:
        grpc_client.load(generated)
        unittest.main(verbosity=2)
