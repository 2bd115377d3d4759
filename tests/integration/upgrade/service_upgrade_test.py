"""Sends each newer request of txn.proto to old and new stores, with old and new leaders. It must work,
or be refused as a whole. A client that is generated from the old txn.proto must always work.

usage: run service_upgrade_test FOLDER_OF_NEW_PROGRAMS FOLDER_OF_OLD_PROGRAMS OLD_TXN_PROTO [unittest arguments]
"""

import functools
import itertools
import os
import subprocess
import sys

import cluster_upgrade_test
from harness import cluster_case, grpc_client, redis_server
from harness.grpc_client import CALL_SECONDS, put

OLD_PROTO = None  # Set below from the command line.
TTL_MS = 600_000


def mutation(kind, key, **fields):
    return grpc_client.txn.Mutation(kind=f"MUTATION_KIND_{kind}", key=key.encode(), **fields)


class Requests:
    """Each method `try_...` begins with the value 1 in two keys, and returns the values that they must
    have afterwards. After a refusal they must be unchanged."""

    def __init__(self, case, store, keys):
        self.case, self.store, self.keys = case, store, keys
        self.first, self.last = keys
        self.range = {"start_key": self.first.encode(), "end_key": self.last.encode() + b"!"}
        self.version = store.write(**dict.fromkeys(keys, "1"))

    def call(self, name, **fields):
        request = getattr(grpc_client.txn, f"{name}Request")(**fields)
        return getattr(self.store.stub, name)(request, timeout=CALL_SECONDS)

    def commit(self, *others, **fields):
        """Also puts 2 into the first key, which shows if a store does only a part."""
        fields = fields or {"start_ts": self.store.begin()}
        return self.call("Commit", mutations=[put(self.first, "2"), *others], **fields)

    def fails(self, reason, call):
        with self.case.assertRaises(grpc_client.grpc.RpcError) as failure:
            call()
        if grpc_client.reason(failure.exception) != reason:
            raise failure.exception

    def check_expiry(self, key):
        left_ms = self.call("Get", key=key.encode()).found.expiry_ms - self.call("Begin").start_ms
        self.case.assertAlmostEqual(left_ms, TTL_MS, delta=TTL_MS / 2)

    def try_put(self):
        self.call("Write", key=self.last.encode(), put=b"2", ttl_ms=TTL_MS)
        self.check_expiry(self.last)
        return "1", "2"

    def try_remove(self):
        self.call("Write", key=self.last.encode(), remove=True)
        return "1", None

    def try_repeated_add(self):
        add = {"key": self.last.encode(), "add": 4, "id": self.call("GetWriteIds", count=1).ids[0]}
        self.case.assertEqual(self.call("Write", **add), self.call("Write", **add))
        return "1", "5"

    def try_true_check(self):
        self.commit(mutation("CHECK_VERSION", self.last, version=self.version))
        return "2", "1"

    def try_false_check(self):
        check = mutation("CHECK_VERSION", self.last, version=0)
        self.fails("CHECK_FAILED", lambda: self.commit(check))
        self.fails("CHECK_FAILED", lambda: self.commit(check, new_snapshot=True))
        return "1", "1"

    def try_put_with_ttl(self):
        self.commit(mutation("PUT_WITH_TTL", self.last, value=b"3", ttl_ms=TTL_MS))
        self.check_expiry(self.last)
        return "2", "3"

    def try_insert_with_ttl(self):
        self.fails("KEY_EXISTS", lambda: self.commit(mutation("INSERT_WITH_TTL", self.last, ttl_ms=TTL_MS)))
        return "1", "1"

    def try_atomic_delete_range(self):
        self.commit(mutation("DELETE_RANGE", self.first, end_key=self.range["end_key"]))
        return "2", None

    def try_resumable_delete_range(self):
        self.case.assertEqual(list(self.call("DeleteRange", **self.range))[-1].deleted, 2)
        return None, None

    def try_commit_with_new_snapshot(self):
        self.commit(put(self.last, "3"), new_snapshot=True)
        return "2", "3"

    def try_batch_get_with_new_snapshot(self):
        answer = self.call("BatchGet", keys=map(str.encode, self.keys), new_snapshot=True)
        self.case.assertEqual((len(answer.found), answer.read_ts >= self.version), (2, True))
        return "1", "1"

    def try_scan_with_new_snapshot(self):
        pages = self.call("Scan", **self.range, new_snapshot=True)
        self.case.assertEqual([page.read_ts >= self.version for page in pages for _ in page.found], [True] * 2)
        return "1", "1"

    def try_count(self):
        self.case.assertEqual(self.call("Count", **self.range, new_snapshot=True).count, 2)
        return "1", "1"

    def try_get_cluster(self):
        cluster = self.call("GetCluster")
        self.case.assertEqual(len(cluster.stores), 3)
        for number in self.case.cluster.stores if cluster.features else ():
            store = self.case.connect(number)
            with store.channel:
                asked = store.stub.GetWriteIds.future(grpc_client.txn.GetWriteIdsRequest(), CALL_SECONDS)
                self.case.assertNotEqual(asked.code().name, "UNIMPLEMENTED", "features are listed too early")
        return "1", "1"

    def try_watch(self):
        stream = self.call("Watch", ranges=[self.range], after_ts=self.version - 1, until_ts=self.store.begin())
        self.case.assertEqual([tuple(change.key.decode() for change in part.changes)
                               for response in stream for part in response.transactions], [self.keys])
        return "1", "1"

    def try_turns(self):
        self.call("Abandon", turn=self.call("BeginAndGet", turn={"write_ranges": [self.range]}).turn)
        begun = self.call("BeginAndGet", for_update=map(str.encode, self.keys))
        self.call("KeepAlive", turn=begun.turn, read_ts=begun.start_ts)
        self.commit(put(self.last, "3"), start_ts=begun.start_ts, turn=begun.turn)
        return "2", "3"

    def try_serializable(self):
        """An old leader ignores the reads in a prewrite, so a new store must still check them."""
        for reads in ({"keys": [self.last.encode()]}, {"ranges": [self.range]}):
            start_ts = self.store.begin()
            self.store.write(**{self.last: "3"})
            self.fails("CONFLICT", functools.partial(self.commit, start_ts=start_ts, reads=reads))
            self.commit(start_ts=self.store.begin(), reads=reads)
        return "2", "3"

    def try_conflict_of_new_kinds(self):
        for other in (mutation("DELETE_RANGE", self.first, end_key=self.range["end_key"]), None):
            other = other or mutation("CHECK_VERSION", self.last, version=self.version)
            start_ts = self.store.begin()
            self.version = self.store.write(**{self.last: "1"})
            self.fails("CONFLICT", functools.partial(self.commit, other, start_ts=start_ts))
        return "1", "1"


class MixedStores(cluster_upgrade_test.Case):
    def connect(self, number):
        store = grpc_client.Store(self.cluster.addresses[number])
        grpc_client.grpc.channel_ready_future(store.channel).result(CALL_SECONDS)
        return store

    def refused_by(self, number):
        """Tries all requests in one region and in two. Returns the names of the refused ones."""
        refused, store = set(), self.connect(number)
        names = [name for name in vars(Requests) if name.startswith("try_")]
        with store.channel:
            for name, keys in itertools.product(names, (("d", "e"), ("l", "n"))):
                with self.subTest(name, store=number, keys=keys):
                    requests = Requests(self, store, keys)
                    try:
                        wanted = getattr(requests, name)()
                    except grpc_client.grpc.RpcError as error:
                        self.assertIn(error.code().name, ("UNIMPLEMENTED", "INVALID_ARGUMENT"), error)
                        wanted = "1", "1"
                        refused.add(name)
                    self.assertEqual(tuple(map(store.read(*keys).get, keys)), wanted)
        return refused

    def check_stores(self, leaders):
        """Returns the refusals of each store while these stores lead the two regions."""
        for region, store in enumerate(leaders, start=1):
            self.wait_for(f"store {store} leads region {region}", lambda: (
                self.nokv("region", "transfer", region, store) and self.cluster.leader(region) == store))
        subprocess.run([sys.executable, "-B", os.path.join(os.path.dirname(__file__), "old_service_client.py"),
                        OLD_PROTO, *self.cluster.addresses.values()], check=True, timeout=CALL_SECONDS)
        refused = [self.refused_by(number) for number in self.cluster.stores]
        print(f"leaders {leaders}: the stores refuse {[len(names) for names in refused]} kinds of requests")
        return refused

    def check_turn_that_ends_at_an_old_store(self):
        new, old = (Requests(self, self.connect(number), ("l", "n")) for number in (1, 2))
        with new.store.channel, old.store.channel:
            begun = new.call("BeginAndGet", for_update=[b"l", b"n"])
            try:
                old.commit(put("n", "2"), start_ts=begun.start_ts, turn=begun.turn)
                wanted = "2"
            except grpc_client.grpc.RpcError as error:  # The old store doesn't pass the turn on.
                self.assertEqual(grpc_client.reason(error), "CONFLICT")
                wanted = "1"
            new.call("Abandon", turn=begun.turn)
            self.assertEqual(new.store.read("l", "n"), {"l": wanted, "n": wanted})
            new.call("Write", key=b"l", remove=True)  # These writes wait until the turn has ended.
            new.call("Write", key=b"n", remove=True)

    def test_each_request_works_or_is_refused_as_a_whole(self):
        self.restart_store(1, cluster_case.PROGRAMS)
        with self.subTest("old PD"):
            self.check_stores((1, 2))
        self.restart_pd(cluster_case.PROGRAMS)
        for leaders in ((2, 3), (2, 1), (1, 1)):
            with self.subTest(leaders=leaders):
                self.assertIn("try_put", self.check_stores(leaders)[1])
                self.check_turn_that_ends_at_an_old_store()
        for store in (2, 3):
            self.restart_store(store, cluster_case.PROGRAMS)
        self.cluster.wait_for_version(cluster_upgrade_test.NEW_VERSION)
        self.assertEqual(self.check_stores((1, 2)), [set()] * 3)


if __name__ == "__main__":
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    cluster_upgrade_test.OLD, OLD_PROTO = (os.path.abspath(sys.argv.pop(2)) for _ in range(2))
    cluster_upgrade_test.OLD_VERSION = 4
    if grpc_client.missing():
        redis_server.skip(grpc_client.missing())
    with redis_server.scratch() as generated:
        grpc_client.load(generated)
        cluster_case.main(__doc__)
