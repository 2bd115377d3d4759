"""Runs `nokv user` and `nokv auth` in both modes, and carries users through backups.

usage: run users_test FOLDER_OF_PROGRAMS [TEST...]

NOKV_TEST_SCALE=long has more users, and more restores.
"""

import json
import os
import shutil
import stat
import subprocess
import sys
import unittest

from harness import cluster_case, cluster_processes as processes, redis_server, secured_cluster as secured
from harness.cluster_case import FAILURE, USAGE
from harness.daemons import Failure

OK = b"+OK\r\n"
IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
MANY_USERS = 2000 if IS_LONG else 100
NOBODY = 65534


def new_password(text):
    return {"NOKV_NEW_PASSWORD": text}


class UsersCase(cluster_case.Case):
    def setUp(self):
        self.scratch = self.enter(redis_server.scratch())

    def path(self, name):
        return os.path.join(self.scratch, name)

    def database(self, name="embedded"):
        return self.enter(secured.SecuredDatabase(cluster_case.PROGRAMS, self.path(name)))

    def empty_cluster(self, name, kind=secured.SecuredCluster):
        cluster = self.enter(kind(cluster_case.PROGRAMS, self.path(name), stores=1))
        for daemon in cluster.daemons():
            daemon.start()
        cluster.wait_for_version(processes.CLUSTER_VERSION)
        return cluster

    @staticmethod
    def nokv(*words, **options):
        return secured.run_nokv(cluster_case.PROGRAMS, *words, **options)

    def json(self, result):
        self.assertEqual(result.returncode, 0, result.stderr)
        return json.loads(result.stdout)

    def says(self, result, code, *words):
        self.assertEqual(result.returncode, code, result.stderr)
        for word in words:
            self.assertIn(word, result.stdout + result.stderr)

    def connect(self, caller, port):
        client = caller.redis(port)
        self.addCleanup(client.close)
        return client

    def check_sign_in(self, alice, port):
        """`alice` may read the keys with the prefix a/, and nobody else gets in."""
        client = self.connect(alice, port)
        self.assertEqual(client.ask("GET", "a/1"), b"$3\r\none\r\n")
        self.assertRegex(client.ask("GET", "b/1"), b"^-NOPERM")
        self.assertRegex(client.ask("AUTH", "alice", "wrong"), b"^-WRONGPASS")
        self.assertRegex(self.connect(alice.but(user=None), port).ask("GET", "a/1"), b"^-NOAUTH")


class Embedded(UsersCase):
    def test_a_wrong_command_line_creates_nothing(self):
        workdir = self.path("absent")
        empty = self.path("empty")
        with open(empty, "w", encoding="utf-8") as file:
            file.write("\n")
        for words, cause in [
                (["add", "alice"], "password is missing"),
                (["add", "alice", "--new-password-file", empty], "empty"),
                (["add", "alice", "--new-password-file", empty, "--no-password"], "excludes"),
                (["add", "", "--no-password"], "name"),
                (["add", "a b", "--no-password"], "space"),
                (["add", "a:b", "--no-password"], "colon"),
                (["add", "x" * 300, "--no-password"], "256"),
                (["add", "nokv-node", "--no-password"], "certificates"),
                (["grant", "alice", "read"], "prefix is missing"),
                (["grant", "alice", "read", "app:*"], "no pattern"),
                (["grant", "alice", "read", r"\xffr"], "system"),
                (["grant", "alice", "read", "--hex", "xyz"], "hex"),
                (["grant", "alice", "admin", "app:"], "no prefix"),
                (["grant", "alice", "all", "app:"], "readwrite"),
                (["list", "--pd-addr", "no address"], "excludes")]:
            self.says(self.nokv("user", *words, "--workdir", workdir), USAGE, cause)
        self.says(self.nokv("user", "list"), USAGE, "--workdir")
        for words in (["user", "list"], ["user", "remove", "alice"], ["auth", "enable"]):
            self.says(self.nokv(*words, "--workdir", workdir), FAILURE, "does not exist")
        self.assertFalse(os.path.exists(workdir))

    def test_a_file_with_more_than_the_password_sets_none_but_one_in_use_stays(self):
        db, path = self.database(), self.path("password")
        with open(path, "w", encoding="utf-8") as file:
            file.write("secret\n\n")
        flag = ["--new-password-file", path]
        db.gateway.command += ["--requirepass-file", path]
        self.assertRaisesRegex(Failure, "empty line", db.start)
        self.says(db.manage("user", "add", "alice", *flag), USAGE, path, "empty line")
        self.says(self.nokv("user", "add", "alice", "--workdir", db.workdir, "--new-password-file", "-",
                            stdin="shop\nsecret\n"), USAGE, "more lines")
        db.add_user("alice")
        for words in (["passwd"], ["add", "--update"]):
            self.says(db.manage("user", *words, "alice", *flag), USAGE, "empty line")

        db.start()
        self.assertIn(b"warning: the password", secured.read_bytes(db.gateway.log))
        client = self.connect(db.anonymous.but(user="default", password="secret\n"), db.port)
        self.assertEqual(client.ask("ACL", "SETUSER", "alice", "resetpass", ">secret\n"), OK)
        self.says(db.manage("user", "add", "alice", "--update", *flag), 0, "nothing changes")

    def test_add_with_update_replaces_the_password_and_keeps_the_permissions(self):
        manage = self.database().manage

        def add(password, *words):
            with open(self.path("password"), "w", encoding="utf-8") as file:
                file.write(password)
            return self.json(manage("user", "add", "alice", "--update", "--json", *words,
                                    "--new-password-file", self.path("password")))

        self.assertTrue(add("the first password")["is_changed"])
        self.says(manage("user", "grant", "alice", "read", "a/"), 0)
        self.assertFalse(add("the first password")["is_changed"])
        self.assertTrue(add("the first password", "--admin")["is_changed"])
        changed = add("the second password")
        user = changed["user"]
        self.assertEqual((changed["is_changed"], user["passwords"], user["is_administrator"],
                          len(user["grants"])), (True, 1, True, 1))

    def test_permissions_merge_and_the_last_administrator_stays(self):
        manage = self.database().manage
        # These names are also those of commands.
        self.says(manage("user", "add", "backup", "--no-password"), 0)
        self.says(manage("user", "add", "list", "--no-password"), 0)
        self.says(manage("user", "add", "backup", "--no-password"), FAILURE, "exists already")
        self.says(manage("user", "grant", "nobody", "admin"), FAILURE, "does not exist")
        self.says(manage("auth", "enable"), FAILURE, "--admin")
        for words in (["read", ""], ["write", "--hex", "6100"], ["read", r"a\x00"],
                      ["readwrite", r"b\x2a"]):
            self.says(manage("user", "grant", "backup", *words), 0)
        revoked = self.json(manage("user", "revoke", "backup", "read", r"a\x00", "--json"))
        self.assertEqual([list(grant.values()) for grant in revoked["user"]["grants"]],
                         [["", True, False], [r"a\x00", False, True], ["b*", True, True]])
        self.assertIn("still has read all keys", revoked["notes"][0])
        self.says(manage("user", "revoke", "backup", "write", "c"), FAILURE, "nothing was revoked")
        self.says(manage("user", "revoke", "backup", "admin"), FAILURE, "nothing was revoked")

        self.says(manage("user", "grant", "list", "admin"), 0)
        self.says(manage("auth", "enable"), 0, "only a certificate")
        self.says(manage("auth", "enable"), 0, "already enabled")
        self.says(manage("user", "remove", "list"), FAILURE, "last administrator")
        self.says(manage("user", "revoke", "list", "admin"), FAILURE, "last administrator")
        self.says(manage("auth", "disable"), 0, "authentication is disabled")
        self.says(manage("user", "remove", "list"), 0)
        self.assertEqual(self.json(manage("auth", "status", "--json")),
                         {"is_checking": False, "users": 1, "administrators": [], "notes": []})

    def test_a_running_gateway_follows_and_a_lost_password_is_replaced(self):
        database = self.database().start()
        alice = database.add_user("alice", ("read", "a/"))
        database.enable_checking()
        admin = self.connect(database.admin, database.port)
        self.assertEqual([admin.ask("FLUSHALL"), admin.ask("DBSIZE"), admin.ask("SET", "a/1", "one")],
                         [OK, b":0\r\n", OK])
        self.check_sign_in(alice, database.port)

        second, third = alice.but(password="second"), alice.but(password="third")
        self.says(database.manage("user", "passwd", "alice", "--keep-old",
                                  variables=new_password("second")), 0, "2 passwords")
        for caller in (alice, second):
            self.check_sign_in(caller, database.port)
        self.assertIn('sets the user "alice"', database.gateway.end_of_log(1000))
        self.assertNotIn(alice.password, database.gateway.end_of_log(1000))

        database.gateway.kill()  # The socket stays behind.
        self.says(self.nokv("user", "passwd", "alice", "--workdir", database.workdir,
                            "--new-password-file", "-", stdin="third\r\n"), 0)
        self.assertRegex(database.manage("scan").stdout, r"\\xffualice  \(user\)\n")
        self.says(database.manage("verify"), 0)
        database.start()
        self.check_sign_in(third, database.port)
        for caller in (alice, second):
            self.assertRaises(PermissionError, caller.redis, database.port)

    def test_a_rotation_keeps_connections_and_a_new_password_ends_them(self):
        database = self.database().start()
        old = database.add_user("alice", ("read", "a/"))
        database.enable_checking()
        new = old.but(password="second")

        def passwd(password, *flags):
            self.says(database.manage("user", "passwd", "alice", *flags,
                                      variables=new_password(password)), 0)

        passwd("second", "--keep-old")
        client = self.connect(new, database.port)
        passwd("second")
        self.assertRaises(PermissionError, old.redis, database.port)
        self.assertEqual(client.ask("GET", "a/1"), b"$-1\r\n")
        passwd("third")
        self.assertRaises(PermissionError, new.redis, database.port)
        self.assertRaises((OSError, EOFError), client.ask, "GET", "a/1")

    def test_a_user_named_default_replaces_that_of_redis(self):
        database = self.database().start()
        self.says(database.manage("user", "add", "default", variables=new_password("secret")),
                  0, "Redis's default user")
        client = self.connect(database.anonymous, database.port)
        self.assertRegex(client.ask("GET", "k"), b"^-NOAUTH")
        self.assertEqual(client.ask("AUTH", "secret"), OK)
        self.assertRegex(client.ask("GET", "k"), b"^-NOPERM")
        self.says(database.manage("user", "remove", "default"), 0, "is back")
        self.assertEqual(self.connect(database.anonymous, database.port).ask("GET", "k"), b"$-1\r\n")

    @unittest.skipUnless(os.geteuid() == 0, "only root can act as another user")
    def test_other_users_of_the_machine_change_nothing(self):
        database = self.database().start()
        program = shutil.copy(os.path.join(cluster_case.PROGRAMS, "nokv"), self.scratch)
        os.chmod(self.scratch, 0o755)
        words = ["user", "add", "other", "--admin", "--no-password", "--workdir", database.workdir]
        try:
            result = subprocess.run([program, *words], user=NOBODY, cwd="/", capture_output=True,
                                    text=True, timeout=processes.PATIENCE_SECONDS, check=False)
        except PermissionError:
            self.skipTest("nobody may not run programs from here")
        self.says(result, FAILURE, "another user")
        database.gateway.kill()
        os.chown(os.path.join(database.workdir, "CURRENT"), NOBODY, NOBODY)
        self.says(self.nokv(*words), FAILURE, "as that user")
        self.says(database.manage("user", "list"), 0, "no users")


class Cluster(UsersCase):
    @staticmethod
    def holder_of(authority, subject):
        """A caller whose certificate has a subject that `nokv certs` would not write."""
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-noenc", "-keyout", "odd-key.pem", "-out", "odd.pem",
                        "-subj", subject, "-CA", "ca.pem", "-CAkey", "ca-key.pem",
                        "-addext", "basicConstraints=CA:FALSE"],
                       cwd=authority.folder, capture_output=True, check=True)
        return authority.holder("odd")

    def test_only_administrators_and_nodes_manage_users(self):
        cluster = self.empty_cluster("cluster")
        alice = cluster.add_user("alice", ("read", "a/"))
        cluster.enable_checking()
        self.says(cluster.run(alice, "user", "passwd", "alice"), FAILURE, "their own password")
        self.says(cluster.run(alice, "user", "grant", "alice", "admin"), FAILURE, "administrator")
        self.says(cluster.run(cluster.anonymous, "auth", "disable"), FAILURE, "--user")
        self.says(cluster.run(alice.but(password="x"), "user", "list"), FAILURE, "wrong password")
        for subject, code in [("/CN=admin/CN=alice", FAILURE), ("/CN=nokv-node/CN=alice", FAILURE),
                              ("/CN=admin+CN=alice", FAILURE), ("/O=a,CN=b/CN=admin", 0)]:
            self.says(cluster.run(self.holder_of(cluster.authority, subject), "user", "list"), code,
                      "neither a node nor" if code else "alice")

        self.says(cluster.run(cluster.node, "user", "passwd", "admin",
                              variables=new_password("found")), 0)
        cluster.wait_until("the old password is refused",
                           lambda: "wrong password" in cluster.manage("user", "list").stderr)
        cluster.admin = cluster.admin.but(password="found")
        self.says(cluster.manage("user", "list"), 0, 'read "a/"')
        self.says(cluster.manage("user", "passwd", "admin", variables=new_password("own")), 0)

        cluster.pd.stop()
        directory = cluster.topology["pd"]["work_dir"]
        self.says(self.nokv("user", "list", "--workdir", directory), FAILURE, "--pd-addr")
        self.says(self.nokv("scan", "--workdir", directory), 0, "ualice  (user)")


class Backups(UsersCase):
    def fill(self, database):
        """Returns alice."""
        alice = database.add_user("alice", ("read", "a/"))
        database.enable_checking()
        admin = self.connect(database.admin, database.port)
        admin.send(b"".join(redis_server.encode("ACL", "SETUSER", f"user{i}", "on", f"~{i}:*", "+get")
                            for i in range(MANY_USERS - 2)))
        self.assertEqual({admin.reply() for _ in range(MANY_USERS - 2)}, {OK})
        self.assertEqual([admin.ask("MSET", "a/1", "one", "b/1", "two"), admin.ask("SAVE")], [OK, OK])
        return alice

    def check_private(self, backups):
        for folder, _, names in os.walk(backups):
            for path in [folder, *(os.path.join(folder, name) for name in names)]:
                self.assertEqual(os.stat(path).st_mode & stat.S_IRWXO, 0, path)

    def check_directory_from(self, backups, alice, users):
        copy = self.database(os.path.basename(backups) + "-restored")
        self.says(self.nokv("backup", "restore", "--backups", backups, 1, "--to", copy.workdir), 0)
        self.assertEqual(self.json(copy.manage("user", "list", "--json")), users)
        self.check_sign_in(alice.but(ca=copy.node.ca), copy.start().port)
        copy.gateway.kill()

    def check_cluster(self, cluster, alice):
        cluster.wait_until("the gateway serves", lambda: cluster.ask("EXISTS", "a/1") == b":1\r\n")
        self.check_sign_in(alice.but(ca=cluster.node.ca), cluster.port)

    def test_users_go_through_backups_in_all_four_directions(self):
        database = self.database().start()
        alice = self.fill(database)
        users = self.json(database.manage("user", "list", "--json"))
        self.assertEqual(len(users["users"]), MANY_USERS)
        embedded, of_cluster = self.path("embedded-backups"), self.path("cluster-backups")
        self.says(database.manage("backup", "create", "--backups", embedded), 0)
        self.check_private(embedded)
        self.check_directory_from(embedded, alice, users)

        # Checking begins during the restore, and then a node's certificate is not enough.
        first = self.empty_cluster("first")
        restore = ["backup", "restore", "--backups", embedded, 1, "--json"]
        self.says(first.run(first.node, *restore), FAILURE, "stays in restore mode", '"admin"')
        first.admin = database.admin.but(ca=first.node.ca)
        self.assertEqual(self.json(first.manage(*restore))["users"],
                         {"restored": MANY_USERS, "kept": [], "is_checking": True})
        self.assertEqual(self.json(first.manage("user", "list", "--json")), users)
        self.check_cluster(first, alice)

        create = ["backup", "create", "--backups", of_cluster]
        for caller in (first.node, alice.but(ca=first.node.ca)):
            self.says(first.run(caller, *create), FAILURE, "a backup needs an administrator")
            self.says(first.run(caller, *restore), FAILURE, "needs an administrator")
        self.assertFalse(os.path.exists(of_cluster))
        self.says(first.manage(*create), 0)
        self.check_private(of_cluster)
        self.check_directory_from(of_cluster, alice, users)

        # This cluster has an administrator with the same name and another password.
        second = self.empty_cluster("second")
        self.says(second.manage("user", "add", "admin", "--admin", variables=new_password("own")), 0)
        second.admin = second.anonymous.but(user="admin", password="own")
        second.enable_checking()
        self.says(second.manage("backup", "restore", "--backups", of_cluster, 1), 0,
                  f"restored {MANY_USERS - 1} users; authentication is enabled", "permissions for: admin")
        self.check_cluster(second, alice)

        self.assertEqual(second.ask("FLUSHALL"), OK)
        self.says(second.manage("import", "--rdb", os.path.join(database.workdir, "dump.rdb"),
                                "--staging", self.path("staging")), 0)
        self.check_cluster(second, alice)
        self.assertEqual(self.json(second.manage("user", "list", "--json")), users)

    def test_a_cluster_without_tls_takes_the_users_and_warns(self):
        database = self.database()
        database.enable_checking()
        self.says(database.manage("backup", "create", "--backups", self.path("backups")), 0)
        plain = self.empty_cluster("plain", processes.Cluster)
        restore = ["backup", "restore", "--backups", self.path("backups"), 1, *plain.pd_flags]
        self.says(self.nokv(*restore), 0, "restored 1 user; authentication is disabled", "WITHOUT authentication")
        if IS_LONG:
            result = self.json(self.nokv(*restore, "--json"))
            self.assertEqual(result["users"], {"restored": 1, "kept": [], "is_checking": False})
            self.assertIn("nokv auth enable", result["warning"])
        self.says(self.nokv("auth", "enable", *plain.pd_flags), FAILURE, "--tls-mode require")


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    cluster_case.PROGRAMS = os.path.abspath(sys.argv.pop(1))
    unittest.main(verbosity=2)
