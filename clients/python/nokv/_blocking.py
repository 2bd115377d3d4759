"""The blocking client. Each function runs its counterpart of `aio` in the caller's thread."""

import inspect
import math
from collections.abc import AsyncGenerator, Callable, Generator, Iterable
from datetime import datetime
from typing import TypeVar

from . import aio
from ._cluster import Cluster
from ._link import Credentials, Tls
from ._session import Session
from ._slots import ThreadSlot, block
from ._values import Commit, Duration, Entry, Key, Value, flag, seconds

T = TypeVar("T")


def connect(addresses: str, *, tls: Tls | None = None, user: str = "", password: str = "",
            timeout: Duration = 30, connect_timeout: Duration = 5,
            discover: bool = True) -> "Database":
    """Connects to one or more stores, "HOST:PORT,...", and finds the others if `discover` is set.

    `timeout` is for each call, each transaction with all its attempts, and each page of a scan.
    """
    cluster = Cluster(addresses, Credentials(tls, user, password), flag("discover", discover))
    session = Session(cluster, ThreadSlot, seconds(timeout))
    return Database(block(aio.Database(session)._open(connect_timeout)))


def iterate(items: AsyncGenerator[T, None]) -> Generator[T, None, None]:
    try:
        while True:
            yield block(anext(items))
    except StopAsyncIteration:
        return
    finally:
        block(items.aclose())


class Reader:
    """The reads that a database, a snapshot and a transaction share."""

    def __init__(self, inner: aio.Reader) -> None:
        self._inner = inner

    def get(self, key: Key) -> bytes | None:
        """Returns the value, or None if the key is absent."""
        return block(self._inner.get(key))

    def get_entry(self, key: Key) -> Entry | None:
        """Returns the value with its version and expiry."""
        return block(self._inner.get_entry(key))

    def get_many(self, keys: Iterable[Key]) -> list[bytes | None]:
        """Returns the values of any number of keys, from one snapshot."""
        return block(self._inner.get_many(keys))

    def scan(self, prefix: Key = b"", *, start: Key = b"", end: Key = b"",
             limit: int | None = None, reverse: bool = False) -> Generator[Entry, None, None]:
        """Iterates over the keys with `prefix` from `start` to before `end`, in one snapshot."""
        return iterate(self._inner.scan(prefix, start=start, end=end, limit=limit, reverse=reverse))


class Snapshot(Reader):
    """The database as it was at `version`."""

    _inner: aio.Snapshot

    @property
    def version(self) -> int:
        return self._inner.version

    def keep(self, ttl: Duration) -> None:
        """Keeps the snapshot readable for 1 s to 10 minutes from now. Repeat it for more."""
        block(self._inner.keep(ttl))


class Transaction(Reader):
    """Reads see one snapshot and the own writes. Writes stay in memory until the commit."""

    _inner: aio.Transaction

    def put(self, key: Key, value: Value, *, ttl: Duration | None = None) -> None:
        """Sets a key. It expires `ttl` after the commit."""
        self._inner.put(key, value, ttl=ttl)

    def delete(self, key: Key) -> None:
        """Deletes a key, if it exists."""
        self._inner.delete(key)

    def delete_range(self, prefix: Key = b"", *, start: Key = b"", end: Key = b"") -> None:
        """Deletes a range atomically. Its keys count for the limits of the transaction."""
        self._inner.delete_range(prefix, start=start, end=end)


class Lock:
    """A lock for one holder at a time."""

    def __init__(self, inner: aio.Lock) -> None:
        self._inner = inner

    @property
    def token(self) -> int:
        """The fencing token. It grows with each new holder."""
        return self._inner.token

    @property
    def held(self) -> bool:
        """Turns False before another client can get the lock, and stays so."""
        return self._inner.held

    def acquire(self) -> None:
        """Waits for the lock, and then renews it in the background."""
        block(self._inner.acquire())

    def check(self, tx: Transaction) -> None:
        """Lets `tx` commit only if no other client has taken the lock. Raises LockLost."""
        block(self._inner.check(tx._inner))

    def release(self) -> None:
        """Frees the lock, unless it is lost."""
        block(self._inner.release())

    def __enter__(self) -> "Lock":
        self.acquire()
        return self

    def __exit__(self, *_: object) -> None:
        self.release()


class Database(Reader):
    """A cluster. Threads and forked processes may share it."""

    _inner: aio.Database

    def with_prefix(self, prefix: Key) -> "Database":
        """Returns a view that adds `prefix` to all keys, and removes it from results."""
        return Database(self._inner.with_prefix(prefix))

    def with_timeout(self, timeout: Duration) -> "Database":
        """Returns a view with another timeout."""
        return Database(self._inner.with_timeout(timeout))

    def run(self, body: Callable[[Transaction], T], *, serializable: bool = True) -> T:
        """Runs `body` in a transaction, again after each conflict, and returns its result."""
        async def attempt(tx: aio.Transaction) -> T:
            result = body(Transaction(tx))
            if inspect.iscoroutine(result):
                result.close()
                raise TypeError("an async function needs a database of nokv.aio.connect")
            return result

        return block(self._inner.run(attempt, serializable=serializable))

    def put(self, key: Key, value: Value, *, ttl: Duration | None = None) -> None:
        """Sets a key. It expires after `ttl`."""
        block(self._inner.put(key, value, ttl=ttl))

    def delete(self, key: Key) -> None:
        """Deletes a key, if it exists."""
        block(self._inner.delete(key))

    def add(self, key: Key, delta: int) -> int:
        """Adds to a 64-bit integer in decimal text, and returns the sum. An absent key is 0."""
        return block(self._inner.add(key, delta))

    def compare_and_set(self, key: Key, version: int, value: Value | None, *,
                        ttl: Duration | None = None) -> bool:
        """Sets the key, or deletes it for None, if it has `version`. An absent key has 0."""
        return block(self._inner.compare_and_set(key, version, value, ttl=ttl))

    def delete_range(self, prefix: Key = b"", *, start: Key = b"", end: Key = b"") -> None:
        """Deletes a range of any size, part by part. After an error, some keys may be deleted."""
        block(self._inner.delete_range(prefix, start=start, end=end))

    def snapshot(self, at: int | datetime | None = None) -> Snapshot:
        """Returns the database as it is now, or as it was at a version or a time."""
        return Snapshot(block(self._inner.snapshot(at)))

    def watch(self, prefix: Key = b"", *, start: Key = b"", end: Key = b"",
              after: int | None = None, progress: bool = False, previous: bool = False,
              timeout: Duration = math.inf) -> Generator[Commit, None, None]:
        """Iterates over the commits in a range, from now or after a version.

        With `progress`, commits without changes tell about once a second how far the watch is.
        """
        return iterate(block(self._inner.watch(
            prefix, start=start, end=end, after=after, progress=progress, previous=previous,
            timeout=timeout)))

    def lock(self, name: Key, *, ttl: Duration = 15, timeout: Duration = math.inf) -> Lock:
        """Returns a lock for `with`. Others can take it `ttl` after this process stops."""
        return Lock(self._inner.lock(name, ttl=ttl, timeout=timeout))

    def close(self) -> None:
        """Ends the calls and connections of the database and of all its views."""
        self._inner.close()

    def __enter__(self) -> "Database":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()
