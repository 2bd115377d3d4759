"""`nokv backup follow`, and restores of a time or a part. A restore must equal its snapshot key by key.

usage: run point_in_time_test FOLDER_OF_PROGRAMS [unittest arguments]

NOKV_TEST_SECONDS sets the time of the load; from 60 on, ten times are restored. With NOKV_TEST_WEED, its
backups are encrypted and in SeaweedFS. NOKV_TEST_SEED repeats the faults.
"""

import concurrent.futures
import contextlib
import datetime
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import threading
import time
from unittest import mock

from harness import buckets, cluster_case, cluster_processes as processes, cluster_rows, grpc_client, redis_server
from harness.secured_cluster import SecuredCluster

SECONDS = int(os.environ.get("NOKV_TEST_SECONDS", 12))
SEED = int(os.environ.get("NOKV_TEST_SEED", random.randrange(10 ** 9)))
MANUAL = pathlib.Path(grpc_client.SOURCES, "docs/operate/point-in-time.md")
ACCOUNTS = [f"account{n:03}" for n in range(100)]
MS = 1 << 18  # Timestamps in a millisecond.


def alive(rows, timestamp):
    return {key: row[:2] for key, row in rows.items() if not 0 < row.expiry_ms <= timestamp // MS}


class Case(cluster_case.BaseCase):
    poll_seconds = 0.2

    def setUp(self):
        self.scratch = pathlib.Path(self.enter(redis_server.scratch()))
        self.enter(contextlib.chdir(self.scratch))
        self.backups = self.scratch / "backups"
        self.place, self.variables = ["--backups", str(self.backups)], {}

    def use_bucket(self, bucket):
        (self.scratch / "key").write_text(os.urandom(32).hex())
        self.enter(mock.patch.dict(os.environ, bucket.env, clear=True))
        self.place = ["--backups", bucket.url("cluster"), "--key-file", "key"]

    def new_cluster(self, kind=processes.Cluster, **settings):
        return self.enter(kind(cluster_case.PROGRAMS, self.enter(redis_server.scratch()), **settings))

    def reader_of(self, cluster):
        return self.enter(contextlib.closing(cluster_rows.Reader(cluster)))

    def start(self, *pd_flags):
        self.cluster = self.new_cluster(stores=1)
        self.cluster.pd.command += pd_flags
        self.reader = self.reader_of(self.cluster.start())

    def empty_cluster(self, kind=processes.Cluster, **settings):
        """It runs no gateway, whose sweep would change the rows."""
        cluster = self.new_cluster(kind, stores=1, **settings)
        cluster.pd.start()
        cluster.stores[1].start()
        cluster.wait_for_version(processes.CLUSTER_VERSION)
        return cluster

    def backup(self, *words):
        return processes.run_nokv(cluster_case.PROGRAMS, "backup", *words, *self.place, variables=self.variables)

    def succeeds(self, *words):
        return json.loads(processes.output_of(self.backup(*words, "--json")))

    def refuses(self, cause, *words):
        result = self.backup(*words)
        self.assertIn(result.returncode, (cluster_case.FAILURE, cluster_case.USAGE), result.stdout + result.stderr)
        self.assertIn(cause, result.stderr)

    def follow(self, *flags, name="follower"):
        follower = self.cluster.daemon(
            name, ["nokv", "backup", "follow", *self.place, "--pd-addr", self.cluster.pd_address, *flags])
        follower.command[:0] = ["env", *(f"{name}={value}" for name, value in self.variables.items())]
        self.cluster.add(follower)
        return follower

    def stored(self):
        return self.reader.ask_pd("GetStatus", cluster_rows.pd.StatusRequest).continuous_backup.start_ts

    def catch_up(self):
        """Returns a timestamp of the call once it can be restored. Writes shorten the wait."""
        now = self.reader.now()
        self.wait_for("the follower", lambda: self.cluster.ask("INCR", "tick") and self.stored() >= now)
        return now

    def assert_has(self, cluster, expected):
        reader = self.reader_of(cluster)
        now = reader.now()
        found, expected = alive(reader.rows(now), now), alive(expected, now)
        self.assertEqual([key for key in {*found, *expected} if found.get(key) != expected.get(key)][:10], [])

    def check_restore(self, at, expected, *flags):
        with self.empty_cluster() as target:
            self.succeeds("restore", "--at", at, *target.pd_flags, *flags, "--staging", target.workdir("staging"))
            self.assert_has(target, expected)


class LoadTest(Case):
    def transfer(self, rng):
        stores = [grpc_client.Store(address, self.enter(self.cluster.admin.channel(address)))
                  for address in self.cluster.addresses.values()]
        while not self.stopping.wait(0.02):
            store, (source, target) = rng.choice(stores), rng.sample(ACCOUNTS, 2)
            with contextlib.suppress(grpc_client.grpc.RpcError):
                start_ts = store.begin()
                have = store.read(source, target, read_ts=start_ts)
                writes = {source: int(have.get(source, 0)) - 1, target: int(have.get(target, 0)) + 1,
                          f"receipt{start_ts}": source * rng.choice([1, 40])}
                mutations = [grpc_client.put(key, str(value)) for key, value in writes.items()]
                self.commits[start_ts] = store.commit(start_ts, mutations)

    def queue(self, rng, port):
        with contextlib.suppress(OSError, EOFError), contextlib.closing(self.cluster.admin.redis(port)) as client:
            while not self.stopping.wait(0.02):
                job = rng.randrange(1000)
                reply = client.ask(*rng.choice([
                    ("RPUSH", "jobs", *[rng.randbytes(100)] * 3), ("BLMOVE", "jobs", "active", "LEFT", "RIGHT", 0.1),
                    ("LPOP", "active"), ("ZADD", "delayed", rng.random(), job), ("HSET", f"job:{job}", "try", job),
                    ("DEL", f"job:{job}"), ("XADD", "events", "MAXLEN", 300, "*", "job", job),
                    ("SET", f"lease:{job % 20}", job, "PX", rng.choice([100, 3_600_000]))]))
                self.assertFalse(reply.startswith(b"-ERR"), reply)

    def snapshot(self):
        """The test's hold is brief, so that only the follower's own protects its history."""
        while not self.reader.hold_at(now := self.reader.now()):
            pass
        rows = self.reader.rows(now)
        self.reader.hold_at(0)
        return now, rows

    def disturb(self, rng, follower):
        """Returns snapshots of random times, also from those when a process is down."""
        snapshots, end = [], time.monotonic() + SECONDS
        while time.monotonic() < end or len(snapshots) < 3:
            self.cluster.manage("region", "split", rng.choice(ACCOUNTS))
            store = rng.choice(list(self.cluster.stores.values()))
            victims = [[follower], [store], [follower, store], []][len(snapshots) % 4]
            for victim in victims:
                victim.kill()
            time.sleep(rng.uniform(0, max(2, SECONDS / 30)))
            snapshots.append(self.snapshot())
            for victim in victims:
                victim.start()
            self.cluster.wait_until_stores_are_ready()
            time.sleep(rng.uniform(0, 2))
            self.cluster.check()
        return snapshots

    def test_random_times_and_the_loss_of_all_machines(self):
        print(f"seed {SEED}")
        rng, self.stopping, self.commits = random.Random(SEED), threading.Event(), {}
        if buckets.WEED:
            self.use_bucket(self.enter(buckets.SeaweedFs(str(self.scratch / "weed"))))
        grpc_client.load(str(self.scratch))
        cluster = self.cluster = self.new_cluster(SecuredCluster, borders=[ACCOUNTS[50]])
        cluster.pd.command += ["--gc-lag", "5s"]
        cluster.start().enable_checking()
        self.reader, ports = self.reader_of(cluster), [cluster.port, cluster.add_gateway()]
        removed = cluster.add_user("removed")
        self.variables.update(cluster.admin.variables())
        follower = self.follow(*cluster.admin.flags(), "--full-every", f"{SECONDS // 3 + 4}s")
        threads = self.enter(concurrent.futures.ThreadPoolExecutor(6))
        self.addCleanup(self.stopping.set)
        clients = [threads.submit(self.transfer, random.Random(SEED)),
                   *(threads.submit(self.queue, random.Random(SEED + i), port) for i, port in enumerate(ports))]
        self.catch_up()
        snapshots = self.disturb(rng, follower)
        added = cluster.add_user("added", ("read", "account"))
        processes.output_of(cluster.manage("user", "remove", removed.user))
        for _ in range(3):  # The follower reads the users once a second.
            self.catch_up()
        time.sleep(rng.random())

        self.assertFalse([client.result() for client in clients if client.done()])
        reported, lost = self.stored(), self.reader.now()
        cluster.kill()
        self.stopping.set()
        concurrent.futures.wait(clients)
        for secret in (cluster.admin.password, buckets.SECRET):
            self.assertNotIn(secret, cluster.logs())
        shutil.rmtree(cluster.folder)
        self.variables.clear()
        self.assertEqual(len(self.succeeds("list")["restorable"]), 1)
        self.succeeds("verify")
        chosen = rng.sample(snapshots, min(len(snapshots), 10 if SECONDS >= 60 else 3))
        list(threads.map(lambda snapshot: self.check_restore(*snapshot), chosen))
        print(f"{len(chosen)} times with up to {max(len(rows) for _, rows in chosen)} rows are equal")
        at = self.check_latest(reported, added, removed)
        print(f"{len(self.commits)} transfers; the last {(lost - at) / MS / 1000:.1f} s are lost")

    def check_latest(self, reported, added, removed):
        target = self.empty_cluster(SecuredCluster)
        target.admin = self.cluster.admin.but(ca=target.node.ca)
        self.variables.update(target.admin.variables())
        restored = self.succeeds("restore", "--at", "latest", "--pd-addr", target.pd_address, *target.admin.flags())
        at, reader = int(restored["timestamp"]), self.reader_of(target)
        self.assertGreaterEqual(at, reported)
        rows = reader.rows(reader.now())
        self.assertEqual(sum(int(row.value) for key, row in rows.items() if key.startswith(b"account")), 0)
        self.assertTrue(any(key < ACCOUNTS[50].encode() for key in rows), "no transfer has spanned regions")
        for start_ts, commit_ts in self.commits.items():
            self.assertEqual(b"receipt%d" % start_ts in rows, commit_ts <= at)
        for user, is_admitted in ((added, True), (removed, False), (target.anonymous, False)):
            result = target.run(user.but(ca=target.node.ca), "txn", stdin=f"get {ACCOUNTS[0]}\n")
            self.assertEqual(result.returncode == 0, is_admitted, result.stderr)
        return at


class CommandTest(Case):
    def put(self, values):
        lines = "".join(f"put {key.hex()} {value.hex()}\n" for key, value in values.items())
        processes.output_of(processes.run_nokv(
            cluster_case.PROGRAMS, "txn", "--hex", "--timeout", "60s", "--pd-addr", self.cluster.pd_address,
            stdin=lines))

    def run_recipe(self, word, replacements):
        """Runs the manual's block that has `word`."""
        language, code = next(block for block in re.findall(r"```(sh|python)\n(.*?)```", MANUAL.read_text(), re.S)
                              if word in block[1])
        replacements = {"/mnt/backups": self.backups, "127.0.0.1:2379": self.cluster.pd_address,
                        ":6380": f":{self.cluster.port}", **replacements}
        code = re.sub("|".join(replacements), lambda found: str(replacements[found[0]]), code)
        subprocess.run([*(["bash", "-eo", "pipefail"] if language == "sh" else [sys.executable]), "-c", code],
                       env={**os.environ, "PATH": f"{cluster_case.PROGRAMS}:{os.defpath}"}, check=True)

    def test_lost_keys_come_back_as_the_manual_says(self):
        self.start()
        ask, follower = self.cluster.ask, self.follow()
        self.catch_up()
        orders = {b"orders/%d \0" % n: os.urandom(n * 10) for n in range(150)}
        self.put({**orders, b"other": b"1"})
        members = [word for n in range(3000) for word in (n, f"player:{n}")]
        self.assertEqual(ask("ZADD", "board", *members), b":3000\r\n")
        self.assertEqual(ask("RENAME", "board", "cart:large"), b"+OK\r\n")
        self.assertEqual(ask("SET", "cart:small", 1, "PXAT", 4_000_000_000_000), b"+OK\r\n")
        at = self.catch_up()
        ask("FLUSHALL")
        self.put(dict.fromkeys(orders, b"wrong"))
        self.catch_up()
        self.assertEqual(follower.stop(), 0)

        date = datetime.datetime.fromtimestamp((at // MS + 2) / 1000, datetime.timezone(datetime.timedelta(hours=2)))
        self.run_recipe("--prefix cart:", {"10m": date.isoformat()})
        rescued = redis_server.Nokv(os.path.join(cluster_case.PROGRAMS, "nokv-redis"), "rescued")
        self.addCleanup(rescued.kill)
        self.assertCountEqual(processes.ask(rescued.port, "KEYS", "*").split()[2::2], [b"cart:large", b"cart:small"])
        self.run_recipe("import redis", {":6390": f":{rescued.port}"})
        self.assertEqual(ask("ZRANK", "cart:large", "player:2999"), b":2999\r\n")
        self.assertEqual(ask("PEXPIRETIME", "cart:small"), b":4000000000000\r\n")
        self.run_recipe("--prefix orders/", {"10m": at})
        rows = self.reader.rows(self.reader.now())
        self.assertEqual({key: rows[key].value for key in orders}, orders)
        self.check_restore(at, {key: row for key, row in self.reader.rows(at).items() if key[0] == 255}, "--redis")
        self.check_refusals(at)

        rescued.stop()
        self.place = ["--backups", "embedded"]
        self.succeeds("create", "--workdir", "rescued")
        self.assertEqual(self.succeeds("restore", 1, "--redis", "--prefix", "cart:l", "--to", "part")["keys"], 1)
        self.refuses("needs the backups of a cluster", "restore", "--at", "latest", "--to", "new")

    def check_refusals(self, at):
        restore, create = ["restore", "--to", "new", "--at"], ["create", *self.cluster.pd_flags, "--at"]
        for time_text, cause in [("1h", "choose a time from"), ("2100-01-01T00:00Z", "outside the stored times"),
                                 ("2027-01-01 10:00:00", "has no time zone"), ("1800000000", "is no timestamp")]:
            self.refuses(cause, *restore, time_text)
        self.refuses("no intact key", *restore, at, "--redis", "--db", 7)
        self.refuses("--gc-lag", *create, "1h")
        self.refuses("choose an earlier time", *create, "2100-01-01T00:00Z")
        segment = max(self.backups.glob("changes/*/*"), key=lambda path: path.stat().st_size)
        content = segment.read_bytes()
        flip_a_bit(segment)
        self.refuses(f"{segment}: was changed", *restore, "latest")
        self.refuses(f"{segment}: was changed", "verify")
        segment.unlink()
        self.refuses(f"{segment}: is missing", *restore, "latest")
        self.assertFalse(os.path.exists("new") or os.path.exists("nokv-restore-staging"))

        self.succeeds("create", *self.cluster.pd_flags)
        self.assertEqual(int(self.succeeds(*create, at)["timestamp"]), at)
        self.assertEqual(self.succeeds(*restore, at)["id"], 3)
        segment.write_bytes(content)  # Now the users of that time are known again.
        self.assertEqual(self.succeeds("restore", "--to", "newer", "--at", at)["id"], 1)
        self.assertEqual(self.succeeds("create", *self.cluster.pd_flags, "--keep", 2)["deleted"], [1, 3])

    def test_the_rest_of_a_damaged_backup(self):
        self.start()
        self.put({b"key%04d" % n: os.urandom(1000) for n in range(1000)})
        at = int(self.succeeds("create", *self.cluster.pd_flags)["timestamp"])
        flip_a_bit(max(self.backups.glob("parts/*/*"), key=lambda path: path.stat().st_size))
        self.refuses("--skip-damaged", "restore", 1, "--to", "rest")
        missing, = self.succeeds("restore", 1, "--to", "rest", "--skip-damaged")["missing"]
        start, end = missing["start"].encode(), missing["end"].encode() or b"\xff\xff"
        rest = {key: row for key, row in self.reader.rows(at).items() if not start <= key < end}
        self.assertTrue(500 < len(rest) < 1000)
        self.check_restore(at, rest, "--skip-damaged")

    def test_the_follower_finds_a_damaged_segment_or_part(self):
        self.start()
        follower = self.follow()
        self.catch_up()
        self.put({b"large": os.urandom(20_000)})
        self.catch_up()
        self.catch_up()
        self.assertEqual(follower.stop(), 0)
        for number, folder in ((2, "changes"), (3, "parts")):
            damaged = max(self.backups.glob(f"{folder}/*/*"), key=lambda path: path.stat().st_size)
            flip_a_bit(damaged)
            follower = self.follow(name=f"follower-{number}")
            self.wait_for("another full backup", (self.backups / f"00000{number}.cluster").exists)
            self.assertIn(f"{damaged}: was changed", follower.end_of_log(100))
            at = self.catch_up()
            self.assertEqual(follower.stop(), 0)
        self.check_restore(at, self.reader.rows(at))

    def followers(self):
        self.cluster.ask("INCR", "tick")
        return {each["follower"]: each["timestamp"] for each in self.cluster.shown("status")["continuous_backups"]}

    def test_each_of_two_buckets_with_one_name_has_its_hold(self):
        near, far = (self.enter(buckets.FakeS3(str(self.scratch / name))) for name in ("near", "far"))
        self.use_bucket(near)
        self.start()
        stopped = self.follow(name="near")
        self.catch_up()
        self.assertEqual(stopped.stop(), 0)
        (near_id, near_ts), = self.followers().items()
        self.variables = {"AWS_ENDPOINT_URL": far.env["AWS_ENDPOINT_URL"]}
        known = {near_id}
        for name in ("far", "restarted"):  # The second run replaces the hold of the first.
            follower = self.follow(name=name)
            self.wait_for("a new hold", lambda: len(ids := self.followers()) == 2 and set(ids) - known)
            self.assertEqual(follower.stop(), 0)
            known |= set(self.followers())
        self.assertEqual((self.followers()[near_id], self.stored()), (near_ts, near_ts))
        lag = f'nokv_pd_continuous_backup_lag_seconds{{place="{self.place[1]}",follower="{near_id}"}}'
        self.assertGreater(self.cluster.metric(self.cluster.metrics_of_pd, lag), 0)

        forget = ["follow", "--forget", *self.cluster.pd_flags]
        for _ in range(2):
            self.succeeds(*forget)
            self.assertEqual(list(self.followers()), [near_id])
        self.refuses("expects no follower", *forget, "--follower", "00000000")
        self.succeeds(*forget, "--follower", near_id)
        self.assertEqual(self.followers(), {})

    def test_a_failing_bucket_a_second_follower_and_retention(self):
        bucket = self.enter(buckets.FakeS3(str(self.scratch / "bucket")))
        self.use_bucket(bucket)
        self.start("--gc-lag", "2s")
        followers = [self.follow("--hold", "2s", "--keep", "1", name=name) for name in ("first", "second")]
        self.wait_for("one ends", lambda: self.cluster.ask("INCR", "tick") and not all(f.runs() for f in followers))
        loser, follower = sorted(followers, key=lambda one: one.runs())
        self.assertIn("another process has written this segment", loser.end_of_log())
        self.catch_up()
        faults = ["lost", "503", None, "lost", None, "cut"]
        bucket.fault = lambda _: faults.pop(0) if faults else None
        while faults:
            self.catch_up()

        before = self.catch_up()
        bucket.fault = lambda _: "503"
        outage = self.reader.now()
        self.wait_for("GC passes the hold", lambda: self.cluster.ask("INCR", "tick") and
                      self.reader.diagnosis().gc_delete_ts > outage + 2500 * MS)
        self.assertGreater(self.cluster.shown("status")["continuous_backup"]["lag_seconds"], 2)
        self.assertGreater(
            self.cluster.metric(self.cluster.metrics_of_pd, "nokv_pd_continuous_backup_timestamp_seconds"), 0)
        self.reader.hold()
        bucket.fault = lambda _: None
        self.catch_up()
        at = self.catch_up()
        self.assertEqual(follower.stop(), 0)
        self.assertIn("can't be restored", follower.end_of_log(100))
        self.succeeds("restore", "--to", "before", "--at", before)  # The unplanned backup has replaced none.
        self.assertEqual(self.succeeds("create", *self.cluster.pd_flags, "--keep", 2)["deleted"], [])
        self.check_restore(at, self.reader.rows(at))
        self.succeeds("delete", self.succeeds("list")["backups"][0]["id"])
        self.assertFalse([name for name in bucket.names("cluster") if name.endswith("00000000/0001")])
        self.refuses("outside the stored times", "restore", "--to", "new", "--at", outage)
        self.succeeds("restore", "--to", "after", "--at", at)
        self.succeeds("follow", "--forget", *self.cluster.pd_flags)
        self.assertIsNone(self.cluster.shown("status")["continuous_backup"])


def flip_a_bit(path):
    content = bytearray(path.read_bytes())
    content[len(content) // 2] ^= 1
    path.write_bytes(content)


if __name__ == "__main__":
    if reason := grpc_client.missing():
        redis_server.skip(reason)
    cluster_rows.load()
    cluster_case.main(__doc__)
