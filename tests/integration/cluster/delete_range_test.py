"""Deletes ranges over gRPC and from the command line. The large one reports the stores' memory and disk
space, and the latency of another client.

usage: run delete_range_test FOLDER_OF_PROGRAMS [--keys=10000000] [unittest arguments]
"""

import argparse
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import sys
import time

from harness import cluster_case, cluster_processes as processes, grpc_client, redis_server

KEYS = 120_000  # More than a transaction can delete.
KEYS_PER_COMMIT = 1000
MIB = 1 << 20


class LargeRange(cluster_case.Case):
    poll_seconds = 1

    def setUp(self):
        if reason := grpc_client.missing():
            self.skipTest(reason)
        super().setUp()
        grpc_client.load(self.scratch)
        self.patience_seconds = 180 + KEYS // 10_000
        self.cluster.pd.command += ["--gc-lag", "5s"]
        self.cluster.start()
        self.cluster.pd_flags = ["--pd-addr", self.cluster.pd_address]
        self.stores = [grpc_client.Store(address) for address in self.cluster.addresses.values()]
        self.pool = self.enter(concurrent.futures.ThreadPoolExecutor(4))

    def load(self):
        """Patches the bytes of one request, because Python builds messages slowly."""
        txn = grpc_client.txn
        value_bytes = max(100, 150 * MIB // KEYS)  # Much more than the files of an empty store.
        request = txn.CommitRequest(new_snapshot=True, mutations=[
            txn.Mutation(kind=txn.MUTATION_KIND_PUT, key=b"t/#######/%03d" % n, value=os.urandom(value_bytes))
            for n in range(KEYS_PER_COMMIT)]).SerializeToString()
        commit = self.stores[0].channel.unary_unary("/nokv.txn.v1.Transactions/Commit")
        list(self.pool.map(lambda part: commit(request.replace(b"#######", b"%07d" % part), grpc_client.CALL_SECONDS),
                           range(KEYS // KEYS_PER_COMMIT)))

    def memory_mib(self):
        """The anonymous memory of the largest store."""
        ids = self.cluster.process_ids()
        texts = [pathlib.Path(f"/proc/{ids[store.name]}/status").read_text() for store in self.cluster.stores.values()]
        return max(int(re.search(r"RssAnon:\s*(\d+)", text)[1]) for text in texts) >> 10

    def disk_mib(self):
        """The space of the largest store."""
        used = dict.fromkeys(self.cluster.stores, 0)
        for store in used:
            for file in pathlib.Path(self.directory(store)).rglob("*"):
                with contextlib.suppress(FileNotFoundError):
                    used[store] += file.stat().st_blocks * 512
        return max(used.values()) // MIB

    def serve_another_client(self, phase, work):
        """Writes and reads a key beside the range while `work` runs. Returns the most memory."""
        began, job, seconds, memory = time.monotonic(), self.pool.submit(work), [], 0
        while not seconds or not job.done():
            start, value = time.monotonic(), str(len(seconds))
            self.stores[2].stub.Write(grpc_client.txn.WriteRequest(key=b"t0", put=value.encode()),
                                      grpc_client.CALL_SECONDS)
            self.assertEqual(self.stores[2].read("t0"), {"t0": value})
            seconds.append(time.monotonic() - start)
            memory = max(memory, self.memory_mib())
            time.sleep(0.02)
        job.result()
        p50, p99, longest = (1000 * sorted(seconds)[int(part * (len(seconds) - 1))] for part in (0.5, 0.99, 1))
        print(f"{phase}: {time.monotonic() - began:.1f} s; memory {memory} MiB; disk {self.disk_mib()} MiB; "
              f"put and get: p50 {p50:.0f} ms, p99 {p99:.0f} ms, max {longest:.0f} ms", flush=True)
        return memory

    def count(self):
        request = grpc_client.txn.CountRequest(start_key=b"t/", end_key=b"t0", new_snapshot=True)
        return self.stores[0].stub.Count(request, self.patience_seconds).count

    def delete(self):
        """Gives up the first call, and goes on at another store."""
        request = grpc_client.txn.DeleteRangeRequest(start_key=b"t/", end_key=b"t0")
        first = self.stores[0].stub.DeleteRange(request, self.patience_seconds)
        request.start_key = next(first).resume_key
        first.cancel()
        self.assertGreater(request.start_key, b"t/")
        self.assertEqual(list(self.stores[1].stub.DeleteRange(request, self.patience_seconds))[-1].resume_key, b"")

    def test_keys_go_while_others_are_served_and_the_space_comes_back(self):
        self.write()
        self.stores[0].write(t="before the range")
        txn = grpc_client.txn
        old = self.stores[0].begin(), [txn.Mutation(kind=txn.MUTATION_KIND_DELETE_RANGE, key=b"t/", end_key=b"t0")]
        self.assertEqual(self.stores[0].commit(*old), self.stores[1].commit(*old))
        empty = self.disk_mib()
        self.serve_another_client("\nempty", lambda: time.sleep(0.5))
        memory = self.serve_another_client(f"load of {KEYS} keys", self.load)
        full = self.disk_mib()
        self.assertIn("too large", self.cluster.nokv("kv", "del-range", "--atomic", "--prefix", "t/").stderr)
        self.serve_another_client("count", lambda: self.assertEqual(self.count(), KEYS))
        self.assertLess(self.serve_another_client("delete", self.delete), memory + 512)
        self.assertEqual(self.count(), 0)
        self.serve_another_client("collection", lambda: self.wait_for(
            lambda: f"the space is back; a store has {self.disk_mib()} MiB",
            lambda: self.disk_mib() < empty + 64 + (full - empty) // 10))  # The log keeps a segment.
        self.assertEqual(self.stores[0].read("t"), {"t": "before the range"})
        self.check_written()
        with self.assertRaises(grpc_client.grpc.RpcError) as repeat:
            self.stores[2].commit(*old)
        self.assertEqual(grpc_client.reason(repeat.exception), "OUTCOME_FORGOTTEN")


class CommandLine(cluster_case.BaseCase):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(redis_server.scratch())
        cls.cluster = cls.enterClassContext(processes.Cluster(cluster_case.PROGRAMS, folder, borders=("h", "p")))
        cls.cluster.start()
        cls.cluster.pd_flags = ["--pd-addr", cls.cluster.pd_address]

    def nokv(self, words, stdin="", code=0):
        result = self.cluster.nokv(*words.split(), stdin=stdin)
        self.assertEqual(result.returncode, code, result.stderr)
        return result.stderr if code else result.stdout

    def setUp(self):
        self.nokv("kv del-range --all-keys")
        self.nokv("txn", "put a1 1\nput a2 2\nput m 3\nput z 4\n")

    def test_ranges_are_counted_and_deleted(self):
        for words in ("", "--all-keys --prefix a"):
            self.assertIn("--all-keys", self.nokv(f"kv del-range {words}", code=cluster_case.USAGE))
        self.assertEqual(self.cluster.nokv("kv", "del-range", "--prefix", "").returncode, cluster_case.USAGE)
        self.assertEqual(self.nokv("kv count --prefix a"), "2\n")
        self.assertEqual(self.nokv("kv del-range --atomic --start a2 --end z"), "deleted 2 keys\n")
        self.assertEqual([json.loads(line)["key"] for line in self.nokv("kv scan --json").splitlines()], ["a1", "z"])
        self.assertEqual(json.loads(self.nokv("kv del-range --all-keys --json")), {"deleted": 2})
        self.assertEqual(self.cluster.ask("EXISTS", self.cluster.keys[0]), b":1\r\n")

    def test_a_write_can_depend_on_a_version(self):
        old = json.loads(self.nokv("kv get --json m"))["version"]
        new = json.loads(self.nokv(f"kv put --json --ttl 1h --if-version {old} m 5"))["commit_ts"]
        self.assertIn(f"has version {new}", self.nokv(f"kv del --if-version {old} m", code=cluster_case.FAILURE))
        self.nokv(f"kv del --if-version {new} m")
        self.nokv("kv put --if-version 0 m 6")
        self.assertEqual(self.nokv("kv get m"), "6\n")

    def test_a_transaction_checks_adds_and_deletes_ranges(self):
        for line, code in (("check m 4", 1), ("insert m 4", 1), ("add m x", 2), ("del-range a", 2)):
            self.assertIn("nothing was written", self.nokv("txn", f"del-prefix a\n{line}\n", code=code))
        done = json.loads(self.nokv(
            "txn --turn --json", "check m 3\ncount a\nadd z -6\ndel-prefix a\ndel-range b n\ninsert a1 new\n"))
        self.assertEqual((done["counts"], done["reads"]), ({"a": 2}, {"z": "-2"}))
        self.assertEqual(self.nokv("kv scan"), "a1  new\nz  -2\n")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(add_help=False)
    parser.add_argument("--keys", type=int, default=KEYS)
    size, sys.argv[1:] = parser.parse_known_args()
    KEYS = max(KEYS, size.keys - size.keys % KEYS_PER_COMMIT)
    cluster_case.main(__doc__)
