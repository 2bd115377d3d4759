"""Faults for a cluster while clients record a history. Each fault is a context manager: it lasts as
long as its block, and returns its description. Its target and length are random, from a seed.
"""

import contextlib
import os
import signal
import time

import cluster_history_cluster

SHORT_SECONDS = (0.2, 1.0)  # Too short for an election.
LONG_SECONDS = (2.5, 4.5)  # Long enough for a new leader.
CALM_SECONDS = (0.3, 1.2)  # Between two faults.
SHARE_OF_PAIRS = 0.3  # Share of faults that come in pairs, if they may overlap.


def for_at_least(seconds, has_done_enough):
    """Returns a `goes_on` for harass(). Random faults can keep a majority down for a whole round, so
    it gets up to a minute more, until the clients have done enough to prove something."""
    end = time.monotonic() + seconds
    return lambda: time.monotonic() < end + (0 if has_done_enough() else 60)


def harass(cluster, faults, goes_on, rng, tell, overlapping=False):
    """Injects one fault after the other while `goes_on()`, each kind equally often. All are healed
    at the end. RuntimeError if a process ended that no fault has killed."""
    left = []
    while goes_on():
        cluster.check()  # Before a fault restarts it.
        with contextlib.ExitStack() as active:
            for _ in range(2 if overlapping and rng.random() < SHARE_OF_PAIRS else 1):
                left = left or rng.sample(faults, len(faults))
                tell(active.enter_context(left.pop()(cluster, rng)))
            time.sleep(rng.uniform(*rng.choice([SHORT_SECONDS, LONG_SECONDS])))
            cluster.check()
        tell("healed")
        time.sleep(rng.uniform(*CALM_SECONDS))


def names(daemons):
    return ", ".join(daemon.name for daemon in daemons)


def majority(cluster, rng):
    """Two of the three stores that have most replicas."""
    replicas = {store: cluster.figures(store).get("NoKV.Store", {}).get("regions", 0)
                for store in cluster.stores}
    return rng.sample(sorted(replicas, key=replicas.get)[-cluster_history_cluster.REPLICAS:], 2)


@contextlib.contextmanager
def killed(daemons):
    for daemon in daemons:
        daemon.kill()
    try:
        yield f"kill -9: {names(daemons)}"
    finally:
        for daemon in daemons:
            if not daemon.runs():
                daemon.start()


def kill_store(cluster, rng):
    return killed([rng.choice(list(cluster.stores.values()))])


def kill_leader(cluster, rng):
    return killed([cluster.stores[cluster.leader(rng.choice(cluster.regions))]])


def kill_majority(cluster, rng):
    return killed([cluster.stores[store] for store in majority(cluster, rng)])


def kill_pd(cluster, _):
    return killed([cluster.pd])


def kill_gateway(cluster, rng):
    return killed([rng.choice(cluster.gateways)])


def kill_everything(cluster, _):
    return killed(cluster.daemons())


@contextlib.contextmanager
def paused(daemons):
    """Pauses processes with SIGSTOP: connections stay open, and clocks go on."""
    processes = [daemon.process for daemon in daemons if daemon.runs()]
    for process in processes:
        process.send_signal(signal.SIGSTOP)
    try:
        yield f"SIGSTOP: {names(daemons)}"
    finally:
        for process in processes:  # Has no effect on one that was killed meanwhile.
            process.send_signal(signal.SIGCONT)


def pause_store(cluster, rng):
    return paused([rng.choice(list(cluster.stores.values()))])


def pause_leader(cluster, rng):
    return paused([cluster.stores[cluster.leader(rng.choice(cluster.regions))]])


def pause_majority(cluster, rng):
    return paused([cluster.stores[store] for store in majority(cluster, rng)])


def pause_pd(cluster, _):
    return paused([cluster.pd])


def pause_gateway(cluster, rng):
    return paused([rng.choice(cluster.gateways)])


@contextlib.contextmanager
def dropped(cluster, links, what):
    """Drops the packets of each (sender, receiver)."""
    for sender, receiver in links:
        cluster.network.drop(sender, receiver)
    try:
        yield what
    finally:
        cluster.network.heal()


def both_ways(one, others):
    return [link for other in others for link in [(one, other), (other, one)]]


def others_than(cluster, name):
    return [daemon.name for daemon in cluster.daemons() if daemon.name != name]


def some_store(cluster, rng):
    return f"store-{rng.choice(list(cluster.stores))}"


def other_stores(cluster, name):
    return [f"store-{i}" for i in cluster.stores if f"store-{i}" != name]


def isolate_store(cluster, rng):
    store = some_store(cluster, rng)
    return dropped(cluster, both_ways(store, others_than(cluster, store)), f"{store} is isolated")


def isolate_leader_from_stores(cluster, rng):
    """Gateways and PD still reach the leader, so a stale answer would reach a client."""
    store = f"store-{cluster.leader(rng.choice(cluster.regions))}"
    return dropped(cluster, both_ways(store, other_stores(cluster, store)),
                   f"{store}, a leader, is cut off from the other stores")


def deafen_store(cluster, rng):
    store = some_store(cluster, rng)
    return dropped(cluster, [(other, store) for other in other_stores(cluster, store)],
                   f"{store} hears no other store")


def silence_store(cluster, rng):
    store = some_store(cluster, rng)
    return dropped(cluster, [(store, other) for other in other_stores(cluster, store)],
                   f"no other store hears {store}")


def cut_leader_from_follower(cluster, rng):
    leader = f"store-{cluster.leader(rng.choice(cluster.regions))}"
    follower = rng.choice(other_stores(cluster, leader))
    return dropped(cluster, both_ways(leader, [follower]),
                   f"{leader}, a leader, and {follower} are cut off from each other")


def isolate_pd(cluster, _):
    return dropped(cluster, both_ways("pd", others_than(cluster, "pd")), "pd is isolated")


def cut_gateway_from_store(cluster, rng):
    gateway, store = rng.choice(cluster.gateways).name, some_store(cluster, rng)
    return dropped(cluster, both_ways(gateway, [store]),
                   f"{gateway} and {store} are cut off from each other")


def some_leader(cluster, rng):
    return f"store-{cluster.leader(rng.choice(cluster.regions))}"


def isolate_leader(cluster, rng):
    store = some_leader(cluster, rng)
    return dropped(cluster, both_ways(store, others_than(cluster, store)),
                   f"{store}, a leader, is isolated")


def deafen_leader(cluster, rng):
    store = some_leader(cluster, rng)
    return dropped(cluster, [(other, store) for other in other_stores(cluster, store)],
                   f"{store}, a leader, hears no other store")


def silence_leader(cluster, rng):
    store = some_leader(cluster, rng)
    return dropped(cluster, [(store, other) for other in other_stores(cluster, store)],
                   f"no other store hears {store}, a leader")


def pd_roles(cluster):
    """The daemon of PD's leader, and those of its followers."""
    leader = cluster.pd_leader()
    return cluster.pds[leader], [pd for number, pd in cluster.pds.items() if number != leader]


def pause_pd_leader(cluster, _):
    return paused([pd_roles(cluster)[0]])


def pause_pd_follower(cluster, rng):
    return paused([rng.choice(pd_roles(cluster)[1])])


def isolate_pd_leader(cluster, _):
    leader = pd_roles(cluster)[0].name
    return dropped(cluster, both_ways(leader, others_than(cluster, leader)),
                   f"{leader}, the leader, is isolated")


def isolate_pd_leader_from_followers(cluster, _):
    """Stores and gateways still reach the leader, so a stale timestamp would reach them."""
    leader, followers = pd_roles(cluster)
    return dropped(cluster, both_ways(leader.name, [pd.name for pd in followers]),
                   f"{leader.name}, the leader, is cut off from the other PDs")


def isolate_pd_leader_from_clients(cluster, _):
    """It goes on leading, so the followers must pass all calls on."""
    leader = pd_roles(cluster)[0].name
    clients = [daemon.name for daemon in [*cluster.stores.values(), *cluster.gateways]]
    return dropped(cluster, both_ways(leader, clients),
                   f"{leader}, the leader, is cut off from stores and gateways")


def deafen_pd_leader(cluster, _):
    leader, followers = pd_roles(cluster)
    return dropped(cluster, [(pd.name, leader.name) for pd in followers],
                   f"{leader.name}, the leader, hears no other PD")


def silence_pd_leader(cluster, _):
    leader, followers = pd_roles(cluster)
    return dropped(cluster, [(leader.name, pd.name) for pd in followers],
                   f"no other PD hears {leader.name}, the leader")


def cut_pd_leader_from_follower(cluster, rng):
    leader, followers = pd_roles(cluster)
    follower = rng.choice(followers)
    return dropped(cluster, both_ways(leader.name, [follower.name]),
                   f"{leader.name}, the leader, and {follower.name} are cut off from each other")


@contextlib.contextmanager
def stalled(cluster, stores):
    """Blocks writes and syncs of the stores' files."""
    for store in stores:
        with open(cluster.stall_while[store], "w", encoding="ascii"):
            pass
    try:
        yield f"stalled disks of stores {stores}"
    finally:
        for store in stores:
            with contextlib.suppress(FileNotFoundError):  # Another fault may have removed it.
                os.unlink(cluster.stall_while[store])


def stall_store(cluster, rng):
    return stalled(cluster, [rng.choice(list(cluster.stores))])


def stall_leader(cluster, rng):
    return stalled(cluster, [cluster.leader(rng.choice(cluster.regions))])


def stall_majority(cluster, rng):
    return stalled(cluster, majority(cluster, rng))


KILLS = [kill_store, kill_leader, kill_majority, kill_pd, kill_gateway, kill_everything]
PAUSES = [pause_store, pause_leader, pause_majority, pause_pd, pause_gateway]
PARTITIONS = [isolate_store, isolate_leader_from_stores, deafen_store, silence_store,
              cut_leader_from_follower, isolate_pd, cut_gateway_from_store]
STALLS = [stall_store, stall_leader, stall_majority]

# A cluster with three PDs must serve while one of these lasts.
PAUSES_OF_ONE = [pause_leader, pause_pd_leader, pause_pd_follower]
PARTITIONS_OF_A_STORE = [isolate_leader, isolate_leader_from_stores, deafen_leader, silence_leader,
                         cut_leader_from_follower]
PARTITIONS_OF_A_PD = [isolate_pd_leader, isolate_pd_leader_from_followers,
                      isolate_pd_leader_from_clients, deafen_pd_leader, silence_pd_leader,
                      cut_pd_leader_from_follower]
