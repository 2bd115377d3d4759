"""The bulk of the soak test's data, and its restore. A record is 16 values, which one client writes or deletes
together. The values follow from the record's version, so each read is checked without a copy of the data.
"""

import concurrent.futures
import contextlib
import itertools
import os
import random
import re
import shutil
import types
import zlib

from backup.point_in_time_test import alive
from harness import cluster_processes as processes, cluster_rows
from harness.daemons import wait_until
from harness.secured_cluster import SecuredCluster
from soak_journal import WrongAnswer
from soak_rules import Versions
from soak_workloads import CALL_MS, DISK_FULL, Workload

SIZES = [100] * 8 + [1000] * 4 + [4000, 8000, 16_000, 32_000]
TEXT = random.Random(0).randbytes(8 << 20).hex().encode()
CLIENTS = 2  # For each of the two interfaces.
DELETED_SHARE = 0.1


def values_of(name, version):
    if version == 0:
        return [None] * len(SIZES)
    starts = itertools.accumulate(SIZES, initial=zlib.crc32(f"{name}/{version}".encode()) % (len(TEXT) - sum(SIZES)))
    return [b"%d:" % version + TEXT[start:start + size] for start, size in zip(starts, SIZES)]


class PackageRecords:
    """A record is a range of keys, which the Python package scans."""

    name = "grpc-data"

    def __init__(self, cluster):
        import nokv  # The command line names its folder.
        self.passing = (nokv.Unavailable, nokv.OutcomeUnknown, nokv.Conflict, nokv.SnapshotTooOld, nokv.Refused)
        self.db = cluster.resources.enter_context(nokv.connect(
            ",".join(store.address for store in cluster.stores.values()), tls=nokv.Tls(cluster.user.ca),
            user=cluster.user.user, password=cluster.user.password, timeout=CALL_MS / 1000, connect_timeout=60))

    def call(self, function, argument):
        try:
            return function(argument)
        except self.passing as error:
            raise ConnectionError(repr(error)) from error

    def read(self, name):
        return [row.value for row in self.call(list, self.db.scan(f"app/data/{name}/"))] or values_of(name, 0)

    def write(self, name, values):
        def put(tx):
            for number, value in enumerate(values):
                tx.put(f"app/data/{name}/{number:x}", value)
        self.call(self.db.run, put if values[0] else lambda tx: tx.delete_range(f"app/data/{name}/"))


class RedisRecords:
    """A record of the first client is a hash. The others have strings in two slots."""

    name = "redis-data"

    def __init__(self, cluster):
        self.cluster, self.gateways, self.connection = cluster, itertools.cycle(cluster.gateways), None

    def ask(self, *words):
        connection, self.connection = self.connection or self.cluster.redis(next(self.gateways)), None
        with contextlib.ExitStack() as after_failure:
            after_failure.callback(connection.close)
            reply = connection.ask(*words)
            if reply.startswith((b"-TRYAGAIN ", b"-UNKNOWN ")) or (DISK_FULL.match(reply) and "GET" not in words[0]):
                raise ConnectionError(reply)
            if reply.startswith(b"-"):
                raise WrongAnswer(f"{words[0]}: {reply}")
            after_failure.pop_all()
        self.connection = connection
        return reply

    @staticmethod
    def place(name):
        """The key of the hash in a list, if it is one, and the fields or keys."""
        return ([f"app/{name}"] if name.endswith(".0") else [],
                [f"app/{{{name}.{number % 2}}}{number}" for number in range(len(SIZES))])

    def read(self, name):
        key, parts = self.place(name)
        reply = self.ask("HMGET" if key else "MGET", *key, *parts)
        return [value or None for value in re.findall(rb"\$(?:-1|\d+\r\n([^\r]+))\r\n", reply)]

    def write(self, name, values):
        key, parts = self.place(name)
        if values[0]:
            self.ask("HSET" if key else "MSET", *key, *itertools.chain(*zip(parts, values)))
        else:
            self.ask("DEL", *(key or parts))


class Owner:
    """The only client of its records."""

    def __init__(self, number, records, count, seed):
        self.records, self.rng = records, random.Random(f"{seed}/{records.name}/{number}")
        self.names = [f"{record:06}.{number}" for record in range(count)]
        self.versions, self.next_versions = Versions(count), itertools.count(1)

    def write(self, record):
        name, version = self.names[record], 0 if self.rng.random() < DELETED_SHARE else next(self.next_versions)
        self.versions.write(record, version, lambda: self.records.write(name, values_of(name, version)))

    def read(self, record):
        name, known = self.names[record], self.versions.known[record]
        values = self.records.read(name)
        version = int(values[0].partition(b":")[0]) if values[0] else 0
        if not self.versions.accept(record, version) or values != values_of(name, version):
            raise WrongAnswer(f"record {name} of version {known} reads {[value and value[:12] for value in values]}")


class Data(Workload):
    PAUSE_SECONDS = pause_seconds = 0.1

    def __init__(self, cluster, options, kind):
        super().__init__(cluster, options)
        count = int((options.data_mib << 20) / (2 * CLIENTS * sum(SIZES) * (1 - DELETED_SHARE)))
        self.name = kind.name
        self.clients = [Owner(number, kind(cluster), count, options.seed) for number in range(CLIENTS)]

    def step(self, client):
        record = client.rng.randrange(len(client.names))
        client.read(record)
        if client.rng.random() < 0.5:
            client.write(record)

    def for_all_records(self, action):
        def visit(client, record):
            wait_until(lambda: f"{self.name}: {self.error}", lambda: self.attempt(action, client, record))
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as threads:
            for record in range(len(self.clients[0].names)):  # One at a time, so that Ctrl-C need not wait for all.
                list(threads.map(visit, self.clients, itertools.repeat(record)))


def checksums(reader, timestamp):
    return {key: row._replace(value=zlib.crc32(row.value)) for key, row in reader.scan(timestamp)}


def backed_up_snapshot(cluster):
    """Returns a timestamp of the call and the checksums of all its rows, once the backup can restore it."""
    one_pd = types.SimpleNamespace(admin=cluster.admin, pd_address=cluster.pd.address)
    with contextlib.closing(cluster_rows.Reader(one_pd)) as reader:
        def stored():
            return reader.ask_pd("GetStatus", cluster_rows.pd.StatusRequest).continuous_backup.start_ts

        cluster.wait_until("a full backup", stored, 600)
        reader.hold()
        timestamp = reader.now()
        cluster.wait_until("the backup has caught up", lambda: stored() >= timestamp)
        cluster.follower.kill()  # Its next full backup would delete this moment.
        return timestamp, checksums(reader, timestamp)


def check_restore(cluster, timestamp, expected):
    """Restores the moment into a new cluster, and compares all rows."""
    with SecuredCluster(cluster.programs, os.path.join(cluster.folder, "restored"), stores=1,
                        node=cluster.authority.node("restored")) as target:
        target.admin = cluster.admin
        target.pd.start()
        target.stores[1].start()
        target.wait_for_version(processes.CLUSTER_VERSION)
        cluster.run_long("backup", "restore", "--backups", cluster.backups, "--at", timestamp, "--pd-addr",
                         target.pd_address, *cluster.client_flags, "--staging", target.workdir("staging"))
        with contextlib.closing(cluster_rows.Reader(target)) as reader:
            now = reader.now()
            found, expected = alive(checksums(reader, now), now), alive(expected, now)
    if wrong := [key for key in {*found, *expected} if found.get(key) != expected.get(key)]:
        raise WrongAnswer(f"{len(wrong)} rows differ, such as {wrong[:5]}")
    cluster.journal.tell(f"all {len(found)} restored rows are equal")
    shutil.rmtree(target.folder)
    shutil.rmtree(cluster.backups)
