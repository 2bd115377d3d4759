#!/usr/bin/python3 -B
"""Makes the RDB files and dumps in this folder with real servers.

Usage: make.py SERVER_PROGRAM...

For each server it writes, with a name such as redis-7.4:

  NAME.rdb          the data of commands.txt, and a library of functions
  NAME-newer.rdb    the data of NEWER that the server has commands for, in cluster mode
  *.dumps           a line for each key in database 0: its name, and its dump in hexadecimal
"""

import contextlib
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent.parent / "integration"))
from harness import redis_server  # noqa: E402
from harness.daemons import free_port, listens, wait_until  # noqa: E402

LIBRARY = "#!lua name=library\nredis.register_function('seven', function() return 7 end)"

# With these limits, small values have the encodings of large ones.
LIMITS = ["--hash-max-ziplist-entries", "4", "--zset-max-ziplist-entries", "4",
          "--list-max-ziplist-size", "3", "--stream-node-max-entries", "3"]

# A server leaves out a key if it refuses one of its commands.
NEWER = {
    "plain": ["SET plain value"],
    "fields:small": ["HSET fields:small a 1 b 2", "HPEXPIREAT fields:small 4000000000000 FIELDS 1 b"],
    "fields:table": ["HSET fields:table a 1 b 2 c 3 d 4 e 5",
                     "HPEXPIREAT fields:table 4000000000000 FIELDS 1 c"],
    "persisted": ["HSET persisted a 1", "HEXPIRE persisted 1000 FIELDS 1 a",
                  "HPERSIST persisted FIELDS 1 a"],
    "array": ["ARSET array 0 short 1 3.5 a-text-of-more-than-seven-bytes", "ARSET array 1000 -5"],
    "ring": ["ARRING ring 2 x y z"],
    "vectors": ["VADD vectors VALUES 2 1 2 element"],
    "released": ["XADD released 1-1 a 1", "XADD released 2-1 a 2", "XGROUP CREATE released g 0",
                 "XREADGROUP GROUP g ann STREAMS released >", "XNACK released g FAIL IDS 1 1-1"],
    "producers": ["XADD producers IDMP producer message * a 1"],
}


@contextlib.contextmanager
def saving(program, name, *flags):
    """Yields a client of a new server, and then saves its data."""
    port = free_port()
    with tempfile.TemporaryDirectory() as folder:
        server = subprocess.Popen([program, "--bind", "127.0.0.1", "--port", str(port), "--save", "",
                                   "--dir", folder, *LIMITS, *flags], stdout=subprocess.DEVNULL)
        try:
            wait_until("the server listens", lambda: listens(port))
            client = redis_server.Raw(port)
            yield client
            assert client.ask("SAVE") == b"+OK\r\n"
            shutil.copyfile(f"{folder}/dump.rdb", HERE / f"{name}.rdb")
            keys = sorted(client.ask("KEYS", "*").decode().split("\r\n")[2::2])
            dumps = {key: client.ask("DUMP", key) for key in keys}
            if b"library" in client.ask("FUNCTION", "LIST"):
                dumps["(functions)"] = client.ask("FUNCTION", "DUMP")
            (HERE / f"{name}.dumps").write_text("".join(
                "%s %s\n" % (key, dump.split(b"\r\n", 1)[1][:-2].hex()) for key, dump in dumps.items()))
        finally:
            server.kill()
            server.wait()


def make(program):
    version = subprocess.run([program, "--version"], capture_output=True, text=True).stdout
    name = "-".join(re.match(r"(\w+) server v=(\d+\.\d+)", version).groups()).lower()
    # These policies make the server write the idle time or the frequency of each key.
    policy = "allkeys-lfu" if name in ("redis-7.2", "valkey-9.1") else "allkeys-lru"
    with saving(program, name, "--maxmemory-policy", policy) as client:
        for line in (HERE / "commands.txt").read_text().splitlines():
            assert not client.ask(*line.split()).startswith(b"-"), line
        client.ask("FUNCTION", "LOAD", LIBRARY)
    if name in ("redis-6.2", "redis-7.0", "redis-7.2"):
        return
    cluster = ["--cluster-enabled", "yes", "--cluster-port", str(free_port())]
    with saving(program, f"{name}-newer", *cluster) as client:
        client.ask("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        wait_until("the cluster is up", lambda: b"cluster_state:ok" in client.ask("CLUSTER", "INFO"))
        for key, lines in NEWER.items():
            if any(client.ask(*line.split()).startswith(b"-") for line in lines):
                client.ask("DEL", key)


if __name__ == "__main__":
    for argument in sys.argv[1:]:
        make(argument)
