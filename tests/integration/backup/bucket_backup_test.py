"""Runs `nokv backup` with buckets and with encryption, for both modes.

usage: run bucket_backup_test FOLDER_OF_PROGRAMS [unittest arguments]

If NOKV_TEST_WEED names the program of SeaweedFS, the class AnyServer uses that.
"""

import contextlib
import itertools
import json
import os
import pathlib
import random
import shutil
import ssl
import subprocess
import threading
import unittest

from harness import buckets, cluster_case, cluster_processes as processes, daemons, redis_server
from harness.cluster_case import FAILURE, USAGE

KEY, TOKEN = "5e" * 32, "a-session+token/="
KEYS = 40
SHARED = contextlib.ExitStack()
SOURCES = {}  # The flags of `create`, by mode.
VALUES = {f"key{number}": random.Random(number).randbytes(4000).hex() for number in range(KEYS)}


def program(name):
    return os.path.join(cluster_case.PROGRAMS, name)


def setUpModule():
    unittest.addModuleCleanup(SHARED.close)
    root = SHARED.enter_context(redis_server.scratch())
    cluster = SHARED.enter_context(processes.Cluster(cluster_case.PROGRAMS, f"{root}/cluster", 1))
    assert cluster.start().ask("FLUSHALL") == b"+OK\r\n"
    gateway = redis_server.Nokv(program("nokv-redis"), f"{root}/db", "--memory", "64MiB")
    SHARED.callback(gateway.kill)
    for key, value in VALUES.items():
        assert cluster.ask("SET", key, value) == processes.ask(gateway.port, "SET", key, value) == b"+OK\r\n"
    SOURCES.update(cluster=["--pd-addr", cluster.pd_address], embedded=["--workdir", f"{root}/db"])


class Commands(cluster_case.BaseCase):
    places = itertools.count()

    def setUp(self):
        self.root = self.enter(redis_server.scratch())
        self.target, self.key = f"{self.root}/target", ["--key-file", self.file("key", KEY + "\n")]
        self.choose_new_place()

    def choose_new_place(self):
        self.prefix = f"a b=c:&é/{next(self.places)}/"
        self.place = buckets.Bucket.url(self.prefix)

    def file(self, name, text):
        pathlib.Path(self.root, name).write_text(text)
        return f"{self.root}/{name}"

    def spawn(self, command, *words, **variables):
        env = {**self.bucket.env, **variables}
        self.assertRegex(env["AWS_ENDPOINT_URL"], r"//(127\.0\.0\.1|localhost):")
        process = subprocess.Popen(
            [program("nokv"), "backup", command, "--backups", self.place, *self.key, *map(str, words), "--json"],
            env=env, cwd=self.root, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(process.kill)
        return process

    def finish(self, process, code=0):
        """Returns the result, or the error if one is expected."""
        output, errors = process.communicate(timeout=processes.PATIENCE_SECONDS)
        for secret in (KEY, TOKEN, buckets.SECRET):
            self.assertNotIn(secret, output + errors)
        self.assertEqual(process.returncode, code, output + errors)
        return errors if code else json.loads(output)

    def backup(self, *words, code=0, **variables):
        return self.finish(self.spawn(*words, **variables), code)

    def ids(self):
        return [backup["id"] for backup in self.backup("list")["backups"]]

    def parts(self):
        return self.bucket.names(self.prefix + "parts/")

    def check_restore(self, number, **variables):
        self.backup("restore", number, "--to", self.target, **variables)
        gateway = redis_server.Nokv(program("nokv-redis"), self.target, "--memory", "64MiB")
        try:
            self.check_data(lambda *words: processes.ask(gateway.port, *words))
        finally:
            gateway.kill()
        shutil.rmtree(self.target)

    def check_data(self, ask):
        self.assertEqual(ask("DBSIZE"), b":%d\r\n" % KEYS)
        for key, value in VALUES.items():
            self.assertEqual(ask("GET", key), f"${len(value)}\r\n{value}\r\n".encode())

    def all_refuse(self, cause, code=FAILURE, **variables):
        before = self.bucket.names(self.prefix)
        for words in (["list"], ["verify"], ["delete", 1], ["restore", 1, "--to", self.target],
                      *(["create", *source] for source in SOURCES.values())):
            self.assertIn(cause, self.backup(*words, code=code, **variables), words)
        self.assertEqual(self.bucket.names(self.prefix), before)
        self.assertEqual([entry.name for entry in os.scandir(self.root) if entry.is_dir()], [])


class AnyServer(Commands):
    @classmethod
    def setUpClass(cls):
        cls.bucket = cls.enterClassContext(buckets.chosen_server(cls.enterClassContext(redis_server.scratch())))

    def test_every_command_in_both_modes(self):
        key = self.key
        for mode, place in itertools.product(SOURCES, ["bucket", "encrypted bucket", "encrypted directory"]):
            with self.subTest(mode=mode, place=place):
                self.choose_new_place()
                self.key = key if "encrypted" in place else []
                self.place = self.place if "bucket" in place else f"{self.root}/{mode}"
                first, second = (self.backup("create", *SOURCES[mode]) for _ in range(2))
                self.assertEqual(first["copied_bytes"], first["size_bytes"])
                self.assertLess(second["copied_bytes"], second["size_bytes"] / 10)
                self.assertEqual(self.backup("create", *SOURCES[mode], "--keep", 2)["deleted"], [1])
                self.backup("delete", 3)
                self.assertEqual(self.ids(), [2])
                self.assertEqual(self.backup("verify")["backups_checked"], 1)
                self.check_restore(2)
                for name in self.bucket.names(self.prefix) if self.key else []:
                    self.assertTrue(name.endswith("PROBE") or self.bucket.get(name).startswith(b"NoKVseal"))
                other = SOURCES["cluster" if mode == "embedded" else "embedded"]
                self.assertIn("one kind of backups", self.backup("create", *other, code=FAILURE))
                self.backup("delete", 2)
                self.assertEqual(self.parts(), [])

    def test_a_cluster_is_restored_only_from_unchanged_objects(self):
        for mode, source in SOURCES.items():
            self.choose_new_place()
            self.backup("create", *source)
            with processes.Cluster(cluster_case.PROGRAMS, f"{self.root}/{mode}", 1) as cluster:
                for daemon in cluster.daemons():
                    daemon.start()
                cluster.wait_for_version(processes.CLUSTER_VERSION)
                restore = ["restore", 1, "--pd-addr", cluster.pd_address]
                for name in self.parts() + self.bucket.names(self.prefix + "0"):
                    content = self.bucket.get(name)
                    self.bucket.put(name, content[:-20] + bytes([content[-20] ^ 1]) + content[-19:])
                    for words in (["verify"], restore, ["restore", 1, "--to", self.target]):
                        self.assertIn(f"{name[-12:]}: was changed", self.backup(*words, code=FAILURE))
                    self.bucket.delete(name)
                    self.assertRegex(self.backup(*restore, code=FAILURE), "is missing|no backup")
                    self.bucket.put(name, content)
                self.wait_for("the cluster is open and empty", lambda: cluster.ask("DBSIZE") == b":0\r\n")
                self.backup(*restore)
                self.wait_for("the cluster is open", lambda: cluster.ask("EXISTS", "key0") == b":1\r\n")
                self.check_data(cluster.ask)
        self.assertEqual(sorted(os.listdir(self.root)), ["cluster", "embedded", "key"])

    def test_a_stopped_database_is_checked_as_it_is_saved(self):
        value, workdir = random.Random(1).randbytes(3 << 20).hex(), f"{self.root}/db"
        for words in (["set", "k", "--value-file", self.file("value", value)], ["compact"], ["set", "last", "v"]):
            subprocess.run([program("nokv"), *words, "--workdir", workdir], check=True, capture_output=True)
        self.backup("create", "--workdir", workdir)
        self.backup("restore", 1, "--to", self.target)
        for key, expected in (("k", value), ("last", "v")):
            found = subprocess.check_output([program("nokv"), "get", "--workdir", self.target, key], text=True)
            self.assertTrue(found.strip() == expected)
        path = next(path for path in pathlib.Path(workdir).glob("0*") if value[:50].encode() in path.read_bytes())
        with open(path, "r+b") as file:
            file.seek(2 << 20)
            file.write(b"!")
        self.assertIn(path.name, self.backup("create", "--workdir", workdir, code=FAILURE))
        self.assertEqual(self.ids(), [1])

    def test_wrong_settings_are_named_before_anything_is_written(self):
        self.backup("create", *SOURCES["cluster"])
        self.all_refuse("secret key doesn't match", AWS_SECRET_ACCESS_KEY=buckets.SECRET + "x")
        self.all_refuse("doesn't know the access key", AWS_ACCESS_KEY_ID="other")
        self.all_refuse("no complete credentials", AWS_ACCESS_KEY_ID="", AWS_SECRET_ACCESS_KEY="")
        self.all_refuse("is unavailable", AWS_ENDPOINT_URL=f"http://127.0.0.1:{daemons.free_port()}")
        for path, cause, code in [(self.file("other", "0" * 64), "another key", FAILURE),
                                  (self.file("long", KEY + "0"), "64 hex digits", USAGE),
                                  (KEY, "not the key itself", USAGE), ("", "name a file", USAGE)]:
            self.key = ["--key-file", path]
            self.all_refuse(cause, code)
        self.key = []
        self.all_refuse("are encrypted")
        for self.place, cause, code in [("s3://absent/x", "no such bucket", FAILURE),
                                        ("s3:/backups", "s3://BUCKET/PREFIX", USAGE),
                                        (f"s3://id:{buckets.SECRET}@backups", "s3://BUCKET/PREFIX", USAGE)]:
            self.all_refuse(cause, code)

    def test_listings_of_more_than_1000_objects(self):
        first = self.backup("create", *SOURCES["cluster"])
        self.bucket.put(self.prefix + "parts/foreign", b"stays")
        kept = self.parts()
        for number in range(1100):  # As if an interrupted backup had left them.
            self.bucket.put(f"{self.prefix}parts/{number % 3:02x}/{number % 3:02x}{number:062x}", b"x")
            self.bucket.put(f"{self.prefix}-foreign{number}", b"x")
        second = self.backup("create", *SOURCES["cluster"])
        self.assertLess(second["copied_bytes"], first["size_bytes"] / 100)
        self.assertEqual((self.ids(), self.parts()), ([1, 2], kept))

    def test_several_writers(self):
        writers = [self.spawn("create", *SOURCES["cluster"]) for _ in range(4)]
        self.assertEqual(sorted(self.finish(writer)["id"] for writer in writers), [1, 2, 3, 4])
        self.assertEqual(self.backup("verify")["backups_checked"], 4)


class Faults(Commands):
    def setUp(self):
        super().setUp()
        self.bucket = self.enter(buckets.FakeS3(self.enter(redis_server.scratch())))

    def test_each_request_fails_once(self):
        for fault, source in zip(["503", "cut", "lost", "lost", "200"], itertools.cycle(SOURCES.values())):
            attempts = {}
            self.choose_new_place()
            self.bucket.fault = lambda request: next(attempts.setdefault(str(request), itertools.cycle([fault, None])))
            self.assertEqual(self.backup("create", *source)["id"], 1)
            self.check_restore(1)
            self.backup("delete", 1)
            self.assertEqual(self.parts() + self.ids(), [])

    def test_a_stall(self):
        stalls = {"PUT": "stall", "GET": "stall"}
        self.bucket.fault = lambda request: stalls.pop(request.method, None) if "/parts/" in request.name else None
        self.backup("create", *SOURCES["cluster"])
        self.check_restore(1)
        self.assertEqual(stalls, {})

    def test_a_lasting_failure_is_not_called_damage(self):
        self.backup("create", *SOURCES["cluster"])
        for fault in ("503", "cut"):
            self.bucket.fault = lambda request: fault if "/parts/" in request.name else None
            for words in (["verify"], ["restore", 1, "--to", self.target]):
                self.assertIn("is unavailable", self.backup(*words, code=FAILURE, AWS_MAX_ATTEMPTS="2"))
            self.assertFalse(os.path.exists(self.target))

    def test_a_kill_after_each_request(self):
        create = ["create", *SOURCES["embedded"], "--keep", 1]
        for last in itertools.count():
            self.choose_new_place()
            self.backup(*create)
            self.bucket.put(f"{self.prefix}parts/00/{0:064x}", b"unused")
            requests, has_started = itertools.count(), threading.Event()

            def kill(_):
                if next(requests) == last and has_started.wait():
                    process.kill()
                    return "lost"
                return None

            self.bucket.fault = kill
            process = self.spawn(*create)
            has_started.set()
            process.communicate()
            self.bucket.fault = lambda request: None
            self.backup("verify")
            self.bucket.seconds_ahead += 100
            self.check_restore(self.backup(*create)["id"])
            if process.returncode >= 0:
                self.assertEqual(process.returncode, 0)
                self.assertGreater(last, 20)
                return

    def test_a_deletion_during_a_backup(self):
        self.backup("create", *SOURCES["cluster"])
        is_paused, may_continue = threading.Event(), threading.Event()
        self.addCleanup(may_continue.set)

        def pause(request):
            if request.name.endswith(".cluster") and request.size > 100:  # A tombstone is smaller.
                is_paused.set()
                may_continue.wait()
            return "403" if is_paused.is_set() and request.method == "PUT" and "/running/" in request.name else None

        self.bucket.fault = pause
        process = self.spawn("create", *SOURCES["cluster"])
        self.wait_for("the backup stores its list", is_paused.is_set)
        self.assertIn("another process", self.backup("delete", 1, code=FAILURE))
        self.bucket.seconds_ahead += 100
        self.backup("delete", 1)
        tombstone = self.bucket.objects[self.prefix + "000002.cluster"]
        may_continue.set()
        self.assertIn("make the backup again", self.finish(process, FAILURE))
        self.assertEqual(self.bucket.objects[self.prefix + "000002.cluster"], tombstone)
        self.bucket.fault = lambda request: None
        self.check_restore(self.backup("create", *SOURCES["cluster"])["id"])

    def test_a_later_backup_uploads_only_the_damaged_part(self):
        self.bucket.page_size = 1
        for source in SOURCES.values():
            self.choose_new_place()
            self.backup("create", *source)
            name, requests = max(self.parts(), key=lambda part: self.bucket.objects[part].size), []
            self.bucket.put(name, self.bucket.get(name)[:-1])
            self.bucket.fault = requests.append
            self.backup("create", *source)
            self.assertEqual([request.name for request in requests if request.size > 10_000], [name])
            self.assertEqual(self.backup("verify")["backups_checked"], 2)

    def test_a_wrong_region(self):
        self.all_refuse(f"set AWS_REGION to {buckets.REGION}", AWS_REGION="far-away-1")

    def test_a_server_without_conditional_writes(self):
        self.bucket.fault = lambda request: "overwrite"
        self.assertIn("ignores If-None-Match", self.backup("create", *SOURCES["cluster"], code=FAILURE))

    def test_a_restore_needs_no_right_to_write(self):
        self.place = "s3://" + buckets.BUCKET
        self.backup("create", *SOURCES["cluster"])
        self.bucket.fault = lambda request: None if request.method == "GET" else "403"
        self.check_restore(1)
        self.assertIn("s3:PutObject", self.backup("create", *SOURCES["cluster"], code=FAILURE))

    def test_a_session_token_is_renewed_in_its_file(self):
        def renew(token):
            self.bucket.token = token
            return self.file("credentials", f"[night]\naws_access_key_id = {buckets.ACCESS_KEY}\n"
                             f"aws_secret_access_key = {buckets.SECRET}\naws_session_token = {token}\n")

        def expire(request):
            if request.name.endswith(".cluster"):
                renew("second")

        self.bucket.fault = expire
        self.backup("create", *SOURCES["cluster"], AWS_ACCESS_KEY_ID="", AWS_SECRET_ACCESS_KEY="",
                    AWS_SHARED_CREDENTIALS_FILE=renew(TOKEN), AWS_PROFILE="night")
        self.assertIn("session token", self.backup("list", code=FAILURE, AWS_SESSION_TOKEN=TOKEN))
        self.check_restore(1, AWS_SESSION_TOKEN="second")

    def test_https_with_the_bucket_in_the_host(self):
        certificate, key = f"{self.root}/server.crt", f"{self.root}/server.key"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-out", certificate, "-keyout", key,
                        "-subj", f"/CN={buckets.BUCKET}.localhost"], check=True, capture_output=True)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        self.bucket = self.enter(buckets.FakeS3(f"{self.root}/bucket", tls))
        # libcurl itself resolves the names below localhost to this machine.
        self.bucket.env.update(AWS_ENDPOINT_URL=f"https://localhost:{self.bucket.port}",
                               AWS_S3_ADDRESSING_STYLE="virtual")
        self.assertIn("AWS_CA_BUNDLE", self.backup("list", code=FAILURE))
        self.backup("create", *SOURCES["cluster"], AWS_CA_BUNDLE=certificate)
        self.check_restore(1, AWS_CA_BUNDLE=certificate)


if __name__ == "__main__":
    cluster_case.main(__doc__)
