"""Turns the responses of Watch into whole commits, each once."""

import collections
import math
import time
from collections.abc import AsyncGenerator
from contextlib import closing
from dataclasses import replace

from . import txn_pb2 as pb
from ._session import Session, Stream
from ._values import Change, Commit, Range, expiry

STALLS_MAX = 5  # Responses without progress, one a second, before another store is tried.
Commits = AsyncGenerator[Commit, None]


async def follow(session: Session, span: Range, after: int, *, progress: bool,
                 previous: bool = False) -> Commits:
    rest = pb.WatchRequest(ranges=[pb.KeyRange(start_key=span.start, end_key=span.end)],
                           after_ts=after, with_previous=previous)
    pending: collections.deque[Commit] = collections.deque()
    stalls, stalls_max = 0, STALLS_MAX

    def resume() -> pb.WatchRequest:
        pending.clear()  # These changes come again.
        return rest

    with closing(Stream(replace(session, timeout=math.inf), "Watch", span.start, resume)) as stream:
        while True:
            response = await stream.next()
            if response is None:  # Only a proxy ends a watch without an error.
                stream.close()
                await session.slot().wait(1)
                continue
            rest.history_id = response.history_id
            if response.transactions or response.resolved_ts > rest.after_ts:
                stalls, stalls_max = 0, STALLS_MAX
            elif (stalls := stalls + 1) > stalls_max:
                stream.leave(time.monotonic() - STALLS_MAX)
                stalls_max *= 3  # Catching up may need longer.
            for part in response.transactions:
                if not pending or pending[-1].version != part.commit_ts:
                    pending.append(Commit(part.commit_ts, []))
                pending[-1].changes.extend(
                    Change(change.key[len(session.prefix):],
                           None if change.is_delete else change.value, expiry(change.expiry_ms),
                           change.previous.value if change.HasField("previous") else None)
                    for change in part.changes)
            while len(pending) > 1 or pending and pending[0].version <= response.resolved_ts:
                rest.after_ts = pending[0].version
                yield pending.popleft()
            if response.resolved_ts > rest.after_ts:
                rest.after_ts = response.resolved_ts
                if progress:
                    yield Commit(rest.after_ts, [])
