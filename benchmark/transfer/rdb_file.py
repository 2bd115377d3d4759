"""Writes RDB files of small strings quickly. Every tenth key has an expiry."""

import os
import random
import struct

BLOCK_KEYS = 10_000
FAR_MS = 4_000_000_000_000


def length(number: int) -> bytes:
    if number < 64:
        return bytes([number])
    return struct.pack(">H", 0x4000 | number) if number < 16384 else struct.pack(">BI", 0x80, number)


def write_rdb(path: str, size_bytes: int, value_bytes: int) -> int:
    """Returns the number of keys. Blocks of keys differ only in a number within each name."""
    rng = random.Random(1)
    pieces = [b""]
    for number in range(BLOCK_KEYS):
        expiry = b"\xfc" + struct.pack("<Q", FAR_MS + rng.randrange(10 ** 9))
        pieces[-1] += (expiry if number % 10 == 0 else b"") + b"\0" + length(16) + b"key:"
        pieces.append(b"%04d" % number + length(value_bytes) + rng.randbytes(value_bytes))
    blocks = max(1, round(size_bytes / len((b"0" * 8).join(pieces))))
    keys = blocks * BLOCK_KEYS
    with open(path, "wb") as file:
        file.write(b"REDIS0010\xfe\0\xfb" + length(keys) + length(keys // 10))
        for block in range(blocks):
            file.write((b"%08d" % block).join(pieces))
        file.write(b"\xff" + bytes(8))  # Both programs compute the checksum, and accept 0.
        file.flush()
        os.fsync(file.fileno())
    return keys
