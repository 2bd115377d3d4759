"""Random commands for streams and their consumer groups."""

IDS = ["1", "2", "3-1", "5", "7-7", "100", "150-3", "0-0", "0", "-", "+", "x", "5-", "5-x", "007", "1-1-1", "",
       "18446744073709551615-18446744073709551615", "18446744073709551616", "9223372036854775808"]
GROUPS = ["g", "h", "g", "1"]
CONSUMERS = ["alice", "bob", "alice", ""]


class StreamCommands:
    """A part of redis_commands.Source."""

    def stream_key(self):
        return self.pick(["x1", "x2", "x1", "x2", "x3", "a"])

    def new_id(self):
        """Mostly higher than those before. Servers choose different IDs for *, so nothing uses it."""
        self.last_id += self.pick([0, 1, 1, 1, 2])
        usual = ["%d-1" % self.last_id, "%d" % self.last_id, "%d-*" % self.last_id] * 6
        return self.pick(usual + IDS[:-3] + ["0-*", "x-*"])

    def stream_words(self):
        return [w for _ in range(self.random.randint(1, 3))
                for w in (self.pick(["f", "f", "g", "7"]), self.pick(["", "1", "v" * 30, "w" * 900, "-70000"]))]

    def trim_words(self):
        number = self.pick(["0", "1", "3", "20", "100", "-1", "x"])
        words = self.pick([["MAXLEN", number], ["MAXLEN", "~", number], ["MAXLEN", "=", number],
                           ["MINID", "%d" % (self.last_id - self.pick([0, 2, 50]))],
                           ["MINID", "~", "%d" % (self.last_id - self.pick([0, 2, 50]))], ["MINID", self.pick(IDS)]])
        return words + self.pick([[], [], [], ["LIMIT", self.pick(["0", "5", "150", "-1", "x"])], ["MAXLEN", "5"]])

    def stream_command(self):
        key, group, consumer = self.stream_key(), self.pick(GROUPS), self.pick(CONSUMERS)
        count = self.pick([[], [], ["COUNT", self.pick(["1", "2", "100", "0", "-1", "x"])]])
        idle = self.pick(["0", "0", "0", "1000000000", "-1", "x"])
        read_id = self.pick([">", ">", ">", "0", "0-0", str(self.last_id - 3), "$", "x"])
        ids = self.some(lambda: self.pick(IDS + [str(self.last_id - i) + "-1" for i in range(30)]), 1, 4)
        return self.pick([
            lambda: ["XADD", key, self.new_id()] + self.stream_words(),
            lambda: ["XADD", key, self.new_id()] + self.stream_words(),
            lambda: ["XADD", key, self.new_id()] + self.stream_words(),
            lambda: ["XADD", key] + self.trim_words() + [self.new_id()] + self.stream_words(),
            lambda: ["XADD", key, "NOMKSTREAM", self.new_id()] + self.pick([["f"], ["f", "v"], ["f", "v", "g"]]),
            lambda: ["XTRIM", key] + self.trim_words(),
            lambda: [self.pick(["XDEL", "XDEL"]), key] + ids,
            lambda: [self.pick(["XLEN", "TYPE", "DUMP"]), key],
            lambda: ["XRANGE", key, self.pick(["-", "-", "(5", "(x"] + IDS), self.pick(["+", "+", "(9"] + IDS)] + count,
            lambda: ["XREVRANGE", key, self.pick(["+", "+", "(9"] + IDS), self.pick(["-", "-", "("] + IDS)] + count,
            lambda: ["XREAD"] + count + self.pick([[], ["BLOCK", "1"], ["BLOCK", "x"], ["NOACK"]])
            + ["STREAMS", key, "x2"]
            + self.pick([["0", "0"], ["0", str(self.last_id - 3)], ["$", "$"], ["x", "0"], ["0"]]),
            lambda: ["XSETID", key, self.pick(IDS + [str(self.last_id)] * 5)]
            + self.pick([[], [], ["ENTRIESADDED", self.pick(["500", "1", "-1", "x"])], ["MAXDELETEDID", "3"], ["x"]]),
            lambda: ["XGROUP", "CREATE", key, group, self.pick(["0", "$", str(self.last_id - 9), "x"])]
            + self.pick([[], ["MKSTREAM"], ["MKSTREAM"], ["ENTRIESREAD", "3"], ["ENTRIESREAD", "-2"], ["x"]]),
            lambda: ["XGROUP", "SETID", key, group, self.pick(["0", "$", str(self.last_id - 9), "x"])]
            + self.pick([[], ["ENTRIESREAD", "3"], ["MKSTREAM"]]),
            lambda: ["XGROUP", self.pick(["CREATECONSUMER", "DELCONSUMER"]), key, group, consumer],
            lambda: ["XGROUP"] + self.pick([["DESTROY", key, group], ["x"], ["CREATE", key], []]),
            lambda: ["XREADGROUP", "GROUP", group, consumer] + count
            + self.pick([[], [], ["NOACK"], ["BLOCK", "1"]]) + ["STREAMS", key, read_id],
            lambda: ["XREADGROUP", "GROUP", group, consumer] + count + ["STREAMS", "x1", "x2", read_id, ">"],
            lambda: ["XACK", key, group] + ids,
            lambda: ["XPENDING", key, group],
            lambda: ["XPENDING", key, group] + self.pick([[], ["IDLE", idle]])
            + ["-", "+", self.pick(["10", "100", "0", "x"])] + self.pick([[], [consumer]]),
            lambda: ["XCLAIM", key, group, consumer, idle] + ids
            + self.pick([[], ["JUSTID"], ["FORCE"], ["RETRYCOUNT", "7"], ["LASTID", "9"], ["FORCE", "JUSTID"],
                         ["IDLE", "x"], ["x"]]),
            lambda: ["XAUTOCLAIM", key, group, consumer, idle, self.pick(["0", "0", "-", "(5", "x"])] + count
            + self.pick([[], ["JUSTID"]]),
            lambda: ["XINFO", "STREAM", key] + self.pick([[], ["FULL"], ["FULL", "COUNT", "2"], ["FULL", "COUNT"]]),
            lambda: ["XINFO"] + self.pick([["GROUPS", key], ["CONSUMERS", key, group], ["x"], ["GROUPS"]]),
            lambda: [self.pick(["RENAME", "COPY"]), key, self.stream_key()],
            lambda: ["OBJECT", "ENCODING", key],
        ])()
