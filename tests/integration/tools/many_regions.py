"""A real PD with many regions. A thread of the test plays its stores, so there is no data.

    with ManyRegions(programs, folder) as cluster:
        cluster.start()
        cluster.page(cluster.metrics_of_pd, "/api/v1/heatmap")

It needs gRPC for Python: see grpc_client.missing().
"""

import json
import os
import subprocess
import sys
import threading
import time

from harness import cluster_processes as processes, grpc_client
from harness.daemons import free_ports, wait_until

CLUSTER_ID = 0xabc
STORES = (1, 2, 3)
REPORTS_IN_CALL = 1000
REPORT_SECONDS = 10  # As for real stores.
HOT_WRITES = 5000


class PdCalls:
    """Makes the calls of pd.proto."""

    def __init__(self, address, folder):
        import grpc  # Tests without gRPC must be able to import this module.
        from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
        path = os.path.join(folder, "pd.descriptors")
        subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I", grpc_client.SOURCES,
                        "--include_imports", "--descriptor_set_out", path,
                        os.path.join(grpc_client.SOURCES, "proto", "pd.proto")], check=True)
        self.pool = descriptor_pool.DescriptorPool()
        with open(path, "rb") as file:
            for source in descriptor_pb2.FileDescriptorSet.FromString(file.read()).file:
                self.pool.Add(source)
        self.factory = message_factory.MessageFactory(self.pool)
        self.channel = grpc.insecure_channel(address, options=[("grpc.enable_http_proxy", 0)])

    def kind(self, name):
        return self.factory.GetPrototype(self.pool.FindMessageTypeByName(f"nokv.pd.v1.{name}"))

    def encode(self, name, **fields):
        return self.kind(name)(cluster_id=CLUSTER_ID, **fields).SerializeToString()

    def call(self, method, request):
        return self.channel.unary_unary(f"/nokv.pd.v1.Pd/{method}")(
            request, timeout=processes.PATIENCE_SECONDS, wait_for_ready=True)


class ManyRegions(processes.PlainCluster):
    """Its regions have the IDs 1 to `regions`, in order of keys. `hot_region` gets most writes."""

    def __init__(self, programs, folder, regions=10_000, key_bytes=200):
        super().__init__(programs, folder)
        self.pd.command += ["--cluster-id", f"{CLUSTER_ID:x}", *processes.NO_SPLITS,
                            "--merge-after", "off"]
        self.regions, self.key_bytes, self.hot_region = regions, key_bytes, regions * 2 // 3
        self.store_ports = dict(zip(STORES, free_ports(len(STORES))))
        self.calls, self.failure, self.began = None, None, time.monotonic()
        self.ends = threading.Event()
        self.player = threading.Thread(target=self.play, daemon=True)

    def start_key(self, region):
        if region in (1, self.regions + 1):
            return b""
        return f"user/{region:07}/".encode().ljust(self.key_bytes, b"x")

    def start(self, version=None):
        """Returns when the heat map has all regions."""
        self.pd.start()
        self.calls = PdCalls(self.pd_address, self.folder)
        self.wait_until("PD is ready", lambda: self.page(self.metrics_of_pd, "/readyz")[0] == 200)
        self.player.start()
        wait_until("the heat map has all regions", self.has_all_regions, poll_seconds=0.2)
        return self

    def has_all_regions(self):
        assert not self.failure, self.failure
        status, text = self.page(self.metrics_of_pd, "/api/v1/heatmap")
        return status == 200 and sum(row["regions"] for row in json.loads(text)["rows"]) >= self.regions

    def __exit__(self, kind, error, trace):
        self.ends.set()
        if self.player.is_alive():
            self.player.join()
        if self.calls:
            self.calls.channel.close()
        super().__exit__(kind, error, trace)

    def play(self):
        try:
            requests = [request for store in STORES for request in self.region_requests(store)]
            second = 0
            while not self.ends.is_set():
                for store in STORES:
                    self.calls.call("StoreHeartbeat", self.store_request(store))
                for request in requests if second % REPORT_SECONDS == 0 else ():
                    self.calls.call("RegionHeartbeat", request)
                second += 1
                self.ends.wait(1)
        except Exception as error:  # pylint: disable=broad-except
            self.failure = error

    def store_request(self, store):
        count = int((time.monotonic() - self.began) * 10_000)
        durations = {"limits_us": [500, 1000, 2000], "counts": [count, count // 2, count // 20, 0]}
        return self.calls.encode(
            "StoreHeartbeatRequest", store_id=store, identity=store, process=store, has_regions=True,
            address=f"127.0.0.1:{self.store_ports[store]}", location={"host": f"host-{store}"},
            cluster_version_max=processes.CLUSTER_VERSION,
            stats={"capacity_bytes": 4 << 40, "available_bytes": 2 << 40, "catch_up": {},
                   "clock_ms": int(time.time() * 1000),
                   "traffic": {"process": store, "reads": 3 * count, "writes": count,
                               "read_durations": durations, "write_durations": durations}})

    def region_requests(self, store):
        reports = [self.report(region, store) for region in range(store, self.regions + 1, len(STORES))]
        return [self.calls.encode("RegionHeartbeatRequest", store_id=store,
                                  reports=reports[first:first + REPORTS_IN_CALL])
                for first in range(0, len(reports), REPORTS_IN_CALL)]

    def report(self, region, leader):
        peers = {store: self.regions * store + region for store in STORES}
        return {"region": {"id": region, "start_key": self.start_key(region),
                           "end_key": self.start_key(region + 1),
                           "epoch": {"version": 1, "conf_version": 1},
                           "peers": [{"id": peer, "store_id": store, "role": "PEER_ROLE_VOTER"}
                                     for store, peer in peers.items()]},
                "leader_peer_id": peers[leader], "term": 6,
                "stats": {"size_bytes": (128 + region % 128) << 20, "reads_per_second": region % 19,
                          "writes_per_second": HOT_WRITES if region == self.hot_region else region % 5}}
