"""Locks that their client has left must not stop a watch, although nobody reads their keys.

usage: run watch_locks_test FOLDER_OF_PROGRAMS
"""

import sys
import time

from harness import cluster_rows, watches

# The watch sees only the secondary key, which lies in another region.
PRIMARY, SECONDARY = b"a/primary", b"x/secondary"


class Locks(watches.WatchCase):
    def ask(self, key, call, request):
        response, _ = self.reader.ask_leader(key, call, lambda _: request)
        self.assertTrue(response.HasField("done"), response)
        return response.done

    def lock(self, *keys, ttl_ms=600_000):
        kv, start_ts = cluster_rows.kv, self.stores[0].begin()
        for key in keys:
            self.ask(key, "KvPrewrite", kv.PrewriteRequest(
                mutations=[kv.Mutation(kind=kv.MUTATION_KIND_PUT, key=key)], primary_key=PRIMARY,
                start_ts=start_ts, lock_ttl_ms=ttl_ms, txn_size=2, mutations_hash=1))
        return start_ts

    def commit_primary(self, start_ts, commit_ts):
        return self.ask(PRIMARY, "KvCommit", cluster_rows.kv.CommitRequest(
            keys=[PRIMARY], start_ts=start_ts, commit_ts=commit_ts, mutations_hash=1)).commit_ts

    def keys_before_a_write(self, behind):
        begun, keys = time.monotonic(), []
        self.stores[0].write(**{"x/write": "1"})
        while (key := next(self.changes).key) != b"x/write":
            keys.append(key)
        print(f"a write behind {behind} came after {time.monotonic() - begun:.2f} s", file=sys.stderr)
        return keys

    def test_the_store_settles_and_pushes(self):
        cluster_rows.load()
        self.reader = cluster_rows.Reader(self.start(("readwrite", "x/"), borders=("m",)))
        self.addCleanup(self.reader.close)
        stream = self.stores[0].stub.Watch(watches.request_for("x/"), timeout=120)
        self.addCleanup(stream.cancel)
        next(stream)
        self.changes = watches.changes_until(stream, 2**64)

        self.commit_primary(self.lock(PRIMARY, SECONDARY), self.stores[0].begin())
        self.assertEqual(self.keys_before_a_write("a committed transaction"), [SECONDARY])

        start_ts, early_ts = self.lock(PRIMARY, SECONDARY), self.stores[0].begin()
        self.assertEqual(self.keys_before_a_write("a live transaction"), [])
        early = {"keys": [SECONDARY], "start_ts": start_ts, "commit_ts": early_ts, "mutations_hash": 1}
        commit = cluster_rows.kv.CommitRequest(**early)
        for call, request in (("KvCommit", commit), ("KvResolveLock", cluster_rows.kv.ResolveLockRequest(**early))):
            response, _ = self.reader.ask_leader(SECONDARY, call, lambda _, request=request: request)
            self.assertTrue(response.key_error.HasField("locked"), response)
        commit_ts = self.commit_primary(start_ts, early_ts)
        self.assertGreater(commit_ts, early_ts)
        self.assertEqual(self.ask(SECONDARY, "KvCommit", commit).commit_ts, commit_ts)
        self.assertEqual(self.keys_before_a_write("its commit"), [SECONDARY])

        self.lock(PRIMARY, SECONDARY, ttl_ms=1)
        self.assertEqual(self.keys_before_a_write("an expired transaction"), [])
        self.lock(SECONDARY)
        self.assertEqual(self.keys_before_a_write("a lock without a primary"), [])


if __name__ == "__main__":
    watches.main(__doc__)
