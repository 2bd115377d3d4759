"""Random ACL rules and commands, whose replies must be those of redis-server."""

import random
import re

import redis_newer_commands

KEYS = ["a1", "a2", "b1", "b2", "c"]
CHANNELS = ["news", "news1", "other"]
PATTERNS = ["a*", "b?", "[ac]*", "*1", "c", "*", "b2", "a[^1]"]
# Redis 7.0 doesn't have these.
OWN_COMMANDS = re.compile("|".join(map(re.escape, ["sentinel", "nokv.", *redis_newer_commands.NAMES])))

# K stands for a key, and C for a channel. No reply depends on the time or on the server.
COMMANDS = """GET K; SET K 1; SET K 2 GET; SET K get; INCR K; APPEND K 3; STRLEN K; EXISTS K K; DEL K K
MGET K K; MSET K 1 K 2; GETDEL K; TYPE K; COPY K K; RENAME K K; TTL K; PERSIST K; LCS K K; RPUSH K 1 2
LPOP K; LMOVE K K LEFT RIGHT; LMPOP 2 K K LEFT; LRANGE K 0 -1; SADD K 1; SUNIONSTORE K K K; SCARD K
ZADD K 1 1; ZUNIONSTORE K 2 K K; ZINTERCARD 1 K; HSET K f 1; HGETALL K; BITFIELD K GET u4 0
BITFIELD K SET u4 0 3; BITOP OR K K; SORT K; SORT K BY nosort; SORT K BY a*; SORT K GET b* STORE K
SORT_RO K GET #; XADD K 1-1 f 1; XREAD COUNT 1 STREAMS K K 0 0; XLEN K; GEORADIUS K 0 0 1 m STORE K
PUBLISH C 1; SPUBLISH C 1; PUBSUB NUMSUB C; PING; ECHO 1; ECHO 2; SELECT 0; CONFIG GET databases
CLIENT GETNAME; ACL WHOAMI; SCRIPT EXISTS 1; UNWATCH; GET; CONFIG NOTHING"""
COMMANDS = [command.split() for command in re.split(r"[;\n]", COMMANDS)]
NAMES = sorted({command[0].lower() for command in COMMANDS}) + """multi exec eval eval_ro fcall
config|get config|set client|getname acl|whoami script|exists command shutdown debug cluster|meet
subscribe psubscribe ssubscribe""".split()
BAD_RULES = ["+nothing", "-@nothing", "%X~a", "%~a", "+config|nothing", "+config|get|a", "-echo|1",
             "+echo|", "(+get", "(+nothing)", "~a b", "&a b"]

CALL = "return redis.call(unpack(ARGV))"
SCRIPTS = [CALL, "return redis.pcall(unpack(ARGV))", "return redis.acl_check_cmd(unpack(ARGV))"]
LIBRARY = ("#!lua name=lib\n"
           "redis.register_function('run', function(_, words) return redis.call(unpack(words)) end)")


def decode(reply):
    """Turns a raw reply of RESP2 into lists, texts and numbers. An error keeps its '-'."""
    def take(at):
        end = reply.index(b"\r\n", at)
        kind, rest, after = reply[at:at + 1], reply[at + 1:end].decode(), end + 2
        if kind == b":":
            return int(rest), after
        if kind in b"+-":
            return rest if kind == b"+" else "-" + rest, after
        if rest == "-1":
            return None, after
        if kind == b"$":
            return reply[after:after + int(rest)].decode("latin-1"), after + int(rest) + 2
        items = []
        for _ in range(int(rest)):
            item, after = take(after)
            items.append(item)
        return items, after
    return take(0)[0]


def fields(pairs):
    return dict(zip(pairs[::2], pairs[1::2]))


def commands_of(client):
    """The entries of COMMAND for all commands and subcommands that can run, by name."""
    entries = decode(client.ask("COMMAND"))
    entries += [subcommand for entry in entries for subcommand in entry[9]]
    return {entry[0]: entry for entry in entries if not entry[9] or entry[1] == -1}


def shortest_call(entry, word):
    """The fewest words that pass as a call of the command. `word` gives each key or other argument."""
    words = entry[0].split("|")
    words += [word() for _ in range(abs(entry[1]) - len(words))]
    for spec in map(fields, entry[8]):
        start = fields(fields(spec["begin_search"])["spec"])
        if fields(spec["find_keys"])["type"] == "keynum":
            words[start["index"]:start["index"] + 2] = ["1", word()]
        elif start.get("keyword") == "STREAMS":
            words[-3] = "STREAMS"
    return words


def comparable_user(reply):
    """Redis lists single commands in a random order, and shows other hashes."""
    def selector(pairs):
        found = fields(pairs)
        rules = [rule for rule in found["commands"].split() if not OWN_COMMANDS.match(rule[1:])]
        return ([rule for rule in rules if "@" in rule], sorted(rules), found["keys"], found["channels"])
    pairs = decode(reply)
    user = fields(pairs)
    return user["flags"], len(user["passwords"]), [selector(one) for one in [pairs, *user["selectors"]]]


def comparable_log(reply):
    return [entry[:10] for entry in decode(reply)]  # The age and the client's line follow.


class Comparison:
    """Sends the same to a gateway and to redis-server. Raises AssertionError at a difference."""

    def __init__(self, gateway, redis, seed):
        self.seed, self.random = seed, random.Random(seed)
        self.admins = [gateway.connect(), redis.connect()]
        self.users = [gateway.connect(), redis.connect()]
        ours, theirs = map(commands_of, self.admins)
        self.entries = [ours[name] for name in sorted(ours.keys() & theirs.keys())
                        if name != "pfmerge"]  # Redis doesn't check its key if there is only one.
        self.categories = decode(self.same(self.admins, "ACL", "CAT"))
        self.history, self.allowed, self.refused = [], 0, 0

    def same(self, clients, *words, view=lambda reply: reply):
        ours, theirs = (client.ask(*words) for client in clients)
        if view(ours) != view(theirs):
            raise AssertionError(f"seed {self.seed}: {words}\ngateway: {view(ours)}\n"
                                 f"redis:   {view(theirs)}\nrules: {self.history}")
        return ours

    def rule(self):
        pick = self.random.choice
        return self.random.choices([
            pick("++-") + "@" + pick(self.categories), pick("++-") + pick(NAMES),
            pick(["+@all", "allcommands", "+@all", "nocommands", "+echo|1", "+select|0"]),
            pick(["~", "~", "%R~", "%W~", "%rw~"]) + pick(PATTERNS),
            "&" + pick(["news", "news*", "o*", "*"]),
            pick(["allkeys", "resetkeys", "allchannels", "resetchannels"]), pick(BAD_RULES),
        ], [8, 6, 4, 8, 3, 1, 0.3])[0]

    def change_user(self):
        rules = [self.rule() for _ in range(self.random.randint(1, 6))]
        if self.random.random() < 0.4:
            self.history.clear()
            rules[:0] = ["reset", "on", "nopass", self.random.choice(["+@all", "+@slow"])]
        # Redis silently drops an unfinished selector if another one begins.
        if self.random.random() < 0.3 and "(+get" not in rules:
            selector = "(" + " ".join(self.rule() for _ in range(self.random.randint(1, 4))) + ")"
            if " b" not in selector and selector.count("(") == 1:  # An error would hide these.
                rules += selector.split() if self.random.random() < 0.5 else [selector]
        if self.random.random() < 0.1:
            rules.append(self.random.choice(["clearselectors", "skip-sanitize-payload", "off", "on"]))
        self.history.append(rules)
        # NoKV doesn't quote a rule with a word that may be a password.
        self.same(self.admins, "ACL", "SETUSER", "u", *rules,
                  view=lambda reply: re.sub(rb"'(\(redacted\)|[~&]a b)'", b"", reply))
        self.same(self.admins, "ACL", "GETUSER", "u", view=comparable_user)

    def command(self):
        choices = {"K": KEYS, "C": CHANNELS}
        return [self.random.choice(choices.get(word, [word])) for word in self.random.choice(COMMANDS)]

    def run_block(self):
        if self.same(self.users, "MULTI") != b"+OK\r\n":
            return
        for _ in range(self.random.randint(1, 2)):
            self.same(self.users, *self.command())
        if self.random.random() < 0.3:
            self.change_user()
        self.same(self.users, "EXEC")

    def step(self):
        kind, words = self.random.random(), self.command()
        if kind < 0.35:
            is_refused = self.same(self.users, *words).startswith(b"-NOPERM")
            self.refused += is_refused
            self.allowed += not is_refused
        elif kind < 0.5 and words not in (["GET"], ["CONFIG", "NOTHING"]):
            script = self.random.choice([["EVAL", self.random.choice(SCRIPTS)], ["EVAL_RO", CALL],
                                         ["FCALL", "run"]])
            self.same(self.users, *script, *self.random.choice([[0], [0], [1, "a1"]]), *words)
        elif kind < 0.6:
            self.run_block()
        else:
            call = shortest_call(self.random.choice(self.entries),
                                 lambda: self.random.choice(KEYS + CHANNELS))
            self.same(self.admins, "ACL", "DRYRUN", "u", *self.random.choice([words, call, call]))

    def run(self, rounds):
        self.same(self.admins, "FUNCTION", "LOAD", "REPLACE", LIBRARY)
        self.same(self.admins, "ACL", "SETUSER", "u", "reset", "on", "nopass")
        self.same(self.users, "AUTH", "u", "any")
        for _ in range(rounds):
            self.change_user()
            self.same(self.admins, "ACL", "LOG", "RESET")
            for _ in range(25):
                self.step()
            self.same(self.admins, "ACL", "LOG", 50, view=comparable_log)
            self.same(self.admins, "DEL", *self.random.sample(KEYS, 2))
        for client in self.admins + self.users:
            client.close()
