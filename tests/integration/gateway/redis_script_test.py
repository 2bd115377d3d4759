"""Lua scripts in the real nokv-redis: the same replies as from redis-server, client libraries, and limits.

Usage: run redis_script_test NOKV_REDIS_BINARY
"""

import random
import sys
import threading
import time
import unittest

import redis

import redis_comparison
from harness import redis_server
from harness.redis_server import Nokv, RealRedis

BINARY = sys.argv[1] if len(sys.argv) > 1 else ""


class Scripts(unittest.TestCase):
    def setUp(self):
        scratch = redis_server.scratch()
        self.addCleanup(scratch.cleanup)
        self.server = Nokv(BINARY, redis_server.workdir(scratch.name))
        self.addCleanup(self.server.kill)

    def connect(self):
        client = self.server.connect()
        self.addCleanup(client.close)
        return client

    def client(self):
        client = redis.Redis(port=self.server.port, decode_responses=True)
        self.addCleanup(client.close)
        return client

    @unittest.skipUnless(RealRedis.available(), "no redis-server 7.0 on this machine")
    def test_replies_are_those_of_redis(self):
        theirs = RealRedis()
        self.addCleanup(theirs.stop)
        self.assertIsNone(redis_comparison.compare_scripts(self.server, theirs))
        self.assertIsNone(redis_comparison.compare_function_dumps(self.server, theirs))
        self.assertIsNone(
            redis_comparison.compare_function_changes(self.server, theirs, random.Random(1), 10000))

    def test_locks_of_redis_py_exclude_each_other(self):
        """The lock is released and extended by scripts."""
        counts, errors = {"n": 0}, []

        def count():
            client = self.client()
            try:
                for _ in range(20):
                    with client.lock("lock", timeout=10, sleep=0.001) as lock:
                        before = counts["n"]
                        time.sleep(0.0005)
                        counts["n"] = before + 1
                        lock.extend(5)
            except redis.RedisError as error:
                errors.append(error)

        threads = [threading.Thread(target=count) for _ in range(5)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual((errors, counts["n"]), ([], 100))
        self.assertFalse(self.client().exists("lock"))

    def test_registered_scripts_are_loaded_when_they_are_missing(self):
        client = self.client()
        transfer = client.register_script("""
            local left = tonumber(redis.call('get', KEYS[1]) or 0) - ARGV[1]
            if left < 0 then return redis.error_reply('POOR not enough') end
            redis.call('set', KEYS[1], left)
            return redis.call('incrby', KEYS[2], ARGV[1])""")
        client.set("a", 10)
        self.assertEqual(transfer(keys=["a", "b"], args=[4]), 4)
        client.script_flush()
        self.assertEqual(transfer(keys=["a", "b"], args=[6]), 10)
        with self.assertRaisesRegex(redis.ResponseError, "POOR not enough"):
            transfer(keys=["a", "b"], args=[1])
        with client.pipeline() as pipeline:
            transfer(keys=["b", "a"], args=[1], client=pipeline)
            transfer(keys=["b", "a"], args=[1], client=pipeline)
            self.assertEqual(pipeline.execute(), [1, 2])

    def test_functions_survive_a_kill(self):
        client = self.client()
        source = "#!lua name=lib\nredis.register_function('f', function(keys) return redis.call('incr', keys[1]) end)"
        self.assertEqual(client.function_load(source), "lib")
        self.assertEqual(client.fcall("f", 1, "n"), 1)
        client.flushall()
        directory = self.server.process.args[2]
        self.server.kill()
        self.server = Nokv(BINARY, directory)
        self.addCleanup(self.server.kill)
        self.assertEqual(self.client().fcall("f", 1, "n"), 1)
        self.assertEqual(self.client().dbsize(), 1)

    def test_endless_scripts_delay_other_clients_for_a_limited_time(self):
        endless = [self.connect() for _ in range(3)]
        for client in endless:
            client.send(redis_server.encode("EVAL", "while true do end", 0))
        time.sleep(0.2)
        other = self.connect()
        started = time.monotonic()
        self.assertEqual(other.ask("PING"), b"+PONG\r\n")
        self.assertLess(time.monotonic() - started, 13)
        for client in endless:
            self.assertRegex(client.reply(), b"^(-ERR NoKV: the script took too long|-BUSY NoKV: )")

    def test_a_script_is_all_or_nothing_across_kills(self):
        client = self.client()
        write = "for i = 1, 100 do redis.call('set', 'k' .. i, ARGV[1]) end return ARGV[1]"
        done = []

        def run():
            try:
                for i in range(100000):
                    done.append(int(client.eval(write, 0, i)))
            except redis.RedisError:
                pass

        thread = threading.Thread(target=run)
        thread.start()
        while len(done) < 50:
            time.sleep(0.01)
        directory = self.server.process.args[2]
        self.server.kill()
        thread.join()
        self.server = Nokv(BINARY, directory)
        self.addCleanup(self.server.kill)
        values = set(self.client().mget(["k%d" % i for i in range(1, 101)]))
        self.assertEqual(len(values), 1)
        self.assertIn(int(values.pop()), (done[-1], done[-1] + 1))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:], verbosity=2)
