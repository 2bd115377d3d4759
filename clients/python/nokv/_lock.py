"""A lock in two keys. NAME/lease expires unless it is renewed. The version of NAME/token is the
fencing token: it changes only with the holder, so renewals don't disturb guarded transactions."""

import contextlib
import math
import threading
import time
from collections.abc import Awaitable
from dataclasses import replace

from ._errors import InvalidArgument, LockLost, SnapshotTooOld, Unavailable
from ._session import Session
from ._transaction import Transaction, run
from ._values import Entry, Range, version_at
from ._watch import follow

LEASE, TOKEN = b"/lease", b"/token"
TTL_SECONDS_MIN = 0.5
RENEWED_AT, LOST_AT = 0.25, 0.9  # Parts of the ttl. The rest covers late timers and clock drift.
LATE_ANSWERS_MAX = 3


async def delete_except_locks(tx: Transaction, keys: list[bytes]) -> None:
    """Leaves the keys of held locks. Without them, a second client could take such a lock."""
    whole = [tx._key(key) for key in keys]
    names = list({key[:key.rindex(b"/")] for key in whole if key.endswith((LEASE, TOKEN))})
    found = await tx._read([name + end for name in names for end in (LEASE, TOKEN)])
    held = {name + end for name, lease, token in zip(names, found[::2], found[1::2])
            if lease and token and lease.expires_at and not lease.value and not token.value
            for end in (LEASE, TOKEN)}
    for key, whole_key in zip(keys, whole):
        if whole_key not in held:
            tx.delete(key)


class Age:
    """The time since a lease was requested. The monotonic clock misses a machine's suspension."""

    def __init__(self) -> None:
        self._monotonic, self._wall = time.monotonic(), time.time()

    def seconds(self) -> float:
        return max(time.monotonic() - self._monotonic, time.time() - self._wall)


class Lock:
    """A lock for one holder at a time. `token` grows with each new holder."""

    def __init__(self, session: Session, name: bytes, ttl: float, timeout: float) -> None:
        if not TTL_SECONDS_MIN <= ttl < math.inf:
            raise InvalidArgument(f"a lock needs a finite time to live of 0.5 s or more, not {ttl}")
        self._session, self._name = replace(session, prefix=name), name
        self._ttl, self._timeout = ttl, timeout
        self._in_use, self._over = threading.Lock(), threading.Event()
        self._age = Age()
        self.token = 0

    @property
    def held(self) -> bool:
        """Turns False before another client can get the lock, and stays so."""
        if self.token and self._left(LOST_AT) <= 0:
            self._over.set()
        return bool(self.token) and not self._over.is_set()

    async def acquire(self) -> None:
        """Waits for the lock, and then renews it in the background."""
        if not self._in_use.acquire(blocking=False):
            raise InvalidArgument("a Lock can be acquired only once; call lock() again")
        try:
            self.token = await self._wait()
        except BaseException:
            self._in_use.release()
            raise
        self._session.in_background(self._keep)

    def check(self, tx: Transaction) -> Awaitable[None]:
        """Lets `tx` commit only if no other client has taken the lock. Raises LockLost."""
        async def compare() -> None:
            if not 0 < self.token == await tx._guard(self._name + TOKEN):
                raise LockLost(f"this client no longer holds the lock {self._name!r}")
            tx._open_checks -= 1

        tx._open_checks += 1
        return compare()

    async def release(self) -> None:
        """Frees the lock, unless it is lost."""
        if self.token:
            self._over.set()
            with contextlib.suppress(LockLost):
                await run(self._session, self._free)

    async def __aenter__(self) -> "Lock":
        await self.acquire()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.release()

    def _left(self, part: float) -> float:
        return self._ttl * part - self._age.seconds()

    async def _wait(self) -> int:
        waiting, late_answers = self._session.limited(self._timeout), 0
        while late_answers < LATE_ANSWERS_MAX:
            lease, version = await run(self._session, self._take)
            if not lease:
                if self._left(LOST_AT) > 0:
                    return version
                late_answers += 1
                continue
            try:
                await self._await_end(waiting, lease, version)
            except Unavailable as error:
                if error.reason != "BUSY":
                    raise Unavailable(f"another client holds the lock {self._name!r}") from error
        raise Unavailable(f"the lock {self._name!r} expires before the answer comes; raise its ttl")

    async def _take(self, tx: Transaction) -> Entry | None:
        self._age = Age()
        if not (lease := await tx.get_entry(LEASE)):
            tx.put(LEASE, b"", ttl=self._ttl)
            tx.put(TOKEN, b"")
        return lease

    async def _renew(self, tx: Transaction) -> Age:
        age = Age()
        await self.check(tx)
        tx.put(LEASE, b"", ttl=self._ttl)
        return age

    async def _free(self, tx: Transaction) -> None:
        await self.check(tx)
        tx.delete(LEASE)
        tx.delete(TOKEN)

    async def _await_end(self, session: Session, lease: Entry, after: int) -> None:
        key = session.prefix + lease.key
        end = version_at(lease.expires_at) if lease.expires_at else math.inf
        commits = follow(session, Range(key, key + b"\0"), after, progress=True)
        async with contextlib.aclosing(commits):
            with contextlib.suppress(SnapshotTooOld):
                async for commit in commits:
                    if commit.changes or commit.version > end:
                        return

    async def _keep(self, session: Session) -> None:
        try:
            while not self._over.wait(self._left(RENEWED_AT)) and self.held:
                self._age, _ = await run(replace(session, timeout=self._left(LOST_AT)), self._renew)
        finally:
            self._over.set()
