"""Random commands for HyperLogLogs and places."""

# Elements of HyperLogLogs. Some of them are enough to make one dense.
COUNTED = ["a", "b", "c", "", "e" * 100, b"\x00\xff", "12345678", "123456789"]

UNITS = ["m", "km", "ft", "mi", "KM"]


class GeoCommands:
    """A part of redis_commands.Source."""

    def place(self):
        # No two members may have the same distance: Redis leaves their order open.
        if self.random.random() < 0.05:
            return self.pick([["180", "85.05112878"], ["-180", "-85.05112878"], ["x", "1"], ["181", "1"], ["1", "86"]])
        spread = self.pick([0.01, 1, 30])
        return [repr(self.random.uniform(-spread, spread) + self.pick([0, 13, 150])),
                repr(self.random.uniform(-spread, spread) + self.pick([0, 40, -50]))]

    def geo_key(self):
        return self.pick(["g1", "g2", "g1", "g2", "g1", "g2", "g3", "s1"])

    def geo_member(self):
        return self.pick(["a", "b", "c", "d", "", "many5", "many7"])

    def geo_places(self):
        # Sometimes so many that the sorted set becomes large.
        if self.random.random() < 0.1:
            return [w for i in range(300) for w in self.place() + ["many%d" % i]]
        return [w for _ in range(self.random.randint(1, 4)) for w in self.place() + [self.geo_member()]]

    def length(self):
        return self.pick(["0", "1", "50.5", "300", "2000", "7000"] * 3 + ["30000", "1e7", "-1", "x"])

    def geo_area(self):
        shape = self.pick([["BYRADIUS", self.length()], ["BYBOX", self.length(), self.length()]])
        center = self.pick([["FROMMEMBER", self.geo_member()], ["FROMLONLAT"] + self.place()])
        words = center + shape + [self.pick(UNITS)]
        return words if self.random.random() < 0.95 else words + self.pick([center, shape, ["BYBOX"], ["x"]])

    def geo_options(self, *more):
        options = [["ASC"], ["DESC"], ["COUNT", "2"], ["COUNT", "5", "ANY"], ["COUNT", "0"], ["ANY"], *more]
        return sum(self.some(lambda: self.pick(options), 0, self.pick([0, 1, 1, 2, 3])), [])

    def geo_command(self):
        shown = [["WITHDIST"], ["WITHCOORD"], ["WITHHASH"], ["WITHDIST"]]
        targets = [["STORE", "g4"], ["STOREDIST", "g4"], ["STORE"]]
        return self.pick([
            lambda: ["GEOADD", self.geo_key()]
            + self.pick([[], [], [], ["NX"], ["XX"], ["CH"], ["xx", "ch"], ["NX", "XX"]]) + self.geo_places(),
            lambda: ["GEOADD", self.geo_key()] + self.geo_places(),
            lambda: ["GEOPOS", self.pick(["g1", "z1", "s1", "g3"])] + self.some(self.geo_member, 0, 3),
            lambda: ["GEOHASH", self.pick(["g1", "z1", "s1", "g3"])] + self.some(self.geo_member, 0, 3),
            lambda: ["GEODIST", self.pick(["g1", "g2", "z1", "s1"]), self.geo_member(), self.geo_member()]
            + self.pick([[], [self.pick(UNITS)], ["x"], ["m", "m"]]),
            lambda: ["GEOSEARCH", self.geo_key()] + self.geo_area() + self.geo_options(*shown),
            lambda: ["GEOSEARCH", self.geo_key()] + self.geo_area() + self.geo_options(*shown),
            lambda: ["GEOSEARCHSTORE", "g4", self.geo_key()] + self.geo_area()
            + self.geo_options(["STOREDIST"], *self.pick([[], [], shown])),
            lambda: [self.pick(["GEORADIUS", "GEORADIUS_RO"]), self.geo_key()] + self.place()
            + [self.length(), self.pick(UNITS)] + self.geo_options(*self.pick([shown, targets])),
            lambda: [self.pick(["GEORADIUSBYMEMBER", "GEORADIUSBYMEMBER_RO"]), self.geo_key(), self.geo_member(),
                     self.length(), self.pick(UNITS)] + self.geo_options(*self.pick([shown, targets])),
            lambda: ["ZRANGE", self.pick(["g1", "g4", "g4"]), "0", "-1", "WITHSCORES"],
            lambda: ["ZREM", self.geo_key(), self.geo_member()],
        ])()


class HyperLogLogCommands:
    """A part of redis_commands.Source."""

    def pf_key(self):
        return self.pick(["p1", "p2", "p3", "p1", "p2", "p3", "p4", "a", "l1"])

    def counted(self):
        count = self.pick([0, 1, 1, 2, 3, 5] * 5 + [100, 300, 2000])
        if count < 10:
            return self.some(lambda: self.pick(COUNTED + ["n%d" % self.random.randrange(5000)]), count, count)
        start = self.random.randrange(20000)
        return ["n%d" % i for i in range(start, start + count)]

    def pf_addition(self):
        key, elements = self.pf_key(), self.counted()
        # If p4 is damaged, Redis can add some elements before it fails.
        return ["PFADD", key] + (elements[:1] if key == "p4" else elements)

    def pf_command(self):
        """HyperLogLogs, whose bytes must be those of Redis. Sometimes a byte is damaged."""
        return self.pick([
            self.pf_addition,
            self.pf_addition,
            self.pf_addition,
            lambda: ["PFCOUNT"] + self.some(self.pf_key, 1, 3),
            lambda: ["PFCOUNT", self.pf_key()],
            lambda: ["PFMERGE"] + self.some(self.pf_key, 1, 3),
            lambda: ["GET", self.pf_key()],
            lambda: ["GET", self.pf_key()],
            lambda: [self.pick(["DEL", "STRLEN", "TTL"]), self.pf_key()],
            lambda: ["SETRANGE", "p4", str(self.random.randrange(40)), self.pick(["\x7f", b"\x80", b"\xff", "a"])],
        ])()
