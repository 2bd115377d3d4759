"""A gRPC load balancer that drops and delays answers, and cuts streams into small parts."""

import collections
import concurrent.futures
import itertools
import random
import sys
import threading
import time

import grpc

from clients.packages import ROOT

sys.path.insert(0, str(ROOT / "clients/python"))
from nokv import txn_pb2 as pb  # noqa: E402

OPTIONS = [("grpc.max_receive_message_length", -1), ("grpc.enable_http_proxy", 0), ("grpc.so_reuseport", 0)]
WRITES = ("commit", "write")
REFUSALS = {"NOT_PERMITTED": grpc.StatusCode.PERMISSION_DENIED, "BUSY": grpc.StatusCode.RESOURCE_EXHAUSTED,
            "OUTCOME_FORGOTTEN": grpc.StatusCode.FAILED_PRECONDITION, "UNIMPLEMENTED": grpc.StatusCode.UNIMPLEMENTED}


def status_of(reason):
    detail = pb.ErrorDetail(type_url="type.googleapis.com/nokv.txn.v1.Error", value={"reason": "ERROR_REASON_" + reason})
    return pb.ErrorStatus(code=REFUSALS[reason].value[0], message="refused by the proxy", details=[detail])


def parts_of(response):
    """Divides a response as a store might."""
    if isinstance(response, pb.ScanResponse) and len(response.found) < 20:
        return [pb.ScanResponse(found=[row]) for row in response.found]
    if not isinstance(response, pb.WatchResponse):
        return [response]
    parts = [pb.WatchResponse(history_id=response.history_id, transactions=[pb.CommittedChanges(
        commit_ts=each.commit_ts, start_ts=each.start_ts, changes=[change], has_more=change != each.changes[-1])])
        for each in response.transactions for change in each.changes]
    del response.transactions[:]
    return [*parts, response]


class Proxy(grpc.GenericRpcHandler):
    """Clients learn only the addresses in `advertised`, by default the proxy's own."""

    def __init__(self, stores, advertised=(), loss=0.0):
        self.channels = [grpc.insecure_channel(address, OPTIONS) for address in stores]
        self.server = grpc.server(concurrent.futures.ThreadPoolExecutor(100), [self], options=OPTIONS)
        self.address = f"127.0.0.1:{self.server.add_insecure_port('127.0.0.1:0')}"
        self.advertised, self.loss = advertised or [self.address], loss
        self.plans, self.seen = {}, collections.Counter()
        self.held = None  # A list while requests that write are held back.
        self.server.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.server.stop(0).wait()
        for channel in self.channels:
            channel.close()

    def plan(self, kind, *fates):
        """Sets the fates of the next answers to `commit`, `Scan` etc.: pass, cut (the stream), drop (silently), or
        a key of REFUSALS. The last one stays. Without any, fates are random again."""
        self.plans[kind] = itertools.chain(fates, itertools.cycle(fates[-1:]))

    def hold(self):
        """Keeps the calls that write, as a congested network does."""
        self.held = []

    def release(self):
        """Delivers the first call that was kept, and waits for the store's answer."""
        late, self.held = self.held[0], None
        send = self.channels[0].stream_stream("/nokv.txn.v1.Transactions/Multiplex")
        answered = threading.Event()
        requests = itertools.chain([pb.MultiplexRequest(calls=[late]).SerializeToString()], iter(answered.wait, True))
        next(send(requests))
        answered.set()

    def without_held(self, data):
        if (held := self.held) is None:
            return data
        calls = pb.MultiplexRequest.FromString(data).calls
        held += [call for call in calls if call.WhichOneof("request") in WRITES]
        return pb.MultiplexRequest(calls=[call for call in calls if call not in held]).SerializeToString()

    def fate(self, kind, context):
        self.seen[kind] += 1
        if random.random() < self.loss:
            time.sleep(0.02)
        fate = next(self.plans.get(kind, iter(())), "cut" if random.random() < self.loss else "pass")
        if fate == "cut":
            context.abort(grpc.StatusCode.UNAVAILABLE, "cut by the proxy")
        return fate

    def service(self, details):
        method = details.method.rpartition("/")[2]

        def relay(requests, context):
            call = random.choice(self.channels).stream_stream(details.method)(
                map(self.without_held, until_cancelled(requests)) if method == "Multiplex" else iter([next(requests)]))
            context.add_callback(call.cancel)
            try:
                for response in map(getattr(pb, method + "Response").FromString, call):
                    for part in parts_of(response):
                        yield self.disturb(method, part, context).SerializeToString()
            except grpc.RpcError as error:
                context.set_trailing_metadata(error.trailing_metadata() or ())
                context.abort(error.code(), error.details())

        return grpc.stream_stream_rpc_method_handler(relay)

    def disturb(self, method, response, context):
        for store in [*getattr(response, "stores", ()), *getattr(response, "leaders", ())]:
            store.address = random.choice(self.advertised)
        for reply in getattr(response, "replies", ()):
            fate = self.fate(reply.WhichOneof("response"), context)
            if fate == "drop":
                reply.id = 0
            elif fate in REFUSALS:
                reply.error.CopyFrom(status_of(fate))
        fate = self.fate(method, context) if method != "Multiplex" or method in self.plans else "pass"
        if fate == "drop" and context.add_callback((ended := threading.Event()).set):
            ended.wait()
        if fate in REFUSALS:
            if fate != "UNIMPLEMENTED":
                context.set_trailing_metadata([("grpc-status-details-bin", status_of(fate).SerializeToString())])
            context.abort(REFUSALS[fate], "")
        return response


def until_cancelled(requests):
    try:
        yield from requests
    except grpc.RpcError:
        pass
