"""Random Redis commands, valid and invalid, from a seed."""

import random

from redis_geo_commands import GeoCommands, HyperLogLogCommands
from redis_stream_commands import StreamCommands

KEYS = ["a", "b", "c", "{t}1", "{t}2", "", "k" * 300, b"\x00\xff\r\n"]
VALUES = ["", "0", "1", "-1", "10", "abc", " 1", "01", "+1", "-0", "1.5", "v" * 300,
          b"\x00\r\n", "9223372036854775807", "-9223372036854775808", "9223372036854775806",
          "3.0e2", "ohmytext", "mynewtext", b"\xff\xf0\x00", b"\x00\x00\x01"]
NUMBERS = ["0", "1", "-1", "7", "100", "x", "", "1.0", " 1", "9223372036854775807",
           "-9223372036854775808", "9223372036854775808", "99999999999999999999", "-5000"]
# For expiries: no time that passes during the run, because servers notice it at different moments.
NOT_SOON = [n for n in NUMBERS if n not in ("1", "7", "100")]
FUTURE = ["1000", "5000", "100000", "1000000"]
FUTURE_MS = ["100000", "1000000"]
AT = ["4000000000", "4100000000", "1", "0", "-1", "x"]
AT_MS = ["4000000000000", "4100000000500", "1", "0", "-1", "x"]
OFFSETS = ["0", "1", "2", "7", "8", "20", "-1", "-3", "-100", "100", "x", "1.5"]
FLOATS = ["0.1", "-0.1", "1e3", "5", "3.14159265358979", "1e400", "inf", "nan", " 1", "0x10", "", "-1e-20",
          "123456789012345678"]
PATTERNS = ["*", "a", "?", "[ab]", "{t}*", "", "[^a]*", "\\a", "k*", "x"]
DATABASES = ["0", "1", "9", "15", "16", "-1", "x", "99999999999"]
WORDS = ["NX", "XX", "GET", "KEEPTTL", "EX", "PX", "EXAT", "PXAT", "GT", "LT", "FOO", "nx", "gEt",
         "PERSIST"]

FIELDS = ["f", "g", "h", "1", "-7", "", "f" * 70, b"\x00\r\n"]
MEMBERS = ["a", "b", "c", "1", "-7", "2", "30000", "99999999999", "", "01", b"\x00\r\n"]
SETS = [["1"], ["3", "-5", "70000"], ["3", "9223372036854775807"], ["a", "1"], ["", "x" * 70],
        [str(i) for i in range(512)], [str(i) for i in range(513)], ["member%d" % i for i in range(3000)]]
# No zeros with a sign: see docs/reference/redis-commands.md.
SCORES = ["0", "1", "2", "-1", "2.5", "0.1", "1e20", "inf", "-inf", "+5", "0x10", "123456789012"]
SORTED_SETS = [["1", "a"], ["0.1", "a", "-inf", "b", "inf", "c", "1e20", "d", "3", "1", "-2.5", ""],
               ["1.5", "x" * 70, "-1", "7"],
               [w for i in range(128) for w in (str(i * 99999), "member%d" % i)],
               [w for i in range(3000) for w in (str(i / 3), "member%d" % i)]]
BOUNDS = SCORES + ["-inf", "+inf", "(1", "(2.5", "(inf", "", " 1", "x", "nan"]
LEX_BOUNDS = ["-", "+", "[a", "(a", "[b", "(c", "[", "(", "[1", "[many5", "x", "", "+a"]

HASHES = [["f", "v"], ["a", "1", "b", "-129", "c", "70000", "d", "x" * 64, "e", ""], ["f", "v" * 65],
          [w for i in range(512) for w in ("field%d" % i, str(i * 99999999))],
          [w for i in range(3000) for w in ("field%d" % i, "value%d" % i)], ["f", "v" * 100000]]


SORTED = ["1", "-7", "2", "30000", "01", "2.5", "1", "2", "10", "9", "a"]

ELEMENTS = ["a", "b", "c", "1", "-7", "300", "", "e" * 70, "l" * 1500, b"\x00\r\n"]
LISTS = [["a"], ["", "1", "-129", "70000", "x" * 64], ["v" * 100000, "w"], ["e%d" % i for i in range(5000)],
         [c * 3000 for c in "abcdefgh"]]

# Made by redis-server 7.0.15: "abc", "123", 100 times "v" (packed), and an empty list.
DUMPS = [b"\x00\x03abc\n\x00\xd9\xac0=Ar\xa2\xe2", b"\x00\xc0{\n\x00H\xe2S\xe1\x00zg\xb9",
         b"\x00\xc3\t@d\x01vv\xe0W\x00\x01vv\n\x00\x91\xc0\x996\x97\xa8\xf1\x02",
         b"\x00\x03abc\n\x00\xd9\xac0=Ar\xa2\xe3", "", "abc"]


class Source(GeoCommands, HyperLogLogCommands, StreamCommands):
    def __init__(self, seed):
        self.random = random.Random(seed)
        self.waiting = []
        self.last_id = 10

    def pick(self, items):
        return self.random.choice(items)

    def some(self, make, least, most):
        return [make() for _ in range(self.random.randint(least, most))]

    def key(self):
        return self.pick(KEYS)

    def value(self):
        return self.pick(VALUES)

    def keys(self):
        return self.some(self.key, 1, 4)

    def pairs(self):
        return [w for k in self.keys() for w in (k, self.value())]

    def set_words(self):
        words = []
        for _ in range(self.pick([0, 0, 0, 1, 1, 2, 3])):
            word = self.pick(WORDS)
            words.append(word)
            if word == "EX":
                words.append(self.pick(FUTURE + NOT_SOON))
            elif word == "PX":
                words.append(self.pick(FUTURE_MS + NOT_SOON))
            elif word == "EXAT":
                words.append(self.pick(AT[:2] + AT[3:]))
            elif word == "PXAT":
                words.append(self.pick(AT_MS[:2] + AT_MS[3:]))
        return words

    def expiry_words(self):
        return self.some(lambda: self.pick(["NX", "XX", "GT", "LT", "zz"]), 0, self.pick([0, 0, 1, 2]))

    def range_words(self):
        words = self.some(lambda: self.pick(OFFSETS), 0, 2)
        return words + ([self.pick(["BIT", "BYTE", "bit", "x"])] if self.pick([0, 0, 1]) else [])

    def lcs_words(self):
        return self.pick([[], ["LEN"], ["IDX"], ["IDX", "WITHMATCHLEN"], ["IDX", "MINMATCHLEN", "2"],
                          ["LEN", "IDX"], ["MINMATCHLEN"], ["MINMATCHLEN", "x"], ["FOO"]])

    def field_type(self):
        return self.pick(["u1", "u8", "i8", "i5", "u63", "i64", "u13", "i1", "u64", "i65", "u0", "x", "8"])

    def field_step(self):
        offset = self.pick(["0", "1", "7", "#0", "#1", "#3", "100", "-1", "#x"])
        kind = self.pick(["GET", "SET", "SET", "INCRBY", "INCRBY", "OVERFLOW", "FOO"])
        if kind == "OVERFLOW":
            return [kind, self.pick(["WRAP", "SAT", "FAIL", "fail", "x"])]
        if kind == "GET":
            return [kind, self.field_type(), offset]
        return [kind, self.field_type(), offset, self.operand(kind)]

    def operand(self, kind):
        numbers = ["0", "1", "-1", "100", "-300", "9223372036854775807"]
        # docs/reference/redis-commands.md explains why SET can differ for numbers close to -2^63.
        return self.pick(numbers + (["x", "-9223372036854775808"] if kind == "INCRBY" else []))

    def good_field_step(self):
        kind = self.pick(["GET", "SET", "INCRBY"])
        step = [kind, self.pick(["u1", "u8", "i8", "i5", "u63", "i64", "u13", "i1"]),
                self.pick(["0", "1", "7", "#0", "#1", "#3", "100"])]
        step += [] if kind == "GET" else [self.operand(kind)]
        return self.pick([[], ["OVERFLOW", self.pick(["WRAP", "SAT", "FAIL"])]]) + step

    def restore_words(self):
        return self.pick([[], [], ["REPLACE"], ["REPLACE"], ["ABSTTL"], ["REPLACE", "IDLETIME", "1"],
                          ["FREQ", "300"], ["FREQ", "1", "IDLETIME", "1"], ["IDLETIME", "-1"], ["x"]])

    def string_command(self):
        return self.pick([
            lambda: ["GET", self.key()],
            lambda: ["SET", self.key(), self.value()] + self.set_words(),
            lambda: ["SET", self.key(), self.value()],
            lambda: ["SETNX", self.key(), self.value()],
            lambda: ["SETEX", self.key(), self.pick(FUTURE + NOT_SOON), self.value()],
            lambda: ["PSETEX", self.key(), self.pick(FUTURE_MS + NOT_SOON), self.value()],
            lambda: ["GETSET", self.key(), self.value()],
            lambda: ["GETDEL", self.key()],
            lambda: ["GETEX", self.key()] + self.set_words(),
            lambda: ["MGET"] + self.keys(),
            lambda: ["MSET"] + self.pairs(),
            lambda: ["MSETNX"] + self.pairs(),
            lambda: [self.pick(["MSET", "MSETNX"]), self.key(), "1", self.key()],
            lambda: [self.pick(["INCR", "DECR"]), self.key()],
            lambda: [self.pick(["INCRBY", "DECRBY"]), self.key(), self.pick(NUMBERS)],
            lambda: ["INCRBYFLOAT", self.key(), self.pick(FLOATS)],
            lambda: ["APPEND", self.key(), self.value()],
            lambda: ["STRLEN", self.key()],
            lambda: [self.pick(["GETRANGE", "SUBSTR"]), self.key(), self.pick(OFFSETS), self.pick(OFFSETS)],
            lambda: ["SETRANGE", self.key(), self.pick(OFFSETS + ["536870912"]), self.value()],
            lambda: ["LCS", self.key(), self.key()] + self.lcs_words(),
        ])()

    def bit_command(self):
        return self.pick([
            lambda: ["SETBIT", self.key(), self.pick(OFFSETS + ["4294967296"]), self.pick(["0", "1", "2"])],
            lambda: ["GETBIT", self.key(), self.pick(OFFSETS + ["4294967295"])],
            lambda: ["BITCOUNT", self.key()] + self.range_words(),
            lambda: ["BITPOS", self.key(), self.pick(["0", "0", "1", "1", "2", "x"])] + self.range_words(),
            lambda: ["BITOP", self.pick(["AND", "or", "XOR", "x"]), self.key()] + self.keys(),
            lambda: ["BITOP", "NOT", self.key()] + self.pick([[self.key()], self.keys()]),
            lambda: [self.pick(["BITFIELD", "BITFIELD_RO"]), self.key()]
            + sum(self.some(self.field_step, 0, 3), []),
            lambda: ["BITFIELD", self.key()] + sum(self.some(self.good_field_step, 1, 4), []),
        ])()

    def field(self):
        return self.pick(FIELDS)

    def field_pairs(self):
        # Sometimes so many that the hash becomes large.
        if self.random.random() < 0.05:
            return [w for i in range(200) for w in ("many%d" % i, "v" * self.pick([10, 30, 100]))]
        return [w for f in self.some(self.field, 1, 4) for w in (f, self.value())]

    def hash_key(self):
        return self.pick(["h1", "h2", "h1", "h2", "h3", "a"])

    def hash_command(self):
        return self.pick([
            lambda: ["HSET", self.hash_key()] + self.field_pairs(),
            lambda: ["HSET", self.hash_key()] + self.field_pairs(),
            lambda: ["HMSET", self.hash_key()] + self.field_pairs(),
            lambda: [self.pick(["HSET", "HMSET"]), self.hash_key(), "f", "v", "f"],
            lambda: ["HSETNX", self.hash_key(), self.field(), self.value()],
            lambda: ["HGET", self.hash_key(), self.field()],
            lambda: ["HMGET", self.hash_key()] + self.some(self.field, 1, 4),
            lambda: ["HDEL", self.hash_key()] + self.some(self.field, 1, 4),
            lambda: [self.pick(["HEXISTS", "HSTRLEN"]), self.hash_key(), self.field()],
            lambda: [self.pick(["HLEN", "HKEYS", "HVALS", "HGETALL"]), self.hash_key()],
            lambda: ["HINCRBY", self.hash_key(), self.field(), self.pick(NUMBERS)],
            lambda: ["HINCRBYFLOAT", self.hash_key(), self.field(), self.pick(FLOATS)],
            lambda: ["HSCAN", self.hash_key(), "0", "COUNT", "1000"]
            + self.pick([[], ["MATCH", self.pick(PATTERNS + ["many1*"])], ["TYPE", "x"], ["x"]]),
            lambda: ["HSCAN", self.hash_key()] + self.pick([["x"], ["0", "COUNT", "0"], ["0", "x"]]),
            lambda: ["HRANDFIELD", self.hash_key()]
            + self.pick([[], ["0"], ["3"], ["-5"], ["1000"], ["x"], ["3", "WITHVALUES"], ["3", "x"],
                         ["-9223372036854775808"], ["9223372036854775807", "WITHVALUES"]]),
            lambda: ["OBJECT", "ENCODING", self.hash_key()],
            lambda: [self.pick(["RENAME", "RENAMENX"]), self.hash_key(), self.hash_key()],
            lambda: ["COPY", self.hash_key(), self.hash_key()]
            + self.pick([[], ["REPLACE"], ["DB", self.pick(DATABASES)]]),
            lambda: ["MOVE", self.hash_key(), self.pick(DATABASES)],
            lambda: ["DEL", self.hash_key()],
            lambda: ["TYPE", self.hash_key()],
        ])()

    def members(self):
        # Sometimes so many that the set becomes large.
        if self.random.random() < 0.05:
            return ["%s%d" % (self.pick(["", "many"]), i) for i in range(self.pick([200, 600]))]
        return self.some(lambda: self.pick(MEMBERS), 1, 5)

    def set_key(self):
        return self.pick(["s1", "s2", "s3", "s1", "s2", "s3", "s4", "z1", "z2"])

    def set_keys(self):
        return self.some(self.set_key, 1, 3)

    def set_command(self):
        return self.pick([
            lambda: ["SADD", self.set_key()] + self.members(),
            lambda: ["SADD", self.set_key()] + self.members(),
            lambda: ["SREM", self.set_key()] + self.members(),
            lambda: ["SISMEMBER", self.set_key(), self.pick(MEMBERS)],
            lambda: ["SMISMEMBER", self.set_key()] + self.members(),
            lambda: [self.pick(["SCARD", "SMEMBERS", "TYPE", "DEL"]), self.set_key()],
            lambda: ["SMOVE", self.set_key(), self.set_key(), self.pick(MEMBERS)],
            lambda: [self.pick(["SINTER", "SUNION", "SDIFF"])] + self.set_keys(),
            lambda: [self.pick(["SINTERSTORE", "SUNIONSTORE", "SDIFFSTORE"]), self.pick(["s1", "s2", "s3"])]
            + self.set_keys(),
            lambda: ["SINTERCARD", self.pick(["1", "2", "2", "0", "x", "5"]), self.set_key(), self.set_key()]
            + self.pick([[], ["LIMIT", "1"], ["LIMIT", "0"], ["LIMIT", "-1"], ["LIMIT"], ["x"]]),
            # Other pops would leave different members.
            lambda: ["SPOP", self.set_key(), self.pick(["0", "100000", "-1", "x"])],
            lambda: ["SPOP", self.set_key(), "1", "2"],
            lambda: ["SRANDMEMBER", self.set_key()]
            + self.pick([[], ["0"], ["3"], ["-5"], ["1000"], ["x"], ["3", "x"]]),
            lambda: ["SSCAN", self.set_key(), "0", "COUNT", "1000"]
            + self.pick([[], ["MATCH", self.pick(PATTERNS + ["many1*"])], ["x"]]),
            lambda: ["OBJECT", "ENCODING", self.set_key()],
            lambda: ["COPY", self.set_key(), self.set_key()] + self.pick([[], ["REPLACE"]]),
        ])()

    def pairs_of_scores(self, make_member):
        # Sometimes so many that the sorted set becomes large.
        if self.random.random() < 0.05:
            return [w for i in range(self.pick([100, 400])) for w in (str(i % 50), "many%d" % i)]
        return [w for _ in range(self.random.randint(1, 4)) for w in (self.score(), make_member())]

    def score(self):
        return self.pick(SCORES * 4 + ["x", "", " 1", "nan", "1e400"])

    def sorted_key(self):
        return self.pick(["z1", "z2", "z3", "z1", "z2", "z3", "z4", "s1"])

    def source_words(self):
        keys = self.some(lambda: self.pick(["z1", "z2", "z3", "s1", "s2", "z4", "s1"]), 1, 3)
        number = len(keys) if self.random.random() < 0.9 else self.pick([0, 1, 4, "x"])
        return [str(number)] + keys

    def combine_words(self):
        words = self.source_words()
        if self.pick([0, 0, 1]):
            # No negative ones, because they make a zero with a sign.
            words += ["WEIGHTS"] + [self.pick(["1", "2", "0.5", "inf", "1", "x"]) for _ in words[1:]]
        return words + self.pick([[], [], ["AGGREGATE", self.pick(["SUM", "min", "MAX", "x"])]])

    def limit_words(self):
        return self.pick([[], [], ["LIMIT", self.pick(["0", "1", "150", "-1", "x"]), self.pick(["0", "2", "-1"])]])

    def range_by_words(self):
        kind = self.pick(["rank", "score", "score"])
        ends = [self.pick(OFFSETS if kind == "rank" else BOUNDS) for _ in range(2)]
        return ends + (["BYSCORE"] if kind == "score" else []) + self.pick([[], ["REV"]]) + self.limit_words()

    def sorted_set_command(self):
        return self.pick([
            lambda: ["ZADD", self.sorted_key()] + self.pairs_of_scores(lambda: self.pick(MEMBERS)),
            lambda: ["ZADD", self.sorted_key()] + self.pairs_of_scores(lambda: self.pick(MEMBERS)),
            lambda: ["ZADD", self.sorted_key()]
            + self.some(lambda: self.pick(["NX", "XX", "GT", "LT", "CH", "INCR"]), 1, 3)
            + self.pairs_of_scores(lambda: self.pick(MEMBERS)),
            lambda: ["ZADD", self.sorted_key(), "INCR", self.score(), self.pick(MEMBERS)],
            lambda: ["ZINCRBY", self.sorted_key(), self.score(), self.pick(MEMBERS)],
            lambda: [self.pick(["ZREM", "ZMSCORE"]), self.sorted_key()] + self.members(),
            lambda: [self.pick(["ZSCORE", "ZRANK", "ZREVRANK"]), self.sorted_key(),
                     self.pick(MEMBERS + ["many7", "many99"])],
            lambda: [self.pick(["ZCARD", "TYPE", "DEL"]), self.sorted_key()],
            lambda: [self.pick(["ZCOUNT", "ZREMRANGEBYSCORE"]), self.sorted_key(), self.pick(BOUNDS),
                     self.pick(BOUNDS)],
            lambda: ["ZREMRANGEBYRANK", self.sorted_key(), self.pick(OFFSETS), self.pick(OFFSETS)],
            lambda: ["ZRANGE", self.sorted_key()] + self.range_by_words() + self.pick([[], ["WITHSCORES"], ["x"]]),
            lambda: ["ZRANGE", self.sorted_key(), "0", "-1", "WITHSCORES"],
            lambda: ["ZREVRANGE", self.sorted_key(), self.pick(OFFSETS), self.pick(OFFSETS)]
            + self.pick([[], ["WITHSCORES"], ["REV"]]),
            lambda: [self.pick(["ZRANGEBYSCORE", "ZREVRANGEBYSCORE"]), self.sorted_key(), self.pick(BOUNDS),
                     self.pick(BOUNDS)] + self.pick([[], ["WITHSCORES"]]) + self.limit_words(),
            lambda: ["ZRANGESTORE", self.pick(["z1", "z2", "z3"]), self.sorted_key()] + self.range_by_words(),
            lambda: [self.pick(["ZPOPMIN", "ZPOPMAX"]), self.sorted_key()]
            + self.pick([[], ["0"], ["2"], ["500"], ["-1"], ["x"], ["1", "2"]]),
            lambda: [self.pick(["BZPOPMIN", "BZPOPMAX"]), self.sorted_key(), self.sorted_key(), self.timeout()],
            lambda: self.pick([["ZMPOP"], ["BZMPOP", self.timeout()]]) + self.source_words()
            + [self.pick(["MIN", "max", "x"])]
            + self.pick([[], ["COUNT", "3"], ["COUNT", "0"], ["COUNT"], ["x", "1"]]),
            lambda: [self.pick(["ZUNION", "ZINTER"])] + self.combine_words() + self.pick([[], ["WITHSCORES"]]),
            lambda: [self.pick(["ZUNIONSTORE", "ZINTERSTORE"]), self.pick(["z1", "z2", "z3"])] + self.combine_words(),
            lambda: ["ZDIFF"] + self.source_words() + self.pick([[], ["WITHSCORES"], ["WEIGHTS", "1"]]),
            lambda: ["ZDIFFSTORE", self.pick(["z1", "z2", "z3"])] + self.source_words(),
            lambda: ["ZINTERCARD"] + self.source_words()
            + self.pick([[], ["LIMIT", "1"], ["LIMIT", "-1"], ["LIMIT"], ["WITHSCORES"]]),
            lambda: ["ZRANDMEMBER", self.sorted_key()]
            + self.pick([[], ["0"], ["3"], ["-5"], ["1000"], ["x"], ["3", "WITHSCORES"], ["3", "x"]]),
            lambda: ["ZSCAN", self.sorted_key(), "0", "COUNT", "1000"]
            + self.pick([[], ["MATCH", self.pick(PATTERNS + ["many1*"])], ["x"]]),
            lambda: ["OBJECT", "ENCODING", self.sorted_key()],
            lambda: ["COPY", self.sorted_key(), self.sorted_key()] + self.pick([[], ["REPLACE"]]),
        ])()

    def lex_command(self):
        """Ranges of names. They need members with equal scores, so nothing else uses these keys. The scores
        of n4 differ, but it stays small: for large sorted sets, Redis leaves the result unspecified."""
        key = self.pick(["n1", "n2", "n1", "n2", "n3"])
        read_key = self.pick([key, "n4"])
        bounds = [self.pick(LEX_BOUNDS), self.pick(LEX_BOUNDS)]
        return self.pick([
            lambda: ["ZADD", key] + [w for m in self.members() for w in ("7", m)],
            lambda: ["ZADD", key] + [w for m in self.members() for w in ("7", m)],
            lambda: ["ZADD", "n4", self.pick("123"), self.pick(MEMBERS)],
            lambda: [self.pick(["ZLEXCOUNT", "ZLEXCOUNT", "ZREMRANGEBYLEX"]), read_key] + bounds,
            lambda: [self.pick(["ZRANGEBYLEX", "ZREVRANGEBYLEX"]), read_key] + bounds + self.limit_words(),
            lambda: ["ZRANGE", read_key] + bounds + ["BYLEX"] + self.pick([[], ["REV"], ["WITHSCORES"]])
            + self.limit_words(),
        ])()

    def element(self):
        return self.pick(ELEMENTS)

    def elements(self):
        # Sometimes so many that the list becomes large.
        if self.random.random() < 0.05:
            return ["many%d" % i * self.pick([1, 5, 30]) for i in range(300)]
        return self.some(self.element, 1, 5)

    def list_key(self):
        return self.pick(["l1", "l2", "l1", "l2", "l3", "a"])

    def index(self):
        return self.pick(["0", "1", "2", "5", "100", "300", "-1", "-2", "-7", "-200", "-9223372036854775808", "x"])

    def side(self):
        return self.pick(["LEFT", "RIGHT", "left", "RIGHT", "x"] if self.pick([0] * 9 + [1]) else ["LEFT", "RIGHT"])

    def list_command(self):
        return self.pick([
            lambda: [self.pick(["LPUSH", "RPUSH"]), self.list_key()] + self.elements(),
            lambda: [self.pick(["LPUSH", "RPUSH"]), self.list_key()] + self.elements(),
            lambda: [self.pick(["LPUSHX", "RPUSHX"]), self.list_key()] + self.elements(),
            lambda: [self.pick(["LPOP", "RPOP"]), self.list_key()]
            + self.pick([[], [], ["2"], ["0"], ["100"], ["-1"], ["x"], ["1", "2"]]),
            lambda: [self.pick(["LLEN", "TYPE", "DUMP"]), self.list_key()],
            lambda: ["LINDEX", self.list_key(), self.index()],
            lambda: ["LSET", self.list_key(), self.index(), self.element()],
            lambda: ["LRANGE", self.list_key(), self.index(), self.index()],
            lambda: ["LRANGE", self.list_key(), "0", "-1"],
            lambda: ["LTRIM", self.list_key(), self.pick(["0", "1", "2", "x"]), self.pick(["-1", "-2", "200", "x"])],
            lambda: ["LREM", self.list_key(), self.pick(["0", "1", "2", "-1", "-3", "x"]), self.element()],
            lambda: ["LINSERT", self.list_key(), self.pick(["BEFORE", "after", "x"]), self.element(), self.element()],
            lambda: ["LPOS", self.list_key(), self.element()] + sum(self.some(lambda: self.pick([
                ["RANK", "1"], ["RANK", "2"], ["RANK", "-1"], ["RANK", "0"], ["COUNT", "0"], ["COUNT", "2"],
                ["COUNT", "-1"], ["MAXLEN", "3"], ["MAXLEN", "0"], ["MAXLEN", "x"], ["RANK"]]), 0, 2), []),
            lambda: ["LMOVE", self.list_key(), self.list_key(), self.side(), self.side()],
            lambda: ["RPOPLPUSH", self.list_key(), self.list_key()],
            lambda: ["LMPOP"] + self.pop_words(),
            lambda: [self.pick(["BLPOP", "BRPOP"]), self.list_key(), self.list_key(), self.timeout()],
            lambda: ["BLMOVE", self.list_key(), self.list_key(), self.side(), self.side(), self.timeout()],
            lambda: ["BRPOPLPUSH", self.list_key(), self.list_key(), self.timeout()],
            lambda: ["BLMPOP", self.timeout()] + self.pop_words(),
            lambda: [self.pick(["SORT", "SORT_RO"]), self.list_key()]
            + self.pick([[], ["ALPHA"], ["ALPHA", "DESC"], ["BY", "h*->f"], ["BY", "none", "GET", "#"],
                         ["BY", "none", "DESC"], ["ALPHA", "GET", "h*->f", "GET", "*"],
                         ["ALPHA", "LIMIT", self.index(), "3"], ["BY", "x*"]]),
            lambda: ["SORT", self.list_key(), "ALPHA", "STORE", self.list_key()],
            lambda: [self.pick(["RENAME", "RENAMENX"]), self.list_key(), self.list_key()],
            lambda: ["COPY", self.list_key(), self.list_key()] + self.pick([[], ["REPLACE"]]),
            lambda: ["DEL", self.list_key()],
        ])()

    def pop_words(self):
        return (self.pick([["1", self.list_key()], ["2", "l1", "l3"], ["0"], ["3", "l1"], ["x", "l1"]])
                + [self.side()] + self.pick([[], [], ["COUNT", "2"], ["COUNT", "0"], ["COUNT"], ["COUNT", "1", "x"]]))

    def timeout(self):
        return self.pick(["0.001", "0.001", "0.001", "-1", "x", "nan", "inf", "1e30"])

    def sort_command(self):
        """SORT of sets and sorted sets. Redis changes their encoding for it, so nothing else uses these keys."""
        members = self.some(lambda: self.pick(SORTED), 1, 5)
        store = ["STORE", self.pick(["l1", "l2", "l3"])]
        return self.pick([
            lambda: ["SADD", self.pick(["t1", "t2"])] + members,
            lambda: ["SREM", self.pick(["t1", "t2"])] + members,
            lambda: ["ZADD", "t3"] + [w for m in members for w in (self.pick(SCORES), m)],
            lambda: ["ZREM", "t3"] + members,
            lambda: [self.pick(["SORT", "SORT_RO"]), self.pick(["t1", "t2", "t3"])]
            + self.pick([[], ["DESC"], ["ALPHA"], ["BY", "h*->f"], ["LIMIT", "1", "3"], ["GET", "h*->f", "GET", "#"]]),
            lambda: ["SORT", self.pick(["t1", "t2", "t3"]), "BY", "none"] + self.pick([[], ["DESC"]]) + store,
            lambda: ["SORT", "t3", "BY", "none"] + self.pick([[], ["DESC"], ["LIMIT", "1", "2"], ["DESC", "GET", "#"]]),
        ])()

    def key_command(self):
        return self.pick([
            lambda: [self.pick(["DEL", "UNLINK", "EXISTS", "TOUCH"])] + self.keys(),
            lambda: [self.pick(["TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME", "PERSIST", "TYPE"]), self.key()],
            lambda: ["EXPIRE", self.key(), self.pick(FUTURE + NOT_SOON)] + self.expiry_words(),
            lambda: ["PEXPIRE", self.key(), self.pick(FUTURE_MS + NUMBERS[5:])] + self.expiry_words(),
            lambda: ["EXPIREAT", self.key(), self.pick(AT)] + self.expiry_words(),
            lambda: ["PEXPIREAT", self.key(), self.pick(AT_MS)] + self.expiry_words(),
            lambda: [self.pick(["RENAME", "RENAMENX"]), self.key(), self.key()],
            lambda: ["COPY", self.key(), self.key()]
            + self.pick([[], ["REPLACE"], ["DB", self.pick(DATABASES)],
                         ["DB", self.pick(DATABASES), "REPLACE"], ["DB"], ["x"]]),
            lambda: ["MOVE", self.key(), self.pick(DATABASES)],
            lambda: ["KEYS", self.pick(PATTERNS)],
            # One page with everything: the cursors between pages differ.
            lambda: ["SCAN", "0", "COUNT", "1000"]
            + self.pick([[], ["MATCH", self.pick(PATTERNS)], ["TYPE", self.pick(["string", "LIST", "x"])]]),
            lambda: ["SCAN"] + self.pick([["x"], ["0", "COUNT", "0"], ["0", "COUNT", "x"], ["0", "x"],
                                         ["99999999999999999999"], [" 1"], ["0", "MATCH"]]),
            lambda: ["RANDOMKEY"],
            lambda: ["OBJECT", self.pick(["ENCODING", "REFCOUNT", "IDLETIME", "FREQ"]), self.key()],
            lambda: ["OBJECT"] + self.pick([[], ["x"], ["ENCODING"]]),
            lambda: ["DUMP", self.key()],
            lambda: ["RESTORE", self.key(), self.pick(["0", "0", "1000000", "-1", "x"]), self.pick(DUMPS)]
            + self.restore_words(),
            lambda: [self.pick(["SORT", "SORT_RO"]), self.pick(KEYS + ["none"] * 8)]
            + self.pick([[], ["ALPHA", "DESC"], ["BY", "x*", "GET", "#"], ["LIMIT", "0", "1"],
                         ["LIMIT", "x", "1"], ["STORE", self.key()], ["x"]]),
            lambda: ["DBSIZE"],
            lambda: ["SELECT", self.pick(DATABASES)],
            lambda: [self.pick(["FLUSHDB", "FLUSHALL"])] + self.pick([[], ["ASYNC"], ["SYNC"], ["x"]]),
        ])()

    def other_command(self):
        return self.pick([
            lambda: ["PING"] + self.some(self.value, 0, 2),
            lambda: ["ECHO", self.value()],
            lambda: ["HELLO"] + self.pick([["2"], ["3"], ["1"], ["x"], ["3", "FOO"],
                                          ["3", "SETNAME", "a b"], ["2", "AUTH", "u", "p"]]),
            lambda: ["AUTH"] + self.pick([["x"], ["default", "x"], ["a", "b"], ["a", "b", "c"]]),
            lambda: ["CLIENT"] + self.pick([["GETNAME"], ["SETNAME", "n"], ["SETNAME", "a b"], [],
                                           ["NOSUCH"], ["SETNAME"], ["LIST", "TYPE", "x"],
                                           ["LIST", "ID", "x"], ["LIST", "FOO"]]),
            lambda: ["CONFIG"] + self.pick([[], ["NOSUCH"], ["GET"], ["GET", "save"], ["SET", "a"],
                                           ["GET", "maxmemory"], ["SET", "nosuch", "1"],
                                           ["REWRITE"]]),
            lambda: ["COMMAND"] + self.pick([["NOSUCH"], ["COUNT", "x"], ["INFO", "nosuch"],
                                            ["LIST", "FOO"]]),
            lambda: ["WAIT"] + self.pick([["0", "0"], ["0", "x"], ["x", "0"], ["0", "-1"]]),
            lambda: ["RESET"],
            lambda: [self.pick(["MULTI", "EXEC", "DISCARD", "UNWATCH"])] + self.pick([[], [], ["x"]]),
            lambda: [self.pick(["GET", "SET", "NOSUCH", "get", "DBSIZE", "TTL", "OBJECT", "BITOP"])]
            + self.some(self.value, 0, 4),
            lambda: ["NOSUCH", "x" * 200, "y"],
            lambda: ["n" * 200],
        ])()

    def data_command(self):
        kinds = [self.string_command, self.sorted_set_command] * 3
        kinds += [self.bit_command, self.lex_command, self.sort_command, self.pf_command, self.geo_command]
        kinds += [self.key_command, self.hash_command, self.list_command, self.set_command] * 2
        kinds += [self.stream_command] * 3
        return self.pick(kinds)()

    def watched_command(self):
        """A command whose effect on watched keys is that of Redis: see docs/reference/redis-commands.md."""
        while True:
            words = self.data_command()
            if "FAIL" not in words and "fail" not in words:
                return words

    def command(self):
        """The next command. Every tenth or so begins a whole MULTI block."""
        if not self.waiting:
            chance = self.random.random()
            if chance < 0.1:
                self.waiting = [["MULTI"], *self.some(self.data_command, 0, 6),
                                self.pick([["EXEC"], ["EXEC"], ["EXEC"], ["DISCARD"]])]
            else:
                self.waiting = [self.other_command() if chance < 0.25 else self.data_command()]
        return self.waiting.pop(0)
