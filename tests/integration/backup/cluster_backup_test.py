"""Backups of a running cluster, and their restores into other clusters: under load, with killed
processes, and on full disks. Each restored cluster must equal the snapshot, key by key.

usage: run cluster_backup_test FOLDER_OF_PROGRAMS [unittest arguments]

NOKV_TEST_SCALE=long has more data and more kills. NOKV_TEST_SEED repeats the moments of the kills.
"""

import collections
import concurrent.futures
import contextlib
import json
import os
import random
import shutil
import signal
import subprocess
import threading
import time

import redis

from harness import (cluster_case, cluster_operator, cluster_processes as processes, cluster_rows, grpc_client,
                     redis_data, redis_server)

IS_LONG = os.environ.get("NOKV_TEST_SCALE") == "long"
SEED = int(os.environ.get("NOKV_TEST_SEED", random.randrange(10 ** 9)))
MIB = 1 << 20
DATA_MIB = 200 if IS_LONG else 8
KILLS = 10 if IS_LONG else 1
# The rate limit makes a backup take at least 4 s, and also each pass of a restore.
SLOWLY = ["--rate", f"{DATA_MIB // 4}MiB"]
PD_FLAGS = ["--region-size", "8MiB" if IS_LONG else "2MiB", "--gc-lag", "1s"]
ACCOUNTS, BALANCE = 20, 100
WRITTEN = b"data"  # The progress of a restore has this once it names the keys of written rows.


def account(number):
    """The accounts lie between the other keys, so that transfers span regions."""
    return f"data{number * DATA_MIB // ACCOUNTS:04}:account{number}"


class Case(cluster_operator.OperatorCase):
    """`cluster` and `reader` belong to the cluster that was used last."""

    patience_seconds = 900 if IS_LONG else 90

    def setUp(self):
        print(f"seed {SEED}")
        self.random = random.Random(SEED)
        self.backups = os.path.join(self.enter(redis_server.scratch()), "backups")

    def launch(self, stores, prefix=lambda folder: []):
        """Starts the processes of a cluster. `prefix` returns what executes its last store."""
        cluster = self.enter(processes.PlainCluster(
            cluster_case.PROGRAMS, self.enter(redis_server.scratch())))
        cluster.pd.command += PD_FLAGS
        cluster.pd.start()
        for _ in range(stores - 1):
            cluster.join()
        cluster.join(prefix(os.path.join(cluster.folder, f"store-{stores}")))
        cluster.gateway.start()
        return cluster

    def use(self, cluster):
        """Waits until a launched cluster is ready. It has no keys then."""
        self.cluster = cluster
        cluster.wait_until_it_serves()
        cluster.wait_for_version(processes.CLUSTER_VERSION)
        self.wait_for_replicas(min(len(cluster.stores), 3))
        return self.connect(list(cluster.addresses.values()))

    def start_with_topology(self):
        """Starts three stores without keys. Their regions have borders that PD must keep."""
        cluster = self.start(pd_flags=PD_FLAGS)
        return self.connect([store["addr"] for store in cluster.topology["stores"]])

    def connect(self, addresses):
        self.addresses = addresses
        self.wait_for("the cluster is empty", lambda: self.cluster.ask("FLUSHALL") == b"+OK\r\n")
        self.reader = self.enter(contextlib.closing(cluster_rows.Reader(self.cluster)))
        self.first_borders = self.kept_borders()
        return self.cluster

    def kept_borders(self):
        return [route.region.start_key for route in self.reader.routes() if route.is_start_kept]

    def client(self, store=1):
        client = grpc_client.Store(self.addresses[store - 1])
        self.addCleanup(client.channel.close)
        return client

    def fill(self):
        client = self.client()
        for part in range(DATA_MIB):
            mutations = [grpc_client.put(f"data{part:04}:{i}", self.random.randbytes(500).hex())
                         for i in range(1024)]
            self.wait_for("a write", lambda: try_to_commit(client, mutations))

    def start_nokv(self, *words):
        process = subprocess.Popen(
            [os.path.join(self.cluster.programs, "nokv"), *words, *self.cluster.pd_flags],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(kill, process)
        return process

    def create(self, *flags):
        return ["backup", "create", "--backups", self.backups, "--json", *flags]

    def restore(self, *flags, backup=1):
        return ["backup", "restore", "--backups", self.backups, str(backup), *flags]

    def start_slow_restore(self, backup, progress, *flags):
        """Returns when it has closed the cluster, and PD's record has the bytes `progress`."""
        before = self.reader.restore().id
        restore = self.start_nokv(*self.restore(*flags, *SLOWLY, backup=backup))

        def is_there():
            self.assertIsNone(restore.poll())
            now = self.reader.restore()
            return now.id not in (0, before) and progress in now.progress

        self.wait_for("the restore has begun", is_there)
        return restore

    def back_up(self):
        """Returns the description of a new backup, and the rows at its timestamp."""
        self.reader.hold()
        created = json.loads(self.succeeds(*self.create()).stdout)
        return created, self.reader.rows(int(created["timestamp"]))

    def verify(self):
        verified = subprocess.run(
            [os.path.join(self.cluster.programs, "nokv"), "backup", "verify", "--backups",
             self.backups], capture_output=True, text=True, check=False)
        self.assertEqual(verified.returncode, 0, verified.stdout + verified.stderr)

    def refuses(self, command, *words):
        result = self.nokv(*command)
        self.assertEqual(result.returncode, cluster_case.FAILURE, result.stdout + result.stderr)
        for word in words:
            self.assertIn(word, result.stderr)

    def holds(self):
        return {hold.name: hold.start_ts for hold in self.reader.diagnosis().gc_holds
                if hold.name.startswith("backup-")}

    def check_equals(self, snapshot):
        """Checks that the cluster has the rows that have not expired since. Returns its rows."""
        self.reader.hold()
        now = self.reader.now()
        found = self.reader.rows(now)
        wanted = {key: row[:2] for key, row in snapshot.items()
                  if row.expiry_ms == 0 or row.expiry_ms > now >> 18}
        wrong = [key for key in wanted.keys() | found.keys()
                 if wanted.get(key) != (found[key][:2] if key in found else None)]
        self.assertEqual(sorted(wrong)[:10], [], f"{len(wrong)} of {len(wanted)} keys differ")
        self.assertEqual(self.kept_borders(), self.first_borders)
        return found

    def check_is_closed(self):
        self.assertRegex(self.cluster.ask("GET", "key"), b"^-LOADING")
        self.assertRegex(self.cluster.ask("SET", "key", "value"), b"^-LOADING")
        for call in (lambda client: client.read("data0000:0"), lambda client: client.write(a="b")):
            with self.assertRaises(grpc_client.grpc.RpcError) as refusal:
                call(self.client())
            self.assertIn("restore", refusal.exception.details())


def kill(process):
    if process.returncode is None:
        process.kill()
        process.communicate()


def try_to_commit(client, mutations):
    try:
        return client.commit(client.begin(), mutations)
    except grpc_client.grpc.RpcError:
        return None


class UnderLoad(Case):
    def transfer(self, client, rng):
        start = client.begin()
        giver, taker = (account(number) for number in rng.sample(range(ACCOUNTS), 2))
        balances = client.read(giver, taker, read_ts=start)
        client.commit(start, [grpc_client.put(giver, str(int(balances[giver]) - 1)),
                              grpc_client.put(taker, str(int(balances[taker]) + 1))])

    def use_queue(self, client, rng):
        job = f"job:{rng.randrange(10 ** 9)}"
        block = client.pipeline()
        block.hset(job, "state", "new").pexpire(job, rng.choice([500, 5000, 10 ** 9]))
        block.lpush("waiting", job).xadd("events", {"job": job}).execute()
        if rng.random() < 0.7:
            client.lmove("waiting", "active", "RIGHT", "LEFT")

    @contextlib.contextmanager
    def load(self):
        """Yields a function that waits until each kind of client has made more steps."""
        stopping, steps = threading.Event(), collections.Counter()

        def repeat(step, client, seed):
            rng = random.Random(seed)
            while not stopping.wait(0.005):
                with contextlib.suppress(grpc_client.grpc.RpcError, redis.RedisError):
                    step(client, rng)
                    steps[step] += 1

        def await_steps():
            before = steps.copy()
            self.wait_for("the clients work", lambda: all(
                steps[step] >= before[step] + 10 for step in (self.transfer, self.use_queue)))

        with concurrent.futures.ThreadPoolExecutor() as pool:
            running = [pool.submit(repeat, step, client, self.random.random()) for step, client in [
                (self.transfer, self.client(1)), (self.transfer, self.client(2)),
                (self.use_queue, redis.Redis(port=self.cluster.port))]]
            try:
                yield await_steps
            finally:
                stopping.set()
        for client in running:
            client.result()

    def back_up_under_load(self):
        with self.load() as await_steps:
            await_steps()
            backup = self.start_nokv(*self.create(*SLOWLY))
            self.wait_for("the backup begins", self.holds)
            # While the backup is stopped, its routes become outdated, however fast the machine is.
            processes.pause(backup)
            (timestamp,) = self.holds().values()
            borders = [b"data%04d:5" % (DATA_MIB - 1), b"\xffr\0\x1f\xff"]
            for border in borders:
                self.succeeds("region", "split", "--no-wait", "--keep", f"hex:{border.hex()}")
            time.sleep(3)  # Without the backup's hold, GC would now be past its timestamp.
            self.assertTrue(self.reader.hold_at(timestamp))
            self.wait_for("the regions split", lambda: set(borders) <= set(self.kept_borders()))
            self.cluster.stores[3].kill()
            backup.send_signal(signal.SIGCONT)
            await_steps()
            output, errors = backup.communicate(timeout=self.patience_seconds)
        self.assertEqual(backup.returncode, 0, errors)
        return json.loads(output)

    def test_a_backup_under_load_is_restored_to_more_stores(self):
        target, source = self.launch(5), self.start_with_topology()
        redis_data.fill(redis.Redis(port=source.port), SEED, 3000 if IS_LONG else 300, IS_LONG)
        self.fill()
        self.client().write(**{account(number): str(BALANCE) for number in range(ACCOUNTS)})
        source.wait_until_stores_are_ready()
        self.assertEqual(self.metric_of_pd("last_backup_timestamp_seconds"), 0)

        created = self.back_up_under_load()
        timestamp = int(created["timestamp"])
        snapshot = self.reader.rows(timestamp)
        self.assertEqual(created["rows"], len(snapshot))
        self.assertEqual(self.holds(), {})
        self.assertAlmostEqual(self.metric_of_pd("last_backup_timestamp_seconds"),
                               (timestamp >> 18) / 1000, delta=1)
        self.refuses(self.restore(), "the cluster is not empty", "data0000:0")
        source.wait_until_it_serves()
        for daemon in source.daemons():
            daemon.kill()

        self.use(target)
        target.gateway.stop()  # Its sweep would remove the records of dropped values.
        self.succeeds(*self.restore())
        restored = self.check_equals(snapshot)
        target.gateway.start()
        target.wait_until_it_serves()
        self.assertEqual(sum(int(restored[account(number).encode()].value)
                             for number in range(ACCOUNTS)), ACCOUNTS * BALANCE)
        client = redis.Redis(port=target.port)
        self.assertEqual(client.llen("waiting") + client.llen("active"), client.xlen("events"))
        self.assertEqual(len(client.execute_command("FUNCTION", "LIST")), 2)
        self.wait_for("all stores have replicas",
                      lambda: all(store["replicas"] for store in self.status()["stores"]))


class Interruptions(Case):
    def kill_backups(self):
        """Returns the holds that they have left."""
        for _ in range(KILLS):
            before = self.holds().keys()
            backup = self.start_nokv(*self.create(*SLOWLY))
            self.wait_for("the backup begins", lambda: self.holds().keys() - before)
            time.sleep(self.random.uniform(0, 1))
            kill(backup)
        left = self.holds()
        self.assertNotEqual(left, {})
        return left

    def kill_restore(self, backup, progress):
        restore = self.start_slow_restore(backup, progress, "--start-over")
        time.sleep(self.random.uniform(0, 1))
        kill(restore)

    def test_killed_backups_and_restores_damage_nothing_and_continue(self):
        self.use(self.launch(1))
        self.fill()
        self.client().write(a_key_of_backup_1="yes")
        self.succeeds(*self.create())
        self.succeeds("kv", "del", "a_key_of_backup_1")
        left, source_reader = self.kill_backups(), self.reader
        self.verify()
        created, snapshot = self.back_up()
        self.assertEqual(created["id"], 2)

        self.start_with_topology()
        for _ in range(KILLS - 1):
            self.kill_restore(1, self.random.choice([b"", WRITTEN]))
        self.kill_restore(1, WRITTEN)
        self.check_is_closed()
        self.refuses(self.restore(backup=2), "unfinished restore of backup 1", "--start-over")
        self.refuses(["backup", "create", "--backups", self.backups + "-2"], "not complete")

        self.kill_restore(2, WRITTEN)
        self.check_is_closed()
        last_run = self.reader.now()
        self.assertIn("continuing", self.succeeds(*self.restore(backup=2)).stderr)
        restored = self.check_equals(snapshot)
        self.assertGreater(sum(row.commit_ts < last_run for row in restored.values()), 0)
        self.cluster.wait_until_it_serves()

        self.reader = source_reader
        self.wait_for("the holds of killed backups end", lambda: not self.holds().keys() & left)


class LostPd(Case):
    def replace_pd(self):
        cluster_id = json.loads(self.nokv("status", "--json").stdout)["cluster_id"]
        timestamp = self.reader.now() + (1000 << 18)
        self.cluster.pd.kill()
        shutil.rmtree(self.cluster.topology["pd"]["work_dir"])
        self.cluster.pd.command += ["--cluster-id", cluster_id, "--id-start", "1000000",
                                    "--ts-start", str(timestamp)]
        self.cluster.pd.start()

    def test_a_half_restored_cluster_stays_closed_and_starts_over(self):
        source = self.use(self.launch(1))
        self.fill()
        _, snapshot = self.back_up()
        source.stores[1].kill()

        self.start_with_topology()
        old_start = self.client().begin()
        kill(self.start_slow_restore(1, WRITTEN))
        self.replace_pd()
        self.wait_for("status has the next step",
                      lambda: "--start-over" in self.nokv("status").stdout)
        self.wait_for("the gateway has found PD",
                      lambda: self.cluster.ask("SET", "key", "value").startswith(b"-LOADING"))
        self.check_is_closed()
        self.refuses(self.restore(), "lost its progress", "--start-over")
        self.cluster.wait_for_version(processes.CLUSTER_VERSION)
        self.first_borders = self.kept_borders()
        self.succeeds(*self.restore("--start-over"))
        with self.assertRaises(grpc_client.grpc.RpcError) as refusal:
            self.client().commit(old_start, [grpc_client.put("late", "value")])
        self.assertEqual(refusal.exception.code(), grpc_client.grpc.StatusCode.FAILED_PRECONDITION)
        self.check_equals(snapshot)


class FullDisks(Case):
    def small_disk(self, folder, size):
        """Returns the words that execute a command with a file system of its own at `folder`."""
        os.makedirs(folder)
        mount = f"mount -t tmpfs -o size={size} none {folder}"
        if subprocess.run(["unshare", "--mount", "sh", "-c", mount], capture_output=True,
                          check=False).returncode != 0:
            self.skipTest("this user may not mount anything")
        return ["unshare", "--mount", "sh", "-c", mount + ' && exec "$@"', "sh"]

    def resize(self, process, folder, size):
        subprocess.run(["nsenter", f"--target={process.pid}", "--mount", "mount", "-o",
                        f"remount,size={size}", folder], check=True)

    def test_full_disks_stop_a_backup_and_a_restore_until_there_is_room(self):
        folder = self.backups
        owner = subprocess.Popen([*self.small_disk(folder, "1m"), "sh", "-c", "echo && exec cat"],
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.addCleanup(kill, owner)
        owner.stdout.readline()
        self.backups = f"/proc/{owner.pid}/root{folder}"  # The owner's view of the folder.

        self.use(self.launch(1))
        self.client().write(first="backup")
        self.succeeds(*self.create())
        self.fill()
        self.refuses(self.create(), "No space left")
        self.verify()
        self.assertEqual(self.holds(), {})
        self.resize(owner, folder, "1g")
        created, snapshot = self.back_up()

        target = self.use(self.launch(1, lambda folder: self.small_disk(folder, "4g")))
        store = (target.stores[1].process, os.path.join(target.folder, "store-1"))
        restore = self.start_slow_restore(created["id"], WRITTEN)
        processes.pause(restore)
        self.resize(*store, "400m")
        self.wait_for("the store is full", lambda: self.metric(1, "disk_full") == 1)
        restore.send_signal(signal.SIGCONT)
        errors = restore.communicate(timeout=self.patience_seconds)[1]
        self.assertRegex(errors, "(?s)disk.* full.*run this command again")
        self.assertEqual(restore.returncode, cluster_case.FAILURE)
        self.check_is_closed()
        self.resize(*store, "4g")
        self.wait_for("the store has room", lambda: self.metric(1, "disk_full") == 0)
        self.succeeds(*self.restore(backup=created["id"]))
        self.check_equals(snapshot)


if __name__ == "__main__":
    if grpc_client.missing():
        redis_server.skip(grpc_client.missing())
    with redis_server.scratch() as generated:
        grpc_client.load(generated)
        cluster_rows.load()
        cluster_case.main(__doc__)
