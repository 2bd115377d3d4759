"""Keys, values, ranges and times, and their forms on the wire."""

import math
import operator
from dataclasses import dataclass
from datetime import datetime, timedelta, timezone
from typing import Any, Union

from ._errors import InvalidArgument
from ._tuples import may_end_with_terminator, pack

Value = Union[bytes, str]
Key = Union[bytes, str, tuple[Any, ...]]
Duration = Union[float, timedelta]  # A number means seconds.

END = b"\xff"  # Above all keys.
COUNTER_BITS = 18  # A version has Unix milliseconds above these bits.
DATE_SECONDS = 10**9  # 31 years, or the year 2001. Durations are below, and dates are not.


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


def key_behind(base: bytes, key: Key) -> bytes:
    own = key_bytes(key)
    if own.startswith(END) and may_end_with_terminator(base):  # It would be another view's key.
        raise InvalidArgument("in the view of a tuple, a key must not begin with byte FF")
    return base + own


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
                 min(above, base + last if last else END,
                     base + END if may_end_with_terminator(base) else END))


def range_to_delete(base: bytes, prefix: Key, start: Key, end: Key) -> Range:
    if not (prefix or start or end):
        raise InvalidArgument('the range has no bound; to delete all keys, pass start="\\0"')
    return range_of(base, prefix, start, end)


def flag(name: str, value: bool) -> bool:
    if not isinstance(value, bool):
        raise TypeError(f"{name} must be True or False, not {value!r}")
    return value


def integer(name: str, value: int, least: int = 0) -> int:
    if isinstance(value, bool) or not hasattr(value, "__index__"):
        raise TypeError(f"{name} must be an int, not {value!r}")
    if not least <= value < 1 << 63:
        raise InvalidArgument(f"{name} must be from {least} to 2**63 - 1, not {value}")
    return operator.index(value)


def seconds(duration: Duration) -> float:
    if isinstance(duration, bool) or not isinstance(duration, (int, float, timedelta)):
        raise TypeError(f"a duration must be seconds, math.inf or a timedelta, not {duration!r}")
    count = duration.total_seconds() if isinstance(duration, timedelta) else duration
    if not (0 <= count < DATE_SECONDS or count == math.inf):
        raise InvalidArgument(f"a duration must be from 0 to 31 years, and no date, not {duration}")
    return count


def ttl_ms(ttl: Duration | None) -> int:
    if ttl is None:
        return 0
    if not 0 < seconds(ttl) < math.inf:
        raise InvalidArgument(f"a time to live must be finite and above 0, not {ttl}")
    return math.ceil(seconds(ttl) * 1000)


def expiry(unix_ms: int) -> datetime | None:
    # datetime ends in the year 9999.
    return datetime.fromtimestamp(min(unix_ms / 1000, 2.534e11), timezone.utc) if unix_ms else None


def version_at(time: datetime) -> int:
    if time.utcoffset() is None and time.astimezone().utcoffset():
        raise InvalidArgument(f"{time} can be local time or UTC; give it a time zone")
    return int(time.timestamp() * 1000) << COUNTER_BITS


def checked_version(version: int) -> int:
    if integer("a version", version) >> COUNTER_BITS < DATE_SECONDS * 1000:
        raise InvalidArgument(f"{version} is not the version of a snapshot, an entry or a commit")
    return version
