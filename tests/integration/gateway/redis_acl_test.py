"""Redis's ACL, with an embedded database and on a cluster of real processes.

Usage: run redis_acl_test PROGRAMS [TEST...]

With NOKV_WRITE_TABLE=1, the test of the table writes tests/data/redis_permissions.txt.
"""

import os
import pathlib
import types

import job_queues
import redis_acl_rules
from harness import cluster_case, cluster_processes as processes, redis_server, secured_cluster
from harness.daemons import Daemon, free_port
from harness.redis_server import encode
from redis_acl_rules import decode, fields

TABLE = pathlib.Path(__file__).resolve().parents[2] / "data" / "redis_permissions.txt"
TABLE_HEAD = """# Who may run each Redis command with authentication. All keys and channels begin with app/.
# redis_acl_test.py compares this table with a gateway's replies.
#
# `other` may read and write another prefix. `reader`, `writer` and `both` have grants for app/.
# `nobody` has not signed in, and `node` has only the certificate of a node.
#
# yes: allowed    auth: NOAUTH    cmd, key, chan: NOPERM for the command, a key or a channel

"""
GRANTS = {"other": ("readwrite", "other/"), "reader": ("read", "app/"), "writer": ("write", "app/"),
          "both": ("readwrite", "app/")}
QUEUE_PREFIXES = {"BullMQ": "bull:", "Celery": "celery", "RQ": "rq:", "Sidekiq": ""}
# After these commands, a connection is of no use for the next one.
LAST_COMMANDS = {"monitor", "multi", "psubscribe", "quit", "reset", "ssubscribe", "subscribe"}
IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
OK = b"+OK\r\n"

# The words of each line go to a gateway and to redis-server.
SAME_REPLIES = """ACL USERS; ACL LIST; ACL GETUSER default; ACL GETUSER nobody; ACL WHOAMI; ACL CAT nothing
ACL CAT a b; ACL LOAD; ACL SAVE; ACL GENPASS 0; ACL GENPASS 4097; ACL GENPASS x; ACL GENPASS 1 2
ACL LOG x; ACL LOG -1; ACL LOG 1 2; ACL DELUSER default; ACL DELUSER nobody; ACL DRYRUN nobody GET a
ACL DRYRUN default NOTHING; ACL DRYRUN default GET; CLIENT KILL USER nobody; AUTH x; AUTH a b c
ACL SETUSER v; ACL SETUSER w on nopass %R~a &b +@hash -hset (~c +get); ACL LIST; ACL USERS
ACL SETUSER v >one +@all; AUTH v one; ACL SETUSER v on; AUTH v two; HELLO 3 AUTH v two; AUTH v one
ACL WHOAMI; ACL SETUSER v <one; AUTH v one; RESET; ACL WHOAMI; CLIENT KILL USER v; ACL DELUSER v v w x
ACL SETUSER default off; RESET; PING; AUTH default x"""


def outcome_of(reply):
    if reply.startswith(b"-NOAUTH"):
        return "auth"
    if not reply.startswith(b"-NOPERM"):
        return "yes"
    return "key" if b"keys" in reply and b" run " not in reply else \
        "chan" if b"channels used" in reply else "cmd"


def column_of(caller, port, entries):
    client, column = caller.redis(port), []
    for name, entry in entries:
        column.append(outcome_of(client.ask(*redis_acl_rules.shortest_call(entry, lambda: "app/*"))))
        if name in LAST_COMMANDS:
            client.close()
            client = caller.redis(port)
    client.close()
    return column


class Case(cluster_case.BaseCase):
    def setUp(self):
        self.scratch = self.enter(redis_server.scratch())

    def connect(self, caller, port):
        client = caller.redis(port)
        self.addCleanup(client.close)
        return client

    def compare_with_redis(self, port, rounds):
        if not redis_server.RealRedis.available():
            self.skipTest("no redis-server 7.0 on this machine")
        redis = redis_server.RealRedis()
        self.addCleanup(redis.stop)
        gateway = types.SimpleNamespace(connect=lambda: redis_server.Raw(port))
        for seed in range(20 if IS_LONG else 1):
            comparison = redis_acl_rules.Comparison(gateway, redis, seed * 1000 + rounds)
            comparison.run(rounds)
            self.assertGreater(min(comparison.allowed, comparison.refused), rounds)
        clients = [self.connect(secured_cluster.Caller(), at) for at in (port, redis.port)]
        comparison.same(clients, "ACL", "DELUSER", "u")
        for line in SAME_REPLIES.replace("\n", ";").split(";"):
            comparison.same(clients, *line.split())

    def check_table(self, server, callers):
        callers = {"nobody": server.anonymous, **callers, "admin": server.admin, "node": server.node}
        entries = sorted(redis_acl_rules.commands_of(self.connect(server.admin, server.port)).items())
        columns = [column_of(caller, server.port, entries) for caller in callers.values()]
        rows = [("command", *callers), *zip((name for name, _ in entries), *columns)]
        text = TABLE_HEAD + "".join(
            (f"{row[0]:34}" + "".join(f"{cell:8}" for cell in row[1:])).rstrip() + "\n" for row in rows)
        if os.environ.get("NOKV_WRITE_TABLE"):
            TABLE.write_text(text)
        self.assertEqual(set(text.splitlines()) ^ set(TABLE.read_text().splitlines()), set())


class Embedded(Case):
    def start_plain(self):
        """Its log is a file, because nobody would read a pipe."""
        port = free_port()
        gateway = Daemon("gateway", [
            os.path.join(cluster_case.PROGRAMS, "nokv-redis"), "--addr", f"127.0.0.1:{port}",
            "--workdir", redis_server.workdir(self.scratch)], os.path.join(self.scratch, "gateway.log"))
        gateway.start()
        self.addCleanup(gateway.kill)
        self.wait_for("the gateway serves", lambda: processes.ask(port, "PING"))
        return gateway, port

    def test_replies_are_those_of_redis(self):
        self.compare_with_redis(self.start_plain()[1], 300)

    def test_an_acl_file_is_imported_as_a_whole(self):
        client = self.connect(secured_cluster.Caller(), self.start_plain()[1])
        file = pathlib.Path(self.scratch, "users.acl")

        def run(text, *flags):
            file.write_text(text)
            return processes.run_nokv(cluster_case.PROGRAMS, "user", "import", str(file), "--timeout", "30s",
                                      "--workdir", redis_server.workdir(self.scratch), *flags)
        shop = "user shop on sanitize-payload >pw ~* resetchannels db=1 +@all -@json -delifeq\n"
        self.assertIn("line 2", run(shop + "user b on +@all -flushal").stderr)
        self.assertEqual(processes.output_of(run(shop)).strip(), "imported 1 user")
        self.assertIn("exists already", run(shop).stderr)
        processes.output_of(run(shop + "user default on nopass +@all", "--update"))
        self.wait_for("the default user has lost its keys", lambda: b"-NOPERM" in client.ask("GET", "k"))
        self.assertEqual([client.ask(*line.split())[:3] for line in ("AUTH shop pw", "GET k", "SELECT 1", "GET k")],
                         [b"+OK", b"-NO", b"+OK", b"$-1"])

    def test_users_survive_a_kill_and_passwords_appear_nowhere(self):
        plain = secured_cluster.Caller()
        gateway, port = self.start_plain()
        admin, monitor = self.connect(plain, port), self.connect(plain, port)
        admin.ask("CONFIG", "SET", "slowlog-log-slower-than", 0)
        monitor.ask("MONITOR")
        shown = b"".join(admin.ask(*line.split()) for line in (
            "ACL SETUSER u on >secret1 ~a +@all", "ACL SETUSER u <secret2", "ACL SETUSER u secret3",
            "AUTH u secret4", "HELLO 2 AUTH u secret5", "ATUH u secret6", "NOKV.FOLLOW secret7 1",
            "ACL DRYRUN u AUTH secret8", "CONFIG SET requirepass secret9", "ACL LIST", "ACL LOG",
            "SLOWLOG GET 100", "CONFIG GET *", "ECHO end"))
        while b'"end"' not in (line := monitor.reply()):
            shown += line
        gateway.kill()
        log = secured_cluster.read_bytes(gateway.log)
        self.assertNotIn(b"secret", shown + log)
        self.assertRegex(log, rb'sign-in of user "u" from 127.0.0.1:\d+ failed')
        self.assertRegex(log, rb'user "default" from 127.0.0.1:\d+: ACL SETUSER "u"')

        user = self.connect(plain.but(user="u", password="secret1"), self.start_plain()[1])
        self.assertEqual([outcome_of(user.ask("GET", key)) for key in "ab"], ["yes", "key"])
        self.assertIn(b" user=u ", user.ask("CLIENT", "INFO"))

    def test_wrong_passwords_do_not_stall_others(self):
        plain, port = secured_cluster.Caller(), self.start_plain()[1]
        client = self.connect(plain, port)
        for name in "uv":
            client.ask("ACL", "SETUSER", name, "on", ">right", "~*", "+@all")
        guessers = [self.connect(plain, port) for _ in range(4)]
        for i, guesser in enumerate(guessers):
            guesser.send(b"".join(encode("AUTH", "u", f"wrong-{i}-{j}") for j in range(1000)))
        self.assertIn(b"WRONGPASS", guessers[0].reply())
        self.assertEqual(client.ask("AUTH", "v", "right"), OK)
        for i in range(1, 501):
            self.assertEqual(client.ask("INCR", "n"), b":%d\r\n" % i)
        # If each command had waited for a hash, there would be more failures than commands.
        self.assertLess(fields(decode(client.ask("ACL", "LOG"))[0])["count"], 500)

    def test_a_revoke_ends_a_running_sync(self):
        plain = secured_cluster.Caller()
        gateway, port = self.start_plain()
        admin = self.connect(plain, port)
        admin.ask("SET", "large", os.urandom(48 << 20))  # The sockets have room for less.
        readers = {}
        for name in ("kept", "narrowed", "removed"):
            admin.ask("ACL", "SETUSER", name, "on", "nopass", "~*", "+@all")
            readers[name] = self.connect(plain.but(user=name, password="any"), port)
            readers[name].ask("REPLCONF", "capa", "eof", "rdb-only", 1)
            readers[name].send(encode("SYNC"))
            self.assertEqual(readers[name].socket.recv(1), b"$")
        admin.ask("ACL", "SETUSER", "narrowed", "resetkeys", "~a")
        admin.ask("ACL", "DELUSER", "removed")
        self.wait_for("two end", lambda: secured_cluster.read_bytes(gateway.log).count(
            b"its user has lost the permission") == 2)
        self.assertEqual([name for name, one in readers.items() if len(one.rest()) > 48 << 20], ["kept"])

    def test_job_queues_need_only_a_grant(self):
        modules = os.path.join(os.path.dirname(cluster_case.PROGRAMS), "npm")
        database = self.enter(secured_cluster.SecuredDatabase(cluster_case.PROGRAMS, self.scratch))
        callers = {name: database.add_user(name, ("readwrite", prefix))
                   for name, prefix in QUEUE_PREFIXES.items() if not job_queues.missing(name, modules)}
        database.enable_checking()
        database.start()
        queues = []
        for name, caller in callers.items():
            url = f"rediss://{name}:{caller.password}@127.0.0.1:{database.port}/0"
            if name in ("Celery", "RQ"):
                url += f"?ssl_ca_certs={caller.ca}&ssl_cert_reqs=required"
            queues.append(self.enter(job_queues.JobQueue(name, os.path.join(self.scratch, name), database.port, [
                f"REDIS_URL={url}", f"NODE_PATH={modules}/node_modules", f"NODE_EXTRA_CA_CERTS={caller.ca}",
                f"SSL_CERT_FILE={caller.ca}", "CELERY_KEY_PREFIX=celery:"])))
            queues[-1].workers[0].start()
            queues[-1].want(4)
        for queue in queues:
            queue.wait("done")
        self.assertEqual(decode(self.connect(database.admin, database.port).ask("ACL", "LOG")), [])

    def test_each_command_has_a_rule_and_no_reply_shows_the_values_of_others(self):
        database = self.enter(secured_cluster.SecuredDatabase(cluster_case.PROGRAMS, self.scratch))
        callers = {name: database.add_user(name, grant) for name, grant in GRANTS.items()}
        database.enable_checking()
        database.start()
        self.check_table(database, callers)
        self.check_nothing_is_shown(database, callers["both"])
        self.check_only_administrators_change_granted_users(database)
        holder = self.connect(database.authority.client("reader"), database.port)
        self.assertEqual(holder.ask("RESET") + holder.ask("ACL", "WHOAMI"), b"+RESET\r\n$6\r\nreader\r\n")

    def check_nothing_is_shown(self, server, caller):
        admin, user, cache = (self.connect(one, server.port) for one in (server.admin, caller, caller))
        admin.ask("CONFIG", "SET", "notify-keyspace-events", "KEA")
        cache.ask("HELLO", 3)
        cache.ask("CLIENT", "TRACKING", "ON", "BCAST")
        admin.ask("SET", "other/1", "hidden")
        # Redis shows the names of all keys in these three ways too.
        names = cache.reply() + user.ask("KEYS", "*") + user.ask("SCAN", 0, "COUNT", 1000)
        self.assertEqual(names.count(b"other/1"), 3)
        user.ask("RPUSH", "app/list", "1")
        replies = b"".join(user.ask(*line.split()) for line in (
            "SORT app/list GET other/*", "SORT app/list BY other/* STORE app/copy", "INFO everything",
            "LRANGE app/copy 0 -1", "PSUBSCRIBE *", "PSUBSCRIBE __keyspace@0__:*", "SLOWLOG GET",
            "SUBSCRIBE __keyevent@0__:set", "MONITOR", "SYNC", "NOKV.FOLLOW x 1", "CLIENT LIST"))
        replies += user.ask("EVAL", "return redis.call('get', 'other/' .. 1)", 0)
        self.assertNotIn(b"hidden", names + replies)
        self.assertNotIn(b"other/1", replies)
        self.assertEqual(user.ask("PING"), b"+PONG\r\n")  # It has become no subscriber.

    def check_only_administrators_change_granted_users(self, server):
        admin = self.connect(server.admin, server.port)
        admin.ask("ACL", "SETUSER", "operator", "on", ">right", "~app/*", "+@all")
        operator = self.connect(server.anonymous.but(user="operator", password="right"), server.port)
        for line in ("ACL SETUSER admin >mine", "ACL SETUSER reader >mine", "ACL DELUSER reader", "SYNC"):
            self.assertRegex(operator.ask(*line.split()), b"^-NOPERM NoKV")
        self.assertEqual(operator.ask("ACL", "SETUSER", "open", "on", "nopass", "+@all"), OK)
        self.assertRegex(operator.ask("AUTH", "open", "any"), b"^-WRONGPASS")
        for line in ("ACL DELUSER admin", "ACL SETUSER admin off", "ACL SETUSER admin clearselectors"):
            self.assertRegex(admin.ask(*line.split()), b"^-ERR NoKV.*administrator")
        self.assertEqual(admin.ask("ACL", "SETUSER", "operator", "off"), OK)
        self.assertEqual(operator.rest(), b"")


class OnCluster(Case):
    def test_replies_are_those_of_redis(self):
        cluster = self.enter(processes.Cluster(cluster_case.PROGRAMS, self.scratch))
        self.compare_with_redis(cluster.start().port, 100)

    def test_gateways_share_users_and_changes_reach_open_connections(self):
        cluster = self.enter(secured_cluster.SecuredCluster(cluster_case.PROGRAMS, self.scratch))
        cluster.start()
        other = cluster.add_gateway()
        early = self.connect(cluster.anonymous, other)
        self.assertEqual(early.ask("ACL", "SETUSER", "u", "on", ">right", "~*", "&*", "+@all"), OK)
        callers = {name: cluster.add_user(name, grant) for name, grant in GRANTS.items()}
        cluster.enable_checking()
        self.wait_for("it needs a password", lambda: outcome_of(early.ask("GET", "a")) == "auth")
        self.check_table(cluster, callers)

        admin = self.connect(cluster.admin, cluster.port)
        caller = cluster.anonymous.but(user="u", password="right")
        user, subscriber, waiter = (self.connect(caller, other) for _ in range(3))
        subscriber.ask("SUBSCRIBE", "news")
        self.wait_for("messages pass", lambda: admin.ask("PUBLISH", "news", "1") == b":1\r\n")
        waiter.send(encode("BLPOP", "list", 0))
        self.assertEqual(admin.ask("ACL", "SETUSER", "u", "resetkeys", "resetchannels"), OK)
        self.wait_for("its keys are gone", lambda: outcome_of(user.ask("GET", "a")) == "key")
        self.assertEqual(subscriber.rest(), encode("message", "news", "1"))
        admin.ask("RPUSH", "list", "kept")
        self.assertEqual(outcome_of(waiter.reply()), "key")
        self.assertEqual(admin.ask("LLEN", "list"), b":1\r\n")
        self.assertEqual(admin.ask("ACL", "DELUSER", "u"), b":1\r\n")
        self.assertEqual(user.rest(), b"")

        reader = self.connect(callers["reader"], other)
        secured_cluster.output_of(cluster.manage("user", "revoke", "reader", "read", "app/"))
        self.wait_for("its grant is gone", lambda: outcome_of(reader.ask("GET", "app/1")) != "yes")
        self.check_start_without_pd(cluster, callers["both"])

    def check_start_without_pd(self, cluster, caller):
        for daemon in (cluster.gateway, *cluster.pds.values()):
            daemon.kill()
        cluster.gateway.start()
        self.wait_for("it listens", lambda: cluster.page(cluster.metrics_of_gateway, "/healthz")[0])
        stranger = self.connect(cluster.anonymous, cluster.port)
        self.assertEqual(stranger.ask("PING"), b"+PONG\r\n")
        self.assertRegex(stranger.ask("SET", "app/1", "1"), b"^-TRYAGAIN")
        for daemon in cluster.pds.values():
            daemon.start()
        self.wait_for("it knows the users", lambda: outcome_of(stranger.ask("PING")) == "auth")
        self.assertEqual(stranger.ask("AUTH", caller.user, caller.password), OK)


if __name__ == "__main__":
    cluster_case.main(__doc__)
