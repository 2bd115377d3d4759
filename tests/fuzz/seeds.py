#!/usr/bin/python3 -B
"""Writes the first inputs of each fuzzer to FOLDER/TARGET. Most come from tests/data/rdb.

Usage: seeds.py FOLDER
"""

import hashlib
import pathlib
import sys

DATA = pathlib.Path(__file__).resolve().parent.parent / "data" / "rdb"

# By the type of a value: the CompactForm of its one string (gateway/rdb/listpack.h).
FORMS = {16: 0, 17: 0, 20: 0, 12: 1, 13: 1, 11: 2}
ZIPMAP = b"\x01\x01a\x01\x02b..\xff"


def segment_seeds():
    """The first byte chooses the kind of input: see segment_fuzzer.cc."""
    changes = b"\x05\x01a\x01\x02va\x00\x06\x01b\x00"
    frame = b"\x28\xb5\x2f\xfd\x20" + bytes([len(changes), 8 * len(changes) + 1, 0, 0]) + changes
    bodies, previous = [], bytes(32)
    for number in (1, 2, 3):
        bodies.append(bytes([1, number, 1, 7, 10 * number - 10, 10 * number, 10 * number, 0]) + previous + frame)
        previous = hashlib.sha256(bodies[-1]).digest()
        yield b"\x02" + b"\xfe".join(bodies)
    yield b"\x00NoKVsegm" + previous + bodies[-1]
    yield b"\x01" + changes


def backup_seeds():
    """The first byte chooses the kind of file: see backup_file_fuzzer.cc."""
    def ref(key):
        return bytes([len(key)]) + key + bytes(32) + b"\x0a\x02\x04"

    def rows(*keys):
        return b"".join(bytes([len(key)]) + key + b"\x05value\x00" for key in keys)

    yield b"\x00NoKVlist\x01\x00\x00\x00\x07\x00\x00\x00" + bytes(11)
    yield b"\x01" + bytes(range(1, 8)) + ref(b"a") + ref(b"b")
    yield b"\x021700000000000\n000012.log 100 4c1f0a93d2e85b67\nMANIFEST-000005 9 4c1f0a93d2e85b68\n"
    yield b"\x03\x28\xb5\x2f\xfd\x20\x05\x29\x00\x00hello"  # A frame of zstd.
    yield b"\x04" + b"\xfe".join([rows(b"a", b"b"), rows(b"c"), rows(b"d", b"e"), rows(b"f")])
    yield b"\x05" + ref(b"a") + ref(b"b")


def bucket_seeds():
    """The first byte chooses the reader: see bucket_fuzzer.cc."""
    entry = b"<Contents><Key>%s</Key><Size>1</Size><LastModified>2027-01-01T00:00:00.0Z</LastModified></Contents>"
    yield (b"\x00<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>t</NextContinuationToken>"
           + entry % b"a" + entry % b"b&amp;" + b"</ListBucketResult>")
    yield b"\x01<Error><Code>NoSuchKey</Code><Message>S3CR3T region</Message><Region>r</Region></Error>"
    yield (b"\x02[default]\naws_access_key_id=a\naws_secret_access_key=b\nregion=r\nmax_attempts=2\nservices=s\n"
           b"[services s]\ns3=\n addressing_style=virtual\n endpoint_url=http://localhost:1/\n")
    yield b"\x02bucket/prefix"
    yield b"\x03" + bytes(80)
    yield b"\x04" + b"0" * 64
    yield b"\x05\x12a 0000000000000000\x01v\x00\x12b 0000000000000000\x00\x00"


def large_values():
    """Values that the test data lacks. NoKV stores most of them in records."""
    names = [b"\xc1" + number.to_bytes(2, "little") for number in range(600)]
    count = (0x4000 + len(names)).to_bytes(2, "big")
    yield b"\x02" + count + b"".join(names)
    yield b"\x05" + count + b"".join(name + bytes(6) + name[1:] for name in names)
    long_text = b"\xc3\x43\x86\x80\x00\x01\x35\x61\x00x" + b"\xe0\xff\x00" * 300  # 79,201 bytes.
    yield b"\x00" + long_text
    yield b"\x04\x01" + long_text + long_text
    yield b"\x05\x01" + long_text + bytes(8)
    yield b"\x09" + bytes([len(ZIPMAP)]) + ZIPMAP


def value_seeds(value, is_valkey):
    yield "dump", bytes([2 + is_valkey]) + value
    header = b"VALKEY080" if is_valkey else b"REDIS0014"
    yield "rdb_file", header + value[:1] + b"\x01k" + value[1:] + b"\xff" + bytes(8)
    if value[0] in FORMS and value[1] < 0x40:
        yield "listpack", bytes([FORMS[value[0]]]) + value[2:]
        yield "listpack", bytes([FORMS[value[0]] + 4]) + value[2:]


def seeds():
    for path in DATA.glob("*.rdb"):
        yield "rdb_file", path.read_bytes()[:-8] + bytes(8)
    for path in DATA.glob("*.dumps"):
        for line in path.read_text().splitlines():
            yield from value_seeds(bytes.fromhex(line.split()[1])[:-10], "valkey" in path.name)
    for value in large_values():
        yield from value_seeds(value, False)
    yield "listpack", b"\x03" + ZIPMAP
    for seed in segment_seeds():
        yield "segment", seed
    for seed in backup_seeds():
        yield "backup_file", seed
    for seed in bucket_seeds():
        yield "bucket", seed


if __name__ == "__main__":
    for target, content in seeds():
        folder = pathlib.Path(sys.argv[1], target)
        folder.mkdir(parents=True, exist_ok=True)
        (folder / hashlib.sha1(content).hexdigest()).write_bytes(content)
