"""The client for asyncio. Errors, `Tls` and the types of results are in `nokv`.

    async with await nokv.aio.connect("127.0.0.1:20170") as db:
        await db.put("greeting", "hello")

A write whose task is cancelled may still be done.
"""

import math
from collections.abc import Awaitable, Callable
from contextlib import aclosing
from dataclasses import replace
from datetime import datetime
from typing import TypeVar

from . import txn_pb2 as pb
from ._cluster import Cluster
from ._errors import InvalidArgument, Unavailable
from ._link import Credentials, Tls
from ._lock import Lock, delete_except_locks
from ._reads import ALL, Reader, Rows, Snapshot
from ._session import Attempts, Session
from ._slots import Items, LoopSlot
from ._transaction import Transaction, run
from ._values import (Duration, Entry, Key, Range, Value, checked_version, flag, integer, range_of,
                      range_to_delete, seconds, ttl_ms, value_bytes, version_at)
from ._watch import Commits, follow

__all__ = ["Database", "Lock", "Reader", "Snapshot", "Transaction", "connect"]
T = TypeVar("T")
DELETED_KEYS_MAX = 1000  # So many of the longest keys fit into a transaction.


async def connect(addresses: str, *, tls: Tls | None = None, user: str = "", password: str = "",
                  timeout: Duration = 30, connect_timeout: Duration = 5,
                  discover: bool = True) -> "Database":
    """Like `nokv.connect`."""
    cluster = Cluster(addresses, Credentials(tls, user, password), flag("discover", discover))
    return await Database(Session(cluster, LoopSlot, seconds(timeout)))._open(connect_timeout)


class Database(Reader):
    """A cluster. Tasks, event loops and forked processes may share it."""

    def with_prefix(self, prefix: Key) -> "Database":
        """Returns a view that adds `prefix` to all keys, and removes it from results."""
        return Database(replace(self._session, prefix=self._key(prefix)))

    def with_timeout(self, timeout: Duration) -> "Database":
        """Returns a view with another timeout."""
        return Database(replace(self._session, timeout=seconds(timeout)))

    async def run(self, body: Callable[[Transaction], Awaitable[T]], *,
                  serializable: bool = True) -> T:
        """Runs `body` in a transaction, again after each conflict, and returns its result."""
        return (await run(self._session, body, flag("serializable", serializable)))[0]

    async def put(self, key: Key, value: Value, *, ttl: Duration | None = None) -> None:
        """Sets a key. It expires after `ttl`."""
        await self._session.write(
            pb.WriteRequest(key=self._key(key), put=value_bytes(value), ttl_ms=ttl_ms(ttl)))

    async def delete(self, key: Key) -> None:
        """Deletes a key, if it exists."""
        await self._session.write(pb.WriteRequest(key=self._key(key), remove=True))

    async def add(self, key: Key, delta: int) -> int:
        """Adds to a 64-bit integer in decimal text, and returns the sum. An absent key is 0."""
        request = pb.WriteRequest(key=self._key(key), add=integer("delta", delta, -1 << 63))
        return int((await self._session.write(request)).sum)

    async def compare_and_set(self, key: Key, version: int, value: Value | None, *,
                              ttl: Duration | None = None) -> bool:
        """Sets the key, or deletes it for None, if it has `version`. An absent key has 0."""
        version = integer("the version of an Entry", version)
        if ttl_ms(ttl) and value is None:
            raise InvalidArgument("None deletes the key, so it can't have a time to live")

        async def swap(tx: Transaction) -> bool:
            if await tx._guard(self._key(key)) != version:
                return False
            if value is None:
                tx.delete(key)
            else:
                tx.put(key, value, ttl=ttl)
            return True

        return await self.run(swap)

    async def delete_range(self, prefix: Key = b"", *, start: Key = b"", end: Key = b"") -> None:
        """Deletes a range of any size, part by part. After an error, some keys may be deleted."""
        span = range_to_delete(self._session.prefix, prefix, start, end)
        keys: list[bytes] = []

        async def delete(tx: Transaction) -> None:
            await delete_except_locks(tx, keys)

        # The call DeleteRange can't be repeated: a late first attempt would delete newer keys.
        async with aclosing(Snapshot(self._session)._scan(span, ALL, False, key_only=True)) as rows:
            async for row in rows:
                keys.append(row.key)
                if len(keys) == DELETED_KEYS_MAX:
                    await self.run(delete)
                    keys.clear()
        await self.run(delete)

    async def snapshot(self, at: int | datetime | None = None) -> Snapshot:
        """Returns the database as it is now, or as it was at a version or a time."""
        return Snapshot(self._session,
                        await self._version(version_at(at) if isinstance(at, datetime) else at))

    async def watch(self, prefix: Key = b"", *, start: Key = b"", end: Key = b"",
                    after: int | None = None, progress: bool = False, previous: bool = False,
                    timeout: Duration = math.inf) -> Commits:
        """Iterates over the commits in a range, from now or after a version.

        With `progress`, commits without changes tell about once a second how far the watch is.
        """
        span = range_of(self._session.prefix, prefix, start, end)
        session, after = self._session.limited(seconds(timeout)), await self._version(after)
        return Items(follow(session, span, after, progress=flag("progress", progress),
                            previous=flag("previous", previous)))

    def lock(self, name: Key, *, ttl: Duration = 15, timeout: Duration = math.inf) -> Lock:
        """Returns a lock for `async with`. Others can take it `ttl` after this process stops."""
        return Lock(self._session, self._key(name), seconds(ttl), seconds(timeout))

    def close(self) -> None:
        """Ends the calls and connections of the database and of all its views."""
        self._session.cluster.close()

    async def __aenter__(self) -> "Database":
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    async def _open(self, timeout: Duration) -> "Database":
        try:
            await Attempts(replace(self._session, timeout=seconds(timeout))).pick(b"")
        except BaseException as error:
            self.close()
            if isinstance(error, Unavailable):
                raise Unavailable(f"can't connect: {error}. Pass the address of a store, not of a "
                                  "Redis gateway; for a cluster with TLS, pass its CA") from None
            raise
        return self

    async def _version(self, version: int | None) -> int:
        return await self._session.now() if version is None else checked_version(version)

    async def _read(self, keys: list[bytes]) -> list[Entry | None]:
        if len(keys) != 1:
            return await Snapshot(self._session.limited(self._session.timeout))._read(keys)
        response = await self._session.call("get", pb.GetRequest(key=keys[0]), keys[0])
        return [self._session.entry(response.found) if response.HasField("found") else None]

    def _scan(self, span: Range, limit: int, reverse: bool) -> Rows:
        return Snapshot(self._session)._scan(span, limit, reverse)
