#!/usr/bin/env python3
"""Moves money between two accounts that a NoKV cluster keeps, over gRPC.

usage: transfer.py [--from NAME] [--to NAME] [--amount N] STORE...

A STORE is HOST:PORT. One is enough. With more, the transfer also works while a store is down.
README.md in this folder says how to make txn_pb2.py and txn_pb2_grpc.py.
"""

from __future__ import annotations

import argparse
import itertools
import sys
import time
from typing import Any

import grpc

import txn_pb2 as txn
from txn_pb2_grpc import TransactionsStub

TIMEOUT_SECONDS = 30.0  # For a transfer with all its attempts.
CALL_SECONDS = 5.0  # For one call to one store.
FIRST_BALANCE = 100  # For an account that does not exist yet.
LOSSES_BEFORE_TURN = 2

# The store did not answer, or can't answer now. The call can be repeated, at any store.
REPEAT = {grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.UNKNOWN,
          grpc.StatusCode.INTERNAL, grpc.StatusCode.CANCELLED, grpc.StatusCode.RESOURCE_EXHAUSTED}

# By default gRPC looks a name up again only after 30 s. A store may get a new address before.
CHANNEL_OPTIONS = [("grpc.dns_min_time_between_resolutions_ms", 1000)]


class TransferError(Exception):
    """Nothing was transferred, and another attempt would fail too."""


class Cluster:
    """Calls one store. If it does not answer, calls the next one."""

    def __init__(self, stores: list[str]) -> None:
        channels = [grpc.insecure_channel(address, CHANNEL_OPTIONS) for address in stores]
        self._stubs = itertools.cycle([TransactionsStub(channel) for channel in channels])
        self._stub = next(self._stubs)

    def call(self, method: str, request: Any, deadline: float) -> Any:
        """Returns the response. Raises grpc.RpcError if the error is final or the time is up."""
        while True:
            left = deadline - time.monotonic()
            try:
                return getattr(self._stub, method)(request, timeout=min(left, CALL_SECONDS))
            except grpc.RpcError as error:
                if error.code() not in REPEAT or time.monotonic() > deadline:
                    raise
            self._stub = next(self._stubs)
            time.sleep(0.1)


def transfer(cluster: Cluster, source: str, target: str, amount: int) -> int:
    """Moves the amount in one transaction, and returns the timestamp of its commit."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    losses = 0
    while True:
        try:
            return _try_transfer(cluster, (source, target), amount, losses, deadline)
        except grpc.RpcError as error:
            # ABORTED: another transaction changed an account, and nothing was written. Start again.
            if error.code() != grpc.StatusCode.ABORTED or time.monotonic() > deadline:
                raise
        losses += 1


def _try_transfer(cluster: Cluster, names: tuple[str, str], amount: int, losses: int,
                  deadline: float) -> int:
    keys = [f"account/{name}".encode() for name in names]
    # With for_update, the call waits for a turn. Other writers of the keys then wait for the commit.
    begin = (txn.BeginAndGetRequest(keys=keys) if losses < LOSSES_BEFORE_TURN
             else txn.BeginAndGetRequest(for_update=keys))
    begun = cluster.call("BeginAndGet", begin, deadline)
    balances = {pair.key: int(pair.value) for pair in begun.found}
    old = [balances.get(key, FIRST_BALANCE) for key in keys]
    if old[0] < amount:
        if begun.HasField("turn"):
            cluster.call("Abandon", txn.AbandonRequest(turn=begun.turn), deadline)
        raise TransferError(f"{names[0]} has only {old[0]}")
    new = [old[0] - amount, old[1] + amount]
    # If the reply is lost, call() sends the same request to another store. It is applied only once.
    commit = txn.CommitRequest(start_ts=begun.start_ts, reads=txn.Reads(keys=keys),
                               turn=begun.turn, will_take_turn=True)
    for key, balance in zip(keys, new):
        commit.mutations.add(kind=txn.MUTATION_KIND_PUT, key=key, value=str(balance).encode())
    return cluster.call("Commit", commit, deadline).commit_ts


def main() -> None:
    """Parses the command line and runs one transfer."""
    parser = argparse.ArgumentParser(
        description="Moves money between two accounts in a NoKV cluster.")
    parser.add_argument("stores", metavar="STORE", nargs="+",
                        help="address of a store, as HOST:PORT. With several, the transfer also "
                             "works while one of them is down")
    parser.add_argument("--from", dest="source", default="alice", metavar="NAME",
                        help="account that pays (default: %(default)s)")
    parser.add_argument("--to", dest="target", default="bob", metavar="NAME",
                        help="account that gets the money (default: %(default)s)")
    parser.add_argument("--amount", type=int, default=1, metavar="N",
                        help="amount to move (default: %(default)s)")
    arguments = parser.parse_args()
    if arguments.amount <= 0 or arguments.source == arguments.target:
        parser.error("--amount must be above 0, and --from and --to must be different")
    try:
        commit_ts = transfer(Cluster(arguments.stores), arguments.source, arguments.target,
                             arguments.amount)
    except TransferError as error:
        sys.exit(f"nothing was transferred: {error}")
    except grpc.RpcError as error:
        sys.exit(f"{error.code().name}: {error.details()}")
    print(f"transferred {arguments.amount} from {arguments.source} to {arguments.target} "
          f"at {commit_ts}")


if __name__ == "__main__":
    main()
