"""Transactions: buffered writes, recorded reads, and the loop that repeats them."""

import bisect
import contextlib
import threading
import time
from collections.abc import Awaitable, Callable, Iterable
from typing import TypeVar

from . import txn_pb2 as pb
from ._cluster import RANDOM
from ._errors import Closed, Conflict, Error, LockLost, PermissionDenied, TooLarge
from ._reads import ALL, Reader, Rows, Snapshot
from ._session import Attempts, Session
from ._values import Duration, Entry, Key, Range, Value, range_to_delete, ttl_ms, value_bytes

T = TypeVar("T")
LOSSES_BEFORE_TURN = 2
TURN_KEYS_MAX = 16_384


class Transaction(Reader):
    """Reads see one snapshot and the own writes. Writes stay in memory until the commit."""

    def __init__(self, session: Session, serializable: bool) -> None:
        super().__init__(session)
        self._snapshot = Snapshot(session)
        self._is_serializable, self._is_over = serializable, False
        self._writes: dict[bytes, pb.Mutation] = {}
        self._cleared: list[Range] = []  # The writes apply after these.
        self._reads: dict[bytes, bool] = {}  # True if the value expires.
        self._scans: list[tuple[Range, Range]] = []  # The requested range, and the part seen.
        self._open_checks = 0  # Checks of locks that have not succeeded.

    def put(self, key: Key, value: Value, *, ttl: Duration | None = None) -> None:
        """Sets a key. It expires `ttl` after the commit."""
        kind = pb.MUTATION_KIND_PUT if ttl is None else pb.MUTATION_KIND_PUT_WITH_TTL
        self._write(pb.Mutation(kind=kind, key=self._key(key), value=value_bytes(value),
                                ttl_ms=ttl_ms(ttl)))

    def delete(self, key: Key) -> None:
        """Deletes a key, if it exists."""
        self._write(pb.Mutation(kind=pb.MUTATION_KIND_DELETE, key=self._key(key)))

    def delete_range(self, prefix: Key = b"", *, start: Key = b"", end: Key = b"") -> None:
        """Deletes a range atomically. Its keys count for the limits of the transaction."""
        self._check_open()
        span = range_to_delete(self._session.prefix, prefix, start, end)
        if span.start < span.end:
            self._writes = {key: write for key, write in self._writes.items() if key not in span}
            self._cleared.append(span)

    def _check_open(self) -> None:
        if self._is_over:
            raise Closed("the transaction is over; use it only inside its function")

    def _write(self, mutation: pb.Mutation) -> None:
        self._check_open()
        self._writes[mutation.key] = mutation

    def _own(self, key: bytes) -> Entry | None:
        write = self._writes.get(key)
        if write is None or write.kind == pb.MUTATION_KIND_DELETE:
            return None
        return Entry(key[len(self._session.prefix):], write.value)

    async def _read(self, keys: list[bytes]) -> list[Entry | None]:
        self._check_open()
        known = {key: self._own(key) for key in keys
                 if key in self._writes or any(key in span for span in self._cleared)}
        others = [key for key in keys if key not in known]
        for key, entry in zip(others, await self._snapshot._read(others)):
            known[key] = entry
            if self._is_serializable:
                self._reads[key] = bool(entry and entry.expires_at)
        return [known[key] for key in keys]

    async def _guard(self, key: bytes) -> int:
        """Returns the version of a key. At any isolation, the commit fails if it has changed."""
        entry, = await self._read([key])
        self._reads.setdefault(key, False)
        return entry.version if entry else 0

    async def _scan(self, span: Range, limit: int, reverse: bool) -> Rows:
        self._check_open()
        if not limit or span.start >= span.end:
            return
        seen = Range(span.end, span.end) if reverse else Range(span.start, span.start)
        self._scans.append((span, seen))
        async with contextlib.aclosing(self._merge(span, limit, reverse)) as rows:
            async for row in rows:
                if reverse:
                    seen.start = self._session.prefix + row.key
                else:
                    seen.end = self._session.prefix + row.key + b"\0"
                yield row
                self._check_open()
                if not (limit := limit - 1):
                    return
        seen.start, seen.end = span.start, span.end

    async def _merge(self, span: Range, limit: int, reverse: bool) -> Rows:
        """Yields the stored rows with the writes so far; at least `limit` if there are so many."""
        written = {key for key in self._writes if key in span}
        own = [row for row in map(self._own, sorted(written, reverse=not reverse)) if row]
        cleared = [gap for gap in self._cleared if gap.start < span.end and span.start < gap.end]
        needed = ALL if cleared else limit + len(written)
        async with contextlib.aclosing(self._snapshot._scan(span, needed, reverse)) as stored:
            async for row in stored:
                while own and (own[-1].key > row.key if reverse else own[-1].key < row.key):
                    yield own.pop()
                key = self._session.prefix + row.key
                if key not in written and not any(key in gap for gap in cleared):
                    yield row
        while own:
            yield own.pop()

    async def _commit(self, turn: "Turn") -> int:
        mutations = [*self._writes.values(), *(
            pb.Mutation(kind=pb.MUTATION_KIND_DELETE_RANGE, key=span.start, end_key=span.end)
            for span in self._cleared)]
        if not mutations:
            return self._snapshot.version
        if self._open_checks:
            raise LockLost("the check of a lock has failed, or was not awaited")
        # A written key is checked anyway, except for its expiry. Naming it costs a second phase.
        reads = pb.Reads(
            keys=[key for key, expires in self._reads.items()
                  if expires or key not in self._writes],
            ranges=on_wire(seen for _, seen in self._scans if self._is_serializable))
        request = pb.CommitRequest(start_ts=await self._snapshot._begin(), mutations=mutations,
                                   reads=reads, turn=turn.keys, will_take_turn=turn.is_allowed)
        response = await self._session.call("commit", request, mutations[0].key)
        turn.keys = None  # The commit has ended it.
        return int(response.commit_ts)

    def _footprint(self) -> pb.Turn:
        """The keys that the next attempt will probably use."""
        written = sorted(self._writes)
        read = [key for key in self._reads if key not in self._writes]
        changed, scanned = list(self._cleared), []
        for span, _ in self._scans:
            # Next time the scan may find other keys to write, as at the head of a queue.
            if bisect.bisect_left(written, span.start) < bisect.bisect_left(written, span.end):
                changed.append(span)
            elif self._is_serializable:
                scanned.append(span)
        if len(written) + len(changed) > TURN_KEYS_MAX // 2:
            written, changed = [], [cover(written, changed)]
        if len(read) + len(scanned) > TURN_KEYS_MAX // 2:
            read, scanned = [], [cover(read, scanned)]
        return pb.Turn(write_keys=written, write_ranges=on_wire(changed), read_keys=read,
                       read_ranges=on_wire(scanned), owner=RANDOM.randrange(1, 1 << 53))


def on_wire(spans: Iterable[Range]) -> list[pb.KeyRange]:
    return [pb.KeyRange(start_key=span.start, end_key=span.end)
            for span in spans if span.start < span.end]


def cover(keys: list[bytes], spans: list[Range]) -> Range:
    spans = spans + [Range(key, key + b"\0") for key in keys]
    return Range(min(span.start for span in spans), max(span.end for span in spans))


class Turn:
    """The turn of one attempt, if it has `keys`. Other writers of these keys wait for it."""

    def __init__(self, keys: pb.Turn | None) -> None:
        self.keys, self.is_allowed = keys, True
        self._over: threading.Event | None = None

    async def take(self, session: Session) -> int:
        """Returns the version at which the turn began, or 0 without a turn."""
        if self.keys is None:
            return 0
        over = self._over = threading.Event()

        async def keep(background: Session) -> None:
            request = pb.KeepAliveRequest(turn=self.keys)
            while not over.wait(1) and time.monotonic() < session.deadline:
                with contextlib.suppress(Error):
                    await background.limited(1).call("keep_alive", request)
            if self.keys is not None:
                await background.limited(1).call("abandon", pb.AbandonRequest(turn=self.keys))

        try:
            begun = await session.call("begin_and_get", pb.BeginAndGetRequest(turn=self.keys))
        except (PermissionDenied, TooLarge):  # Its ranges are wider than the transaction's keys.
            self.keys, self.is_allowed = None, False
            return 0
        finally:  # A call that has failed may have taken the turn too.
            if self.keys is not None:
                session.in_background(keep)
        return int(begun.start_ts)

    def close(self) -> None:
        if self._over:
            self._over.set()


async def run(session: Session, body: Callable[[Transaction], Awaitable[T]],
              serializable: bool = True) -> tuple[T, int]:
    """Returns the result of `body`, and the version of its commit or else of its snapshot."""
    session = session.limited(session.timeout)
    attempts, losses, wanted = Attempts(session), 0, None
    while True:
        tx = Transaction(session, serializable)
        with contextlib.closing(Turn(wanted)) as turn:
            tx._snapshot.version = await turn.take(session)
            try:
                work = body(tx)
                if not isinstance(work, Awaitable):
                    raise TypeError("with nokv.aio, a transaction's function must be async")
                result = await work
            finally:
                tx._is_over = True
            try:
                return result, await tx._commit(turn)
            except Conflict as error:
                lost = error
        losses += 1
        wanted = tx._footprint() if losses >= LOSSES_BEFORE_TURN else None
        await attempts.pause(lost)
