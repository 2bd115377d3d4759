"""Permissions at the stores of a real cluster, through Python's gRPC and the C++ library.

usage: run permissions_test FOLDER_OF_PROGRAMS USER_CLIENT [unittest arguments]
"""

import concurrent.futures
import json
import os
import queue
import subprocess
import sys
import threading
import unittest

from harness import cluster_processes as processes, grpc_client, redis_server
from harness.grpc_client import CALL_SECONDS, put, reason
from harness.secured_cluster import SecuredCluster, output_of

PROGRAMS, USER_CLIENT = None, None  # Set below from the command line.
SECRET = b"SECRET"  # Every foreign key and value has this.
# The prefix m/ lies in two regions, and each of them also has foreign keys.
BORDERS = ("a-SECRET", "m/5", "p-SECRET")
HASH = 0x1122334455667788

kv, pd = None, None  # Modules, once they are loaded.


def serialize(message):
    return message.SerializeToString()


class Batches:
    """An open KvBatch stream."""

    def __init__(self, channel):
        self.requests = queue.Queue()
        self.responses = channel.stream_stream(
            "/nokv.kv.v1.Kv/KvBatch", serialize, kv.KvBatchResponse.FromString)(
                iter(self.requests.get, None), timeout=CALL_SECONDS)

    def ask(self, **request):
        self.requests.put(kv.KvBatchRequest(commands=[kv.Command(id=1, **request)]))
        return next(self.responses).results[0]

    def close(self):
        self.requests.put(None)


class Permissions(unittest.TestCase):
    """alice may use the prefix m/, and rita may read it."""

    @classmethod
    def setUpClass(cls):
        scratch = redis_server.scratch()
        folder = scratch.__enter__()
        cls.addClassCleanup(scratch.__exit__, None, None, None)
        cls.cluster = SecuredCluster(PROGRAMS, folder, slot_regions=1, borders=BORDERS)
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)
        cls.cluster.start()
        cls.alice = cls.cluster.add_user("alice", ("readwrite", "m/"))
        cls.rita = cls.cluster.add_user("rita", ("read", "m/"))
        cls.store(cls.cluster.node).write(**{key: "SECRET" for key in ("l-SECRET", "n-SECRET")})
        cls.commits_while_enabling = cls.enable_under_load()

    @classmethod
    def enable_under_load(cls):
        """Returns the number of commits of each client. An error of a client is raised."""
        is_over = threading.Event()

        def repeat(work):
            count = 0
            while not is_over.is_set() or count == 0:
                work(count)
                count += 1
            work(count)
            return count

        def python_client(number):
            store = cls.store(cls.alice, number)
            keys = (f"m/1load{number}", f"m/7load{number}")

            def work(count):
                store.write(**dict.fromkeys(keys, str(count)))
                assert len(store.scan("m/", "m0")) >= 2
            return work

        with concurrent.futures.ThreadPoolExecutor() as pool, subprocess.Popen(
                cls.user_client(cls.alice, "load", "m/1cpp", "m/7cpp"),
                stdin=subprocess.PIPE) as library:
            clients = [pool.submit(repeat, python_client(number)) for number in (1, 2)]
            try:
                cls.cluster.enable_checking()
            finally:
                is_over.set()
            commits = [client.result() for client in clients]
        assert library.returncode == 0
        return commits

    @classmethod
    def user_client(cls, caller, *words):
        return [USER_CLIENT, cls.cluster.pd_address, caller.ca, caller.user, caller.password, *words]

    @classmethod
    def channel(cls, caller, address):
        channel = caller.channel(address)
        cls.addClassCleanup(channel.close)
        return channel

    @classmethod
    def store(cls, caller, number=1):
        return grpc_client.Store(None, cls.channel(caller, cls.cluster.store_address(number)))

    def route(self, key):
        """The context for a command on the key, and the address of its leader."""
        reply = self.channel(self.cluster.admin, self.cluster.pd_address).unary_unary(
            "/nokv.pd.v1.Pd/GetRegionByKey", serialize, pd.GetRegionByKeyResponse.FromString)(
                pd.GetRegionByKeyRequest(key=key), timeout=CALL_SECONDS)
        region = reply.route.region
        peer = next((peer for peer in region.peers if peer.id == reply.route.leader_peer_id),
                    region.peers[0])
        context = kv.Context(cluster_id=reply.cluster_id, region_id=region.id, epoch=region.epoch,
                             peer=peer)
        return context, self.cluster.store_address(peer.store_id)

    def command(self, caller, at, name, change=lambda context: None, **fields):
        """Runs a command in the region of the key `at`, and returns its result."""
        results = []

        def is_answered():
            context, address = self.route(at)
            change(context)
            stream = Batches(self.channel(caller, address))
            results.append(stream.ask(**{name: {"context": context, **fields}}))
            stream.close()
            why = getattr(results[-1], name).region_error.WhichOneof("reason")
            return why not in ("not_leader", "server_is_busy", "stale_command")
        self.cluster.wait_until("a leader answers", is_answered)
        return results[-1]

    def lock(self, primary, secondary, ttl_ms):
        """Leaves the locks of an administrator's transaction, and returns its start."""
        start_ts = self.store(self.cluster.admin).begin()
        for key in (primary, secondary):
            result = self.command(
                self.cluster.admin, key, "prewrite", primary_key=primary, start_ts=start_ts,
                mutations=[kv.Mutation(kind=kv.MUTATION_KIND_PUT, key=key, value=b"new")],
                mutations_hash=HASH, lock_ttl_ms=ttl_ms, txn_size=2)
            self.assertTrue(result.prewrite.HasField("done"), result)
        return start_ts

    def commit_primary(self, primary, start_ts):
        result = self.command(self.cluster.admin, primary, "commit", keys=[primary],
                              start_ts=start_ts, mutations_hash=HASH,
                              commit_ts=self.store(self.cluster.admin).begin())
        self.assertTrue(result.commit.HasField("done"), result)

    def assert_refused(self, code, why, call, *arguments, **options):
        with self.assertRaises(grpc_client.grpc.RpcError) as caught:
            call(*arguments, **options)
        error = caught.exception
        self.assertEqual((error.code().name, reason(error)), (code, why), error.details())
        self.assertNotIn("SECRET", error.details() + repr(error.trailing_metadata()))

    def assert_denied(self, call, *arguments, **options):
        self.assert_refused("PERMISSION_DENIED", "NOT_PERMITTED", call, *arguments, **options)

    def scan_with_library(self, direction="scan"):
        return output_of(subprocess.run(
            self.user_client(self.rita, direction, "m/", "m0"), capture_output=True, text=True,
            timeout=processes.PATIENCE_SECONDS, check=False)).split()

    def get_with_library(self, caller, key):
        return json.loads(output_of(self.cluster.run(caller, "txn", "--json",
                                                     stdin=f"get {key}\n")))["reads"][key]

    def test_clients_with_credentials_notice_nothing_when_checking_begins(self):
        self.assertTrue(all(self.commits_while_enabling))

    def test_a_library_client_misses_no_rows_with_routes_from_before_a_change_of_grants(self):
        gina = self.cluster.add_user("gina", ("read", "m/"))
        admin = self.store(self.cluster.admin)
        admin.write(**dict.fromkeys(("a", "a-z", "g", "m/1g", "m/9g", "o", "p", "p-z"), "v"))
        client = self.enterContext(subprocess.Popen(
            self.user_client(gina, "each", "", "q"), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            text=True))

        def scan(prefix):
            print(prefix, file=client.stdin, flush=True)
            return client.stdout.readline().split()

        def check(*prefixes):
            self.cluster.wait_for_users()
            for prefix in prefixes:
                rows = admin.scan(prefix, prefix + "~" if prefix else "q")
                keys = [pair.key.decode() for pair in rows]
                self.assertEqual(scan(prefix), keys + keys[::-1])
        check("m/")
        output_of(self.cluster.manage("user", "grant", "gina", "read", "p"))
        check("p", "m/")
        output_of(self.cluster.manage("user", "grant", "gina", "read", ""))
        check("", "a")
        output_of(self.cluster.manage("user", "revoke", "gina", "read", ""))
        check("m/", "p")
        self.assertEqual(scan(""), ["denied", "denied"])

    def test_a_user_works_in_its_prefix_across_regions(self):
        store = self.store(self.alice)
        reads = grpc_client.txn.Reads(ranges=[{"start_key": b"m/", "end_key": b"m0"}])
        store.commit(store.begin(), [put("m/2a", "1"), put("m/8a", "2")], reads)
        output_of(self.cluster.run(self.alice, "txn", "--serializable",
                                   stdin="get m/8a\nput m/2b 3\nput m/8b 4\n"))
        keys = [pair.key.decode() for pair in store.scan("m/", "m0")]
        self.assertLessEqual({"m/2a", "m/2b", "m/8a", "m/8b"}, set(keys))
        self.assertTrue(all(key.startswith("m/") for key in keys), keys)
        self.assertEqual([pair.key.decode() for pair in store.scan("m/", "m0", reverse=True)],
                         keys[::-1])
        self.assertEqual(self.scan_with_library(), keys)
        self.assertEqual(self.scan_with_library("reverse"), keys[::-1])

    def test_all_that_reaches_beyond_the_prefix_is_refused(self):
        txn, store, reader = grpc_client.txn, self.store(self.alice), self.store(self.rita)
        self.assert_denied(store.stub.Get, txn.GetRequest(key=b"n"))
        self.assert_denied(store.read, "m/1", "n")
        for start, end in (("m/", ""), ("", "m0"), ("m/", "m1")):
            for reverse in (False, True):
                self.assert_denied(store.scan, start, end, reverse=reverse)
        self.assert_denied(store.write, **{"m/1": "1", "n": "1"})
        for reads in ({"keys": [b"n"]}, {"ranges": [{"start_key": b"m/", "end_key": b"o"}]}):
            self.assert_denied(store.commit, store.begin(), [put("m/1", "1")], txn.Reads(**reads))
        self.assert_denied(store.stub.GetStatus, txn.GetStatusRequest(primary_key=b"n", start_ts=1))
        self.assert_denied(reader.write, **{"m/1": "1"})
        self.assert_denied(reader.stub.GetStatus,
                           txn.GetStatusRequest(primary_key=b"m/1", start_ts=1, must_end=True))
        self.assertEqual(store.read("m/1"), {})
        for words, stdin in ((["txn"], "get n\n"), (["mvcc", "m/1"], ""),
                             (["txn"], "put m/1 1\nput n 1\n")):
            result = self.cluster.run(self.alice, *words, stdin=stdin)
            self.assertIn('user "alice" may not', result.stderr)
            self.assertNotIn("SECRET", result.stdout + result.stderr)

    def test_callers_must_sign_in_with_a_password_or_a_certificate(self):
        for caller in (self.cluster.anonymous, self.alice.but(password="wrong"),
                       self.cluster.authority.client("nobody"), self.cluster.anonymous.but(ca=None)):
            store = self.store(caller)
            self.assert_refused("UNAUTHENTICATED", "NOT_SIGNED_IN", store.begin)
            self.assert_refused("UNAUTHENTICATED", "NOT_SIGNED_IN", list, store.stub.Scan(
                grpc_client.txn.ScanRequest(start_key=b"m/", end_key=b"m0", read_ts=1)))
        holder = self.cluster.authority.client("alice")
        self.store(holder).write(**{"m/3cert": "1"})
        self.assert_denied(self.store(holder).read, "n")
        self.assertEqual(self.get_with_library(holder, "m/3cert"), "1")

    def test_region_errors_show_no_foreign_border(self):
        def age(context):
            context.epoch.version += 1
        for at, change, why in ((b"m/1", age, "epoch_not_match"), (b"z", age, "epoch_not_match"),
                                (b"z", lambda _: None, "key_not_in_region")):
            for caller, is_shown in ((self.cluster.admin, True), (self.alice, False)):
                result = self.command(caller, at, "get", change, key=b"m/1", read_ts=2**64 - 1)
                self.assertEqual(result.get.region_error.WhichOneof("reason"), why)
                self.assertEqual(SECRET in serialize(result), is_shown, result)

    def test_a_user_can_neither_see_nor_break_a_foreign_transaction(self):
        primary, key = b"b-SECRET-live", b"m/6live"
        start_ts = self.lock(primary, key, 600_000)
        store = self.store(self.alice)
        now = store.begin()
        self.assert_refused("INVALID_ARGUMENT", "OTHER_MUTATIONS", store.commit, start_ts,
                            [put(key.decode(), "mine")])
        mine = {"keys": [key], "start_ts": start_ts}
        met = self.command(self.alice, key, "get", key=key, read_ts=now)
        self.assertTrue(met.get.key_error.locked.is_hidden)
        results = [met] + [self.command(self.alice, key, name, **fields) for name, fields in (
            ("scan", {"start_key": key, "end_key": key + b"0", "read_ts": now, "reverse": True}),
            ("check_reads", {"keys": [key], "start_ts": start_ts - 1, "commit_ts": now}),
            ("commit", {**mine, "commit_ts": now}),
            ("commit", {**mine, "commit_ts": now, "mutations_hash": 1}),
            ("resolve_lock", {**mine, "mutations_hash": 1}),
            ("resolve_lock", {"start_ts": start_ts, "mutations_hash": 1}),
            ("batch_rollback", {**mine, "mutations_hash": 1}),
            ("commit", {**mine, "commit_ts": now, "mutations_hash": HASH}),
            ("resolve_lock", {**mine, "mutations_hash": HASH}),
            ("batch_rollback", {**mine, "mutations_hash": HASH}),
            ("check_txn_status", {"primary_key": key, "start_ts": start_ts, "must_end": True}),
            ("settle_lock", {"key": key, "start_ts": start_ts, "caller_start_ts": 2**63}),
            ("settle_lock", {"key": key, "start_ts": start_ts, "caller_start_ts": now}))]
        self.assertGreater(results[-1].settle_lock.alive.min_commit_ts, now)
        self.assertLess(results[-1].settle_lock.alive.min_commit_ts, store.begin())
        for result in results:
            self.assertNotIn(SECRET, serialize(result))
            self.assertNotIn(HASH.to_bytes(8, "little"), serialize(result))

        self.assert_refused("INVALID_ARGUMENT", "INVALID_REQUEST", store.stub.GetStatus,
                            grpc_client.txn.GetStatusRequest(primary_key=key, start_ts=start_ts,
                                                             must_end=True))
        self.assertNotIn(key.decode(), self.scan_with_library())
        self.commit_primary(primary, start_ts)
        self.assertEqual(self.get_with_library(self.rita, key.decode()), "new")

    def test_only_its_user_repeats_a_commit_at_any_store(self):
        start_ts = self.store(self.alice).begin()
        mutations = [put("m/4repeat", "1"), put("m/6repeat", "2")]
        answers = [self.store(self.alice, number).commit(start_ts, mutations) for number in (1, 2)]
        self.assertEqual(answers[0], answers[1])
        self.assert_refused("INVALID_ARGUMENT", "OTHER_MUTATIONS",
                            self.store(self.cluster.admin).commit, start_ts, mutations)

    def test_a_dead_clients_locks_stop_no_user(self):
        self.lock(b"b-SECRET-read", b"m/6read", 1)
        self.lock(b"z-SECRET-write", b"m/4write", 1)
        self.assertIsNone(self.get_with_library(self.rita, "m/6read"))
        output_of(self.cluster.run(self.alice, "txn", stdin="put m/4write mine\n"))
        admin = self.store(self.cluster.admin)
        self.assertEqual(admin.read("b-SECRET-read", "m/6read", "z-SECRET-write", "m/4write"),
                         {"m/4write": "mine"})

    def test_changes_of_a_user_reach_its_open_streams(self):
        bob = self.cluster.add_user("bob", ("readwrite", "q/"))
        self.cluster.wait_for_users()
        store = self.store(bob)
        for part in range(6):
            store.write(**{f"q/{part}-{i}": "v" * (1 << 20) for i in range(5)})
        # Without this option gRPC would take the whole scan before the test reads it.
        slow = grpc_client.Store(None, bob.channel(self.cluster.store_address(1),
                                                   [("grpc.http2.bdp_probe", 0)]))
        self.addCleanup(slow.channel.close)
        pages = slow.stub.Scan(grpc_client.txn.ScanRequest(
            start_key=b"q/", end_key=b"q0", read_ts=store.begin()), timeout=CALL_SECONDS)
        next(pages)
        context, address = self.route(b"q/")
        stream = Batches(self.channel(self.cluster.authority.client("bob"), address))
        self.addCleanup(stream.close)
        get = {"context": context, "key": b"q/none", "read_ts": 2**64 - 1}
        self.assertTrue(stream.ask(get=get).HasField("get"))

        output_of(self.cluster.manage("user", "revoke", "bob", "readwrite", "q/"))
        self.cluster.wait_for_users()
        self.assertTrue(stream.ask(get=get).denied.is_signed_in)
        self.assert_denied(list, pages)

        output_of(self.cluster.manage("user", "remove", "bob"))
        self.cluster.wait_until("bob is signed out",
                                lambda: not stream.ask(get=get).denied.is_signed_in)
        self.assert_refused("UNAUTHENTICATED", None, next, stream.responses)
        self.cluster.wait_for_users()
        self.assert_refused("UNAUTHENTICATED", "NOT_SIGNED_IN", store.begin)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    PROGRAMS = os.path.abspath(sys.argv.pop(1))
    USER_CLIENT = sys.argv.pop(1)
    REASON = grpc_client.missing() or processes.missing(PROGRAMS)
    if REASON:
        redis_server.skip(REASON)
    with redis_server.scratch() as generated:
        grpc_client.load(generated)
        kv, pd = grpc_client.modules("proto.kv_pb2", "proto.pd_pb2")
        unittest.main(verbosity=2)
