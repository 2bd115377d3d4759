#!/usr/bin/env python3
"""Compares the hit rates of nokv-redis and redis-server as caches with the same number of keys.

usage: redis_hit_rate.py NOKV_REDIS [POLICY...]

A client reads keys with a Zipf distribution, and sets those that it misses. Each server gets the
`maxmemory` that it needs for a tenth of the keys. The second half of the reads counts. With the
smaller --memory, the gateway can remember the usage of only a fifth of its keys.
"""

import itertools
import pathlib
import random
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests" / "integration"))
from harness import redis_server  # noqa: E402
from harness.daemons import Daemon, free_port, listens, wait_until  # noqa: E402

KEYS = 1_000_000
CACHED_KEYS = 100_000
READS = 2_000_000
SKEW = 0.99
TOGETHER = 200

READ_THROUGH = """local hits = 0
for _, key in ipairs(KEYS) do
  if redis.call('get', key) then hits = hits + 1 else redis.call('setex', key, 86400, ARGV[1]) end
end
return hits"""


def read(client: redis_server.Raw, keys: list[bytes]) -> int:
    """Returns the number of hits."""
    parts = (keys[i:i + TOGETHER] for i in range(0, len(keys), TOGETHER))
    return sum(int(client.ask("EVAL", READ_THROUGH, len(part), *part, "x" * 100)[1:]) for part in parts)


def measure(port: int, policy: str, keys: list[bytes]) -> str:
    client = redis_server.Raw(port)
    client.ask("CONFIG", "SET", "maxmemory", "100gb", "maxmemory-policy", policy)
    read(client, [b"old:%07d" % i for i in range(CACHED_KEYS)])
    client.ask("CONFIG", "SET", "maxmemory", client.ask("INFO", "memory").split(b"used_memory:")[1].split()[0])
    read(client, keys[:READS // 2])
    hits = read(client, keys[READS // 2:])
    return f"{hits / (READS // 2):.1%} with {int(client.ask('DBSIZE')[1:]):,} keys"


def main() -> None:
    if len(sys.argv) < 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    weights = list(itertools.accumulate(rank ** -SKEW for rank in range(1, KEYS + 1)))
    keys = [b"key:%07d" % i for i in random.Random(1).choices(range(KEYS), cum_weights=weights, k=READS)]
    for policy in sys.argv[2:] or ["allkeys-lru", "allkeys-lfu", "volatile-lru", "volatile-lfu"]:
        for memory in (None, "128MiB", "2MiB"):
            with tempfile.TemporaryDirectory() as folder:
                port = free_port()
                ours = [sys.argv[1], "--workdir", f"{folder}/data", "--durability", "L1", "--addr", f"127.0.0.1:{port}"]
                theirs = ["redis-server", "--bind", "127.0.0.1", "--port", str(port), "--dir", folder, "--save", ""]
                server = (Daemon(f"nokv-redis --memory {memory}", [*ours, "--memory", memory], f"{folder}/log")
                          if memory else Daemon("redis-server", theirs, f"{folder}/log"))
                server.start()
                try:
                    wait_until("the server listens", lambda: listens(port), watched=[server])
                    print(f"{policy:16}{server.name:28}{measure(port, policy, keys)}", flush=True)
                finally:
                    server.kill()


if __name__ == "__main__":
    main()
