"""Reads all rows of a cluster, with system keys and expiries, through the gRPC calls of PD and the
stores. It shares no code with `nokv backup`.
"""

import collections
import time

from harness import cluster_processes, grpc_client

Row = collections.namedtuple("Row", "value expiry_ms commit_ts")

grpc, pd, kv, pd_service, kv_service = (None,) * 5  # Modules, once they are loaded.


def load():
    global grpc, pd, kv, pd_service, kv_service  # pylint: disable=global-statement
    grpc, pd, kv, pd_service, kv_service = grpc_client.modules(
        "grpc", "proto.pd_pb2", "proto.kv_pb2", "proto.pd_pb2_grpc", "proto.kv_pb2_grpc")


def is_of_gateways(key):
    return key[:2] in (b"\xffm", b"\xffd") or key == b"\xffo\xff"


class Reader:
    """For a cluster with one PD. It reads a secured one as its administrator."""

    def __init__(self, cluster):
        self.channels = {}
        self.connect = cluster.admin.channel if hasattr(cluster, "admin") else grpc.insecure_channel
        self.pd = pd_service.PdStub(self.channel(cluster.pd_address))
        self.cluster_id = 0
        self.cluster_id = self.ask_pd("GetRegionByKey", pd.GetRegionByKeyRequest).cluster_id

    def channel(self, address):
        if address not in self.channels:
            self.channels[address] = self.connect(address, [("grpc.max_receive_message_length", -1)])
        return self.channels[address]

    def close(self):
        for channel in self.channels.values():
            channel.close()

    def ask_pd(self, call, request, **fields):
        return getattr(self.pd, call)(request(cluster_id=self.cluster_id, **fields),
                                      timeout=grpc_client.CALL_SECONDS)

    def now(self):
        return self.ask_pd("Tso", pd.TsoRequest).first_timestamp

    def hold(self):
        """Keeps all snapshots from now on readable."""
        while not self.hold_at(self.now()):
            pass

    def hold_at(self, timestamp):
        """Returns False if GC is past the timestamp already."""
        return self.ask_pd("HoldGc", pd.HoldGcRequest, name="test", start_ts=timestamp,
                           ttl_ms=3_600_000).gc_limit_ts <= timestamp

    def diagnosis(self):
        return self.ask_pd("Diagnose", pd.DiagnoseRequest)

    def routes(self):
        return self.ask_pd("ScanRegions", pd.ScanRegionsRequest).routes

    def restore(self):
        """PD's record of the unfinished restore. Its ID is 0 if there is none."""
        return self.ask_pd("SetRestore", pd.SetRestoreRequest).restore

    def ask_leader(self, key, call, make_request):
        """Returns the response and the region, which `make_request` also gets."""
        deadline = time.monotonic() + cluster_processes.PATIENCE_SECONDS
        while time.monotonic() < deadline:
            route = self.ask_pd("GetRegionByKey", pd.GetRegionByKeyRequest, key=key).route
            for peer, store in zip(route.region.peers, route.stores):
                request = make_request(route.region)
                request.context.CopyFrom(kv.Context(
                    cluster_id=self.cluster_id, region_id=route.region.id,
                    epoch=route.region.epoch, peer=peer, may_use_system_keys=True))
                try:
                    response = getattr(kv_service.KvStub(self.channel(store.address)), call)(
                        request, timeout=10)
                except grpc.RpcError:
                    continue
                if not response.HasField("region_error"):
                    return response, route.region
            time.sleep(0.05)
        raise RuntimeError(f"no store serves {key!r}")

    def resolve(self, error):
        """Ends the lock in a key error, if its transaction has ended."""
        assert error.HasField("locked"), error
        lock = error.locked
        status, _ = self.ask_leader(
            lock.primary_key, "KvCheckTxnStatus", lambda _: kv.CheckTxnStatusRequest(
                primary_key=lock.primary_key, start_ts=lock.start_ts, current_ts=self.now(),
                rollback_if_missing=True))
        if status.HasField("committed") or status.HasField("rolled_back"):
            self.ask_leader(error.key, "KvResolveLock", lambda _: kv.ResolveLockRequest(
                start_ts=lock.start_ts, commit_ts=status.committed.commit_ts, keys=[error.key],
                mutations_hash=lock.mutations_hash))

    def rows(self, timestamp):
        """All rows by key, except those that describe running gateways."""
        return dict(self.scan(timestamp))

    def scan(self, timestamp):
        key = b""
        while True:
            response, region = self.ask_leader(key, "KvScan", lambda region: kv.ScanRequest(
                start_key=key, end_key=region.end_key, read_ts=timestamp))
            if response.HasField("key_error"):
                self.resolve(response.key_error)
                continue
            yield from ((pair.key, Row(pair.value, pair.expiry_ms, pair.commit_ts))
                        for pair in response.page.pairs if not is_of_gateways(pair.key))
            key = response.page.next_key or region.end_key
            if not key:
                return
