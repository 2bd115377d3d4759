"""Keeps a copy of the keys "bank/" in a file, for watch_bank_test.py. After a kill it resumes from that file.

usage: bank_consumer.py FILE CA USER PASSWORD STORE...
"""

import itertools
import json
import os
import pathlib
import sys
import time

from harness import grpc_client, watches
from harness.secured_cluster import Caller


def snapshot(stores, read_ts):
    request = grpc_client.txn.ScanRequest(start_key=b"bank/", end_key=b"bank0", read_ts=read_ts)
    for store in itertools.cycle(stores):
        try:
            return {pair.key.decode(): [int(pair.value), pair.commit_ts, pair.expiry_ms]
                    for page in store.stub.Scan(request, timeout=10) for pair in page.found}
        except grpc_client.grpc.RpcError as error:
            if error.code().name not in watches.PASSING_CODES:
                raise
            time.sleep(0.1)


def apply(rows, transaction):
    for change in transaction.changes:
        key = change.key.decode()
        assert rows.pop(key, [0, 0])[:2] == [int(change.previous.value or 0), change.previous.commit_ts], change
        if not change.is_delete:
            rows[key] = [int(change.value), transaction.commit_ts, change.expiry_ms]
    assert sum(row[0] for row in rows.values()) == 0, transaction


def main(path, ca, user, password, *addresses):
    file = pathlib.Path(path)
    grpc_client.load(str(file.parent))
    stores = [watches.connect(Caller(ca, user=user, password=password), address) for address in addresses]
    state = json.loads(file.read_text())
    request = watches.request_for("bank/", with_previous=True, **state["position"])
    for response, transactions in watches.follow(stores, request):
        for transaction in transactions:
            apply(state["rows"], transaction)
        rows = {key: row for key, row in state["rows"].items() if not 0 < row[2] <= response.resolved_ms}
        assert rows == snapshot(stores, response.resolved_ts), f"the snapshot at {response.resolved_ts} differs"
        state = {"rows": rows, "transactions": state["transactions"] + len(transactions),
                 "position": {"after_ts": response.resolved_ts, "history_id": response.history_id}}
        file.with_suffix(".new").write_text(json.dumps(state))
        os.replace(file.with_suffix(".new"), file)


if __name__ == "__main__":
    main(*sys.argv[1:])
