"""Consumers of the gRPC watch that follow the manual, and a base class for their tests."""

import itertools
import time

from harness import cluster_case, grpc_client, redis_server
from harness.secured_cluster import SecuredCluster

PASSING_CODES = ("UNAVAILABLE", "CANCELLED", "DEADLINE_EXCEEDED")


def connect(caller, address):
    return grpc_client.Store(address, caller.channel(address, [
        ("grpc.max_receive_message_length", 16 << 20), ("grpc.max_reconnect_backoff_ms", 1000)]))


def request_for(prefix, **fields):
    keys = {"start_key": prefix.encode(), "end_key": prefix.encode() + b"\xff"}
    return grpc_client.txn.WatchRequest(ranges=[keys], **fields)


def follow(stores, request):
    """Yields each response with the whole transactions that it has resolved. Resumes at the next store."""
    for store in itertools.cycle(stores):
        waiting = []
        try:
            for response in store.stub.Watch(request):
                for part in response.transactions:
                    if waiting and waiting[-1].has_more:
                        assert waiting[-1].start_ts == part.start_ts, "a transaction is interrupted"
                        waiting[-1].changes.extend(part.changes)
                        waiting[-1].has_more = part.has_more
                    else:
                        assert part.commit_ts > request.after_ts, "a transaction comes after its progress"
                        waiting.append(part)
                assert response.resolved_ts >= request.after_ts, "progress falls"
                request.after_ts, request.history_id = response.resolved_ts, response.history_id
                resolved = [each for each in waiting if each.commit_ts <= response.resolved_ts]
                assert not any(each.has_more for each in resolved), "progress inside a transaction"
                del waiting[:len(resolved)]
                yield response, resolved
            return
        except grpc_client.grpc.RpcError as error:
            if error.code().name not in PASSING_CODES:
                raise
            time.sleep(0.1)


def changes_until(responses, timestamp):
    """The changes of a stream, until it has resolved the timestamp."""
    for response in responses:
        for part in response.transactions:
            yield from part.changes
        if response.resolved_ts >= timestamp:
            return


class WatchCase(cluster_case.BaseCase):
    def start(self, *grants, pd_flags=(), **layout):
        """Starts a cluster with TLS. `user` has the grants, and `stores` are its clients."""
        cluster = self.cluster = self.enter(
            SecuredCluster(cluster_case.PROGRAMS, self.enter(redis_server.scratch()), **layout))
        cluster.pd.command += pd_flags
        cluster.start()
        self.user = cluster.add_user("app", *grants)
        cluster.enable_checking()
        self.stores = [self.connect(number) for number in cluster.stores]
        return cluster

    def connect(self, number):
        store = connect(self.user, self.cluster.addresses[number])
        self.addCleanup(store.channel.close)
        return store

    def watched(self):
        return self.cluster.daemons()


def main(usage):
    if grpc_client.missing():
        redis_server.skip(grpc_client.missing())
    with redis_server.scratch() as generated:
        grpc_client.load(generated)
        cluster_case.main(usage)
