"""The usual mistakes with a watch, on clusters with TLS and users. Each error must say what to do.

usage: run watch_mistakes_test FOLDER_OF_PROGRAMS
"""

import json
import sys
import time

from harness import grpc_client, redis_server, watches
from harness.cluster_processes import output_of


class Mistakes(watches.WatchCase):
    def watch(self, prefix="app/", **fields):
        return self.stores[0].stub.Watch(watches.request_for(prefix, **fields), timeout=grpc_client.CALL_SECONDS)

    def fails(self, stream, reason, advice):
        with self.subTest(reason):
            with self.assertRaises(grpc_client.grpc.RpcError) as failure:
                for response in stream:
                    self.assertFalse(response.transactions)
            print(f"{reason}: {failure.exception.details()}", file=sys.stderr)
            self.assertEqual(grpc_client.reason(failure.exception), reason)
            self.assertRegex(failure.exception.details(), f"(?i){advice}")

    def is_collected(self, timestamp):
        try:
            self.stores[0].read("app/1", read_ts=timestamp)
        except grpc_client.grpc.RpcError as error:
            return grpc_client.reason(error) == "SNAPSHOT_TOO_OLD"
        return False

    def test_wrong_timestamps_and_ranges(self):
        cluster = self.start(("readwrite", "app/"), pd_flags=["--gc-lag", "3s"], stores=1)
        old = self.stores[0].begin()
        self.stores[0].write(**{"app/1": "1"})
        self.wait_for("GC", lambda: self.is_collected(old))
        self.fails(self.watch(after_ts=old), "SNAPSHOT_TOO_OLD", "scan|snapshot")
        self.fails(self.watch(after_ts=old, hold="late"), "SNAPSHOT_TOO_OLD", "scan|snapshot")
        self.fails(self.watch(after_ts=time.time_ns() // 10**6), "SNAPSHOT_TOO_OLD", "scan|snapshot")
        self.fails(self.watch(after_ts=time.time_ns()), "FROM_FUTURE", "use the timestamp")
        for prefix in ("other/", "app", ""):
            self.fails(self.watch(prefix), "NOT_PERMITTED", "grant")

        running = self.watch(hold="running")
        next(running)
        output_of(cluster.manage("user", "revoke", "app", "readwrite", "app/"))
        cluster.wait_for_users()
        output_of(cluster.manage("kv", "put", "app/1", "secret"))
        self.fails(running, "NOT_PERMITTED", "grant")

    def test_a_resume_after_a_restore(self):
        backups = ["--backups", self.enter(redis_server.scratch())]
        lost = self.start(("readwrite", "app/"), stores=1)
        self.stores[0].write(**{"app/1": "saved"})
        backup = json.loads(output_of(lost.manage("backup", "create", *backups, "--json")))["id"]
        self.stores[0].write(**{"app/1": "lost"})
        position = next(self.watch())
        lost.kill()

        cluster = self.start(("readwrite", "app/"), stores=1)
        self.assertEqual(cluster.ask("FLUSHALL"), b"+OK\r\n")
        output_of(cluster.manage("backup", "restore", *backups, backup))
        for history_id in (position.history_id, ""):
            self.fails(self.watch(after_ts=position.resolved_ts, history_id=history_id),
                       "OTHER_HISTORY", "scan|snapshot")
        stream = self.watch(after_ts=self.stores[0].begin(), with_previous=True)
        change, = watches.changes_until(stream, self.stores[0].write(**{"app/1": "new"}))
        self.assertEqual((change.previous.value, change.value), (b"saved", b"new"))


if __name__ == "__main__":
    watches.main(__doc__)
