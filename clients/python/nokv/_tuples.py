"""Tuple keys in FoundationDB's encoding: the bytes sort like the tuples."""

import contextlib
import math
import re
import struct
from typing import Any

from ._errors import InvalidArgument

NULL, BYTES, STRING, NESTED, ZERO, DOUBLE, FALSE, TRUE = 0, 1, 2, 5, 0x14, 0x21, 0x26, 0x27
SIGN, ALL_BITS = 1 << 63, (1 << 64) - 1
ESCAPED_NULL = b"\0\xff"
TERMINATOR = re.compile(b"\0(?!\xff)")


def pack(parts: tuple[Any, ...]) -> bytes:
    """Encodes a tuple of None, bytes, str, tuples, 64-bit integers, floats and bools."""
    if not isinstance(parts, tuple):
        raise TypeError(f"pack needs a tuple, not {type(parts).__name__}")
    return b"".join(map(_encode, parts))


def unpack(key: bytes) -> tuple[Any, ...]:
    """Decodes the result of `pack`."""
    parts, at = [], 0
    while at < len(key):
        part, at = _decode(key, at)
        parts.append(part)
    return tuple(parts)


def may_end_with_terminator(key: bytes) -> bool:
    """Whether byte FF behind `key` could continue a string, bytes or an inner tuple."""
    return key.endswith(b"\0") and any(code in key for code in (BYTES, STRING, NESTED))


def _encode(part: object) -> bytes:
    match part:
        case None:
            return b"%c" % NULL
        case bytes():
            return b"%c%b\0" % (BYTES, part.replace(b"\0", ESCAPED_NULL))
        case str():
            return b"%c%b\0" % (STRING, part.encode().replace(b"\0", ESCAPED_NULL))
        case tuple():
            inner = (ESCAPED_NULL if each is None else _encode(each) for each in part)
            return b"%c%b\0" % (NESTED, b"".join(inner))
        case bool():
            return b"%c" % (TRUE if part else FALSE)
        case int():
            if not -SIGN <= part < SIGN:
                raise InvalidArgument(f"{part} in a tuple key needs more than 64 bits")
            size = (part.bit_length() + 7) // 8
            if part < 0:
                return b"%c%b" % (ZERO - size, (part + (1 << 8 * size) - 1).to_bytes(size, "big"))
            return b"%c%b" % (ZERO + size, part.to_bytes(size, "big"))
        case float():
            if math.isnan(part):
                raise InvalidArgument("a tuple key can't have NaN")
            bits = int.from_bytes(struct.pack(">d", part), "big")
            return struct.pack(">BQ", DOUBLE, bits ^ (ALL_BITS if bits & SIGN else SIGN))
    raise TypeError(f"a tuple key can't have a part of type {type(part).__name__}")


def _decode(key: bytes, start: int) -> tuple[object, int]:
    """Returns the part that begins at `start`, and its end."""
    code, at = key[start], start + 1
    if code in (NULL, FALSE, TRUE):
        return None if code == NULL else code == TRUE, at
    if code in (BYTES, STRING) and (end := TERMINATOR.search(key, at)):
        raw = key[at:end.start()].replace(ESCAPED_NULL, b"\0")
        with contextlib.suppress(UnicodeDecodeError):
            return raw if code == BYTES else raw.decode(), end.end()
    if code == NESTED:
        parts: list[object] = []
        while at < len(key):
            if TERMINATOR.match(key, at):
                return tuple(parts), at + 1
            part, at = _decode(key, at) if key[at] else (None, at + 2)
            parts.append(part)
    size = 8 if code == DOUBLE else abs(code - ZERO)
    if size > 8 or at + size > len(key):
        raise InvalidArgument(f"the key {key!r} is not a tuple")
    bits = int.from_bytes(key[at:at + size], "big")
    if code == DOUBLE:
        bits ^= SIGN if bits & SIGN else ALL_BITS
        return struct.unpack(">d", bits.to_bytes(8, "big"))[0], at + size
    return bits if code >= ZERO else bits - (1 << 8 * size) + 1, at + size
