"""Compares the commands that Redis 7.0 lacks with Redis 8: at an embedded gateway, at one of a cluster, and at three.

Usage: run redis_newer_differential PROGRAMS
NOKV_TEST_REDIS_SERVERS must name a Redis 8, as in tests/redis_versions.sh. NOKV_TEST_SEED and NOKV_TEST_COMMANDS
choose other random commands.
"""

import contextlib
import os
import subprocess

import redis_comparison
from harness import cluster_case, gateway_case, redis_data, redis_server
from redis_acl_rules import fields
from redis_clients_test import arguments_of, nested, without_notes
from redis_events_test import COMMANDS, SEED, compare_random_events
from redis_gateways import Gateways
from redis_newer_commands import FIELDS, HASHES, NAMES, NEW_OPTIONS, NewerSource


class Differential(cluster_case.Case):
    def setUp(self):
        super().setUp()
        programs = [program for program in redis_data.servers()
                    if subprocess.check_output([program, "--version"]).startswith(b"Redis server v=8.")]
        if not programs:
            self.skipTest("NOKV_TEST_REDIS_SERVERS names no Redis 8")
        self.theirs = redis_server.RealRedis("--appendonly", "yes", "--appendfsync", "always", program=programs[0])
        self.addCleanup(self.theirs.stop)

    def embedded(self):
        ours = redis_server.Nokv(os.path.join(cluster_case.PROGRAMS, "nokv-redis"), redis_server.workdir(self.scratch))
        self.addCleanup(ours.stop)
        return ours

    def check(self, difference):
        if difference:
            self.fail(f"seed {SEED}: {difference}")

    def compare(self, ours, source, count):
        self.check(redis_comparison.compare_commands(ours, self.theirs, source, count))
        source.waiting.clear()
        self.check(redis_comparison.compare_watches(ours, self.theirs, source, count // 20))
        with redis_comparison.Conversation(ours, self.theirs) as client:
            for _ in range(count // 100):
                self.let_fields_expire(client, source.pick(HASHES), source.random.sample(FIELDS, source.pick([2, 8])))
                for _ in range(20):
                    self.check(client.ask(*source.data_command()))

    def let_fields_expire(self, client, key, names):
        # Redis counts expired fields until something reads them.
        def are_gone():
            return all(one.ask("HEXISTS", key, name) != b":1\r\n"
                       for one in (client.ours, client.theirs) for name in names)

        self.check(client.ask("HPEXPIRE", key, 5, "FIELDS", len(names), *names))
        self.wait_for("the fields expire", are_gone)
        for name in ("HLEN", "EXISTS", "HGETALL", "TTL"):
            self.check(client.ask(name, key))

    def test_embedded(self):
        self.compare(self.embedded(), NewerSource(SEED), 4 * COMMANDS)

    def test_cluster(self):
        gateway_case.wait_until_it_stores_large_values(self.cluster.start().port)
        self.cluster.ask("FLUSHALL")
        source = NewerSource(SEED + 1)
        self.compare(self.cluster, source, COMMANDS // 2)
        self.compare(Gateways(self, seed=SEED), source, COMMANDS // 2)

    def test_events(self):
        self.check(compare_random_events(self.embedded(), self.theirs, COMMANDS, NewerSource))

    def test_descriptions(self):
        def describe(client, name):
            docs = fields(nested(client.ask("COMMAND", "DOCS", name))[1])
            arguments = arguments_of(docs.get("arguments"))
            return (without_notes(client.ask("COMMAND", "INFO", name)), docs["since"], docs["group"],
                    arguments if name in NAMES else NEW_OPTIONS[name] in str(arguments))

        clients = [self.enter(contextlib.closing(server.connect())) for server in (self.embedded(), self.theirs)]
        for name in [*NAMES, *NEW_OPTIONS]:
            with self.subTest(command=name):
                self.assertEqual(*(describe(client, name) for client in clients))


if __name__ == "__main__":
    cluster_case.main(__doc__)
