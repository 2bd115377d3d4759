"""Copies random data of all types from real servers with RESTORE and MIGRATE, in both modes.

Usage: run redis_restore_test FOLDER_OF_THE_PROGRAMS
NOKV_TEST_REDIS_SERVERS names other servers than this machine's, of version 7.0 or later.
"""

import shutil

from harness import cluster_case, gateway_case, redis_server

try:
    import redis
    from harness import redis_data
except ImportError:
    redis_server.skip("there is no Python module redis")


def without_times(content):
    """MIGRATE sends the time that is left, so expiries move a little."""
    return {name: {**value, "expiry": value["expiry"] > 0}
            for name, value in content.items() if name[0] != "library"}


class Copies:
    def each_source(self, check, large):
        gateway_case.wait_until_it_stores_large_values(self.port)
        for seed, program in enumerate(redis_data.servers()):
            if shutil.which(program) is None:
                self.skipTest(f"there is no {program}")
            with self.subTest(program), redis.Redis(port=self.port) as target:
                target.flushall()
                source = redis_server.RealRedis("--bind", "127.0.0.1", program=program)
                try:
                    with redis.Redis(port=source.port) as client:
                        redis_data.fill(client, seed, 150, large=large)
                        redis_data.expire_fields(client, seed)
                    check(source.port, redis_data.content(source.port, counters=True))
                finally:
                    source.stop()

    def restore(self, port, expected):
        for database in set(redis_data.DATABASES):
            with redis.Redis(port=port, db=database) as source, \
                    redis.Redis(port=self.port, db=database) as target:
                for key in source.keys():
                    expiry = max(0, expected[database, key]["expiry"])
                    target.restore(key, expiry, source.dump(key), absttl=True)
                target.execute_command("FUNCTION", "RESTORE", source.execute_command("FUNCTION", "DUMP"),
                                       "FLUSH")
        self.assertEqual(
            redis_data.differences(expected, redis_data.content(self.port, counters=True)), [])

    def migrate(self, port, expected):
        for database in set(redis_data.DATABASES):
            with redis.Redis(port=port, db=database) as source:
                source.migrate("127.0.0.1", self.port, source.keys(), database, 120_000)
                self.assertEqual(source.dbsize(), 0)
        found = redis_data.content(self.port, counters=True)
        self.assertEqual(redis_data.differences(without_times(expected), without_times(found)), [])

    def test_restore_and_migrate(self):
        self.each_source(self.restore, large=True)
        self.each_source(self.migrate, large=False)


class Embedded(Copies, gateway_case.Embedded):
    pass


class OnCluster(Copies, gateway_case.OnCluster):
    flags = ["--timeout", "60s"]  # Large values take long on a busy machine.


if __name__ == "__main__":
    cluster_case.main(__doc__)
