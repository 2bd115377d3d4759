"""Compares two servers on random commands with members of 100 kB and strings of 20 MB."""

import random

from redis_comparison import Conversation, is_same

MEMBER_BYTES = 100_000
STRING_BYTES = 20_000_000


class LargeSource:
    """Makes the commands. Most members differ only in their last bytes."""

    def __init__(self, seed):
        self.random = random.Random(seed)
        self.pick = self.random.choice

    def member(self):
        size = self.pick([1, 4096, 5000, 65_508] + [MEMBER_BYTES] * 4)
        return self.pick([b"j", b"j", b"\xff"]) * size + b"%d" % self.random.randrange(12)

    def bound(self):
        return self.pick([b"[", b"("]) + self.member()

    def for_members(self):
        score, rank = self.pick(["1", "2"]), str(self.random.randrange(-5, 30))
        return self.pick([
            ["ZADD", "jobs", score, self.member(), "1", self.member()],
            ["ZINCRBY", "jobs", "1", self.member()],
            [self.pick(["ZREM", "ZRANK", "ZREVRANK", "ZSCORE"]), "jobs", self.member()],
            [self.pick(["ZRANGE", "ZREVRANGE"]), "jobs", rank, rank, "WITHSCORES"],
            ["ZRANGEBYSCORE", "jobs", score, "+inf", "LIMIT", "1", "2"],
            [self.pick(["ZPOPMIN", "ZPOPMAX"]), "jobs"],
            ["ZADD", "names", "0", self.member(), "0", self.member(), "0", b"a" * 100],
            ["ZLEXCOUNT", "names", self.bound(), self.bound()],
            [self.pick(["ZRANGEBYLEX", "ZREVRANGEBYLEX"]), "names", self.bound(), self.bound(),
             "LIMIT", "0", "3"],
            [self.pick(["SADD", "SADD", "SREM", "SISMEMBER"]), "set", self.member()],
            ["HSET", "hash", self.member(), self.member()],
            [self.pick(["HGET", "HDEL"]), "hash", self.member()]])

    def for_string(self):
        offset = self.random.randrange(STRING_BYTES + 100_000)
        bit = str(8 * offset + self.random.randrange(8))
        text = self.pick([b"\0", b"\xff", b"x"]) * self.pick([1, 100, 40_000])
        return self.pick([
            ["SETBIT", "string", bit, self.pick(["0", "1"])],
            ["GETBIT", "string", bit],
            ["SETRANGE", "string", str(offset), text],
            ["APPEND", "string", text],
            ["GETRANGE", "string", str(offset), str(offset + 50_000)],
            ["BITCOUNT", "string", str(offset), str(offset + 50_000)],
            ["BITPOS", "string", self.pick(["0", "1"]), str(offset), str(offset + 50_000)],
            ["BITFIELD", "string", "INCRBY", "i37", bit, "123456789", "GET", "u8", bit],
            [self.pick(["STRLEN", "INCR"]), "string"]])

    def commands(self, count):
        text = self.random.randbytes(STRING_BYTES // 2) + bytes(STRING_BYTES // 2)
        yield from (["FLUSHALL"], ["SET", "string", text])
        for _ in range(count):
            yield self.pick([self.for_members, self.for_members, self.for_string])()
        yield from (["GET", "string"], ["ZRANGE", "jobs", "0", "-1"], ["SMEMBERS", "set"],
                    ["HGETALL", "hash"], ["HSET", "hash", "f", text], ["HSTRLEN", "hash", "f"],
                    ["RPUSH", "list", text, "short"], ["LPOP", "list"], ["FLUSHALL"])


def compare_large_values(ours, theirs, seed, count):
    """Returns a short text for the first reply that differs."""
    with Conversation(ours, theirs) as client:
        for number, words in enumerate(LargeSource(seed).commands(count)):
            client.send([words])
            mine, expected = client.ours.reply(), client.theirs.reply()
            if not is_same(words, mine, expected):
                shown = [(len(word), word[-12:]) for word in words]
                return "large command %d %r\n  nokv-redis:   %r\n  redis-server: %r" % (
                    number, shown, mine[:200], expected[:200])
    return None
