"""The commands with which clients and tools look at the server and control other clients.

Each conversation takes place with nokv-redis and with redis-server 7.0. The same bytes must come
back, except for times, addresses and IDs.

Usage: run redis_clients_test NOKV_REDIS_BINARY
"""

import contextlib
import re
import sys
import time
import unittest

from harness import redis_server
from harness.redis_server import Nokv, RealRedis, encode
from redis_newer_commands import NAMES, NEW_OPTIONS

BINARY = sys.argv[1] if len(sys.argv) > 1 else ""

# redis_newer_differential.py compares NAMES with Redis 8. Gateways send NOKV.FOLLOW to each other.
# redis-server has SENTINEL only if it is a sentinel.
NOT_IN_REDIS = {*NAMES, "nokv.follow", "sentinel", *(f"sentinel|{name}" for name in (
    "ckquorum get-master-addr-by-name help master masters myid replicas sentinels slaves".split()))}

# Commands with the same reply at both servers. They don't depend on each other.
SAME = """
CLIENT CACHING YES
CLIENT GETREDIR
CLIENT TRACKINGINFO
CLIENT NO-EVICT ON
CLIENT NO-EVICT maybe
CLIENT KILL
CLIENT KILL 1.2.3.4:5
CLIENT KILL ID 0
CLIENT KILL ID x
CLIENT KILL ID 9999999
CLIENT KILL ID 1 ADDR
CLIENT KILL TYPE normal ID 9999999
CLIENT KILL TYPE replica
CLIENT KILL TYPE x
CLIENT KILL USER x
CLIENT KILL SKIPME x
CLIENT PAUSE x
CLIENT PAUSE -1
CLIENT PAUSE 1 x
CLIENT PAUSE 1 write 2
CLIENT UNPAUSE
CLIENT UNBLOCK 1 error 2
COMMAND GETKEYS GET
COMMAND GETKEYS GET k
COMMAND GETKEYS NOSUCH k
COMMAND GETKEYS PING k
COMMAND GETKEYS CONFIG GET k
COMMAND GETKEYS CONFIG NOSUCH k
COMMAND GETKEYS MEMORY USAGE k
COMMAND GETKEYS MSET a 1 b 2
COMMAND GETKEYSANDFLAGS MIGRATE host 1 k 0 5000
COMMAND GETKEYS MIGRATE host 1 k 0 5000 KEYS a
COMMAND GETKEYS MSET a 1 b
COMMAND GETKEYS EVAL x 0
COMMAND GETKEYS EVAL x 2 a b c
COMMAND GETKEYS EVAL x 5 a
COMMAND GETKEYS ZUNIONSTORE d 2 a b
COMMAND GETKEYS ZUNIONSTORE d x a b
COMMAND GETKEYS BLPOP a b 0
COMMAND GETKEYS LMPOP 2 a b LEFT
COMMAND GETKEYSANDFLAGS SET k v
COMMAND GETKEYSANDFLAGS SET k v GET
COMMAND GETKEYSANDFLAGS BITFIELD k GET u8 0
COMMAND GETKEYSANDFLAGS BITFIELD k SET u8 0 1
COMMAND GETKEYSANDFLAGS SORT k BY x GET y STORE d
COMMAND GETKEYSANDFLAGS SORT_RO k
COMMAND GETKEYSANDFLAGS LMOVE a b LEFT RIGHT
COMMAND GETKEYSANDFLAGS BITOP AND d a b
COMMAND LIST FILTERBY PATTERN config|*s*stat
COMMAND LIST FILTERBY ACLCAT nosuch
COMMAND LIST FILTERBY x y
COMMAND LIST x
CONFIG SET slowlog-max-len x
CONFIG SET slowlog-max-len x Slowlog-Max-Len 6
CONFIG SET slowlog-max-len x nosuch 6
CONFIG SET slowlog-max-len -1
CONFIG SET slowlog-log-slower-than -2
CONFIG SET latency-monitor-threshold -1
LATENCY
LATENCY GRAPH command
LATENCY HISTORY command
LATENCY HISTOGRAM nosuch
LATENCY LATEST
LATENCY RESET
LATENCY RESET command
LATENCY NOSUCH
MEMORY USAGE nosuch
MEMORY USAGE
MEMORY USAGE k SAMPLES
MEMORY USAGE k SAMPLES -1
MEMORY USAGE k SAMPLES x
MEMORY USAGE k x 1
MEMORY PURGE
MONITOR x
ROLE
SLOWLOG GET x
SLOWLOG GET -2
SLOWLOG get 1 2
SLOWLOG NOSUCH
SLOWLOG RESET
SLOWLOG LEN
SWAPDB
SWAPDB x 1
SWAPDB 1 x
SWAPDB 0 99
SWAPDB 3 3
"""


# One after the other, by one client.
TRACKING = """
CLIENT TRACKING x
CLIENT TRACKING ON PREFIX a
CLIENT TRACKING ON REDIRECT x
CLIENT TRACKING ON REDIRECT 9999999
CLIENT TRACKING ON BCAST OPTIN
CLIENT TRACKING ON BCAST PREFIX ab PREFIX a
CLIENT TRACKING ON BCAST PREFIX cd PREFIX ab NOLOOP
CLIENT TRACKINGINFO
CLIENT TRACKING ON BCAST PREFIX abc
CLIENT TRACKING ON OPTIN
CLIENT TRACKING OFF
CLIENT TRACKING ON OPTIN
CLIENT CACHING NO
CLIENT CACHING YES
CLIENT TRACKINGINFO
CLIENT TRACKING ON OPTOUT
CLIENT GETREDIR
CLIENT TRACKING OFF
CLIENT TRACKINGINFO
"""


def without_notes(reply):
    """COMMAND INFO without Redis's explanations of some keys."""
    return re.sub(rb"([*%])(\d+)\r\n\$5\r\nnotes\r\n\$\d+\r\n[^\r]*\r\n",
                  lambda match: b"%s%d\r\n" % (match[1], int(match[2]) - (2 if match[1] == b"*" else 1)),
                  reply)


def nested(reply):
    """The lists in a reply of RESP2."""
    def read(position):
        end = reply.index(b"\r\n", position)
        kind, rest = reply[position:position + 1], reply[position + 1:end]
        if kind == b"$":
            return reply[end + 2:end + 2 + int(rest)].decode(), end + 4 + int(rest)
        if kind != b"*":
            return rest.decode(), end + 2
        found, position = [], end + 2
        for _ in range(int(rest)):
            item, position = read(position)
            found.append(item)
        return found, position

    return read(0)[0]


def arguments_of(docs, new_option=None):
    """The arguments in a reply of COMMAND DOCS, without their history and `new_option`."""
    if not isinstance(docs, list):
        return docs
    pairs = dict(zip(docs[::2], docs[1::2])) if docs and isinstance(docs[0], str) else None
    if pairs is None or "name" not in pairs:
        return [arguments_of(item, new_option) for item in docs if not isinstance(item, list) or new_option not in item]
    return {name: arguments_of(value, new_option) for name, value in pairs.items()
            if "since" not in name and name != "display_text"}


def without_addresses(lines):
    """Lines of MONITOR without times and ports."""
    return [re.sub(rb"^\+[\d.]+ \[(\d+) [\d.:]+\]", rb"[\1 client]", re.sub(rb"^\+[\d.]+ \[(\d+) lua\]", rb"[\1 lua]", line))
            for line in lines]


class Conversations(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if not RealRedis.available():
            redis_server.skip("no redis-server 7.0 on this machine")
        theirs = RealRedis()
        cls.addClassCleanup(theirs.stop)
        cls.servers = [cls.start_gateway(), theirs]

    @classmethod
    def start_gateway(cls):
        scratch = redis_server.scratch()
        cls.addClassCleanup(scratch.cleanup)
        gateway = Nokv(BINARY, redis_server.workdir(scratch.name))
        cls.addClassCleanup(gateway.stop)
        return gateway

    def compare(self, talk):
        """`talk` gets a function that connects, and returns what the clients have seen."""
        seen = []
        for server in self.servers:
            with contextlib.ExitStack() as clients:
                seen.append(talk(lambda: clients.enter_context(contextlib.closing(server.connect()))))
        self.assertEqual(*seen)
        return seen[0]

    def test_replies(self):
        for protocol in "23":
            for line in SAME.strip().splitlines():
                with self.subTest(command=line, protocol=protocol):
                    def talk(connect):
                        client = connect()
                        client.ask("HELLO", protocol)
                        return client.ask(*line.split())
                    self.compare(talk)

    def settle_tracking(self):
        """Waits until the gateway invalidates only keys that have changed. A single database always does."""

    def test_tracking(self):
        self.settle_tracking()

        def talk(connect):
            reader, writer = connect(), connect()
            reader.ask("HELLO", "3")
            seen = [reader.ask(*line.split()) for line in TRACKING.strip().splitlines()]
            reader.ask("CLIENT", "TRACKING", "ON")
            for words in (["SET", "k", "1"], ["APPEND", "k", "2"], ["RENAME", "k", "k2"], ["FLUSHALL"]):
                reader.ask("MGET", "k", "k2")
                seen += [writer.ask(*words), reader.reply()]
                if words[0] == "RENAME":
                    seen.append(reader.reply())
            reader.ask("GET", "k")
            return seen + [reader.ask("SET", "k", "1"), reader.reply(), reader.ask("PING")]

        self.compare(talk)

    def test_a_block_can_turn_tracking_on(self):
        self.settle_tracking()

        def talk(connect):
            reader, writer = connect(), connect()
            reader.ask("HELLO", "3")
            seen = []
            for before, inside in (("ON OPTIN", "CLIENT CACHING YES"), ("OFF", "CLIENT TRACKING ON")):
                reader.ask("CLIENT", "TRACKING", *before.split())
                for words in (["MULTI"], inside.split(), ["GET", "block"], ["EXEC"]):
                    seen.append(reader.ask(*words))
                seen += [reader.ask("PING"), writer.ask("SET", "block", "new"), reader.reply(), reader.ask("PING")]
            return seen

        self.compare(talk)

    def test_lookups_are_counted(self):
        def talk(connect):
            client = connect()
            client.ask("CONFIG", "RESETSTAT")
            for line in ("HSET lh f v", "HGET lh f", "EXISTS lh none", "TTL lh", "TYPE none", "ZUNION 2 none none",
                         "MGET none lh", "STRLEN none", "DUMP lh", "INCR lcount", "HDEL lh f", "DEL lcount"):
                client.ask(*line.split())
            return re.findall(rb"keyspace_[a-z]+:\d+", client.ask("INFO", "stats"))

        self.compare(talk)

    def test_client_list(self):
        def talk(connect):
            client, subscriber, block = connect(), connect(), connect()
            subscriber.ask("CLIENT", "SETNAME", "subscriber")
            subscriber.ask("SUBSCRIBE", "a")
            subscriber.ask("PSUBSCRIBE", "b*")
            block.ask("CLIENT", "SETNAME", "block")
            block.ask("CLIENT", "NO-EVICT", "ON")
            block.ask("MULTI")
            block.ask("PING")
            lines = client.ask("CLIENT", "LIST") + client.ask("CLIENT", "LIST", "TYPE", "pubsub")
            return re.findall(rb"name=(\w+) .*(flags=\w+ db=0 sub=\d+ psub=\d+ ssub=\d+ multi=-?\d+)", lines)

        self.compare(talk)

    def test_command_info(self):
        def names(server):
            with contextlib.closing(server.connect()) as client:
                return set(nested(client.ask("COMMAND", "LIST")))

        ours, theirs = map(names, self.servers)
        self.assertEqual(ours - theirs, NOT_IN_REDIS)
        containers = {name.split("|")[0] for name in theirs if "|" in name}
        for protocol in "23":
            for name in sorted(ours & theirs - containers):
                with self.subTest(command=name, protocol=protocol):
                    def talk(connect):
                        client = connect()
                        client.ask("HELLO", protocol)
                        reply = without_notes(client.ask("COMMAND", "INFO", name))
                        return reply.replace(b"rank\r\n:-3", b"rank\r\n:3")  # ZRANK has WITHSCORE here.
                    self.compare(talk)

    def test_command_docs(self):
        clients = [server.connect() for server in self.servers]
        for client in clients:
            self.addCleanup(client.close)
        names = nested(clients[0].ask("COMMAND", "LIST"))
        for name in names:
            with self.subTest(command=name):
                found = []
                for client in clients:
                    docs = nested(client.ask("COMMAND", "DOCS", name))
                    pairs = dict(zip(docs[1][::2], docs[1][1::2])) if docs else {}
                    found.append((pairs.get("group"), arguments_of(pairs.get("arguments"), NEW_OPTIONS.get(name))))
                if name not in NOT_IN_REDIS:
                    self.assertEqual(*found)

    def test_info_has_all_fields(self):
        found = []
        for server in self.servers:
            with contextlib.closing(server.connect()) as client:
                client.ask("SET", "k", "v")
                for section in ("default", "everything"):
                    fields = re.findall(rb"\n([a-z_0-9]+):", client.ask("INFO", section))
                # Databases are missing on a cluster, and the rest depends on what has run.
                found.append({name for name in fields
                              if not re.match(rb"db\d|cmdstat|errorstat|latency_perc", name)})
        self.assertEqual(found[1] - found[0], set())

    def test_slowlog(self):
        def talk(connect):
            client = connect()
            client.ask("CLIENT", "SETNAME", "me")
            client.ask("CONFIG", "SET", "slowlog-log-slower-than", "0", "slowlog-max-len", "20")
            client.ask("SLOWLOG", "RESET")
            client.ask("SET", "k", "x" * 200)
            client.ask("SADD", "s", *range(40))
            client.ask("AUTH", "secret")
            for words in (["MULTI"], ["INCR", "n"], ["EXEC"], ["EVAL", "return redis.call('get', 'n')", "0"]):
                client.ask(*words)
            client.ask("CONFIG", "SET", "slowlog-log-slower-than", "-1")
            reply = client.ask("SLOWLOG", "GET", "-1")
            length = client.ask("SLOWLOG", "LEN"), client.ask("SLOWLOG", "GET", "0")
            client.ask("CONFIG", "SET", "slowlog-log-slower-than", "10000000", "slowlog-max-len", "2")
            length += client.ask("SLOWLOG", "LEN"), client.ask("SLOWLOG", "RESET")
            # Numbers, addresses, and the name in entries of scripts.
            return re.sub(rb":\d+\r\n|\$\d+\r\n[\d.?]+:\d+\r\n|\$2\r\nme\r\n|\$0\r\n\r\n|\$3\r\nlua\r\n",
                          b"", reply), length

        self.compare(talk)

    def test_monitor(self):
        def talk(connect):
            monitor, client = connect(), connect()
            seen = [monitor.ask("MONITOR")]
            client.ask("SELECT", "2")
            client.ask("SET", "k", b"\"\\\r\n\t\a\b\x00\xff ")
            for words in (["AUTH", "a", "b"], ["HELLO", "2", "AUTH", "a", "b", "SETNAME", "c"],
                          ["CONFIG", "GET", "save"], ["NOSUCH"], ["GET"], ["BLPOP", "l", "0.01"],
                          ["MULTI"], ["GET", "k"], ["INCR", "n"], ["EXEC"],
                          ["EVAL", "redis.call('select', 3) return redis.call('set', KEYS[1], 1)", "1", "k"],
                          ["PING", "end"]):
                client.ask(*words)
            lines = []
            while not lines or b'"end"' not in lines[-1]:
                lines.append(monitor.reply())
            # A monitor is a client like any other.
            seen += [monitor.ask("RESET"), monitor.ask("ECHO", "x")]
            return seen, without_addresses(lines)

        self.compare(talk)

    def test_clients_are_killed(self):
        def talk(connect):
            killer, victim, waiting = connect(), connect(), connect()
            ids = [client.ask("CLIENT", "ID")[1:-2].decode() for client in (killer, victim, waiting)]
            waiting.send(encode("BLPOP", "nothing", "0"))
            seen = [killer.ask("CLIENT", "KILL", "ID", ids[0])]
            seen += [killer.ask("CLIENT", "KILL", "ID", number) for number in ids[1:]]
            seen += [victim.rest(), waiting.rest()]
            address = "127.0.0.1:%d" % killer.socket.getsockname()[1]
            seen += [killer.ask("CLIENT", "KILL", "SKIPME", "no", "ADDR", address), killer.rest()]
            other = connect()
            address = "127.0.0.1:%d" % other.socket.getsockname()[1]
            return seen + [other.ask("CLIENT", "KILL", address), other.rest()]

        self.assertEqual(self.compare(talk)[:3], [b":0\r\n", b":1\r\n", b":1\r\n"])

    def test_pause(self):
        def blocked(client):
            return int(re.search(rb"blocked_clients:(\d+)", client.ask("INFO", "clients"))[1])

        def talk(connect):
            admin, writer, block = connect(), connect(), connect()
            admin.ask("DEL", "k")
            block.ask("MULTI")
            block.ask("SET", "b", "1")
            seen = [admin.ask("CLIENT", "PAUSE", "60000", "WRITE")]
            writer.send(encode("GET", "k") + encode("SET", "k", "v") + encode("GET", "k"))
            block.send(encode("EXEC"))
            seen += [writer.reply(), admin.ask("SET", "k")]
            for _ in range(200):
                if blocked(admin) == 2:
                    break
                time.sleep(0.01)
            seen += [blocked(admin), admin.ask("GET", "k"), admin.ask("CLIENT", "UNPAUSE")]
            seen += [writer.reply(), writer.reply(), block.reply(), blocked(admin)]
            started = time.monotonic()
            seen += [admin.ask("CLIENT", "PAUSE", "300"), admin.ask("PING")]
            return seen, time.monotonic() - started > 0.25

        self.assertTrue(self.compare(talk)[1])

    def test_databases_are_swapped(self):
        def talk(connect):
            client, watcher, waiting = connect(), connect(), connect()
            client.ask("FLUSHALL")
            client.ask("SELECT", "4")
            client.ask("SET", "both", "4", "EX", "1000")
            client.ask("RPUSH", "large", *("x" * 50 for _ in range(1000)))
            client.ask("RPUSH", "wanted", "element")
            watcher.ask("SELECT", "5")
            watcher.ask("SET", "both", "5")
            watcher.ask("WATCH", "both")
            waiting.ask("SELECT", "5")
            waiting.send(encode("BLPOP", "wanted", "0"))
            time.sleep(0.1)
            seen = [client.ask("SWAPDB", "4", "5"), waiting.reply()]
            for words in (["MULTI"], ["PING"], ["EXEC"]):
                seen.append(watcher.ask(*words))
            for asker in (client, watcher):
                seen += [asker.ask(*words) for words in (
                    ["DBSIZE"], ["GET", "both"], ["LLEN", "large"], ["LINDEX", "large", "999"])]
                seen.append(int(asker.ask("TTL", "both")[1:]) > 900)
            return seen

        self.compare(talk)

    def test_durations_are_counted(self):
        def talk(connect):
            client = connect()
            client.ask("CONFIG", "RESETSTAT")
            client.ask("SET", "k", "v")
            client.ask("SET", "k", "v")
            client.ask("CLIENT", "ID")
            client.ask("CLIENT", "GETNAME")
            reply = client.ask("LATENCY", "HISTOGRAM", "set", "nosuch", "client|id", "get")
            return re.findall(rb"[a-z|]+\r\n\*4\r\n\$5\r\ncalls\r\n:\d+", reply)

        self.assertEqual(len(self.compare(talk)), 2)

    def test_memory(self):
        def talk(connect):
            client = connect()
            client.ask("SET", "k", "x" * 100000)
            client.ask("RPUSH", "l", *("x" * 1000 for _ in range(1000)))
            client.ask("ZADD", "z", *(word for i in range(1000) for word in (i, "%0500d" % i)))
            client.ask("HSET", "h", *(word for i in range(1000) for word in (i, "x" * 1000)))
            sizes = [int(client.ask("MEMORY", "USAGE", key, "SAMPLES", "0")[1:-2]) for key in "klzh"]
            stats = client.ask("MEMORY", "STATS")
            # Without those of databases, because the keys of a cluster are not counted.
            fields = re.findall(rb"\$\d+\r\n((?!overhead.hash)[a-z.-]+)\r\n[:$]", stats)
            # Within a factor of 2.5.
            return [size > 40000 and size < 2500000 for size in sizes], fields

        self.compare(talk)

    def test_a_slow_monitor_is_disconnected(self):
        server = self.servers[0]
        monitor, client = server.connect(), server.connect()
        self.addCleanup(monitor.close)
        self.addCleanup(client.close)
        monitor.ask("MONITOR")
        for _ in range(100):
            self.assertEqual(client.ask("ECHO", "x" * 1000000)[:1], b"$")
        self.assertLess(len(monitor.rest()), 80 << 20)
        self.assertNotIn(b"flags=O", client.ask("CLIENT", "LIST"))


if __name__ == "__main__":
    if not BINARY:
        sys.exit(__doc__)
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]], verbosity=2)
