"""Reads and changes with `nokv` what Redis clients wrote through `nokv-redis`, and the other way round.
The gateway is stopped meanwhile: a directory has one process at a time.

usage: run cli_redis_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import json
import os
import subprocess
import sys
import unittest

from harness import redis_server

PROGRAMS = None  # Set below from the command line.
TIMEOUT_SECONDS = 60

OK, FAILURE, USAGE = 0, 1, 2


def bulk(text):
    return b"$%d\r\n%s\r\n" % (len(text), text)


class CliRedisTest(unittest.TestCase):
    def setUp(self):
        scratch = redis_server.scratch()
        self.addCleanup(scratch.cleanup)
        self.directory = redis_server.workdir(scratch.name, "not/there/yet")

    def redis(self, *commands):
        """Starts a gateway, and returns its replies to the commands."""
        server = redis_server.Nokv(os.path.join(PROGRAMS, "nokv-redis"), self.directory)
        try:
            client = server.connect()
            replies = [client.ask(*command) for command in commands]
            client.close()
        finally:
            code = server.stop()
        self.assertEqual(code, OK)
        return replies

    def nokv(self, command, *arguments, code=OK):
        result = subprocess.run(
            [os.path.join(PROGRAMS, "nokv"), command, "--workdir", self.directory, *arguments],
            capture_output=True, text=True, timeout=TIMEOUT_SECONDS, check=False)
        self.assertEqual(result.returncode, code, f"{result.stdout!r} {result.stderr!r}")
        return result

    def test_keys_of_redis_clients_are_read(self):
        self.redis(["SET", "user:1", "alice"], ["SET", "user:2", "bob", "EX", "3600"],
                   ["SET", "other", "x"], ["SET", "short", "x", "PX", "1"],
                   ["SELECT", "3"], ["SET", "user:1", "carol"])
        self.assertEqual(self.nokv("get", "--redis", "user:1").stdout, "alice")
        self.assertEqual(self.nokv("get", "--redis", "--db", "3", "user:1").stdout, "carol")
        answer = json.loads(self.nokv("get", "--redis", "--json", "user:2").stdout)
        self.assertEqual((answer["redis_database"], answer["value"]), (0, "bob"))
        self.assertGreater(answer["expiry_ms"], 1_600_000_000_000)
        self.assertIn("does not exist", self.nokv("get", "--redis", "short", code=FAILURE).stderr)

        lines = self.nokv("scan", "--redis", "--prefix", "user:").stdout.splitlines()
        self.assertEqual(sorted(line.split("  [")[0] for line in lines),
                         ["user:1  alice", "user:2  bob"])

    def test_a_string_in_pieces_is_printed_whole(self):
        self.redis(["SET", "text", "x" * 20_000], ["SETRANGE", "text", "30000", "end"])
        self.assertTrue(self.nokv("get", "--redis", "text").stdout
                        == "x" * 20_000 + "\0" * 10_000 + "end")

    def test_hashes_are_shown_but_not_printed(self):
        fields = [word for i in range(600) for word in (f"field{i}", "v")]
        self.redis(["HSET", "small", "a", "1"], ["HSET", "large", *fields], ["SET", "text", "x"])
        self.assertEqual(sorted(self.nokv("scan", "--redis").stdout.splitlines()),
                         ["large  (hash)", "small  (hash)", "text  x"])
        self.assertIn("has a hash", self.nokv("get", "--redis", "large", code=FAILURE).stderr)
        self.assertIn("deleted", self.nokv("del", "--redis", "large").stdout)
        self.assertEqual(self.redis(["HLEN", "large"], ["HLEN", "small"]), [b":0\r\n", b":1\r\n"])

    def test_a_missing_key_says_where_redis_has_it(self):
        self.redis(["SET", "a", "1"], ["SELECT", "2"], ["SET", "b", "2"])
        self.nokv("set", "own", "3")
        for key, arguments, hint in [("a", [], "--redis --db 0"), ("b", [], "--redis --db 2"),
                                     ("b", ["--redis"], "--redis --db 2"),
                                     ("own", ["--redis"], "leave out --redis"),
                                     ("none", [], "nokv scan")]:
            self.assertIn(hint, self.nokv("get", *arguments, key, code=FAILURE).stderr)
        self.assertIn("--redis --db 0", self.nokv("del", "a").stdout)

    def test_a_scan_goes_on_where_it_stopped(self):
        self.redis(["MSET", *[word for i in range(20) for word in (f"k{i}", i)]])
        everything = json.loads(self.nokv("scan", "--redis", "--json").stdout)["entries"]
        self.assertEqual({entry["key"] for entry in everything}, {f"k{i}" for i in range(20)})
        for direction, flag in [([], "start"), (["--reverse"], "end")]:
            found, next_key = [], []
            while True:
                page = json.loads(self.nokv("scan", "--redis", "--json", "--limit", "7", *direction,
                                            *next_key).stdout)
                found += page["entries"]
                if not page["more"]:
                    break
                next_key = [f"--{flag}", page[f"next_{flag}"]]
            self.assertEqual(found, everything[::-1] if direction else everything)

    def test_redis_clients_see_what_was_changed(self):
        self.redis(["MSET", "a", "1", "b", "2"])
        self.nokv("set", "--redis", "c", "3")
        self.nokv("set", "--redis", "--ttl", "1h", "a", "4")
        self.assertIn("deleted", self.nokv("del", "--redis", "b").stdout)
        self.assertIn("does not exist", self.nokv("del", "--redis", "b").stdout)
        a, b, c, size, ttl = self.redis(["GET", "a"], ["GET", "b"], ["GET", "c"], ["DBSIZE"],
                                        ["TTL", "a"])
        self.assertEqual((a, b, c, size), (bulk(b"4"), b"$-1\r\n", bulk(b"3"), b":2\r\n"))
        self.assertGreater(int(ttl[1:]), 3000)

    def test_flags_that_make_no_sense_are_refused(self):
        self.redis(["SET", "a", "1"])
        for flags in [["--db", "1"], ["--redis", "--db", "16"], ["--redis", "--cf", "default"]]:
            self.assertIn("--", self.nokv("get", *flags, "a", code=USAGE).stderr)
        self.assertIn("too long", self.nokv("get", "--redis", "k" * 65536, code=USAGE).stderr)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    unittest.main()
