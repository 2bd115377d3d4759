"""The data of a Redis Cluster comes in by one address, by its files and by MIGRATE, and leaves by
`redis-cli --cluster backup`.

NOKV_TEST_REDIS_SERVERS names other programs than redis-server. NOKV_TEST_SCALE=long writes more, and
adds a resharding, and failovers that the cluster decides itself.

Usage: run redis_shards_test PROGRAMS [unittest arguments]
"""

import contextlib
import glob
import itertools
import json
import os
import signal
import subprocess

from harness import cluster_case, cluster_processes as processes
from harness.cluster_case import FAILURE
from harness.daemons import free_port
from harness.follow_case import PATIENCE, SEED, Case, redis, redis_data, wait_until
from harness.secured_cluster import Authority

IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
WRITES = 5000 if IS_LONG else 200
RANGES = [(0, 5460), (5461, 10922), (10923, 16383)]
TAGS = ["b", "c", "a"]  # One for each range.
SLOT_OF_B = 3300


def programs():
    return [program for program in redis_data.servers()
            if b"v=6" not in subprocess.check_output([program, "--version"])]


class Node:
    def __init__(self, case, program, flags):
        self.bus, self.tls_port = free_port(), free_port()
        if "--tls-cluster" in flags:
            flags = [*flags, "--tls-port", str(self.tls_port)]
        case.start_source(program, "--cluster-enabled", "yes", "--cluster-port", str(self.bus), *flags)
        self.port, self.client, self.process = case.port, case.client, case.server
        self.ask = self.client.execute_command
        self.id = self.ask("CLUSTER", "MYID")

    def knows(self, other, word):
        return any(line.startswith(other.id) and word in line for line in self.ask("CLUSTER", "NODES").split(b"\n"))


class Shards(Case):
    def start_shards(self, program="redis-server", *flags):
        """Starts three masters. `port` is that of `replica`, which belongs to the first."""
        *self.masters, self.replica = nodes = [Node(self, program, flags) for _ in range(4)]
        for epoch, (master, slots) in enumerate(zip(self.masters, RANGES), 1):
            master.ask("CLUSTER", "SET-CONFIG-EPOCH", epoch)
            master.ask("CLUSTER", "ADDSLOTSRANGE", *slots)
        for node, other in itertools.permutations(nodes, 2):
            node.ask("CLUSTER", "MEET", "127.0.0.1", other.port, other.bus)
        wait_until("the nodes have met", lambda: all(
            node.knows(other, b"master") for node, other in itertools.permutations(nodes, 2)))
        self.replica.ask("CLUSTER", "REPLICATE", self.masters[0].id)
        wait_until("the cluster is up", lambda: all(b"state:ok" in node.ask("CLUSTER", "INFO") for node in nodes))
        self.wait_for_replica()
        self.written = 0
        self.workdir = self.new_path()
        for master in self.masters:
            master.ask("FUNCTION", "LOAD", redis_data.library("first", 1))
        for _ in range(WRITES):
            self.write_somewhere(None, self.rng)

    def wait_for_replica(self):
        wait_until("the replica is ready", lambda: self.replica.client.info().get("master_link_status") == "up")

    def write_somewhere(self, _, rng):
        master, tag = rng.choice(list(zip(self.masters, TAGS)))
        key, value = f"{{{tag}}}{rng.randrange(WRITES // 10)}", redis_data.word(rng)
        with contextlib.suppress(redis.ResponseError, redis.ConnectionError):  # As during a failover.
            master.ask(*rng.choice([
                ["INCR", key], ["APPEND", key + "t", value], ["RPUSH", key + "l", value, 1], ["LPOP", key + "l"],
                ["HSET", key + "h", value, 1], ["SADD", key + "s", value], ["ZINCRBY", key + "z", 1, value],
                ["XADD", key + "x", "*", "f", value], ["EXPIRE", key, 10 ** 8], ["RENAME", key + "h", key + "r"],
                ["EVAL", "redis.call('INCR', KEYS[1]) redis.call('DEL', KEYS[2])", 2, key, key + "s"]]))
            self.written += 1

    def wait_for_writes(self, running):
        goal = self.written + WRITES
        running.wait_until("more is written", lambda: self.written >= goal)

    def wait_for_failover(self, running):
        running.wait_until("the import knows", lambda: f":{self.replica.port} is the new master" in running.errors())
        self.masters[0], self.replica = self.replica, self.masters[0]
        self.wait_for_writes(running)

    def finish_after_copy(self, running, lines_before):
        running.wait_until("it copies again", lambda: {"state": "copying"} in running.lines()[lines_before:])
        running.finish()

    def assert_equals_masters(self, flags=()):
        content = {}
        for master in self.masters:
            content.update(redis_data.content(master.port, databases=1))
        self.assertEqual(redis_data.differences(content, redis_data.content(self.target_port(flags))), [])

    def succeeds(self, *command):
        result = self.run_program(*command, "--json")
        self.assertEqual(result.returncode, 0, result.stderr)
        return json.loads(result.stdout)

    def back_up(self, port):
        folder = self.new_folder()
        result = subprocess.run(["redis-cli", "--cluster", "backup", f"127.0.0.1:{port}", folder],
                                capture_output=True, timeout=PATIENCE, check=False)
        self.assertEqual(result.returncode, 0, result)
        return sorted(glob.glob(folder + "/*.rdb"))

    def follow_through_failovers(self, flags):
        with self.writes(self.write_somewhere):
            running = self.follow(*flags)
            running.wait_for("caught_up")
            for master in self.masters:
                master.ask("FUNCTION", "LOAD", redis_data.library("second", 2))
            self.wait_for_writes(running)
            running.kill()
            running = self.follow(*flags)
            running.wait_for("caught_up")
            self.assertEqual(self.masters[1].client.info()["sync_full"], 1)

            def has_taken_over():  # An attempt ends after 5 s.
                with contextlib.suppress(redis.ResponseError):
                    self.replica.ask("CLUSTER", "FAILOVER")
                return self.replica.knows(self.replica, b"master")
            wait_until("the replica is the master", has_taken_over, poll_seconds=1)
            self.wait_for_failover(running)
            self.wait_for_replica()
            running.wait_for("caught_up")

            # The next failover loses writes that the import has got.
            self.replica.client.config_set("masterauth", "wrong")
            self.replica.client.client_kill_filter(_type="master")
            self.masters[0].ask("SET", "{b}lost", 1)
            self.wait_for_writes(running)
            lines = len(running.lines())
            running.wait_until("it has the write", lambda: len(running.lines()) > lines + 1)
            running.wait_for("caught_up")
            self.masters[0].process.kill()
            self.replica.ask("CLUSTER", "FAILOVER", "TAKEOVER")
            self.wait_for_failover(running)
        self.finish_after_copy(running, lines)
        self.assert_equals_masters(flags)

    def test_three_masters_are_followed_under_writes_a_kill_and_failovers(self):
        for program, has_cluster in itertools.product(programs(), [True, False] if IS_LONG else [True]):
            with self.subTest(program=program, has_cluster=has_cluster):
                self.start_shards(program)
                self.follow_through_failovers(self.cluster_flags() if has_cluster else [])

    if IS_LONG:
        def test_the_cluster_replaces_a_master_that_hangs(self):
            for program in programs():
                self.start_shards(program, "--cluster-node-timeout", "3000")
                running = self.follow()
                with self.writes(self.write_somewhere):
                    running.wait_for("caught_up")
                self.masters[0].process.send_signal(signal.SIGSTOP)
                running.wait_until("it notices", lambda: "new master" in running.errors())
                self.masters[0] = self.replica
                with self.writes(self.write_somewhere):
                    self.wait_for_writes(running)
                running.finish()
                self.assert_equals_masters()

        def test_a_resharding_is_noticed_in_a_run_and_between_two(self):
            def reshard(old, new):
                subprocess.run(["redis-cli", "--cluster", "reshard", f"127.0.0.1:{old.port}", "--cluster-from", old.id,
                                "--cluster-to", new.id, "--cluster-slots", str(SLOT_OF_B + 1), "--cluster-yes"],
                               stdout=subprocess.DEVNULL, check=True)
                wait_until("the replica knows", lambda: self.replica.knows(new, b" 0-") and
                           self.replica.knows(old, b"connected %d-" % (3301 if old is first else 5461)))

            self.start_shards()
            first, second, _ = self.masters
            with self.writes(self.write_somewhere):
                self.assert_stops(lambda: reshard(first, second))
            running = self.follow()
            running.wait_for("caught_up")
            running.kill()
            reshard(second, first)
            self.refused(self.command("--follow"), "have moved", "--start-over")
            self.follow("--start-over").finish()
            self.assert_equals_masters()

    def assert_stops(self, move):
        self.workdir = self.new_path()
        running = self.follow()
        running.wait_for("caught_up")
        move()
        self.assertEqual(running.process.wait(PATIENCE), FAILURE)
        self.assertIn("are moving", running.errors())
        self.refused(self.command("--finish"), "no complete copy")

    def test_a_flush_clears_one_shard_and_moving_slots_stop_the_import(self):
        for program in programs():
            self.start_shards(program)
            old, new, other = self.masters
            running = self.follow()
            running.wait_for("caught_up")
            lines = len(running.lines())
            new.ask("FLUSHALL")
            self.finish_after_copy(running, lines)
            self.assert_equals_masters()

            self.assert_stops(lambda: new.ask("CLUSTER", "SETSLOT", SLOT_OF_B, "IMPORTING", old.id))
            self.refused(self.command(), "are moving")
            new.ask("CLUSTER", "SETSLOT", SLOT_OF_B, "STABLE")
            commands = b" ".join(old.ask("CLUSTER", "HELP"))
            if b"MIGRATESLOTS" in commands:
                self.assert_stops(lambda: old.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", 3000, 4000, "NODE", new.id))
            elif b"MIGRATION" in commands:
                self.assert_stops(lambda: new.ask("CLUSTER", "MIGRATION", "IMPORT", 3000, 4000))
            else:
                continue
            wait_until("the slots have moved", lambda: old.client.dbsize() == 0 and all(
                node.knows(new, b"3000-4000") for node in (old, other, self.replica)))
            self.follow().finish()
            self.assert_equals_masters()

    def test_a_user_and_tls_serve_for_all_nodes(self):
        own = Authority(cluster_case.PROGRAMS, self.new_folder()).node()
        self.start_shards("redis-server", "--tls-cluster", "yes", "--tls-replication", "yes", "--tls-auth-clients",
                          "no", "--tls-ca-cert-file", own.ca, "--tls-cert-file", own.cert, "--tls-key-file", own.key)
        command = ["nokv", "import", "--from", f"rediss://copier:secret@127.0.0.1:{self.masters[1].tls_port}",
                   "--from-tls-ca", own.ca, "--workdir", self.workdir]
        for master in self.masters:
            master.ask("ACL", "SETUSER", "copier", "on", ">secret", "+replconf", "+psync")
        self.refused(command, "+cluster|nodes", unwanted="secret")
        for master in self.masters:
            master.ask("ACL", "SETUSER", "copier", "+cluster|nodes")
        self.succeeds(*command)
        self.assert_equals_masters()

        command[-1] = self.workdir = self.new_path()
        for master in self.masters:  # As at a hosted cluster.
            master.ask("ACL", "SETUSER", "copier", "~*", "+@all", "-@admin")
        self.assertIs(self.succeeds(*command)["snapshot"], False)
        self.assert_equals_masters()

    def test_files_come_in_and_gateways_give_files_that_import_again(self):
        self.start_shards()
        files, flags = self.back_up(self.port), self.cluster_flags()
        self.refused(["nokv", "import", "--rdb", *files, "--rdb", files[0], *flags], 'key "{', "in two of")
        self.assertEqual(self.succeeds("nokv", "import", "--rdb", *files, *flags)["libraries"], 1)
        self.assert_equals_masters(flags)

        gateways = [self.cluster.new_gateway(f"shard-{i}", "--cluster-mode") for i in range(3)]
        for gateway, _ in gateways:
            self.cluster.add(gateway)
        wait_until("each has slots", lambda: all(
            (processes.ask(port, "CLUSTER", "NODES") or b"").count(b"master") == 3 for _, port in gateways))
        port = gateways[0][1]
        with redis.Redis("127.0.0.1", self.cluster.port, socket_timeout=PATIENCE) as client:
            redis_data.fill(client, SEED, 100, large=False)
            for master, tag in zip(self.masters, TAGS):
                master.ask("SET", tag, tag)
                master.ask("MIGRATE", "127.0.0.1", port, tag, 0, 60_000, "REPLACE")
                self.assertEqual(client.get(tag), tag.encode())
        files = self.back_up(port)
        self.assertEqual(len(files), 3)
        self.succeeds("nokv", "import", "--rdb", *files, "--workdir", self.workdir)
        self.assertEqual(redis_data.differences(redis_data.content(self.cluster.port),
                                                redis_data.content(self.target_port())), [])

        self.workdir = self.new_path()
        self.masters[2].ask("FUNCTION", "LOAD", "REPLACE", redis_data.library("first", 2))
        self.refused(self.command(), "name=first", "other code", "--skip-unsupported")


if __name__ == "__main__":
    cluster_case.main(__doc__)
