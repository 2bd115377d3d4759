"""Makes each call of an older txn.proto at each store. It is a process of its own, because Python can
load only one version of a proto.

usage: run old_service_client TXN_PROTO ADDRESS...
"""

import sys
import unittest

from harness import grpc_client, redis_server
from harness.grpc_client import CALL_SECONDS, put


def use(store):
    txn, check = grpc_client.txn, unittest.TestCase()
    check.assertFalse(hasattr(store.stub, "Write"), "this txn.proto is not an older one")
    for second in ("b", "z"):  # One region, and two.
        early, start = store.begin(), store.begin()
        keys = [f"a/{start}", f"{second}/{start}"]
        puts, reads = [put(key, "1") for key in keys], txn.Reads(keys=[b"c"])
        commit_ts = store.commit(start, puts, reads)
        check.assertEqual(store.commit(start, puts, reads), commit_ts)
        check.assertEqual(store.read(*keys), dict.fromkeys(keys, "1"))
        check.assertEqual(store.read(*keys, read_ts=early), {})
        primary = keys[0].encode()
        row = store.stub.Get(txn.GetRequest(key=primary), timeout=CALL_SECONDS).found
        check.assertEqual(store.scan(keys[0], keys[0] + "!"), [row])
        status = store.stub.GetStatus(txn.GetStatusRequest(start_ts=start, primary_key=primary), timeout=CALL_SECONDS)
        check.assertEqual((row.commit_ts, status.commit_ts), (commit_ts, commit_ts))
        insert = txn.Mutation(kind=txn.MUTATION_KIND_INSERT, key=primary)
        for start_ts, mutations, reason in ((early, puts, "CONFLICT"), (store.begin(), [insert], "KEY_EXISTS")):
            with check.assertRaises(grpc_client.grpc.RpcError) as refusal:
                store.commit(start_ts, mutations)
            check.assertEqual(grpc_client.reason(refusal.exception), reason)


if __name__ == "__main__":
    with redis_server.scratch() as generated:
        grpc_client.load(generated, sys.argv[1])
        for address in sys.argv[2:]:
            use(grpc_client.Store(address))
