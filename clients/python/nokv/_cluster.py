"""The stores of a cluster: which are known, which are connected, and which one leads a key."""

import bisect
import collections
import math
import os
import random
import re
import threading
import time
import weakref

from . import _fork, txn_pb2 as pb
from ._errors import Closed, InvalidArgument, Unavailable, Unsupported
from ._link import Credentials, Link
from ._slots import Slot
from ._values import END

DIALS_MAX = 3
REDIAL_SECONDS = 0.2
REDIAL_LEADER_SECONDS = 5.0
HINTS_MAX = 16_384
RANDOM = random.Random()  # Independent of the program's seed. SystemRandom would release the GIL.
MS_PER_SECOND = 990  # The cluster's time runs 1 % slower while it is ahead of PD's clock.


class Time:
    """A low estimate of the cluster's time, in Unix milliseconds. Threads may share it."""

    def __init__(self) -> None:
        self._newest = 0, 0.0  # A timestamp, and when it arrived.

    def learn(self, timestamp: int) -> None:
        if timestamp > self._newest[0]:
            self._newest = timestamp, time.monotonic()

    def has_passed(self, ms: int) -> bool:
        """Whether a timestamp proves it."""
        return self._newest[0] >> 18 > ms

    def at(self, moment: float) -> int:
        timestamp, arrived_at = self._newest
        return (timestamp >> 18) + int((moment - arrived_at) * MS_PER_SECOND)


class Cluster:
    """Never waits for the network. Threads may share it."""

    has_dialed = False  # Since the last fork.

    def __init__(self, addresses: str, credentials: Credentials, discover: bool) -> None:
        self._seeds = [address.strip() for address in str(addresses).split(",")]
        if not all(re.fullmatch(r"[^/\s]+:\d+", address) for address in self._seeds):
            raise InvalidArgument(f"the address {addresses!r} must be HOST:PORT,...")
        self._credentials, self._discovers = credentials, discover
        self._id = ""
        self._known = self._seeds
        self._links: dict[str, Link] = {}  # Replaced, never changed: readers need no lock.
        self._hints: list[tuple[bytes, bytes, str]] = []  # The same. End, start and address.
        self._is_closed = False
        self.write_ids: collections.deque[tuple[int, float]] = collections.deque(maxlen=1024)
        self.is_fetching_ids = False
        self.time = Time()
        self.pausing: set[Slot] = set()  # One for each thread that waits to repeat a call.
        with _lock:
            _fork.choose_poller()
            _clusters.add(self)

    def close(self) -> None:
        with _lock:
            self._is_closed = True
            self.disconnect()

    def disconnect(self) -> None:
        links, self._links = self._links, {}
        for link in links.values():
            link.end(Unavailable("the connection was closed"))

    def pick(self, key: bytes, avoid: Link | None, since: float) -> Link:
        """Returns a link for a call that began at `since`. Unavailable if none is ready yet."""
        if self._is_closed:
            raise Closed("the database is closed")
        if leader := self._leader(key):
            link = self._links.get(leader)
            if not link or not link.is_ready:
                self._dial(leader, REDIAL_LEADER_SECONDS)
            elif link is not avoid:
                return link
        if ready := [link for link in self._links.values() if link.is_ready and link is not avoid]:
            return RANDOM.choice(ready) if avoid else ready[0]
        failed = {link.address: link for link in self._links.values() if link.failure}
        refusals = [link.failure for link in map(failed.get, self._seeds)
                    if link and link.failure and link.ended_at >= since
                    and not isinstance(link.failure, Unavailable)]
        self._dial_some()
        if avoid and avoid.is_ready:
            return avoid
        if len(refusals) == len(self._seeds):
            raise type(refusals[0])(f"{self._seeds[0]}: {refusals[0]}", refusals[0].reason)
        raise Unavailable("; ".join(f"{at}: {link.failure}" for at, link in failed.items()))

    def _dial_some(self) -> None:
        """Tries the caller's addresses, and the others that were not tried for the longest time."""
        links = self._links
        others = [address for address in self._known if address not in self._seeds]
        others.sort(key=lambda address: links[address].ended_at if address in links else -math.inf)
        running = sum(address in links and not links[address].failure for address in others)
        for address in self._seeds + others[:max(DIALS_MAX - running, 0)]:
            self._dial(address, REDIAL_SECONDS)

    def _dial(self, address: str, pause: float) -> None:
        with _lock:
            old = self._links.get(address)
            if not self._is_closed and (not old or time.monotonic() > old.ended_at + pause):
                kept = {at: link for at, link in self._links.items() if at != address
                        and time.monotonic() < link.ended_at + 60}
                Cluster.has_dialed = True
                link = Link(address, self._credentials, self._admit, self._learn)
                self._links = {**kept, address: link}

    def _admit(self, cluster: pb.GetClusterResponse) -> None:
        """From here, an advertised address may lead to another cluster."""
        self._id = self._id or cluster.cluster_id
        if self._id != cluster.cluster_id:
            raise Unsupported("the store belongs to another cluster than before; connect again")
        if self._discovers:
            self._known = [store.address for store in RANDOM.sample(
                list(cluster.stores), len(cluster.stores))]

    def _leader(self, key: bytes) -> str:
        hints = self._hints
        at = bisect.bisect(hints, (key, END))
        return hints[at][2] if at < len(hints) and hints[at][1] <= key else ""

    def _learn(self, leader: pb.Leader) -> None:
        start, end = leader.start_key, leader.end_key or END
        hints = self._hints if len(self._hints) < HINTS_MAX else []
        first = bisect.bisect(hints, (start, END))
        last = bisect.bisect_left(hints, end, key=lambda hint: hint[1])
        new = [(end, start, leader.address)]
        if self._discovers and hints[first:last] != new:
            self._hints = hints[:first] + new + hints[last:]


_lock = threading.RLock()  # Guards new links of all clusters, so that a fork can prevent them.
_clusters: weakref.WeakSet[Cluster] = weakref.WeakSet()


def _before_fork() -> None:
    """gRPC's connections don't survive a fork. Both processes open new ones, and repeat calls."""
    _lock.acquire()
    for cluster in _clusters:
        cluster.disconnect()
    if Cluster.has_dialed:
        Cluster.has_dialed = False
        _fork.await_shutdown()


def _in_child() -> None:
    RANDOM.seed()
    for cluster in _clusters:
        cluster.write_ids.clear()  # The parent uses them.
        cluster.is_fetching_ids = False
        cluster.pausing.clear()
    _lock.release()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_before_fork, after_in_parent=_lock.release,
                        after_in_child=_in_child)
