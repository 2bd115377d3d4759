"""Keys, values, ranges and times, and their forms on the wire."""

import math
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from typing import Any, Union

from ._errors import InvalidArgument
from ._tuples import pack

Value = Union[bytes, str]
Key = Union[bytes, str, tuple[Any, ...]]
Duration = Union[float, timedelta]  # A number means seconds.

END = b"\xff"  # Above all keys.
COUNTER_BITS = 18  # A version has Unix milliseconds above these bits.


@dataclass(slots=True)
class Entry:
    """A key with its value. A transaction's own writes have version 0, and no expiry yet."""

    key: bytes
    value: bytes
    version: int = 0
    expires_at: datetime | None = None


@dataclass(slots=True)
class Change:
    """A put, or a delete if `value` is None."""

    key: bytes
    value: bytes | None
    expires_at: datetime | None
    previous: bytes | None  # The value before, if there was one and the watch has asked for it.


@dataclass(slots=True)
class Commit:
    """All watched changes of one version. A watch `after` this version continues behind them."""

    version: int
    changes: list[Change]


@dataclass(slots=True)
class Range:
    """The keys from `start` up to `end`, which is excluded."""

    start: bytes
    end: bytes

    def __contains__(self, key: bytes) -> bool:
        return self.start <= key < self.end


def key_bytes(key: Key) -> bytes:
    if isinstance(key, tuple):
        return pack(key)
    return value_bytes(key, "a key must be bytes, str or a tuple")


def value_bytes(value: Value, rule: str = "a value must be bytes or str") -> bytes:
    if isinstance(value, str):
        return value.encode()
    if isinstance(value, (bytes, bytearray, memoryview)):
        return bytes(value)
    raise TypeError(f"{rule}, not {type(value).__name__}")


def range_of(base: bytes, prefix: Key, start: Key, end: Key) -> Range:
    """The keys behind `base` that meet all three conditions. An empty one always holds."""
    first, last = base + key_bytes(prefix), key_bytes(end)
    if isinstance(prefix, tuple):
        above = first + END  # Byte FF would continue the last string.
    else:
        stem = first.rstrip(END)
        above = stem[:-1] + bytes([stem[-1] + 1]) if stem else END
    return Range(max(first, base + key_bytes(start), b"\0"),
                 min(above, base + last if last else END))


def range_to_delete(base: bytes, prefix: Key, start: Key, end: Key) -> Range:
    if not (prefix or start or end):
        raise InvalidArgument('the range has no bound; to delete all keys, pass start="\\0"')
    return range_of(base, prefix, start, end)


def seconds(duration: Duration) -> float:
    if not isinstance(duration, (int, float, timedelta)):
        raise TypeError(f"a duration must be seconds, math.inf or a timedelta, not {duration!r}")
    return duration.total_seconds() if isinstance(duration, timedelta) else duration


def ttl_ms(ttl: Duration | None) -> int:
    if ttl is None:
        return 0
    if seconds(ttl) <= 0:
        raise InvalidArgument(f"a time to live must be above 0, not {ttl}")
    return math.ceil(seconds(ttl) * 1000)


def expiry(unix_ms: int) -> datetime | None:
    # datetime ends in the year 9999.
    return datetime.fromtimestamp(min(unix_ms / 1000, 2.534e11), timezone.utc) if unix_ms else None


def version_at(time: datetime) -> int:
    return int(time.timestamp() * 1000) << COUNTER_BITS
