"""Calls and streams that are repeated, at any store, until they succeed or their time is over."""

import contextlib
import math
import threading
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from typing import Any

from . import txn_pb2 as pb
from ._cluster import RANDOM, Cluster
from ._errors import (Closed, Conflict, Error, OutcomeUnknown, PermissionDenied, SnapshotTooOld,
                      TooLarge, Unauthenticated, Unavailable)
from ._link import ATTEMPT_SECONDS, CALL_BYTES_MAX, END_OF_STREAM, Link, OwnCall
from ._slots import FEW_THREADS, STEP_SECONDS, Slot, ThreadSlot, block
from ._values import Entry, expiry

TURN_SECONDS = 10.0  # A repeated call for a turn loses its place in the queue.
BYTES_PER_SECOND = 1 << 20
REQUEST_BYTES_MAX = 80 << 20
WRITE_IDS = 256
WRITE_SECONDS_MAX = 60.0  # A later deadline would delay OutcomeUnknown.
TIME_SECONDS = 0.25  # The wait for the cluster's time, before the estimate decides.
TIMESTAMPS = {"begin": "start_ts", "begin_and_get": "start_ts", "batch_get": "read_ts"}
REFUSALS_MAX = 150  # About 30 s. Too many watches must cause an error, not silence.


@dataclass(frozen=True)
class Session:
    """A cluster with the settings of one caller."""

    cluster: Cluster
    slot: Callable[[], Slot]
    timeout: float  # For each call, or each response of a stream.
    prefix: bytes = b""
    deadline: float = math.inf  # For all calls together.
    is_urgent: bool = False  # It renews a lock or a turn, so it doesn't wait for other threads.

    def limited(self, seconds: float) -> "Session":
        return replace(self, deadline=min(self.deadline, time.monotonic() + seconds))

    def entry(self, row: pb.KeyValue) -> Entry:
        return Entry(row.key[len(self.prefix):], row.value, row.commit_ts, expiry(row.expiry_ms))

    async def now(self) -> int:
        return int((await self.call("begin", pb.BeginRequest())).start_ts)

    async def call(self, name: str, request: Any, key: bytes = b"",
                   attempts: "Attempts | None" = None) -> Any:
        """Returns the response. `name` is the request's field in a Call."""
        size, attempts = request.ByteSize(), attempts or Attempts(self)
        if size > REQUEST_BYTES_MAX:
            raise TooLarge(f"the request has {size} bytes; a transaction can have at most 64 MiB")
        needed = TURN_SECONDS if name == "begin_and_get" else size / BYTES_PER_SECOND
        is_large, is_in_doubt = size > CALL_BYTES_MAX, False
        if writes := name in ("commit", "write"):
            request.deadline_ms = self.cluster.time.at(
                min(attempts.deadline, time.monotonic() + needed + WRITE_SECONDS_MAX))
        try:
            while True:
                link, slot = await attempts.pick(key), self.slot()
                # Many calls that were sent together must not time out together.
                seconds = attempts.patience(needed + RANDOM.random() * link.backlog * STEP_SECONDS)
                try:
                    if link.has_stream and not is_large:
                        forget = link.share(name, request, seconds, slot)
                    else:
                        own = OwnCall(link, name.title().replace("_", ""), request, seconds)
                        own.ask(slot)
                        forget = own.close
                    try:
                        response = await attempts.wait(link, slot, seconds)
                    finally:
                        forget()
                    link.served()
                    if name in TIMESTAMPS:
                        self.cluster.time.learn(getattr(response, TIMESTAMPS[name]))
                    return response
                except Unavailable as error:
                    is_in_doubt |= error.reason != "BUSY"
                    if error.reason == "NEEDS_OWN_CALL":
                        is_large = True
                    else:
                        await attempts.pause(error, link)
                except Error as error:
                    link.served()
                    is_in_doubt |= not error.reason or isinstance(error, SnapshotTooOld)
                    raise
        except Error as error:
            if writes and is_in_doubt and not settles(error):
                if not isinstance(error, Closed):
                    await self._outlast(request.deadline_ms)
                raise OutcomeUnknown(f"the write may or may not have been done: {error}",
                                     error.reason) from error
            raise

    async def _outlast(self, deadline_ms: int) -> None:
        """Waits until the stores refuse a write with this deadline. Reads then tell its outcome."""
        with contextlib.suppress(Error):
            while not self.cluster.time.has_passed(deadline_ms):
                if (left_ms := deadline_ms + 1 - self.cluster.time.at(time.monotonic())) > 0:
                    await self.slot().wait(left_ms / 1000)
                else:
                    await replace(self, deadline=math.inf, timeout=TIME_SECONDS).now()

    async def write(self, request: pb.WriteRequest) -> Any:
        """Writes with an ID, so that a repeat writes nothing."""
        attempts = Attempts(self)
        while True:
            request.id = await self._write_id(attempts)
            try:
                return await self.call("write", request, request.key, attempts)
            except Conflict as error:  # The ID was rolled back, perhaps for its deadline.
                self.cluster.write_ids.clear()  # New IDs bring the cluster's time.
                await attempts.pause(error)

    async def _write_id(self, attempts: "Attempts") -> int:
        """One caller refills the pool before it is empty. No caller waits for another."""
        cluster, now = self.cluster, time.monotonic()
        with contextlib.suppress(IndexError):
            while cluster.is_fetching_ids or len(cluster.write_ids) > WRITE_IDS // 2:
                number, valid_until = cluster.write_ids.popleft()
                if now < valid_until:
                    return number
        refills, cluster.is_fetching_ids = not cluster.is_fetching_ids, True
        try:
            request = pb.GetWriteIdsRequest(count=WRITE_IDS if refills else 1)
            got = await self.call("get_write_ids", request, attempts=attempts)
        finally:
            if refills:
                cluster.is_fetching_ids = False
        cluster.time.learn(got.ids[0])
        valid_until = now + got.ttl_ms / 1000
        cluster.write_ids.extend([(number, valid_until) for number in got.ids[1:]])
        return int(got.ids[0])

    def in_background(self, work: Callable[["Session"], Awaitable[None]]) -> None:
        """Runs `work` in a thread of its own, until it ends or fails."""
        def run() -> None:
            with contextlib.suppress(Error):
                block(work(replace(self, slot=ThreadSlot, deadline=math.inf, is_urgent=True)))

        threading.Thread(target=run, daemon=True).start()


def settles(error: Error) -> bool:
    """Whether the error proves that no attempt of a write has been applied, or will be."""
    return bool(error.reason) and not isinstance(
        error, (Unavailable, Unauthenticated, PermissionDenied, SnapshotTooOld))


class Attempts:
    """The clock of one operation. Pauses and timeouts grow with the time that it has taken."""

    def __init__(self, session: Session) -> None:
        self._session, self._began = session, time.monotonic()
        self.deadline = min(session.deadline, self._began + session.timeout)
        self._cause = "" if self._began < self.deadline else "earlier work has used up the time"
        self.avoid: Link | None = None

    async def pick(self, key: bytes) -> Link:
        while time.monotonic() < self.deadline:
            try:
                return self._session.cluster.pick(key, self.avoid, self._began)
            except Unavailable as error:
                self._cause = str(error) or self._cause
            await self._sleep()
        raise Unavailable(f"timed out: {self._cause or 'no answer'}")

    def patience(self, extra: float = 0, growth: float = 0.5) -> float:
        now = time.monotonic()
        seconds = ATTEMPT_SECONDS + extra + min(now - self._began, 120) * growth
        return max(min(seconds, self.deadline - now), 0.001)

    async def wait(self, link: Link, slot: Slot, seconds: float) -> Any:
        sent_at = time.monotonic()
        result = await slot.wait(seconds)
        if result is None:
            result = Unavailable("no answer")
        if not isinstance(result, Error):
            return result
        if isinstance(result, Unavailable) and result.reason not in ("BUSY", "NEEDS_OWN_CALL"):
            link.missed(sent_at, Unavailable(str(result)))
        raise result

    async def pause(self, error: Error, link: Link | None = None) -> None:
        """Waits before the next attempt. Raises if there is no time for one."""
        self.avoid, self._cause = link, f"{link.address}: {error}" if link else str(error)
        await self._sleep()
        if time.monotonic() >= self.deadline:
            raise type(error)(f"timed out: {self._cause}", error.reason) from None

    async def _sleep(self) -> None:
        now = time.monotonic()
        seconds = RANDOM.random() * min(0.002 + (now - self._began) / 4, 0.5)
        slot, pausing = self._session.slot(), self._session.cluster.pausing
        try:
            if slot.loop is None and not self._session.is_urgent:
                pausing.add(slot)
                crowd = max(len(pausing) - FEW_THREADS, 0)
                # The other half of the time is for another attempt.
                seconds += min(crowd * STEP_SECONDS, (self.deadline - self._began) / 2)
            await slot.wait(min(seconds, self.deadline - now))
        finally:
            pausing.discard(slot)


class Stream:
    """A stream that continues at another store. `resume` returns the request for the rest."""

    def __init__(self, session: Session, method: str, key: bytes,
                 resume: Callable[[], Any]) -> None:
        self._session, self._method, self._key, self._resume = session, method, key, resume
        self._link: Link | None = None
        self._call: OwnCall | None = None

    async def next(self) -> Any:
        """Returns the next response, or None at the end."""
        attempts = Attempts(self._session)
        attempts.avoid, refusals = self._link, 0
        growth = 6 if self._method == "Scan" else 0.5  # It is silent while it skips deleted keys.
        while True:
            if not self._call or not self._link:
                self._link = await attempts.pick(self._key)
            try:
                if time.monotonic() >= self._session.deadline:
                    raise Unavailable("the stream is not complete")
                self._call = self._call or OwnCall(self._link, self._method, self._resume())
                self._call.ask(slot := self._session.slot())
                response = await attempts.wait(self._link, slot, attempts.patience(growth=growth))
                return None if response is END_OF_STREAM else response
            except Unavailable as error:
                self.close()
                refusals = refusals + 1 if error.reason == "BUSY" else 0
                if refusals > REFUSALS_MAX:
                    raise
                await attempts.pause(error, self._link)

    def leave(self, since: float) -> None:
        """Leaves a store that has answered without progress."""
        self.close()
        if self._link:
            self._link.missed(since, Unavailable("the store makes no progress"))

    def close(self) -> None:
        if self._call:
            self._call.close()
            self._call = None
