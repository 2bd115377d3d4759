"""The gRPC API for transactions on a cluster of real processes. The Python client is made from the
.proto file alone.

usage: run cluster_grpc_test FOLDER_OF_PROGRAMS [unittest arguments]
"""

import concurrent.futures
import contextlib
import json
import os
import signal
import socket
import subprocess
import sys
import time
import unittest

from harness import cluster_processes as processes, grpc_client, redis_server
from harness.daemons import free_port
from harness.grpc_client import put, reason

PROGRAMS = None  # Set below from the command line.
BORDERS = ("h", "p")  # Three regions: before "h", from "h" to "p", and from "p" on.


class Case(unittest.TestCase):
    """Tests that share a cluster. `stores` has a client for each store, by ID."""

    @classmethod
    def setUpClass(cls):
        scratch = redis_server.scratch()
        folder = scratch.__enter__()
        cls.addClassCleanup(scratch.__exit__, None, None, None)
        cls.cluster = processes.Cluster(PROGRAMS, folder, borders=BORDERS)
        cls.addClassCleanup(cls.cluster.__exit__, None, None, None)
        cls.cluster.start()
        cls.addresses = {store["store_id"]: store["addr"]
                         for store in cls.cluster.topology["stores"]}
        cls.stores = {i: grpc_client.Store(address) for i, address in cls.addresses.items()}

    def assert_refused(self, code, why, call, *arguments, **options):
        """Checks that the call fails with this code, and with this reason in its detail."""
        with self.assertRaises(grpc_client.grpc.RpcError) as caught:
            call(*arguments, **options)
        error = caught.exception
        self.assertEqual((error.code().name, reason(error)), (code, why), error.details())
        self.assertTrue(error.details())

    def history(self, key):
        """The versions and the lock of a key, as `nokv mvcc` shows them."""
        shown = subprocess.run(
            [os.path.join(PROGRAMS, "nokv"), "mvcc", "--json", "--pd-addr",
             self.cluster.topology["pd"]["addr"], key],
            capture_output=True, text=True, timeout=processes.PATIENCE_SECONDS, check=False)
        self.assertEqual(shown.returncode, 0, shown.stderr)
        return json.loads(shown.stdout)

    def transfer(self, *stores):
        """Runs the example, which moves 30 from alice to bob. Both have 100 at first."""
        folder = os.path.dirname(grpc_client.txn.__file__)
        return subprocess.run([sys.executable, grpc_client.EXAMPLE, "--amount", "30", *stores],
                              env={**os.environ, "PYTHONPATH": folder}, capture_output=True,
                              text=True, timeout=processes.PATIENCE_SECONDS, check=False)


class Transactions(Case):
    """Results of each call."""

    def test_the_example_moves_money_until_there_is_none(self):
        nobody = f"127.0.0.1:{free_port()}"
        for stores in ([self.addresses[1]], [nobody, self.addresses[2]], [self.addresses[3]]):
            result = self.transfer(*stores)
            self.assertEqual(result.returncode, 0, result.stderr)
            self.assertIn("transferred 30 from alice to bob", result.stdout)
        self.assertEqual(self.stores[1].read("account/alice", "account/bob"),
                         {"account/alice": "10", "account/bob": "190"})
        result = self.transfer(self.addresses[1])
        self.assertIn("alice has only 10", result.stderr)
        self.assertNotEqual(result.returncode, 0)

    def test_each_call_may_go_to_another_store(self):
        start_ts = self.stores[1].begin()
        self.assertEqual(self.stores[2].read("any-a", "any-k", "any-z", read_ts=start_ts), {})
        commit_ts = self.stores[3].commit(start_ts,
                                          [put(key, "1") for key in ("any-a", "kany", "zany")])
        self.assertGreater(commit_ts, start_ts)
        pairs = [pair for store in self.stores.values() for pair in store.scan("", "")
                 if b"any" in pair.key]
        self.assertEqual(len(pairs), 9)
        self.assertEqual({pair.commit_ts for pair in pairs}, {commit_ts})
        self.assertEqual(self.stores[1].read("any-a", read_ts=start_ts), {})  # The old snapshot.

    def test_a_repeated_commit_is_applied_once(self):
        start_ts = self.stores[1].begin()
        mutations = [put("again", "1"), put("zagain", "1")]
        commit_ts = self.stores[1].commit(start_ts, mutations)
        self.stores[1].write(again="2")
        for store in self.stores.values():
            self.assertEqual(store.commit(start_ts, list(reversed(mutations))), commit_ts)
        self.assertEqual(len(self.history("again")["versions"]), 2)
        self.assertEqual(self.stores[2].read("again", "zagain"), {"again": "2", "zagain": "1"})

    def test_a_start_timestamp_belongs_to_one_set_of_mutations(self):
        start_ts = self.stores[1].begin()
        self.stores[1].commit(start_ts, [put("mine", "1"), put("zmine", "1")])
        for mutations in ([put("mine", "2"), put("zmine", "1")], [put("mine", "1")]):
            self.assert_refused("INVALID_ARGUMENT", "OTHER_MUTATIONS", self.stores[2].commit,
                                start_ts, mutations)
        self.assertEqual(self.stores[1].read("mine", "zmine"), {"mine": "1", "zmine": "1"})

    def test_what_was_read_is_checked_if_the_client_wants_it(self):
        txn = grpc_client.txn
        self.stores[1].write(seen="1")
        key = txn.Reads(keys=[b"seen"])
        span = txn.Reads(ranges=[txn.KeyRange(start_key=b"seen", end_key=b"sf")])
        for reads, changed in ((key, "seen"), (span, "seen"), (span, "seen-new")):
            start_ts = self.stores[1].begin()
            self.stores[2].write(**{changed: "2"})
            self.assert_refused("ABORTED", "CONFLICT", self.stores[3].commit, start_ts,
                                [put("written", "1")], reads)
        self.assertEqual(self.stores[1].read("written"), {})
        start_ts = self.stores[1].begin()
        self.stores[2].write(elsewhere="2")
        self.stores[3].commit(start_ts, [put("written", "1")], key)
        start_ts = self.stores[1].begin()
        self.stores[2].write(seen="3")
        self.stores[3].commit(start_ts, [put("written", "2")])  # Snapshot isolation allows this.

    def test_a_changed_key_is_a_conflict(self):
        start_ts = self.stores[1].begin()
        self.stores[2].write(changed="theirs")
        self.assert_refused("ABORTED", "CONFLICT", self.stores[1].commit, start_ts,
                            [put("changed", "mine"), put("zchanged", "mine")])
        self.assertEqual(self.stores[1].read("changed", "zchanged"), {"changed": "theirs"})

    def test_an_insert_wants_no_value(self):
        txn = grpc_client.txn
        insert = txn.Mutation(kind=txn.MUTATION_KIND_INSERT, key=b"once", value=b"1")
        self.stores[1].commit(self.stores[1].begin(), [insert])
        self.assert_refused("ALREADY_EXISTS", "KEY_EXISTS", self.stores[2].commit,
                            self.stores[2].begin(), [insert, put("other", "1")])
        self.assertEqual(self.stores[1].read("other"), {})

    def test_a_value_lives_until_its_expiry(self):
        txn = grpc_client.txn
        begun = self.stores[1].stub.Begin(txn.BeginRequest(), timeout=grpc_client.CALL_SECONDS)
        self.assertEqual(begun.start_ms, begun.start_ts >> 18)
        kept, gone = (txn.Mutation(kind=txn.MUTATION_KIND_PUT, key=key, value=b"1",
                                   expiry_ms=begun.start_ms + life_ms)
                      for key, life_ms in ((b"kept", 3_600_000), (b"gone", 1)))
        self.stores[1].commit(begun.start_ts, [kept, gone])
        self.assertEqual(self.stores[2].read("kept", "gone"), {"kept": "1"})

    def test_a_scan_comes_in_pages(self):
        names = [f"{region}-scan-{i:04}" for region in "bmx" for i in range(1000)]
        self.stores[1].commit(self.stores[1].begin(), [put(name, "v" * 100) for name in names])
        txn = grpc_client.txn
        request = txn.ScanRequest(start_key=b"b-scan", end_key=b"x-scan-1",
                                  read_ts=self.stores[2].begin())
        pages = list(self.stores[2].stub.Scan(request, timeout=grpc_client.CALL_SECONDS))
        self.assertGreater(len(pages), 1)
        found = [pair.key.decode() for page in pages for pair in page.found]
        self.assertEqual([name for name in found if "-scan-" in name], names)
        last = self.stores[3].scan("x-scan", "y", reverse=True, limit=3, key_only=True)
        self.assertEqual([(pair.key, pair.value) for pair in last],
                         [(f"x-scan-0{i}".encode(), b"") for i in (999, 998, 997)])

    def test_timestamps_of_one_millisecond_fit_into_doubles(self):
        def write(number):  # Half of the commits have two regions.
            start_ts = self.stores[1].begin()
            keys = [f"{region}-exact-{number}" for region in "az"[:1 + number % 2]]
            return start_ts, self.stores[1].commit(start_ts, [put(key, "1") for key in keys])

        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            timestamps = [each for pair in pool.map(write, range(300)) for each in pair]
        self.assertEqual([each for each in timestamps if int(float(each)) != each], [])

    def test_a_busy_client_may_answer_a_ping_late(self):
        def send(kind, payload=b"", flags=0):
            client.sendall(len(payload).to_bytes(3, "big") + bytes([kind, flags, 0, 0, 0, 0]) + payload)

        def await_frame(kind, flags):
            while True:
                head = frames.read(9)
                self.assertEqual(len(head), 9, "the store has closed the connection")
                payload = frames.read(int.from_bytes(head[:3], "big"))
                if (head[3], head[4]) == (kind, flags):
                    return payload

        settings, ping, answer = 4, 6, 1  # Of HTTP/2.
        host, port = self.addresses[1].split(":")
        with socket.create_connection((host, int(port)), processes.PATIENCE_SECONDS) as client:
            frames = client.makefile("rb")
            client.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
            send(settings)
            await_frame(settings, 0)
            send(settings, flags=answer)
            asked = await_frame(ping, 0)
            time.sleep(6)  # Between calls, Python's gRPC reads its socket every 5 s.
            send(ping, asked, answer)
            send(ping, b"still up")
            self.assertEqual(await_frame(ping, answer), b"still up")

    def test_health_and_reflection_name_the_service(self):
        name = b"nokv.txn.v1.Transactions"
        for store in self.stores.values():
            check = store.channel.unary_unary("/grpc.health.v1.Health/Check")
            asked = b"\x0a" + bytes([len(name)]) + name  # Field 1: the service.
            self.assertEqual(check(asked, timeout=grpc_client.CALL_SECONDS), b"\x08\x01")
            reflect = store.channel.stream_stream(
                "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo")
            everything = b"\x3a\x01*"  # Field 7: list the services.
            answer = next(reflect(iter([everything]), timeout=grpc_client.CALL_SECONDS))
            self.assertIn(name, answer)


class BadInput(Case):
    """Refused calls say why, and change nothing."""

    def test_commits_that_can_not_be(self):
        txn, store = grpc_client.txn, self.stores[1]
        ok = put("ok", "1")
        large = txn.Mutation(kind=txn.MUTATION_KIND_PUT, key=b"large", value=bytes(7 << 20))
        parts = [txn.Mutation(kind=txn.MUTATION_KIND_PUT, key=b"part-%d" % i, value=bytes(5 << 20))
                 for i in range(14)]
        system = txn.Mutation(kind=txn.MUTATION_KIND_PUT, key=b"\xffok", value=b"1")
        many = [put(f"many-{i}", "") for i in range(100_001)]
        for why, mutations in (("TOO_LARGE", [ok, large]), ("TOO_LARGE", [ok, *parts]),
                               ("TOO_LARGE", many), ("INVALID_KEY", [ok, system]),
                               ("INVALID_KEY", [ok, put("", "1")]),
                               ("INVALID_KEY", [ok, put("k" * 65_537, "1")]),
                               ("INVALID_REQUEST", []), ("INVALID_REQUEST", [ok, ok]),
                               ("INVALID_REQUEST", [ok, txn.Mutation(key=b"no-kind")])):
            with self.subTest(why=why, mutations=len(mutations)):
                self.assert_refused("INVALID_ARGUMENT", why, store.commit, store.begin(), mutations)
        self.assert_refused("INVALID_ARGUMENT", "INVALID_REQUEST", store.commit, 0, [ok])
        self.assertEqual(store.scan("", ""), [])

    def test_timestamps_from_the_future(self):
        store = self.stores[2]
        future = store.begin() + (3_600_000 << 18)  # One hour ahead.
        for call, arguments in ((store.commit, (future, [put("early", "1")])),
                                (store.commit, (future, [put("early", "1"), put("zearly", "1")]))):
            self.assert_refused("INVALID_ARGUMENT", "FROM_FUTURE", call, *arguments)
        self.assert_refused("INVALID_ARGUMENT", "FROM_FUTURE", store.read, "early", read_ts=future)
        self.assert_refused("INVALID_ARGUMENT", "FROM_FUTURE", store.scan, "", "", read_ts=future)
        self.assertEqual(store.read("early", "zearly"), {})

    def test_a_commit_after_a_rollback(self):
        txn = grpc_client.txn
        for mutations in ([put("ended", "1")], [put("ended", "1"), put("zended", "1")]):
            start_ts = self.stores[1].begin()
            status = txn.GetStatusRequest(start_ts=start_ts, primary_key=b"ended")
            ended = txn.GetStatusRequest(start_ts=start_ts, primary_key=b"ended", must_end=True)
            for request, state in ((status, txn.TRANSACTION_STATE_IN_PROGRESS),
                                   (ended, txn.TRANSACTION_STATE_ROLLED_BACK),
                                   (status, txn.TRANSACTION_STATE_ROLLED_BACK)):
                found = self.stores[2].stub.GetStatus(request, timeout=grpc_client.CALL_SECONDS)
                self.assertEqual(found.state, state)
            self.assert_refused("ABORTED", "ROLLED_BACK", self.stores[3].commit, start_ts, mutations)
            self.assertEqual(self.stores[1].read("ended", "zended"), {})

    def test_pd_is_down(self):
        start_ts = self.stores[1].begin()
        self.cluster.pd.kill()
        try:
            # With a deadline of 5 s, the store answers 500 ms early. Shorter ones leave less margin.
            self.assert_refused("UNAVAILABLE", "PD_UNAVAILABLE", self.stores[1].stub.Begin,
                                grpc_client.txn.BeginRequest(), timeout=5)
            self.assert_refused("UNAVAILABLE", "PD_UNAVAILABLE", self.stores[2].commit, start_ts,
                                [put("patient", "1"), put("zpatient", "1")], seconds=5)
        finally:
            self.cluster.pd.start()
        commit_ts = self.stores[3].commit(start_ts, [put("patient", "1"), put("zpatient", "1")])
        self.assertEqual(self.stores[1].read("patient", "zpatient"),
                         {"patient": "1", "zpatient": "1"})
        self.assertEqual(self.history("patient")["versions"][0]["commit_ts"], commit_ts)


class Progress(Case):
    """Clients don't hold each other up."""

    def test_a_commit_that_meets_its_deadline_leaves_no_locks(self):
        keys = [(f"cart{n}", f"stock{n}") for n in range(16)]
        for n, pair in enumerate(keys):
            with contextlib.suppress(grpc_client.grpc.RpcError):
                self.stores[1].commit(self.stores[1].begin(), [put(key, "1") for key in pair],
                                      seconds=0.001 + n / 3000)
        end = time.monotonic() + processes.PATIENCE_SECONDS
        for pair in keys:
            while any(self.history(key).get("lock") for key in pair):  # This resolves no lock.
                self.assertLess(time.monotonic(), end)
            self.assertIn(len(self.stores[2].read(*pair)), (0, 2))

    def test_readers_do_not_starve_a_serializable_commit(self):
        self.stores[1].write(**{f"bill/{n}": "1" for n in range(20_000)})
        reads = grpc_client.txn.Reads(ranges=[{"start_key": b"bill/", "end_key": b"bill0"}])
        with concurrent.futures.ThreadPoolExecutor() as pool:
            commit = pool.submit(self.stores[1].commit, self.stores[1].begin(),
                                 [put("total", "20000")], reads)
            while not commit.done():
                self.stores[2].read("total")
        self.assertEqual(self.stores[3].read("total", read_ts=commit.result()), {"total": "20000"})


class Faults(Case):
    """Answers to clients stay true after faults."""

    def test_the_reply_is_lost_and_the_store_is_killed(self):
        """The example talks to the leader of the accounts' region. That store is killed at its
        second reply, which answers the commit.
        """
        leader = self.cluster.leader(1)
        other = 1 + leader % 3
        before = self.stores[other].write(**{"account/alice": "100", "account/bob": "100"})
        connection = grpc_client.LostReply(self.addresses[leader], 2,
                                           self.cluster.stores[leader].kill)
        self.addCleanup(connection.close)
        result = self.transfer(connection.address, self.addresses[other])
        self.assertTrue(connection.is_lost)
        self.assertEqual(result.returncode, 0, result.stderr)
        self.cluster.stores[leader].start()
        self.assertEqual(self.stores[other].read("account/alice", "account/bob"),
                         {"account/alice": "70", "account/bob": "130"})
        commits = [version["commit_ts"] for version in self.history("account/alice")["versions"]]
        self.assertEqual(len(commits), 2)
        self.assertEqual(commits[1], before)
        self.assertIn(f"at {commits[0]}\n", result.stdout)

    def test_a_store_is_paused_in_the_middle_of_a_commit(self):
        """While one store is paused, another gets the same commit. Then the first goes on."""
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            for attempt in range(36):
                start_ts = self.stores[1].begin()
                names = [f"{region}{attempt}-{i:05}" for region in "akz" for i in range(10_000)]
                mutations = [put(name, f"value {i}") for i, name in enumerate(names)]
                first = thread.submit(self.stores[1].commit, start_ts, mutations)
                if attempt % 9 == 0:
                    begun = time.monotonic()
                    self.pause_at_first_lock(names[0])
                    seconds_until_seen = time.monotonic() - begun
                else:  # All keys may be locked when the first lock is seen. So try earlier moments.
                    time.sleep(seconds_until_seen * (1 - attempt % 9 / 10))
                    processes.pause(self.cluster.stores[1].process)
                try:
                    is_half_done = self.is_half_done(names)
                    commit_ts = self.stores[2].commit(start_ts, mutations)
                    self.check_all_at(commit_ts, attempt, len(names))
                finally:
                    self.cluster.stores[1].process.send_signal(signal.SIGCONT)
                error = first.exception()
                if error is None:
                    self.assertEqual(first.result(), commit_ts)
                else:  # The pause was longer than its deadline, so the outcome is unknown.
                    self.assertIn(error.code().name, ("UNAVAILABLE", "DEADLINE_EXCEEDED"))
                self.assertEqual(self.stores[1].commit(start_ts, mutations), commit_ts)
                self.check_all_at(commit_ts, attempt, len(names))
                if is_half_done:
                    return
        self.fail("the store was never paused in the middle")

    def pause_at_first_lock(self, name):
        while True:
            history = self.history(name)
            if history["lock"] or history["versions"]:
                return processes.pause(self.cluster.stores[1].process)

    def is_half_done(self, names):
        """Whether some keys are locked and others are not, and none is committed."""
        histories = [self.history(name) for name in names[::2_000]]
        locks = [history["lock"] is not None for history in histories]
        return any(locks) and not all(locks) and not any(h["versions"] for h in histories)

    def check_all_at(self, commit_ts, attempt, count):
        for region in "akz":
            pairs = self.stores[3].scan(f"{region}{attempt}-", f"{region}{attempt}.")
            self.assertEqual(len(pairs), count // 3)
            self.assertEqual({pair.commit_ts for pair in pairs}, {commit_ts})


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
