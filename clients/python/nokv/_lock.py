"""A lock in two keys. NAME/lease expires unless it is renewed. The version of NAME/token is the
fencing token: it changes only with the holder, so renewals don't disturb guarded transactions."""

import contextlib
import math
import threading
import time
from collections.abc import Awaitable

from ._errors import InvalidArgument, LockLost, SnapshotTooOld, Unavailable
from ._session import Session
from ._transaction import Transaction, run
from ._values import Entry, Range, version_at
from ._watch import follow


class Lock:
    """A lock for one holder at a time. `token` grows with each new holder."""

    def __init__(self, session: Session, name: bytes, ttl: float, timeout: float) -> None:
        self._session, self._name, self._ttl, self._timeout = session, name, ttl, timeout
        self._lease_key, self._token_key = name + b"/lease", name + b"/token"
        self._over = threading.Event()
        self._valid_until = -math.inf
        self.token = 0

    @property
    def held(self) -> bool:
        """False once the lock may be lost. Only `check` and `token` are safe against pauses."""
        return not self._over.is_set() and time.monotonic() < self._valid_until

    async def acquire(self) -> None:
        """Waits for the lock, and then renews it in the background."""
        if self.token:
            raise InvalidArgument("a Lock can be acquired only once; call lock() again")
        waiting = self._session.limited(self._timeout)
        while True:
            lease, version = await run(self._session, self._take)
            if not lease:
                break
            try:
                await self._await_end(waiting, lease, version)
            except Unavailable as error:
                if error.reason != "BUSY":
                    raise Unavailable(f"another client holds the lock {self._name!r}") from error
        self.token, self._valid_until = version, time.monotonic() + self._ttl
        self._session.in_background(self._keep)

    def check(self, tx: Transaction) -> Awaitable[None]:
        """Lets `tx` commit only if no other client has taken the lock. Raises LockLost."""
        async def compare() -> None:
            if not 0 < self.token == await tx._guard(self._session.prefix + self._token_key):
                raise LockLost(f"this client no longer holds the lock {self._name!r}")
            tx._open_checks -= 1

        tx._open_checks += 1
        return compare()

    async def release(self) -> None:
        """Frees the lock, unless it is lost."""
        self._over.set()
        with contextlib.suppress(LockLost):
            await run(self._session, self._free)

    async def __aenter__(self) -> "Lock":
        await self.acquire()
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.release()

    async def _take(self, tx: Transaction) -> Entry | None:
        if not (lease := await tx.get_entry(self._lease_key)):
            tx.put(self._lease_key, b"", ttl=self._ttl)
            tx.put(self._token_key, b"")
        return lease

    async def _renew(self, tx: Transaction) -> None:
        await self.check(tx)
        tx.put(self._lease_key, b"", ttl=self._ttl)

    async def _free(self, tx: Transaction) -> None:
        await self.check(tx)
        tx.delete(self._lease_key)
        tx.delete(self._token_key)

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
            while not self._over.wait(self._ttl / 3):
                began = time.monotonic()
                await run(session.limited(self._ttl * 2 / 3), self._renew)
                self._valid_until = began + self._ttl
        finally:
            self._over.set()
