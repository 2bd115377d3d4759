"""Reads of one version."""

from collections.abc import AsyncGenerator, Iterable
from contextlib import closing

from . import txn_pb2 as pb
from ._errors import TooLarge
from ._session import Session, Stream
from ._slots import Items
from ._values import (Duration, Entry, Key, Range, flag, integer, key_behind, range_of, seconds,
                      ttl_ms)

BATCH_KEYS_MAX = 4096
ALL = 1 << 53  # As a limit.
Rows = AsyncGenerator[Entry, None]


class Reader:
    """The reads that a database, a snapshot and a transaction share."""

    def __init__(self, session: Session) -> None:
        self._session = session

    async def get(self, key: Key) -> bytes | None:
        """Returns the value, or None if the key is absent."""
        entry, = await self._read([self._key(key)])
        return entry.value if entry else None

    async def get_entry(self, key: Key) -> Entry | None:
        """Returns the value with its version and expiry."""
        entry, = await self._read([self._key(key)])
        return entry

    async def get_many(self, keys: Iterable[Key]) -> list[bytes | None]:
        """Returns the values of any number of keys, from one snapshot."""
        if isinstance(keys, (str, bytes)):
            raise TypeError("get_many needs a list of keys, not one key")
        entries = await self._read([self._key(key) for key in keys])
        return [entry.value if entry else None for entry in entries]

    def scan(self, prefix: Key = b"", *, start: Key = b"", end: Key = b"",
             limit: int | None = None, reverse: bool = False) -> Rows:
        """Iterates over the keys with `prefix` from `start` to before `end`, in one snapshot."""
        limit = ALL if limit is None else integer("a limit", limit)
        span = range_of(self._session.prefix, prefix, start, end)
        return Items(self._scan(span, limit, flag("reverse", reverse)))

    def _key(self, key: Key) -> bytes:
        return key_behind(self._session.prefix, key)

    async def _read(self, keys: list[bytes]) -> list[Entry | None]:
        raise NotImplementedError

    def _scan(self, span: Range, limit: int, reverse: bool) -> Rows:
        raise NotImplementedError


class Snapshot(Reader):
    """The database as it was at `version`."""

    def __init__(self, session: Session, version: int = 0) -> None:
        super().__init__(session)
        self.version = version  # With 0, the first read that returns sets it.

    async def keep(self, ttl: Duration) -> None:
        """Keeps the snapshot readable for 1 s to 10 minutes from now. Repeat it for more."""
        request = pb.KeepAliveRequest(read_ts=self.version, snapshot_ttl_ms=ttl_ms(seconds(ttl)))
        await self._session.call("keep_alive", request)

    async def _begin(self) -> int:
        if not self.version:
            now = await self._session.now()
            self.version = self.version or now
        return self.version

    async def _read(self, keys: list[bytes]) -> list[Entry | None]:
        if not keys:
            return []
        while len(keys) <= BATCH_KEYS_MAX:
            request = pb.BatchGetRequest(keys=keys, read_ts=self.version)
            request.new_snapshot = not request.read_ts
            try:
                response = await self._session.call("batch_get", request, keys[0])
            except TooLarge:
                if len(keys) == 1:
                    raise
                break
            self.version = self.version or response.read_ts
            if self.version in (request.read_ts, response.read_ts):  # Else another read was first.
                found = {row.key: self._session.entry(row) for row in response.found}
                return [found.get(key) for key in keys]
        half = len(keys) // 2
        return await self._read(keys[:half]) + await self._read(keys[half:])

    async def _scan(self, span: Range, limit: int, reverse: bool, key_only: bool = False) -> Rows:
        rest = pb.ScanRequest(start_key=span.start, end_key=span.end, limit=limit, reverse=reverse,
                              key_only=key_only, read_ts=await self._begin())
        with closing(Stream(self._session, "Scan", span.start, lambda: rest)) as pages:
            while rest.limit and rest.start_key < rest.end_key and (page := await pages.next()):
                for row in page.found:
                    yield self._session.entry(row)
                rest.limit -= len(page.found)
                if page.found and reverse:
                    rest.end_key = page.found[-1].key
                elif page.found:
                    rest.start_key = page.found[-1].key + b"\0"
