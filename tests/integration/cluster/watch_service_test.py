"""The call Watch, `nokv watch` and the status of watches, mostly with TLS and users.

usage: run watch_service_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import json
import os
import signal
import subprocess
import sys
import unittest

from harness import cluster_processes as processes, grpc_client, redis_server, secured_cluster
from harness.cluster_processes import output_of

PROGRAMS = None  # Set below from the command line.


def watch(store, *prefixes, **fields):
    ranges = [{"start_key": prefix + b"/", "end_key": prefix + b"0"} for prefix in prefixes]
    return store.stub.Watch(grpc_client.txn.WatchRequest(**{"ranges": ranges, **fields}), timeout=300)


def begun(stream):
    next(stream)
    return stream


def parts_until(stream, timestamp):
    parts = []
    for response in stream:
        parts += response.transactions
        if response.resolved_ts >= timestamp:
            return parts
    raise AssertionError("the watch has ended early")


def keys_of(parts):
    return [change.key.decode() for part in parts for change in part.changes]


class Case(unittest.TestCase):
    """Tests that share a cluster. `a`, `b` and `c` are the administrator's clients of its stores."""

    PD_FLAGS = []

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(redis_server.scratch())
        cls.cluster = cls.enterClassContext(secured_cluster.SecuredCluster(PROGRAMS, folder, borders=("h", "r")))
        cls.cluster.pd.command += cls.PD_FLAGS
        cls.cluster.stores[2].command += ["--threads", "8"]
        cls.cluster.start()
        cls.reader = cls.cluster.add_user("reader", ("read", "app/"), ("read", "lent/"))
        cls.cluster.enable_checking()
        cls.a, cls.b, cls.c = (cls.connect(cls.cluster.admin, store) for store in (1, 2, 3))

    @classmethod
    def connect(cls, caller, store, *options):
        address = cls.cluster.store_address(store)
        return grpc_client.Store(address, cls.enterClassContext(caller.channel(address, options)))

    def metric(self, store, name):
        return self.cluster.metric(self.cluster.metrics_of_store[store], "nokv_store_" + name)

    def check_ends(self, stream, reason, advice):
        with self.assertRaises(grpc_client.grpc.RpcError) as caught:
            for response in stream:
                self.assertFalse(response.transactions)
        self.assertEqual(grpc_client.reason(caught.exception), reason, caught.exception)
        self.assertIn(advice, caught.exception.details())

    def check_command_fails(self, advice, *words):
        result = self.cluster.run(self.reader, "watch", *words)
        self.assertNotEqual(result.returncode, 0)
        self.assertIn(advice, result.stderr)


class Watches(Case):
    def test_transactions_come_whole_with_previous_values_and_again_at_another_store(self):
        stream = watch(self.a, b"z", b"a", with_previous=True)
        start = next(stream)
        first = self.b.write(**{"z/1": "old", "m/1": "unwatched", "a/1": "old"})
        second = self.b.commit(self.b.begin(), [
            {"kind": "MUTATION_KIND_DELETE", "key": b"a/1"},
            {"kind": "MUTATION_KIND_PUT_WITH_TTL", "key": b"z/1", "value": b"new", "ttl_ms": 600_000}])
        parts = parts_until(stream, second)
        self.assertEqual([(part.commit_ts, keys_of([part])) for part in parts],
                         [(first, ["a/1", "z/1"]), (second, ["a/1", "z/1"])])
        self.assertEqual([(each.is_delete, each.value, each.expiry_ms > 0, each.previous.value, each.previous.commit_ts)
                          for each in parts[1].changes],
                         [(True, b"", False, b"old", first), (False, b"new", True, b"old", first)])
        idle = next(stream)
        self.assertEqual((int(float(idle.resolved_ts)), idle.resolved_ms), (idle.resolved_ts, idle.resolved_ts >> 18))
        again = watch(self.b, b"a", after_ts=start.resolved_ts, until_ts=first, history_id=start.history_id, key_only=True)
        self.assertEqual([(each.key, each.value) for response in again for part in response.transactions
                          for each in part.changes], [(b"a/1", b"")])

    def test_wrong_requests_say_what_to_do(self):
        future = 2 * self.a.begin()
        self.check_ends(watch(self.a), "INVALID_REQUEST", "1 to 1024")
        self.check_ends(watch(self.a, b"a", b"a"), "INVALID_REQUEST", "join them")
        self.check_ends(watch(self.a, b"\xff"), "INVALID_KEY", "")
        self.check_ends(watch(self.a, b"a", hold="a b"), "INVALID_REQUEST", "without spaces")
        self.check_ends(watch(self.a, b"a" * 200_000), "TOO_LARGE", "fewer")
        self.check_ends(watch(self.a, b"a", after_ts=future), "FROM_FUTURE", "use the timestamp of a scan")
        self.check_ends(watch(self.a, b"a", history_id="other"), "OTHER_HISTORY", "scan the keys again")
        self.check_ends(watch(self.connect(self.cluster.anonymous, 1), b"app"), "NOT_SIGNED_IN", "")
        self.check_ends(watch(self.connect(self.reader, 1), b"app", b"b"), "NOT_PERMITTED", "may not read")
        self.check_command_fails("in the future", "--from", future, "app/")
        self.check_command_fails("may not read", "b/")
        self.check_command_fails("not a valid time", "--from", "yesterday", "app/")

    def test_a_revoked_permission_ends_only_its_own_watch(self):
        reader = self.connect(self.reader, 1)
        revoked, other = (begun(watch(store, b"lent")) for store in (reader, self.a))
        command = self.start_command("lent/")
        output_of(self.cluster.manage("user", "revoke", "reader", "read", "lent/"))
        self.cluster.wait_for_users()
        self.assertEqual(keys_of(parts_until(other, self.a.write(**{"lent/secret": "1"}))), ["lent/secret"])
        self.check_ends(revoked, "NOT_PERMITTED", "may not read")
        self.assertEqual((command.communicate(timeout=60)[0], command.returncode), ("", 1))

    def test_equal_watches_share_feeds_and_leave_room_for_other_calls(self):
        store = self.connect(self.cluster.admin, 2)
        streams = [begun(watch(store, b"many")) for _ in range(700)]
        self.check_ends(watch(store, b"many"), "BUSY", "open another one")
        at = store.write(**{"many/1": "1"})
        self.cluster.wait_until("a feed for each thread", lambda: (
            self.metric(2, "watches") == 700 and self.metric(2, "watch_feeds") <= 8))
        for stream in streams:
            self.assertEqual(keys_of(parts_until(stream, at)), ["many/1"])
            stream.cancel()
        self.cluster.wait_until("all is freed", lambda: not any(
            self.metric(2, name) for name in ("watches", "watch_feeds", "watch_bytes")))

    def test_a_consumer_that_pauses_inside_a_large_transaction_misses_nothing(self):
        paused = begun(watch(self.connect(self.cluster.admin, 3, ("grpc.http2.bdp_probe", 0)), b"big"))
        other = begun(watch(self.c, b"big"))
        rows = {f"big/{n:03}": "v" * 100_000 for n in range(120)}
        at = self.a.write(**rows)
        self.assertEqual(keys_of(parts_until(other, at)), list(rows))
        self.cluster.wait_until("most of it is dropped", lambda: self.metric(3, "watch_bytes") < 7 << 20)
        parts = parts_until(paused, at)
        self.assertEqual(keys_of(parts), list(rows))
        self.assertEqual([part.has_more for part in parts], [True] * (len(parts) - 1) + [False])

    def start_command(self, *words):
        command = self.enterContext(subprocess.Popen(
            [os.path.join(PROGRAMS, "nokv"), "watch", "--pd-addr", self.cluster.pd_address, *self.reader.flags(), *words],
            env={**os.environ, **self.reader.variables()}, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(command.kill)
        self.assertIn("watching the changes after", command.stderr.readline())
        return command

    def test_the_command_prints_changes_and_tells_where_to_continue(self):
        command = self.start_command("app/")
        first = self.a.write(**{"app/k": "a\nb"})
        self.assertEqual(command.stdout.readline(), f"{first}  put  app/k  a\\x0ab\n")
        command.send_signal(signal.SIGINT)
        flags = command.communicate(timeout=60)[1].split()[-2:]
        self.assertEqual(command.returncode, 0)
        second = self.a.write(**{"app/k": "c"})
        lines = [json.loads(line) for line in output_of(self.cluster.run(
            self.reader, "watch", *flags, "--until", second, "--json", "--previous", "app/")).splitlines()]
        self.assertEqual([(line["commit_ts"], each["key"], each["value"], each["previous"]["value"])
                          for line in lines for each in line.get("changes", [])], [(second, "app/k", "c", "a\nb")])
        self.assertEqual(lines[-1]["resolved_ts"], second)
        recent = output_of(self.cluster.run(self.reader, "watch", "--from", "5m", "--until", first, "--keys-only", "app/"))
        self.assertEqual(recent, f"{first}  put  app/k\n")


class Collected(Case):
    PD_FLAGS = ["--gc-lag", "3s"]

    def test_history_is_lost_without_a_hold_and_a_store_ends_its_watches(self):
        lost = self.a.begin()
        self.a.write(**{"app/lost": "1"})
        # The GC limit rises in steps of at least a second, so it can stop that far below a hold.
        self.cluster.wait_until("a step has passed", lambda: (self.a.begin() - lost) >> 18 > 1000)
        held = next(watch(self.a, b"app", hold="index")).resolved_ts
        at = self.a.write(**{"app/kept": "1"})
        self.cluster.wait_until("the history is collected", lambda: "too old" in self.cluster.run(
            self.reader, "watch", "--from", lost, "--until", at, "app/").stderr)
        self.check_ends(watch(self.b, b"app", after_ts=lost), "SNAPSHOT_TOO_OLD", "scan the keys again")
        self.check_ends(watch(self.b, b"app", after_ts=lost, hold="late"), "SNAPSHOT_TOO_OLD", "scan the keys again")
        stream = watch(self.b, b"app", after_ts=held)
        self.assertEqual(keys_of(parts_until(stream, at)), ["app/kept"])
        self.assertEqual(self.cluster.stores[2].stop(), 0)
        self.check_ends(stream, "NO_ANSWER", "resume the watch at another store")


class Restored(Case):
    def test_a_watch_cannot_pass_a_restore(self):
        source, backups = (self.cluster.workdir(name) for name in ("source", "backups"))
        output_of(processes.run_nokv(PROGRAMS, "set", "--workdir", source, "app/restored", "1"))
        output_of(processes.run_nokv(PROGRAMS, "backup", "create", "--workdir", source, "--backups", backups))
        self.assertEqual(self.cluster.ask("DEL", *self.cluster.keys), b":2\r\n")
        running = watch(self.a, b"app")
        before = next(running)
        output_of(self.cluster.manage("backup", "restore", "--backups", backups, "1"))
        with self.assertRaises(grpc_client.grpc.RpcError) as caught:
            parts_until(running, self.a.begin())
        self.assertIn(grpc_client.reason(caught.exception), ("BEING_RESTORED", "OTHER_HISTORY"))
        for history_id in (before.history_id, ""):
            self.check_ends(watch(self.b, b"app", after_ts=before.resolved_ts, history_id=history_id),
                            "OTHER_HISTORY", "scan the keys again")
        self.check_command_fails("restore", "--from", before.resolved_ts, "app/")
        stream = watch(self.b, b"app")
        self.assertNotEqual(next(stream).history_id, before.history_id)
        self.assertEqual(keys_of(parts_until(stream, self.a.write(**{"app/new": "1"}))), ["app/new"])


class Stuck(unittest.TestCase):
    def leave_lock(self, key, primary):
        grpc, kv, kv_service, pd, pd_service = grpc_client.modules(
            "grpc", "proto.kv_pb2", "proto.kv_pb2_grpc", "proto.pd_pb2", "proto.pd_pb2_grpc")
        found = pd_service.PdStub(grpc.insecure_channel(self.cluster.pd_address)).GetRegionByKey(
            pd.GetRegionByKeyRequest(key=key), timeout=20)
        region = found.route.region

        def locks(peer, store):
            return kv_service.KvStub(grpc.insecure_channel(store.address)).KvPrewrite(kv.PrewriteRequest(
                context=kv.Context(cluster_id=found.cluster_id, region_id=region.id, epoch=region.epoch, peer=peer),
                mutations=[kv.Mutation(kind=kv.MUTATION_KIND_PUT, key=key)], primary_key=primary,
                start_ts=self.store.begin(), lock_ttl_ms=1000, txn_size=2, mutations_hash=1), timeout=20).HasField("done")

        self.cluster.wait_until("a lock", lambda: any(map(locks, region.peers, found.route.stores)))

    def wait_for_obstacle(self, words):
        self.cluster.wait_until(f"the status names {words}", lambda: any(
            text.startswith("a watch is stuck") and words in text for text in self.cluster.shown("status")["warnings"]))

    def test_the_status_names_the_region_or_the_lock(self):
        folder = self.enterContext(redis_server.scratch())
        cluster = self.cluster = self.enterContext(processes.Cluster(PROGRAMS, folder, 5, 1, ("m",)))
        for region in cluster.topology["regions"]:
            region.update(peers=region["peers"][2:] if region["id"] == 1 else region["peers"][:3], leader_store_id=3)
        cluster.write_config()
        cluster.start().wait_until_stores_are_ready()
        self.store = grpc_client.Store(cluster.addresses[1])
        for store in (4, 5):
            cluster.stores[store].kill()
        stream = watch(self.store, b"a")
        self.wait_for_obstacle("region 1 ")
        self.assertRegex(cluster.nokv("status").stdout, r"\nwatches +1 \(the slowest is .* behind\)")
        self.assertGreaterEqual(cluster.metric(cluster.metrics_of_store[1], "nokv_store_watch_stuck_seconds"), 5)
        stream.cancel()
        # The command uses the client library, so only the lock's store knows of this watch.
        self.leave_lock(b"x/locked", primary=b"a/primary")
        command = cluster.daemon("watch", ["nokv", "watch", "--pd-addr", cluster.pd_address, "x/"])
        cluster.add(command)
        self.wait_for_obstacle("x/locked")
        cluster.wait_until("the command names the lock", lambda: "x/locked" in command.end_of_log())
        cluster.stores[4].start()
        cluster.wait_until("the watch goes on", lambda: (
            "goes on" in command.end_of_log() and "a watch is stuck" not in cluster.nokv("status").stdout))


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    REASON = grpc_client.missing() or processes.missing(PROGRAMS)
    if REASON:
        redis_server.skip(REASON)
    with redis_server.scratch() as generated:
        grpc_client.load(generated)
        unittest.main(verbosity=2)
