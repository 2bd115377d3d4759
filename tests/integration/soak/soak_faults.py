"""The faults of the history tests and of the health table in one form, and the operations of the soak test."""

import concurrent.futures
import contextlib
import dataclasses
import functools
import os
import subprocess
import time

import cluster_history_faults as history
import health_table_faults as health
from cluster.flipped_bits_test import flip_bit
from harness import redis_server

COPY_SECONDS = 900


@dataclasses.dataclass
class Effect:
    """Each fault is a context manager that takes the cluster and a Random, and returns this."""

    text: str
    finding: str = ""  # A regular expression that `nokv status` must show if the fault lasts.
    is_outage: bool = False  # Clients may wait until the fault ends.


@contextlib.contextmanager
def full_disk(_, victim):
    ballast = os.path.join(victim.disk, "ballast")
    # It keeps the blocks that it has got when space runs out.
    subprocess.run(["fallocate", "--length", "1T", ballast], capture_output=True, check=False)
    yield
    os.remove(ballast)


def victim_among(nodes, cluster, rng):
    """Prefers PD's leader."""
    leader = cluster.pds[cluster.pd_leader()] if nodes[0].role == "pd" else None
    return leader if leader in nodes else rng.choice(nodes)


@contextlib.contextmanager
def health_fault(row, cluster, rng):
    ends = row.fault_name == "disk-read-only"
    victim = victim_among((cluster.restartable if ends else cluster.having)(row.role), cluster, rng)
    cluster.may_end = {victim} if ends else set()
    with (full_disk if row.fault is health.full_disk else row.fault)(cluster, victim):
        yield Effect(victim.name, "" if row.serves else row.finding.replace("VICTIM", victim.title))
    if row.fault is health.starved:  # With cgroups of version 2, it has left the group that limits its memory.
        cluster.groups[victim.name].add(victim.process)


@contextlib.contextmanager
def history_fault(fault, cluster, rng):
    is_hidden = fault in (history.isolate_pd_leader_from_clients, history.cut_gateway_from_store)
    with fault(cluster, rng) as text:
        yield Effect(text, "" if is_hidden else ".", fault in (history.pause_majority, history.stall_majority))


@contextlib.contextmanager
def kill(roles, count, cluster, rng):
    nodes = cluster.restartable(*roles)
    victims = [victim_among(nodes, cluster, rng)] if count == 1 else rng.sample(nodes, count or len(nodes))
    with history.killed(victims) as text:
        yield Effect(text, ".", is_outage=count != 1)


@contextlib.contextmanager
def wrong_clock(cluster, rng):
    victim = rng.choice(cluster.restartable("store", "gateway"))
    usual = victim.command
    at = next(i for i, word in enumerate(usual) if word.startswith("LD_PRELOAD="))
    with history.killed([victim]):
        victim.command = [*usual[:at], f"LD_PRELOAD={health.FAKETIME[0]} libstdc++.so.6 libc.so.6", "FAKETIME=+1h",
                          "FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_FORCE_MONOTONIC_FIX=0", *usual[at + 1:]]
    yield Effect(f"{victim.name} is an hour ahead")
    with history.killed([victim]):
        victim.command = usual


@contextlib.contextmanager
def overload(cluster, rng):
    value, gateway = rng.randbytes(400_000), rng.choice(cluster.gateways)

    def burst(number):
        with contextlib.suppress(OSError, EOFError), contextlib.closing(cluster.redis(gateway)) as client:
            client.ask("SET", f"app/burst/{number}", value, "EX", 30)
            client.send(redis_server.encode("GET", f"app/burst/{number}") * 10)
            client.reply()

    with concurrent.futures.ThreadPoolExecutor(200) as threads:
        threads.map(burst, range(200))
        yield Effect(f"200 clients with large values at {gateway.name}")


FAULTS = {
    **{row.name: functools.partial(health_fault, row) for row in health.ROWS},
    **{fault.__name__.replace("_", "-"): functools.partial(history_fault, fault) for fault in (
        *history.PAUSES, *history.PARTITIONS, *history.STALLS, *history.PAUSES_OF_ONE,
        *history.PARTITIONS_OF_A_STORE, *history.PARTITIONS_OF_A_PD)},
    **{f"kill-{role}": functools.partial(kill, [role], 1) for role in ("store", "pd", "gateway")},
    **{f"kill-two-{role}s": functools.partial(kill, [role], 2) for role in ("store", "pd")},
    "kill-everything": functools.partial(kill, ["store", "pd", "gateway"], None),
    "wrong-clock": wrong_clock,
    "overload": overload,
}


# An operation begins in a healthy cluster. Brief faults happen inside its block.

def forget(cluster, store_id):
    cluster.insist("store", "forget", store_id, seconds=COPY_SECONDS)


@contextlib.contextmanager
def join_and_leave(cluster, rng):
    old, new = rng.choice(cluster.restartable("store")), cluster.spare
    cluster.stores[int(new.number)] = new
    if not new.runs():  # It still does if the last attempt has failed.
        new.start()
    cluster.wait_until(f"{new.name} has joined", cluster.survey)
    old_id = cluster.store_ids[old]
    cluster.insist("store", "decommission", old_id, "--no-wait")
    yield Effect(f"{new.name} joins, and {old.name} leaves")
    cluster.may_end = {old}
    forget(cluster, old_id)
    cluster.erase(old)
    cluster.spare = cluster.stores.pop(int(old.number))


@contextlib.contextmanager
def new_disk(cluster, store):
    old_id = cluster.store_ids[store]
    cluster.erase(store)
    store.start()
    cluster.wait_until(f"{store.name} has a new ID", lambda: cluster.survey() and cluster.store_ids[store] != old_id)
    yield Effect(f"{store.name} has an empty disk")
    forget(cluster, old_id)


def lost_store(cluster, rng):
    return new_disk(cluster, rng.choice(cluster.restartable("store")))


@contextlib.contextmanager
def lost_pd(cluster, rng):
    victim = victim_among(cluster.restartable("pd"), cluster, rng)
    member = next(each for each in cluster.wait_for_pd_members("members", bool) if each["address"] == victim.address)
    cluster.erase(victim)
    cluster.insist("pd-member", "remove", member["id"])
    victim.start()
    cluster.wait_for_pd_voters(len(cluster.pds))
    yield Effect(f"{victim.name} is replaced")


@contextlib.contextmanager
def flipped_bits(cluster, rng):
    """The store repairs its files, or ends and asks to be replaced if its own records are hit."""
    store = rng.choice(cluster.restartable("store"))
    usual = store.command
    with history.killed([store]):
        store.command = [*usual, "--scrub-interval", "5s"]
    store.command = usual
    cluster.wait_until_all_answer("/readyz")
    cluster.may_end = {store}
    for _ in range(3):
        while not flip_bit(cluster.workdir(store.name)):
            pass
    for _ in range(2):  # The first pass may have begun before the last flip.
        since = time.time()
        cluster.wait_until(f"{store.name} has scrubbed and repaired its files", lambda: store.has_failed() or (
            cluster.metric(store, "nokv_scrub_last_pass_timestamp_seconds") > since
            and cluster.metric(store, "nokv_scrub_damaged_files") == 0), COPY_SECONDS)
    cluster.may_end = set()
    if store.has_failed() and "replace it" in store.end_of_log():
        with new_disk(cluster, store) as effect:
            yield effect
    else:
        cluster.stop(store)
        store.start()
        yield Effect(f"{store.name} is repaired")


@contextlib.contextmanager
def rolling_restart(cluster, _):
    for daemon in cluster.applications[:2]:  # The backup, and a worker of the job queue.
        daemon.kill()
        daemon.start()
    for node in cluster.restartable("store", "pd", "gateway"):
        cluster.stop(node)
        node.start()
        cluster.wait_until_all_answer("/readyz")
    yield Effect("done, after kill -9 of the backup and of a worker")


OPERATIONS = {operation.__name__.replace("_", "-"): operation
              for operation in (join_and_leave, lost_store, lost_pd, flipped_bits, rolling_restart)}
