"""Writes seeded random Redis data of all types, and reads and compares all data of a server.

It needs only commands of Redis 7.0, so it works for later versions, for Valkey and for NoKV.
"""

import os
import random

import redis

DATABASES = (0, 0, 0, 1, 5, 15)
TYPES = ("string", "list", "hash", "set", "zset", "stream")
FAR_MS = 4_000_000_000_000  # In the year 2096.
BATCH = 500
LARGE_ELEMENTS = 20_000  # More than one part of a value (gateway/rdb/value_part.h).
LARGE_BYTES = 2_500_000
EDGE_INTEGERS = [sign * 2 ** bits + step for bits in (7, 12, 15, 23, 31, 63)
                 for sign in (1, -1) for step in (-1, 0)]


def servers():
    """The programs in NOKV_TEST_REDIS_SERVERS, or else this machine's redis-server."""
    return [path for path in os.environ.get("NOKV_TEST_REDIS_SERVERS", "").split(":")
            if path] or ["redis-server"]


def word(rng, short=False):
    """Bytes for each encoding of Redis: integers, texts, binary data, and data that compresses."""
    kind = rng.randrange(7 if short else 9)
    if kind == 0:
        return b"%d" % rng.choice(EDGE_INTEGERS)
    if kind <= 2:
        return b"%d" % rng.randrange(-200, 10 ** rng.randrange(1, 12))
    if kind == 3:
        return rng.randbytes(rng.randrange(12))
    if kind <= 6:
        return b"word:%d" % rng.randrange(10 ** 6)
    if kind == 7:
        return rng.randbytes(rng.randrange(60, 300))
    return rng.randbytes(3) * rng.randrange(10, 200)


def score(rng):
    return rng.choice([rng.randrange(-1000, 1000), rng.randrange(2 ** 53), rng.uniform(-1, 1),
                       rng.uniform(0, 1e300), rng.randrange(100) / 4, rng.choice(["inf", "-inf"])])


def library(name, number):
    return (f"#!lua name={name}\n"
            f"redis.register_function('{name}_number', function() return {number} end)\n")


def _stream(rng, key, size, short):
    ids, ms = [], rng.randrange(1, 2 ** 40)
    for number in range(size):
        ms += rng.choice([0, 1, 1000])
        ids.append(f"{ms}-{number}")
        names = ["a", "b"] if rng.random() < 0.8 else [word(rng, short) for _ in range(3)]
        yield ["XADD", key, ids[-1], *(w for name in names for w in (name, word(rng, short)))]
    for group in range(rng.randrange(3) if size < 1000 else 2):
        yield ["XGROUP", "CREATE", key, f"group{group}", 0]
        for consumer in (0, 1, 0, 2)[:rng.randrange(5) if size < 1000 else 4]:
            yield ["XREADGROUP", "GROUP", f"group{group}", f"consumer{consumer}",
                   "COUNT", 1 + size // 4, "STREAMS", key, ">"]
        yield ["XGROUP", "CREATECONSUMER", key, f"group{group}", "idle"]
        yield ["XACK", key, f"group{group}", *rng.sample(ids, 1 + size // 10)]
        yield ["XCLAIM", key, f"group{group}", "thief", 0, rng.choice(ids)]
    if rng.random() < 0.5:
        yield ["XDEL", key, *rng.sample(ids, 1 + size // 20)]
    if rng.random() < 0.2:
        yield ["XTRIM", key, "MAXLEN", rng.choice([0, size // 2]) if size < 1000 else size - 150]


def _value(rng, kind, key, size):
    """Yields the commands that write a value with about `size` elements."""
    short = size > 1000 or rng.random() < 0.6
    if kind == "stream":
        yield from _stream(rng, key, size, short)
        return
    if kind == "string":
        yield rng.choice([["SET", key, word(rng)]] * 8 + [["SETBIT", key, size * 9, 1]]
                         + [["PFADD", key, *(word(rng, True) for _ in range(size))]])
        return
    bound = 2 ** rng.choice([14, 30, 62]) if kind == "set" and rng.random() < 0.3 else 0
    for start in range(0, size, BATCH):
        names = [rng.randrange(-bound, bound) if bound else word(rng, short)
                 for _ in range(min(BATCH, size - start))]
        if size > 1000 and not bound:
            names = [b"%d:%s" % (start + i, name) for i, name in enumerate(names)]
        if kind == "hash":
            yield ["HSET", key, *(w for name in names for w in (name, word(rng, short)))]
        elif kind == "zset":
            yield ["ZADD", key, *(w for name in names for w in (score(rng), name))]
        else:
            yield ["RPUSH" if kind == "list" else "SADD", key, *names]


def _commands(rng, keys, large):
    for number in range(keys):
        kind = TYPES[number % len(TYPES)]
        key = b"%s:%d" % (kind.encode(), number // len(TYPES))
        if number >= 60 and rng.random() < 0.05:
            key += b" \r\n\"\x00\xff" + rng.randbytes(rng.randrange(40))
        yield ["SELECT", rng.choice(DATABASES)]
        size = rng.randrange(130, 700) if rng.random() < 0.03 else rng.randrange(1, 12)
        yield from _value(rng, kind, key, size)
        if rng.random() < 0.3:
            yield ["PEXPIREAT", key, FAR_MS + rng.randrange(10 ** 9)]
    yield ["SELECT", 0]
    if large:
        yield ["SET", "large:string", rng.randbytes(LARGE_BYTES), "PXAT", FAR_MS]
        yield ["SET", "large:text", rng.randbytes(50) * (LARGE_BYTES // 50)]
        yield ["RPUSH", "large:elements", "first", rng.randbytes(100_000), "last"]
        for kind in TYPES[1:]:
            size = LARGE_ELEMENTS // 4 if kind == "stream" else LARGE_ELEMENTS
            yield from _value(rng, kind, f"large:{kind}", size)
        yield ["PEXPIREAT", "large:zset", FAR_MS + 1]
    for number in range(2):
        yield ["FUNCTION", "LOAD", "REPLACE", library(f"library{number}", rng.randrange(1000))]


def _ask(connection, commands):
    """Returns the replies as they are, without the conversions of redis.Redis."""
    replies = []
    for start in range(0, len(commands), BATCH):
        batch = commands[start:start + BATCH]
        connection.send_packed_command(connection.pack_commands(batch))
        for _ in batch:
            try:
                replies.append(connection.read_response())
            except redis.ResponseError as error:
                replies.append(error)
    return replies


def _ask_or_raise(connection, commands):
    replies = _ask(connection, commands)
    for command, reply in zip(commands, replies):
        if isinstance(reply, Exception):
            raise RuntimeError(f"{repr(command)[:200]}: {reply}")
    return replies


def _write(client, commands, ask):
    connection = client.connection_pool.get_connection("SELECT")
    try:
        ask(connection, commands)
    except BaseException:
        connection.disconnect()  # It may be on another database, and replies may be on their way.
        raise
    finally:
        client.connection_pool.release(connection)


def has_field_expiry(client):
    try:
        client.execute_command("HTTL", "absent", "FIELDS", 1, "field")
    except redis.ResponseError:
        return False
    return True


def expire_fields(client, seed):
    """Gives expiries to some fields of the hashes in database 0, if the server can do that."""
    if not has_field_expiry(client):
        return
    rng = random.Random(seed)
    for key in sorted(client.scan_iter(count=1000, _type="hash")):
        share = rng.choice([0.1, 0.5, 1])
        _write(client, [["HPEXPIREAT", key, FAR_MS + rng.randrange(10 ** 9), "FIELDS", 1, name]
                        for name in sorted(client.hkeys(key)) if rng.random() < share], _ask_or_raise)


def fill(client, seed, keys, large=True):
    """Writes `keys` keys to an empty server, and with `large` a large value of each type."""
    _write(client, list(_commands(random.Random(seed), keys, large)), _ask_or_raise)


def _stream_write(rng, key):
    group, consumer = f"group{rng.randrange(2)}", f"consumer{rng.randrange(3)}"
    return rng.choice([
        ["XADD", key, "*", "a", word(rng)], ["XADD", key, "*", "a", 1, "b", word(rng)],
        ["XADD", key, "MAXLEN", rng.choice("=~"), 20, "*", "a", word(rng)],
        ["XTRIM", key, "MAXLEN", rng.randrange(10)],
        ["XGROUP", "CREATE", key, group, rng.choice("0$"), "MKSTREAM"],
        ["XGROUP", "CREATECONSUMER", key, group, consumer],
        rng.choice([["XGROUP", "DELCONSUMER", key, group, consumer],
                    ["XGROUP", "DESTROY", key, group], ["XGROUP", "SETID", key, group, "$"]]),
        ["XREADGROUP", "GROUP", group, consumer, "COUNT", 2, "STREAMS", key, ">"],
        ["EVAL", "local p = redis.call('XPENDING', KEYS[1], ARGV[1], '-', '+', 1)[1] "
         "return p and redis.call('XACK', KEYS[1], ARGV[1], p[1])", 1, key, group],
        ["EVAL", "local e = redis.call('XRANGE', KEYS[1], '-', '+', 'COUNT', 2)[2] "
         "return e and redis.call('XDEL', KEYS[1], e[1])", 1, key],
        ["EVAL", "redis.call('XGROUP', 'CREATECONSUMER', KEYS[1], ARGV[1], ARGV[2]) "
         "return redis.call('XAUTOCLAIM', KEYS[1], ARGV[1], ARGV[2], 0, 0, 'COUNT', 2)",
         1, key, group, consumer],
    ])


def _random_write(rng):
    kind = rng.choice(TYPES)
    key, other = (f"{kind}:{rng.randrange(10)}" for _ in range(2))
    name, value, number = f"name{rng.randrange(20)}", word(rng), rng.randrange(1, 100)
    if rng.random() < 0.15:
        return rng.choice([
            ["DEL", key], ["UNLINK", key, other], ["RENAME", key, other], ["PERSIST", key],
            ["COPY", key, other, "DB", rng.choice(DATABASES), "REPLACE"],
            ["MOVE", key, rng.choice(DATABASES)], ["EXPIRE", key, 10 ** 8 + number],
            ["PEXPIREAT", key, FAR_MS + number], ["PEXPIREAT", key, 1],
            ["FUNCTION", "LOAD", "REPLACE", library(f"library{number % 4}", number)],
            ["FUNCTION", "DELETE", f"library{number % 4}"],
        ])
    if kind == "stream":
        return _stream_write(rng, key)
    return rng.choice({
        "string": [["SET", key, value], ["SET", key, value, "EX", 10 ** 8], ["GETDEL", key],
                   ["SET", key, value, "KEEPTTL"], ["MSET", key, value, other, number],
                   ["SET", f"new:{rng.randrange(10 ** 6)}", value], ["APPEND", key, value],
                   ["INCRBY", "counter", number], ["INCRBYFLOAT", "float", number / 8],
                   ["SETRANGE", key, number, value], ["SETBIT", key, number, 1],
                   ["BITOP", "XOR", key, key, other], ["GETEX", key, "PX", 10 ** 11]],
        "list": [["RPUSH", key, value, name], ["LPUSH", key, value, name], ["LPOP", key],
                 ["RPOP", key, 2], ["LSET", key, 0, value], ["LTRIM", key, 1, 30],
                 ["LINSERT", key, "BEFORE", name, value], ["LREM", key, 0, name],
                 ["LMOVE", key, other, "LEFT", "RIGHT"], ["LMPOP", 2, key, other, "LEFT"]],
        "hash": [["HSET", key, name, value], ["HSETNX", key, name, value], ["HDEL", key, name],
                 ["HINCRBY", key, "counter", number], ["HSET", key, value, name, name, 1]],
        "set": [["SADD", key, name, value], ["SADD", key, number], ["SREM", key, name],
                ["SPOP", key], ["SPOP", key, 2], ["SMOVE", key, other, name],
                ["SUNIONSTORE", key, key, other], ["SDIFFSTORE", key, key, other]],
        "zset": [["ZADD", key, score(rng), name, score(rng), value], ["ZREM", key, name],
                 ["ZINCRBY", key, number / 4, name], ["ZPOPMIN", key],
                 ["ZADD", key, "GT", number, name], ["ZREMRANGEBYRANK", key, 20, -1],
                 ["ZUNIONSTORE", key, 2, key, other, "AGGREGATE", "MAX"],
                 ["ZRANGESTORE", key, other, 0, 5], ["GEOADD", key, number, number / 2, name]],
    }[kind])


def mutate(client, rng):
    """Does one random write, or a transaction of three. The server may refuse it, for example
    because a key is absent."""
    writes = [_random_write(rng)]
    if rng.random() < 0.1:
        writes = [["MULTI"], *writes, _random_write(rng), _random_write(rng), ["EXEC"]]
    _write(client, [["SELECT", rng.choice(DATABASES)], *writes, ["SELECT", 0]], _ask)


def _pairs(words):
    return dict(zip(words[::2], words[1::2]))


def _stream_content(reply, counters):
    stream = _pairs(reply)
    groups = {}
    for group in map(_pairs, stream[b"groups"]):
        consumers = {c[b"name"]: [entry[0] for entry in c[b"pending"]]
                     for c in map(_pairs, group[b"consumers"])}
        groups[group[b"name"]] = {"last": group[b"last-delivered-id"], "consumers": consumers,
                                  "pending": [entry[:4] for entry in group[b"pending"]]}
        if counters:
            groups[group[b"name"]]["read"] = group.get(b"entries-read")
    result = {"entries": stream[b"entries"], "last": stream[b"last-generated-id"], "groups": groups}
    if counters:
        result.update(added=stream.get(b"entries-added"), deleted=stream.get(b"max-deleted-entry-id"))
    return result


# By type: the command that reads a value, with None for the key, and the conversion of its reply.
READS = {
    b"string": (["GET", None], bytes),
    b"list": (["LRANGE", None, 0, -1], list),
    b"hash": (["HGETALL", None], _pairs),
    b"set": (["SMEMBERS", None], sorted),
    b"zset": (["ZRANGE", None, 0, -1, "WITHSCORES"],
              lambda words: list(zip(words[::2], map(float, words[1::2])))),
    b"stream": (["XINFO", "STREAM", None, "FULL", "COUNT", 0], list),
}


def _field_expiries(connection, hashes):
    """Returns {key: {field: expiry}}. A server without expiring fields refuses the command."""
    asked = [(key, names[start:start + BATCH]) for key, names in hashes
             for start in range(0, len(names), BATCH)]
    replies = _ask(connection, [["HPEXPIRETIME", key, "FIELDS", len(names), *names] for key, names in asked])
    found = {}
    for (key, names), reply in zip(asked, replies):
        if isinstance(reply, list):
            found.setdefault(key, {}).update((name, ms) for name, ms in zip(names, reply) if ms > 0)
    return found


def _database_content(connection, counters):
    keys, cursor = set(), None
    while cursor != b"0":
        cursor, found = _ask_or_raise(connection, [["SCAN", cursor or 0, "COUNT", 1000]])[0]
        keys.update(found)
    keys = sorted(keys)
    types = _ask_or_raise(connection, [["TYPE", key] for key in keys])
    expiries = _ask_or_raise(connection, [["PEXPIRETIME", key] for key in keys])
    replies = _ask_or_raise(connection, [
        [key if w is None else w for w in READS[kind][0]] if kind in READS else ["EXISTS", key]
        for key, kind in zip(keys, types)])
    fields = _field_expiries(connection, [(key, reply[::2]) for key, kind, reply in zip(keys, types, replies)
                                          if kind == b"hash"])
    for key, kind, expiry, reply in zip(keys, types, expiries, replies):
        if kind == b"none" or reply is None:
            continue  # It has just expired.
        value = READS[kind][1](reply) if kind in READS else None
        if kind == b"stream":
            value = _stream_content(value, counters)
        yield key, {"type": kind.decode(), "expiry": expiry, "value": value,
                    **({"field expiries": fields[key]} if fields.get(key) else {})}


def content(port, counters=False, databases=16):
    """Returns {(database, key): {"type", "expiry", "value"}} and {("library", name): source}.

    `counters` adds those of streams and groups, which not all versions send to their replicas."""
    connection = redis.Connection(host="127.0.0.1", port=port, socket_timeout=300)
    result = {}
    try:
        for database in range(databases):
            _ask_or_raise(connection, [["SELECT", database]])
            for key, value in _database_content(connection, counters):
                result[database, key] = value
        for found in map(_pairs, _ask_or_raise(connection, [["FUNCTION", "LIST", "WITHCODE"]])[0]):
            result["library", found[b"library_name"]] = found[b"library_code"]
    finally:
        connection.disconnect()
    return result


def _differences(path, a, b):
    if a == b:
        return
    if isinstance(a, dict) and isinstance(b, dict):
        for name in sorted(a.keys() | b.keys(), key=repr):
            if name in a and name in b:
                yield from _differences(f"{path}[{name!r}]", a[name], b[name])
            else:
                yield f"{path}[{name!r}]: only in the {'first' if name in a else 'second'}"
    elif isinstance(a, list) and isinstance(b, list):
        at = next((i for i, (x, y) in enumerate(zip(a, b)) if x != y), min(len(a), len(b)))
        yield (f"{path}: {len(a)} and {len(b)} elements; at {at}: "
               f"{repr(a[at:at + 1])[:100]} and {repr(b[at:at + 1])[:100]}")
    else:
        yield f"{path}: {repr(a)[:100]} and {repr(b)[:100]}"


def differences(a, b):
    """Describes the first 10 differences between two results of content()."""
    return [text[:400] for text, _ in zip(_differences("", a, b), range(10))]
