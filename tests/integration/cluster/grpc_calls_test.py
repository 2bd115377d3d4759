"""Turns, blind writes, checks, ranges and kept snapshots over gRPC, on a secured cluster.

usage: run grpc_calls_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import concurrent.futures
import os
import sys
import unittest

from harness import cluster_processes as processes, grpc_client, redis_server, secured_cluster
from harness.daemons import wait_until

PROGRAMS = None  # Set below from the command line.


def call(store, method, seconds=grpc_client.CALL_SECONDS, **fields):
    """Returns the response, or for a stream the list of them."""
    request = getattr(grpc_client.txn, method + "Request")(**fields)
    response = getattr(store.stub, method)(request, timeout=seconds)
    return list(response) if method in ("Scan", "DeleteRange") else response


def outcome(store, method, **fields):
    """Returns OK or the reason of the failure."""
    try:
        call(store, method, **fields)
        return "OK"
    except grpc_client.grpc.RpcError as error:
        return grpc_client.reason(error)


def mutation(kind, key, **fields):
    return grpc_client.txn.Mutation(kind="MUTATION_KIND_" + kind, key=key, **fields)


def commit_of(*mutations):
    return {"new_snapshot": True, "mutations": mutations}


def under(prefix):
    return {"start_key": prefix + b"/", "end_key": prefix + b"0"}


class Case(unittest.TestCase):
    """Tests that share a cluster. `a`, `b` and `c` are the administrator's clients of its stores."""

    PD_FLAGS = []

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(redis_server.scratch())
        cls.cluster = cls.enterClassContext(
            secured_cluster.SecuredCluster(PROGRAMS, folder, borders=("h", "r/5")))
        cls.cluster.pd.command += cls.PD_FLAGS
        cls.cluster.start()
        users = {grant: cls.cluster.add_user(grant, (grant, "app/"), ("readwrite", "own/"))
                 for grant in ("read", "write", "readwrite")}
        cls.cluster.enable_checking()
        cls.addresses = [cls.cluster.store_address(store) for store in (1, 2, 3)]
        cls.a, cls.b, cls.c = (cls.connect(cls.cluster.admin, each) for each in cls.addresses)
        cls.users = {name: cls.connect(user, cls.addresses[0]) for name, user in users.items()}

    @classmethod
    def connect(cls, caller, address):
        return grpc_client.Store(address, cls.enterClassContext(caller.channel(address)))


class Calls(Case):
    def test_transactions_with_turns_all_commit_through_any_store(self):
        keys = [b"a-turn", b"z-turn"]

        def increment(_):
            begun = call(self.a, "BeginAndGet", for_update=keys)
            value = b"%d" % (int(begun.found[0].value) + 1)
            call(self.b, "KeepAlive", turn=begun.turn)
            return outcome(self.c, "Commit", start_ts=begun.start_ts, turn=begun.turn,
                           mutations=[mutation("PUT", key, value=value) for key in keys])

        call(self.a, "Write", key=keys[0], put=b"0")
        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            commits = list(pool.map(increment, range(80))).count("OK")
        self.assertGreater(commits, 60)  # A turn is lost if its leader moves.
        self.assertEqual(list(self.a.read("a-turn", "z-turn").values()), [str(commits)] * 2)

    def test_a_turn_goes_on_to_the_next_caller_that_is_still_there(self):
        first = call(self.a, "BeginAndGet", for_update=[b"next"])
        outcome(self.b, "BeginAndGet", for_update=[b"next"], seconds=0.2)
        call(self.c, "Abandon", turn=first.turn)
        self.assertGreater(call(self.c, "BeginAndGet", for_update=[b"next"]).start_ts, first.start_ts)

    def test_a_write_with_an_id_is_applied_once(self):
        first, second = call(self.a, "GetWriteIds", count=2).ids
        added = call(self.a, "Write", key=b"sum", add=5, id=first)
        self.assertEqual(call(self.b, "Write", key=b"sum", add=-2).sum, 3)
        self.assertEqual(call(self.c, "Write", key=b"sum", add=5, id=first), added)
        self.assertEqual(outcome(self.c, "Write", key=b"sum", add=6, id=first), "OTHER_MUTATIONS")
        written = call(self.a, "Write", key=b"sum", put=b"text", ttl_ms=600_000, id=second)
        self.assertEqual(outcome(self.a, "Write", key=b"sum", add=1), "CANNOT_ADD")
        call(self.a, "Write", key=b"sum", remove=True)
        self.assertEqual(call(self.b, "Write", key=b"sum", put=b"text", ttl_ms=600_000, id=second), written)
        self.assertEqual(self.a.read("sum"), {})

    def test_a_commit_timestamp_identifies_no_transaction_and_no_write(self):
        def is_refused():
            return outcome(self.b, "Write", key=b"marked", put=b"1", id=self.a.write(version="1")) == "INVALID_REQUEST"

        wait_until("the cluster version", is_refused)
        for version in (self.a.write(marked="old"), self.a.write(a_marked="1", z_marked="1")):
            self.assertEqual(outcome(self.c, "Commit", start_ts=version, mutations=[mutation("PUT", b"marked")]),
                             "INVALID_REQUEST")
            self.assertEqual(outcome(self.c, "GetStatus", start_ts=version, primary_key=b"marked"), "INVALID_REQUEST")
        self.assertEqual(self.a.read("marked"), {"marked": "old"})

    def test_a_duration_is_no_expiry_date(self):
        request = commit_of(mutation("PUT", b"dated", expiry_ms=3_600_000))
        self.assertEqual(outcome(self.a, "Commit", **request), "INVALID_REQUEST")

    def test_too_many_reads_still_conflict(self):
        reads = {"keys": [b"app/%06d" % n for n in range(100_001)] + [b"own/read"]}
        user = self.users["readwrite"]
        for changed, expected in (("app/099999", "CONFLICT"), ("between", "OK")):
            start_ts = user.begin()
            self.a.write(**{changed: "1"})
            self.assertEqual(outcome(user, "Commit", start_ts=start_ts, reads=reads,
                                     mutations=[mutation("PUT", b"own/sum")]), expected)
        call(self.a, "Write", key=b"app/099999", remove=True)

    def test_large_values_pass(self):
        call(self.a, "Write", key=b"large", put=b"v" * 3_000_000)
        self.assertEqual(len(call(self.b, "BeginAndGet", for_update=[b"large"]).found[0].value), 3_000_000)

    def test_a_time_to_live_counts_from_the_commit_which_can_be_repeated(self):
        begun = call(self.a, "BeginAndGet")
        mutations = [mutation("PUT_WITH_TTL", b"a-ttl", ttl_ms=3_600_000),
                     mutation("INSERT_WITH_TTL", b"z-ttl", ttl_ms=3_600_000)]
        self.assertEqual(self.a.commit(begun.start_ts, mutations), self.b.commit(begun.start_ts, mutations))
        found = call(self.c, "BatchGet", keys=[b"a-ttl", b"z-ttl"], new_snapshot=True).found
        self.assertEqual([round((pair.expiry_ms - begun.start_ms) / 3.6e6) for pair in found], [1, 1])

    def test_one_of_many_compare_and_sets_wins(self):
        for _ in range(2):
            version = call(self.a, "Get", key=b"cas").found.commit_ts
            request = commit_of(mutation("CHECK_VERSION", b"cas", version=version), mutation("PUT", b"cas"))
            with concurrent.futures.ThreadPoolExecutor(9) as pool:
                runs = [pool.submit(outcome, store, "Commit", **request) for store in (self.a, self.b, self.c) * 3]
            self.assertEqual(sorted(run.result() for run in runs), ["CHECK_FAILED"] * 8 + ["OK"])

    def test_ranges_are_counted_and_deleted(self):
        self.a.write(**{f"r/{n}": "v" for n in range(20_000)}, r0="outside")
        before = call(self.b, "Count", **under(b"r"), new_snapshot=True)
        call(self.b, "Commit", **commit_of(mutation("DELETE_RANGE", b"r/4", end_key=b"r/6"),
                                           mutation("PUT", b"r/55")))
        parts = call(self.c, "DeleteRange", **under(b"r"))
        self.assertEqual(parts[-1].deleted, 20_000 - 2222 + 1)
        self.assertGreater(len(parts), 1)
        self.assertEqual([part for part in parts if not part.resume_key], parts[-1:])
        page, = call(self.a, "Scan", **under(b"r"), new_snapshot=True)
        self.assertFalse(page.found)
        self.assertEqual(self.a.read("r0", read_ts=page.read_ts), {"r0": "outside"})
        self.assertEqual(call(self.a, "Count", **under(b"r"), read_ts=before.read_ts).count, 20_000)
        self.assertEqual(outcome(self.a, "DeleteRange"), "INVALID_REQUEST")

    def test_a_user_learns_the_stores_and_features(self):
        wait_until("all stores have reported", lambda: call(self.users["read"], "GetCluster").features)
        cluster = call(self.users["read"], "GetCluster")
        self.assertEqual([store.address for store in cluster.stores], self.addresses)
        self.assertEqual(list(cluster.features), grpc_client.txn.Feature.values()[1:])
        self.assertEqual(cluster.limits.batch_keys_max, 4096)
        self.assertRegex(self.cluster.page(self.cluster.metrics_of_store[1], "/metrics")[1],
                         r'nokv_store_txn_calls_total{method="GetCluster",code="OK"} [1-9]')

    def test_pd_says_where_to_call(self):
        for caller in (self.cluster.admin, self.cluster.anonymous):
            with self.assertRaisesRegex(grpc_client.grpc.RpcError, "call a store instead") as caught:
                self.connect(caller, self.cluster.pd_address).begin()
            self.assertEqual(caught.exception.code().name, "UNIMPLEMENTED")
            self.assertEqual(self.addresses[0] in caught.exception.details(), caller is self.cluster.admin)

    def test_each_call_needs_its_permissions(self):
        key, keys, own = b"app/k", under(b"app"), mutation("PUT", b"own/k")
        check = mutation("CHECK_VERSION", b"app/absent")
        cases = [("write", "Write", {"key": key, "put": b"1"}),
                 ("readwrite", "Write", {"key": key, "add": 1}),
                 ("read", "Count", {**keys, "new_snapshot": True}),
                 ("readwrite", "DeleteRange", keys),
                 ("nobody", "DeleteRange", {"start_key": b"app/"}),
                 ("write", "Commit", commit_of(mutation("PUT_WITH_TTL", key, ttl_ms=1))),
                 ("readwrite", "Commit", commit_of(mutation("INSERT_WITH_TTL", b"app/new", ttl_ms=1))),
                 ("read", "Commit", commit_of(check, own)),
                 ("readwrite", "Commit", commit_of(check)),
                 ("readwrite", "Commit", commit_of(mutation("DELETE_RANGE", b"app/", end_key=b"app0"))),
                 ("nobody", "Commit", commit_of(mutation("DELETE_RANGE", b"app/"))),
                 ("nobody", "Commit", {"mutations": [own], "turn": {"owner": 1, "write_keys": [b"x"]}}),
                 ("read", "BeginAndGet", {"keys": [key]}),
                 ("readwrite", "BeginAndGet", {"for_update": [key], "turn": {"owner": 1}})]
        cases += [(grant, method, {"turn": {"owner": 1, f"{grant}_{field}": [value]}})
                  for grant in ("read", "write") for field, value in (("keys", key), ("ranges", keys))
                  for method in ("BeginAndGet", "KeepAlive", "Abandon")]
        for needed, method, fields in cases:
            for grant, user in self.users.items():
                self.assertEqual(outcome(user, method, **fields), "OK" if needed in grant else "NOT_PERMITTED",
                                 (grant, method, fields))

    def test_a_stream_checks_each_of_its_calls(self):
        request = grpc_client.txn.MultiplexRequest(calls=[{"id": 1, "get": {"key": b"app/s"}},
                                                          {"id": 2, "write": {"key": b"app/s", "put": b"1"}}])
        for grant, refused in ("read", {2}), ("write", {1}), ("readwrite", set()):
            responses = self.users[grant].stub.Multiplex(iter([request]), timeout=grpc_client.CALL_SECONDS)
            codes = {reply.id: reply.error.code for response in responses for reply in response.replies}
            denied = grpc_client.grpc.StatusCode.PERMISSION_DENIED.value[0]
            self.assertEqual(codes, {each: denied if each in refused else 0 for each in (1, 2)})

    def test_each_user_can_keep_a_limited_number_of_snapshots(self):
        user, now = self.users["read"], self.a.begin()
        for age in range(1, 257):
            call(user, "KeepAlive", read_ts=now - age, snapshot_ttl_ms=600_000)
        call(self.users["write"], "Abandon", read_ts=now - 1)
        self.assertEqual(outcome(user, "KeepAlive", read_ts=now), "TOO_MANY_SNAPSHOTS")
        call(self.users["write"], "KeepAlive", read_ts=now)
        call(user, "Abandon", read_ts=now - 1)
        call(user, "KeepAlive", read_ts=now)


class Snapshots(Case):
    PD_FLAGS = ["--gc-lag", "3s"]

    def is_too_old(self, read_ts):
        call(self.a, "Write", key=b"e-other", put=b"")
        return outcome(self.a, "Get", key=b"e-other", read_ts=read_ts) == "SNAPSHOT_TOO_OLD"

    def outlast_the_lag(self, read_ts):
        end_ms = call(self.a, "Begin").start_ms + 7000
        wait_until("the lag has passed twice",
                   lambda: self.is_too_old(read_ts) or call(self.a, "Begin").start_ms > end_ms)
        self.assertFalse(self.is_too_old(read_ts))

    def test_a_kept_snapshot_outlives_its_store(self):
        read_ts = self.c.begin()
        call(self.c, "KeepAlive", read_ts=read_ts, snapshot_ttl_ms=600_000)
        self.cluster.stores[3].kill()
        self.outlast_the_lag(read_ts)
        call(self.b, "Abandon", read_ts=read_ts)
        wait_until("the snapshot is gone", lambda: self.is_too_old(read_ts))
        self.assertEqual(outcome(self.b, "KeepAlive", read_ts=read_ts), "SNAPSHOT_TOO_OLD")

    def test_a_scan_keeps_its_snapshot_until_it_ends(self):
        for row in range(100):
            call(self.a, "Write", key=b"e/%d" % row, put=b"v" * 100_000)
        channel = self.enterContext(self.cluster.admin.channel(self.addresses[1], [("grpc.http2.bdp_probe", 0)]))
        pages = grpc_client.Store(None, channel).stub.Scan(
            grpc_client.txn.ScanRequest(**under(b"e"), new_snapshot=True))
        first = next(pages)
        self.outlast_the_lag(first.read_ts)
        self.assertEqual(sum(len(page.found) for page in (first, *pages)), 100)
        wait_until("the snapshot is gone", lambda: self.is_too_old(first.read_ts))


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
