"""Random commands and options that Redis 7.0 lacks, mixed with older ones that show their effects."""

from redis_commands import Source

NAMES = """client|no-touch client|setinfo cluster|myshardid hexpire hexpireat hexpiretime hgetdel hgetex hpersist
hpexpire hpexpireat hpexpiretime hpttl hsetex httl msetex waitaof""".split()
NEW_OPTIONS = {"client|kill": "MAXAGE", "hscan": "NOVALUES", "set": "IFEQ", "zrank": "WITHSCORE",
               "zrevrank": "WITHSCORE"}

HASHES = ["h1", "h2", "{t}h"]
FIELDS = ["f", "g", "h", "1", "", "f" * 70, b"\x00\r\n", "many7"]
BAD_NUMBERS = ["-1", "x", "", "1.5", "9223372036854775807", "99999999999999999999"]
UNITS = {"HEXPIRE": "EX", "HPEXPIRE": "PX", "HEXPIREAT": "EXAT", "HPEXPIREAT": "PXAT"}


class NewerSource(Source):
    def __init__(self, seed):
        super().__init__(seed)
        self.lifetimes = []

    def rarely(self, rare, usual):
        return self.pick(rare) if self.random.random() < 0.06 else usual

    def key(self):
        return self.pick(["a", "b", "{t}1", ""] * 2 + HASHES)

    def value(self):
        return self.rarely(["v" * 5000, "", "keepttl"], self.pick(["1", "-7", "abc"]))

    def time(self, unit):
        """No time passes during the run. Lifetimes are hours apart, so GT and LT don't depend on the moment."""
        self.lifetimes = self.lifetimes or self.random.sample(range(10_000, 10**9, 10_000), 99_999)
        seconds = self.pick([4_000_000_000, 4_100_000_000]) if unit.endswith("AT") else self.lifetimes.pop()
        time = seconds * 1000 + self.pick([0, 1, 500]) if unit.startswith("P") else seconds
        return self.rarely(BAD_NUMBERS, self.rarely(["0"], time))

    def options(self, *flags):
        words = []
        for word in self.some(lambda: self.pick([*flags, *UNITS.values()]), 0, 2):
            words += [word, self.time(word)] if word in UNITS.values() else [self.rarely(["x", word.lower()], word)]
        return words

    def counted(self, make):
        groups = self.some(make, 1, 4)
        count = self.rarely(BAD_NUMBERS + [0, len(groups) - 1, len(groups) + 1], len(groups))
        return [count] + [word for group in groups for word in group]

    def fields(self, values=0):
        return [self.rarely(["fields", "x"], "FIELDS"),
                *self.counted(lambda: [self.pick(FIELDS), *self.some(self.value, values, values)])]

    def field_command(self):
        key, name = self.rarely(["a", "none"], self.pick(HASHES)), self.pick(list(UNITS))
        return self.pick([
            lambda: [name, key, self.time(UNITS[name]), *self.fields()],
            lambda: [name, key, self.time(UNITS[name]), self.pick(["NX", "XX", "GT", "LT"]),
                     *self.rarely([["NX"], ["x"]], []), *self.fields()],
            lambda: [self.pick(["HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME"]), key, *self.fields()],
            lambda: [self.pick(["HPERSIST", "HGETDEL"]), key, *self.fields()],
            lambda: ["HGETEX", key, *self.options("PERSIST"), *self.fields()],
            lambda: ["HSETEX", key, *self.options("FNX", "FXX", "KEEPTTL"), *self.fields(values=1)],
        ])()

    def hash_command(self):
        key, field = self.pick(HASHES), self.pick(FIELDS)
        many = ["HSET", key] + [word for i in range(600) for word in (f"many{i}", i)]
        return self.pick([
            self.rarely([many], ["HSET", key, field, self.value(), self.pick(FIELDS), "1"]),
            [self.pick(["HSETNX", "HMSET", "HINCRBY", "HINCRBYFLOAT"]), key, field, "2"],
            [self.pick(["HDEL", "HGET", "HMGET", "HEXISTS", "HSTRLEN"]), key, field],
            [self.pick(["HLEN", "HGETALL", "HKEYS", "HVALS"]), key],
            self.pick([["HRANDFIELD", key, "5"], ["HSCAN", key, "0", "COUNT", "9999"],
                       ["HSCAN", key, "0", "NOVALUES", "COUNT", "9999", "MATCH", self.pick(["*", "f*"])]]),
        ])

    def string_command(self):
        # NX and XX come first: Redis 8.8 overlooks their conflict with an earlier IFEQ.
        return self.pick([
            lambda: ["SET", self.key(), self.value(), *self.rarely([["NX"], ["XX"]], []), "IFEQ", self.value(),
                     *self.options("GET", "KEEPTTL")],
            lambda: ["MSETEX", *self.counted(lambda: [self.rarely(HASHES, self.pick(["a", "b", "{t}1", ""])),
                                                      self.value()]), *self.options("NX", "XX", "KEEPTTL")],
            lambda: ["MGET", *self.keys()],
        ])()

    def key_command(self):
        source, target = self.random.sample(HASHES, 2)
        return self.pick([
            [self.pick(["TTL", "EXPIRETIME", "PERSIST", "EXISTS", "TYPE"]), self.key()],
            [self.pick(["TTL", "PERSIST", "DEL"]), source], ["DEL", self.key()],
            ["EXPIREAT", source, "4050000000", *self.pick([[], ["NX"], ["XX"], ["GT"], ["LT"]])],
            self.pick([["RENAME", source, target], ["COPY", source, target, "REPLACE"], ["KEYS", "*"]]),
        ])

    def sorted_set_command(self):
        member = self.pick(FIELDS)
        return self.pick([
            self.rarely([["DEL", "z"]], ["ZADD", "z", self.pick(["1", "-2.5", "inf", "123456789012"]), member]),
            [self.pick(["ZRANK", "ZREVRANK"]), self.rarely(["a"], "z"), member,
             *self.rarely([[], ["x"], ["WITHSCORE", "x"]], ["WITHSCORE"])],
        ])

    def stream_command(self):
        key = self.pick(["x1", "x2"])
        self.last_id += 1
        return self.pick([
            self.rarely([["DEL", key], ["XTRIM", key, "MAXLEN", "0"]],
                        ["XADD", key, self.last_id, "f", self.value()]),
            ["XDEL", key, self.last_id - 1, self.last_id - 2],
            ["XREAD", *self.pick([[], ["COUNT", "2"], ["BLOCK", "1"]]), "STREAMS", "x1", self.rarely(["a"], "x2"),
             "+", self.pick(["+", "$", self.last_id - 9])],
        ])

    def other_command(self):
        number = self.pick(["0", "1000000", *BAD_NUMBERS])
        return self.pick([
            ["HELLO", self.pick("23")], ["CLIENT", "NO-TOUCH", self.pick(["ON", "off", "x"])],
            ["CLIENT", "SETINFO", self.pick(["lib-name", "lib-ver", "x"]), self.pick(["a", "a b", ""])],
            ["CLIENT", "KILL", "MAXAGE", number], ["CLUSTER", "MYSHARDID"], ["MODULE", "LIST", "x"],
            ["CONFIG", "SET", "timeout", number],
            ["WAITAOF", *self.pick([[1, 0, 0], [2, 0, 0], ["x", 0, 0], [1, -1, 0], [1, 0, -1], [1, 0, "x"]])],
            ["COMMAND", "GETKEYSANDFLAGS", *self.pick([self.field_command, self.string_command])()],
            ["EVAL", "return {type(os.clock()), redis.pcall(unpack(ARGV))}", "0", "HGETEX", self.pick(HASHES),
             *self.options("PERSIST"), *self.fields()],
        ])

    def data_command(self):
        return self.pick([self.field_command] * 6 + [self.hash_command] * 4 + [self.string_command] * 2
                         + [self.key_command, self.sorted_set_command, self.stream_command])()
