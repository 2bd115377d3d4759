"""The rows of health_table_test.py. A fault is a context manager that takes the cluster and the victim."""

import contextlib
import dataclasses
import glob
import os
import pathlib
import time
import typing
import uuid

import stepping_aside_test
from harness import cluster_history_network as networks, memory_group
from harness.daemons import Failure
from health_table_cluster import TEST

FAKETIME = glob.glob("/usr/lib/*/faketime/libfaketime.so.1")
DAY_SECONDS = 86_400


@dataclasses.dataclass
class Row:
    role: str
    fault_name: str
    fault: typing.Callable
    finding: str = ""  # A regular expression for the status. VICTIM stands for the process.
    serves: str = ""  # Why the victim may still serve. If it does, the status need not name it.
    unobservable: str = ""  # Why the cluster can't name the victim.

    @property
    def name(self):
        return f"{self.role}/{self.fault_name}"


class CpuGroup(memory_group.MemoryGroup):
    """Limits the microseconds of CPU time in each 100 ms."""

    CONTROLLER, LIMIT_OF_VERSION_1, LIMIT_OF_VERSION_2 = "cpu", "cpu.cfs_quota_us", "cpu.max"

    def __init__(self):
        super().__init__(uuid.uuid4().hex, 5_000)  # Process IDs are not unique across namespaces.

    def lift(self):
        unlimited = "-1" if self.limit == self.LIMIT_OF_VERSION_1 else "max"
        pathlib.Path(self.folder, self.limit).write_text(unlimited, encoding="utf-8")


def replace(path, content):
    pathlib.Path(path + ".new").write_bytes(content)
    os.replace(path + ".new", path)


@contextlib.contextmanager
def full_disk(_, victim):
    """Shrinks the file system, and fills the rest to the last byte."""
    disk = os.statvfs(victim.disk)
    used_bytes = (disk.f_blocks - disk.f_bfree) * disk.f_frsize
    networks.run("mount", "-o", f"remount,size={used_bytes + (80 << 20)}", victim.disk)
    ballast = os.path.join(victim.disk, "ballast")
    with open(ballast, "wb", buffering=0) as file, contextlib.suppress(OSError):
        while True:
            file.write(bytes(1 << 20))
    yield
    os.remove(ballast)
    networks.run("mount", "-o", f"remount,size={disk.f_blocks * disk.f_frsize}", victim.disk)


def bad_disk(word):
    """A fault of stalled_disk.cc."""
    @contextlib.contextmanager
    def fault(_, victim):
        replace(victim.stall_file, word.encode())
        yield
        os.remove(victim.stall_file)
        if word == "read-only":
            victim.kill()
            victim.start()
    return fault


def no_descriptors(_, victim):
    return stepping_aside_test.without_descriptors(victim)


@contextlib.contextmanager
def expired_certificate(cluster, victim):
    """A daemon loads no expired certificate, so it gets one that expires in a few seconds."""
    def reloads():
        return pathlib.Path(victim.log).read_bytes().count(b"reloaded the TLS files")

    path, ca = victim.credentials.cert, cluster.authority.holder("ca")
    valid, before = pathlib.Path(path).read_bytes(), reloads()
    for seconds in (3, 10, 30):
        networks.run("env", f"LD_PRELOAD={FAKETIME[0]}", f"FAKETIME=-{DAY_SECONDS - seconds}", "openssl", "req",
                     "-x509", "-config", os.devnull, "-subj", "/CN=nokv-node", "-key", victim.credentials.key,
                     f"-addext=subjectAltName=IP:{victim.host}",
                     "-CA", ca.cert, "-CAkey", ca.key, "-days", "1", "-out", path + ".new")
        os.replace(path + ".new", path)
        time.sleep(seconds - time.time() % 1)
        if reloads() > before:
            break
    else:
        raise Failure("the certificate was not reloaded")
    yield
    replace(path, valid)


@contextlib.contextmanager
def starved(cluster, victim):
    group = cluster.resources.enter_context(CpuGroup())
    group.add(victim.process)
    yield
    group.lift()


# `drop` loses all packets of one direction. `firewall` blocks the connections that are opened in it.
CUTS = {
    "cut": lambda network, victim, other: network.cut(victim, other),
    "drop-in": lambda network, victim, other: network.drop(other, victim),
    "drop-out": lambda network, victim, other: network.drop(victim, other),
    "firewall-in": lambda network, victim, other: network.block(other, victim),
    "firewall-out": lambda network, victim, other: network.block(victim, other),
}


def cut(way, roles, count):
    @contextlib.contextmanager
    def fault(cluster, victim):
        others = [node.name for node in cluster.having(*roles, but=victim)][:count]
        if (victim.role, roles, count) == ("gateway", ["store"], 1):  # A gateway calls only leaders.
            others = [cluster.wait_until("the keys of Redis have a leader", cluster.leader_of_slots)]
        try:
            for other in others + [TEST] * (TEST in roles):
                CUTS[way](cluster.network, victim.name, other)
            yield
        finally:
            cluster.network.heal()
    return fault


def cut_rows(role, name, roles, without=None, **expected):
    """A row for each way to cut. `without` is the direction in which nobody opens connections."""
    count = 1 if name.startswith("one-") else None
    return [Row(role, f"{name}-{way}", cut(way, roles, count), **expected)
            for way in CUTS if way != f"firewall-{without}"]


def disk_rows(role):
    slow = "VICTIM has a disk that hangs or is slow"
    return [Row(role, "disk-slow", bad_disk("slow"), slow),
            Row(role, "disk-sync-hangs", bad_disk("syncs"), slow),
            Row(role, "disk-write-hangs", bad_disk(""), slow),
            Row(role, "disk-read-only", bad_disk("read-only"), "VICTIM has a disk that has failed or is read-only")]


def process_rows(role):
    return [Row(role, "no-descriptors", no_descriptors, "VICTIM accepts no connections"),
            Row(role, "certificate-expired", expired_certificate, "VICTIM has an expired certificate"),
            Row(role, "twentieth-of-a-core", starved, "VICTIM is starved of CPU", serves="it is only slower")]


ROWS = [
    Row("store", "disk-full", full_disk, "VICTIM has a full disk"),
    *disk_rows("store"),
    *process_rows("store"),
    *cut_rows("store", "pd", ["pd"], without="in", finding="VICTIM can't reach PD"),
    *cut_rows("store", "one-peer", ["store"], finding="VICTIM.* can't reach each other"),
    *cut_rows("store", "clients", ["gateway", TEST], without="out", finding="VICTIM is unreachable from gateway"),

    Row("pd", "disk-full", full_disk, "VICTIM has a full disk", serves="its log file is preallocated"),
    Row("pd", "disk-and-log-full", bad_disk("full"), "VICTIM has a full disk"),
    *disk_rows("pd"),
    *process_rows("pd"),
    *cut_rows("pd", "pd", ["pd"], finding="VICTIM (is silent|can't reach)|can't reach VICTIM"),
    *cut_rows("pd", "one-peer", ["pd"], finding="VICTIM can't reach|can't reach VICTIM"),
    *cut_rows("pd", "clients", ["store", "gateway", TEST], without="out",
              serves="the other members pass the calls on to it"),

    *process_rows("gateway"),
    *cut_rows("gateway", "pd", ["pd"], without="in", finding="VICTIM (is silent|can't reach PD)"),
    *cut_rows("gateway", "one-store", ["store"], without="in", finding="is unreachable from VICTIM"),
    Row("gateway", "stores-cut", cut("cut", ["store"], None), "VICTIM can't reach the stores"),
    Row("gateway", "one-peer-cut", cut("cut", ["gateway"], 1), serves="keys need no other gateway"),
    *cut_rows("gateway", "clients", [TEST], without="out", unobservable="it looks like a gateway without clients"),
]
