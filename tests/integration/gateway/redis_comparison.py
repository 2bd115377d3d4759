"""Sends the same commands to two servers and compares the replies byte for byte.

Some replies may differ: times by up to 2 s, the order of keys, client IDs, random keys, and the way
in which Redis stores a value in memory.
"""

import re

import redis_functions
import redis_scripts
from harness.redis_server import encode
from redis_commands import HASHES, LISTS, SETS, SORTED_SETS

BATCH = 64
TIMES = {"TTL": 2, "PTTL": 2000, "EXPIRETIME": 2, "PEXPIRETIME": 2000}  # The tolerated difference.
# The client's ID, the version, and the module that is built into Redis 8.
OWN_IN_HELLO = rb"(?s)\$2\r\nid\r\n:\d+|version\r\n\$\d+\r\n[\d.]+|(?<=modules\r\n)(\*0\r\n|.*vectorset.*)"


def elements(reply):
    """The elements of an array reply, each in its own bytes."""
    found = []
    position = reply.index(b"\r\n") + 2
    for _ in range(int(reply[1:position - 2]) * (2 if reply[:1] == b"%" else 1)):
        end = end_of(reply, position)
        found.append(reply[position:end])
        position = end
    return found


# Redis orders the elements of these replies only for small values.
UNORDERED = ("HGETALL", "HKEYS", "HVALS", "SMEMBERS", "SINTER", "SUNION", "SDIFF", "SPOP")


def groups(reply, name):
    """The elements of a reply: fields with their values, members with their scores."""
    found = elements(reply)
    if name not in ("HGETALL", "HSCAN", "ZSCAN"):
        return found
    return [found[i] + found[i + 1] for i in range(0, len(found), 2)]


def end_of(reply, start):
    line = reply.index(b"\r\n", start) + 2
    kind, rest = reply[start:start + 1], reply[start + 1:line - 2]
    if kind in b"$=" and rest != b"-1":
        return line + int(rest) + 2
    if kind in b"*~>%" and rest != b"-1":
        for _ in range(int(rest) * (2 if kind == b"%" else 1)):
            line = end_of(reply, line)
    return line


def without_times(words, reply):
    """The reply of a command for streams, without what depends on time or memory."""
    if words[0] == "XPENDING" and len(words) > 3:
        return re.sub(rb":\d+\r\n(?=:\d+\r\n)", b"", reply)
    return re.sub(rb"(\r\nidle\r\n|radix-tree-nodes\r\n):\d+|:\d{13}", rb"\1", reply)


def is_same(words, mine, expected):
    name = words[0].upper() if isinstance(words[0], str) else ""
    if mine == expected:
        return True
    if name in ("SORT", "SORT_RO") and b"can't be converted into double" in expected:
        # Redis also says this if an earlier command had a number that is too large, such as 1e400.
        return mine[:1] == b"*"
    if mine[:1] != expected[:1] or mine[:1] == b"-":
        return False
    if name in ("XPENDING", "XINFO"):
        return without_times(words, mine) == without_times(words, expected)
    if name in TIMES and min(int(mine[1:]), int(expected[1:])) > 0:
        return abs(int(mine[1:]) - int(expected[1:])) <= TIMES[name]
    if name[:1] == "H" and name[1:] in TIMES:
        mine, expected = elements(mine), elements(expected)
        return len(mine) == len(expected) and all(is_same([name[1:]], *pair) for pair in zip(mine, expected))
    if name == "KEYS":
        return sorted(elements(mine)) == sorted(elements(expected))
    if name in UNORDERED:
        return sorted(groups(mine, name)) == sorted(groups(expected, name))
    if name in ("HSCAN", "SSCAN", "ZSCAN"):
        name = "SSCAN" if "NOVALUES" in words else name
        (my_cursor, mine), (cursor, expected) = elements(mine), elements(expected)
        return my_cursor == cursor and sorted(groups(mine, name)) == sorted(groups(expected, name))
    if name == "SCAN":
        (my_cursor, my_keys), (cursor, keys) = elements(mine), elements(expected)
        return my_cursor == cursor and sorted(elements(my_keys)) == sorted(elements(keys))
    if name == "HELLO":
        return re.sub(OWN_IN_HELLO, b"", mine) == re.sub(OWN_IN_HELLO, b"", expected)
    if any(encoding in expected for encoding in (b"listpack", b"hashtable", b"intset", b"skiplist")):
        return False
    if name in ("HRANDFIELD", "SRANDMEMBER", "ZRANDMEMBER"):
        return mine[:1] != b"*" or len(elements(mine)) == len(elements(expected))
    if name in ("RANDOMKEY", "OBJECT"):
        return (mine[:3] == b"$-1") == (expected[:3] == b"$-1")
    # Redis packs strings of more than 20 bytes. compare_dumps() looks at them.
    return name == "DUMP" and min(len(mine), len(expected)) > 20


class Conversation:
    """One client at each server. Remembers the queued commands, to compare the replies of EXEC."""

    def __init__(self, ours, theirs):
        self.ours, self.theirs = ours.connect(), theirs.connect()
        self.queued = []

    def send(self, commands):
        stream = b"".join(encode(*words) for words in commands)
        self.ours.send(stream)
        self.theirs.send(stream)

    def compare(self, words):
        """Reads a reply from each server. Returns a text if they differ."""
        mine, expected = self.ours.reply(), self.theirs.reply()
        same = is_same(words, mine, expected)
        if words[0] == "EXEC" and mine[:1] == expected[:1] == b"*" and b"*-1" not in (mine[:3], expected[:3]):
            my_parts, parts = elements(mine), elements(expected)
            same = len(my_parts) == len(parts) == len(self.queued) and all(
                is_same(*item) for item in zip(self.queued, my_parts, parts))
        if expected == b"+QUEUED\r\n":
            self.queued.append(words)
        elif words[0] in ("MULTI", "RESET") and expected[:1] == b"+":
            self.queued = []
        if same:
            return None
        return "%r\n  queued: %r\n  nokv-redis:   %r\n  redis-server: %r" % (
            words, self.queued, mine, expected)

    def ask(self, *words):
        self.send([words])
        return self.compare(words)

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.ours.close()
        self.theirs.close()


def compare_commands(ours, theirs, source, count):
    with Conversation(ours, theirs) as client:
        for start in range(0, count, BATCH):
            commands = [source.command() for _ in range(BATCH)]
            client.send(commands)
            for words in commands:
                difference = client.compare(words)
                if difference:
                    return "command %d %s" % (start, difference)
    return None


def compare_watches(ours, theirs, source, count):
    """One client watches keys, another one sometimes changes something before EXEC."""
    with Conversation(ours, theirs) as watcher, Conversation(ours, theirs) as other:
        for number in range(count):
            steps = [(other, source.data_command()), (watcher, ["WATCH", *source.keys()])]
            steps += [(source.pick([watcher, other]), source.watched_command())
                      for _ in range(source.pick([0, 1, 1, 2]))]
            steps += [(other, ["SELECT", "0"]), (watcher, ["SELECT", "0"])]
            steps += [(watcher, words) for words in (["MULTI"], ["GET", source.key()], ["EXEC"])]
            for client, words in steps:
                difference = client.ask(*words)
                if difference:
                    return "watch %d %s\n  steps: %r" % (number, difference, [words for _, words in steps])
    return None


def compare_collection_dumps(ours, theirs):
    """Each server must read the collections of the other, and name the same encoding."""
    return (compare_dumps_of(ours, theirs, HASHES, "HSET", (["HGETALL"], ["HLEN"]))
            or compare_dumps_of(ours, theirs, LISTS, "RPUSH", (["LRANGE", "0", "-1"], ["LLEN"]))
            or compare_dumps_of(ours, theirs, SETS, "SADD", (["SMEMBERS"], ["SCARD"]))
            or compare_dumps_of(ours, theirs, SORTED_SETS, "ZADD",
                                (["ZRANGE", "0", "-1", "WITHSCORES"], ["ZCARD"])))


def compare_dumps_of(ours, theirs, values, command, questions):
    clients = ours.connect(), theirs.connect()
    for words in values:
        for maker, reader in (clients, clients[::-1]):
            maker.ask("DEL", "dumped")
            maker.ask(command, "dumped", *words)
            reply = maker.ask("DUMP", "dumped")
            dump = reply[reply.index(b"\r\n") + 2:-2]
            if reader.ask("RESTORE", "dumped", "0", dump, "REPLACE") != b"+OK\r\n":
                return "%s %r, dump %r is refused" % (command, words[:20], dump[:200])
            for name, *arguments in questions:
                replies = [client.ask(name, "dumped", *arguments) for client in clients]
                if not is_same([name], *replies):
                    return "%s %r, %s: %r" % (command, words[:20], name, replies)
            encodings = [client.ask("OBJECT", "ENCODING", "dumped") for client in clients]
            if encodings[0] != encodings[1]:
                return "%s %r: %r" % (command, words[:20], encodings)
    for client in clients:
        client.close()
    return None


def compare_stream_dumps(ours, theirs):
    """Each server must read the streams of the other, with their groups and pending entries."""
    clients = ours.connect(), theirs.connect()
    for count, size in ((0, 0), (3, 5), (250, 1), (250, 900)):
        for maker, reader in (clients, clients[::-1]):
            maker.ask("DEL", "dumped")
            maker.ask("XGROUP", "CREATE", "dumped", "g", "0", "MKSTREAM")
            for i in range(1, count + 1):
                maker.ask("XADD", "dumped", "%d-%d" % (i, i % 3), "f", "v" * size, *(["g", i] if i % 9 == 0 else []))
            for consumer in "ab":
                maker.ask("XREADGROUP", "GROUP", "g", consumer, "COUNT", "70", "STREAMS", "dumped", ">")
            maker.ask("XDEL", "dumped", "2-2", "120-0")
            reply = maker.ask("DUMP", "dumped")
            dump = reply[reply.index(b"\r\n") + 2:-2]
            if reader.ask("RESTORE", "dumped", "0", dump, "REPLACE") != b"+OK\r\n":
                return "the dump of a stream with %d entries is refused: %r" % (count, dump[:200])
            words = ["XINFO", "STREAM", "dumped", "FULL", "COUNT", "0"]
            replies = [client.ask(*words) for client in clients]
            if without_times(words, replies[0]) != without_times(words, replies[1]):
                return "a restored stream with %d entries: %r" % (count, replies)
    for client in clients:
        client.close()
    return None


def compare_scripts(ours, theirs):
    """Runs the scripts of redis_scripts.py and redis_functions.py in both protocols."""
    for protocol in "23":
        with Conversation(ours, theirs) as client:
            for words in [["HELLO", protocol], ["FLUSHALL"], *redis_scripts.COMMANDS,
                          *redis_functions.COMMANDS]:
                difference = client.ask(*words)
                if difference:
                    return "RESP%s %s" % (protocol, difference)
    return None


def compare_function_dumps(ours, theirs):
    """Each server must read the libraries of the other."""
    clients = ours.connect(), theirs.connect()
    for sources in redis_functions.DUMPED:
        for maker, reader in (clients, clients[::-1]):
            maker.ask("FUNCTION", "FLUSH")
            for source in sources:
                maker.ask("FUNCTION", "LOAD", source)
            reply = maker.ask("FUNCTION", "DUMP")
            dump = reply[reply.index(b"\r\n") + 2:-2]
            words = ["FUNCTION", "LIST", "LIBRARYNAME", "a", "WITHCODE"]
            replies = [reader.ask("FUNCTION", "RESTORE", dump, "FLUSH"), reader.ask("FCALL", "f", "0")]
            if replies != [b"+OK\r\n", b":1\r\n"] or reader.ask(*words) != maker.ask(*words):
                return "the dump of %r: %r" % (sources, replies)
    for client in clients:
        client.ask("FUNCTION", "FLUSH")
        client.close()
    return None


def compare_function_changes(ours, theirs, random, count):
    """Random changes of libraries, with dumps of both servers."""
    makers = ours.connect(), theirs.connect()
    dumps = []
    with Conversation(ours, theirs) as client:
        for i in range(count):
            if i % 50 == 0:
                reply = makers[i // 50 % 2].ask("FUNCTION", "DUMP")
                dumps.append(reply[reply.index(b"\r\n") + 2:-2])
            difference = client.ask(*redis_functions.random_command(random, dumps))
            # If several names collide, Redis names any of them.
            if difference and difference.count("already exists") < 2:
                return difference
    for maker in makers:
        maker.close()
    return None


def compare_dumps(ours, theirs, values):
    """Each server must read the dumps of the other."""
    clients = ours.connect(), theirs.connect()
    for value in values:
        expected = encode(value)[4:]
        for maker, reader in (clients, clients[::-1]):
            maker.ask("SET", "dumped", value)
            reply = maker.ask("DUMP", "dumped")
            dump = reply[reply.index(b"\r\n") + 2:-2]
            restored = reader.ask("RESTORE", "restored", "0", dump, "REPLACE"), reader.ask("GET", "restored")
            if restored != (b"+OK\r\n", expected):
                return "value %r, dump %r: %r" % (value, dump, restored)
    for client in clients:
        client.close()
    return None
