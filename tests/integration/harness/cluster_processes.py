"""Clusters of real processes for tests and benchmarks: PD, stores and gateways on free ports.

All data is in a folder that the caller gives. Every process ends with the object that started it.
"""

import binascii
import contextlib
import json
import os
import signal
import subprocess
import urllib.error
import urllib.request
from collections.abc import Callable, Sequence
from typing import Any

from harness import redis_server
from harness.daemons import PATIENCE_SECONDS, Daemon, Failure, Group, free_port, free_ports, wait_until

CLUSTER_VERSION = 6
SLOTS = 16_384
NO_SPLITS = ["--region-size", "1TiB", "--split-requests", "off"]  # Flags of PD.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))

Json = dict[str, Any]


def pause(process: subprocess.Popen[bytes]) -> None:
    """Returns when all threads have stopped. On a busy machine, some run for a while after SIGSTOP."""
    process.send_signal(signal.SIGSTOP)
    if process.returncode is None:
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)


def run_nokv(programs: str, *words: object, variables: dict[str, str] | None = None,
             stdin: str = "") -> subprocess.CompletedProcess[str]:
    """Runs `nokv` without the credentials that the environment may have."""
    environment = {name: value for name, value in os.environ.items()
                   if not name.startswith(("NOKV_TLS_", "NOKV_USER", "NOKV_PASSWORD"))}
    return subprocess.run([os.path.join(programs, "nokv"), *map(str, words)], input=stdin,
                          env={**environment, **(variables or {})}, capture_output=True, text=True,
                          timeout=PATIENCE_SECONDS, check=False)


def output_of(result: subprocess.CompletedProcess[str]) -> str:
    """The output of a command that must have succeeded."""
    if result.returncode != 0:
        raise Failure(f"{result.args} ended with {result.returncode}: {result.stderr}")
    return result.stdout


def missing(programs: str) -> str | None:
    """A reason to skip if CMake has left out the cluster. Otherwise programs that lack it are a Failure."""
    if "NOKV_TEST_WITHOUT_CLUSTER" in os.environ:
        return "this build has no cluster"
    for command, flag in [("pd", "--workdir"), ("serve", "--store-id")]:
        if flag not in output_of(run_nokv(programs, command, "--help")):
            raise Failure(f"{programs} has no `nokv {command}`: build with -DNOKV_CLUSTER=ON")
    return None


def pd_name(number: int) -> str:
    """The name of a PD's process and directory. The first keeps that of a single PD."""
    return "pd" if number == 1 else f"pd-{number}"


def pd_places(topology_of_cluster: Json) -> list[Json]:
    """The topology's object with `addr` and `work_dir` for each PD."""
    return topology_of_cluster["pd"].get("members", [topology_of_cluster["pd"]])


def pd_view(programs: str, addresses: str, flags: Sequence[str] = ()) -> Json:
    """The answer of `nokv pd-member list`. Empty if no PD of the list gives one."""
    shown = run_nokv(programs, "pd-member", "list", "--json", "--pd-addr", addresses, *flags)
    return json.loads(shown.stdout) if shown.returncode == 0 else {}


def pd_members(programs: str, addresses: str, flags: Sequence[str] = ()) -> list[Json] | None:
    return pd_view(programs, addresses, flags).get("members")


def slot_of(key: str) -> int:
    """The slot of a key without braces."""
    return binascii.crc_hqx(key.encode(), 0) % SLOTS


def raw_ranges(borders: Sequence[str]) -> list[Json]:
    return [{name: key for name, key in (("start_key", start), ("end_key", end)) if key}
            for start, end in zip(("", *borders), (*borders, ""))]


def slot_ranges(count: int) -> list[Json]:
    return [{"start_slot": SLOTS * i // count, "end_slot": SLOTS * (i + 1) // count} for i in range(count)]


def topology_of(folder: str, ranges: list[Json], stores: int = 3, pds: int = 1) -> Json:
    """A topology with free ports, all data in `folder`, and a region on all stores for each range.
    Several PDs are listed in `pd.members`."""
    members: list[Json] = [{"addr": f"127.0.0.1:{port}", "work_dir": os.path.join(folder, pd_name(number))}
                           for number, port in enumerate(free_ports(pds), start=1)]
    ids = range(1, stores + 1)
    return {
        "pd": members[0] if pds == 1 else {"members": members},
        "store_work_dir_template": os.path.join(folder, "store-{id}"),
        "stores": [{"store_id": i, "addr": f"127.0.0.1:{free_port()}"} for i in ids],
        "regions": [{"id": region, **keys, "leader_store_id": 1 + region % stores,
                     "peers": [{"store_id": i, "peer_id": 1000 * i + region} for i in ids]}
                    for region, keys in enumerate(ranges, start=1)],
    }


def topology(folder: str, stores: int = 3, slot_regions: int = 2, borders: Sequence[str] = (), pds: int = 1) -> Json:
    """A topology with raw regions that have these borders, and then some regions of slots."""
    return topology_of(folder, raw_ranges(borders) + slot_ranges(slot_regions), stores, pds)


def ask_once(connect: Callable[[], redis_server.Raw], *words: object) -> bytes | None:
    """The reply on a new connection, or None if there was none."""
    try:
        with contextlib.closing(connect()) as client:
            return client.ask(*words)
    except (OSError, EOFError):
        return None


def ask(port: int, *words: object) -> bytes | None:
    return ask_once(lambda: redis_server.Raw(port), *words)


def page(port: int, path: str, host: str = "127.0.0.1", seconds: float = 10) -> tuple[int | None, str]:
    """Status and text of a page. The status is None if nobody answers."""
    try:
        with HTTP.open(f"http://{host}:{port}{path}", timeout=seconds) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except OSError:
        return None, ""


def variables(port: int, host: str = "127.0.0.1", seconds: float = 5) -> Json:
    """The variables that a daemon reports about itself. Empty if it does not answer."""
    status, text = page(port, "/debug/vars", host, seconds)
    return json.loads(text) if status == 200 else {}


def metric(port: int, name: str) -> float:
    """The value of a metric; labels are part of the name. 0 if there is none."""
    for line in page(port, "/metrics")[1].splitlines():
        if line.startswith(name + " "):
            return float(line.split()[-1])
    return 0


class BaseCluster(Group):
    """Makes the command lines of all clusters. It defines the PDs and stores of the topology `layout`, or
    without one only `pds` PDs. Callers may add flags to a daemon's `command` before they start it.
    The first start of the first PD also runs `nokv init`, unless the caller clears `pd.setup`.

    `pds`, `pd_addresses` and `metrics_of_pds` are numbered from 1, which need not be the members'
    IDs. `pd` and `metrics_of_pd` belong to the first. `pd_address` lists all, for --pd-addr.
    `stores`, `addresses` and `metrics_of_store` have the topology's IDs, or the order of joining.
    """

    with_metrics: Sequence[str] = ()  # These roles get --metrics-addr: "pd", "store".
    client_flags: Sequence[str] = ()  # The TLS flags of a node.
    store_flags: Sequence[str] = ()

    def __init__(self, programs: str, folder: str, layout: Json | None = None, pds: int = 1) -> None:
        super().__init__(folder)
        self.programs = programs
        self.pds: dict[int, Daemon] = {}
        self.pd_addresses: dict[int, str] = {}
        self.metrics_of_pds: dict[int, int] = {}
        self.stores: dict[int, Daemon] = {}
        self.addresses: dict[int, str] = {}
        self.metrics_of_store: dict[int, int] = {}
        if layout is None:
            addresses = [f"127.0.0.1:{port}" for port in free_ports(pds)]
            for address in addresses:
                self.define_pd(address, *(["--join", ",".join(addresses)] if pds > 1 else []))
            self.pd_flags = ["--pd-addr", self.pd_address]  # With these flags `nokv` finds PD.
            return
        self.topology, self.config = layout, os.path.join(folder, "topology.json")
        self.write_config()
        self.pd_flags = ["--config", self.config]
        for number, place in enumerate(pd_places(layout), start=1):
            self.define_pd(place["addr"], *self.pd_flags,
                           *(["--member", str(number)] if "members" in layout["pd"] else []))
        for store in layout["stores"]:
            self.define_store(store["store_id"], store["addr"], *self.pd_flags, "--store-id", str(store["store_id"]))

    def write_config(self) -> None:
        with open(self.config, "w", encoding="utf-8") as file:
            json.dump(self.topology, file, indent=2)

    def host(self, name: str) -> str:
        return "127.0.0.1"

    def workdir(self, name: str) -> str:
        return os.path.join(self.folder, name)

    def daemon(self, name: str, command: list[str]) -> Daemon:
        if command[:2] == ["nokv", "serve"] and "NOKV_TEST_THREADS" in os.environ and "--threads" not in command:
            command = [*command, "--threads", os.environ["NOKV_TEST_THREADS"]]
        return super().daemon(name, [os.path.join(self.programs, command[0]), *command[1:]])

    def daemons(self) -> list[Daemon]:
        return [*self.pds.values(), *self.stores.values(), *self.added]

    def serve_metrics(self, daemon: Daemon) -> int:
        """Returns the HTTP port that the daemon has from its next start on."""
        port = free_port()
        daemon.command += ["--metrics-addr", f"{self.host(daemon.name)}:{port}"]
        return port

    def define_pd(self, address: str, *flags: str) -> int:
        """Adds a PD to `pds` without starting it. Returns its number."""
        number = len(self.pds) + 1
        self.pd_addresses[number] = address
        self.pds[number] = self.daemon(pd_name(number), [
            "nokv", "pd", *flags, *self.client_flags, "--addr", address, "--workdir", self.workdir(pd_name(number))])
        if number == 1:
            self.pd.setup = self.init_command
        if "pd" in self.with_metrics:
            self.metrics_of_pds[number] = self.serve_metrics(self.pds[number])
        return number

    def init_command(self) -> list[str]:
        """It fails without harm if PD has a cluster already, or if the programs are too old to need it."""
        return [os.path.join(self.programs, "nokv"), "init", "--pd-addr", self.pd_addresses[1],
                "--timeout", f"{PATIENCE_SECONDS}s", *self.client_flags]

    def define_store(self, number: int, address: str, *flags: str) -> Daemon:
        """Adds a store to `stores` without starting it."""
        name, self.addresses[number] = f"store-{number}", address
        store = self.stores[number] = self.daemon(name, [
            "nokv", "serve", *flags, *self.client_flags, "--workdir", self.workdir(name), *self.store_flags])
        if "store" in self.with_metrics:
            self.metrics_of_store[number] = self.serve_metrics(store)
        return store

    def new_gateway(self, name: str, *flags: str, port: int | None = None) -> tuple[Daemon, int]:
        """A gateway that is neither started nor added, and its port."""
        port = port or free_port()
        return self.daemon(name, ["nokv-redis", *self.pd_flags, "--addr", f"{self.host(name)}:{port}", *flags]), port

    def add_pd(self, join: str | None = None) -> int:
        """Starts one more PD, which joins those at `join` or the others. Returns its number."""
        number = self.define_pd(f"127.0.0.1:{free_port()}", "--join", join or self.pd_address)
        self.pds[number].start()
        return number

    def add_store(self, store: int, address: str | None = None) -> None:
        """Starts a store that the topology file does not have. It has no regions yet."""
        address = address or f"127.0.0.1:{free_port()}"
        self.define_store(store, address, "--store-id", str(store), "--pd-addr", self.pd_address,
                          "--addr", address).start()

    def join(self, prefix: Sequence[str] = ()) -> None:
        """Starts one more store, which gets its ID from PD. `prefix` executes it."""
        address = f"127.0.0.1:{free_port()}"
        store = self.define_store(len(self.stores) + 1, address, *self.pd_flags, "--addr", address)
        store.command[:0] = prefix
        store.start()

    @property
    def pd(self) -> Daemon:
        return self.pds[1]

    @pd.setter
    def pd(self, daemon: Daemon) -> None:
        self.pds[1] = daemon

    @property
    def metrics_of_pd(self) -> int:
        return self.metrics_of_pds[1]

    @property
    def pd_address(self) -> str:
        return ",".join(self.pd_addresses.values())

    def nokv(self, *words: object, stdin: str = "") -> subprocess.CompletedProcess[str]:
        return run_nokv(self.programs, *words, *self.pd_flags, *self.client_flags, stdin=stdin)

    def shown(self, *words: object) -> Json:
        """The JSON of a `nokv` command. Empty if it prints none."""
        return json.loads(self.nokv(*words, "--json").stdout or "{}")

    def cluster_id(self) -> int:
        return int(pd_view(self.programs, self.pd_address, self.client_flags)["cluster_id"], 16)

    def wait_for_pd_members(self, what: str, holds: Callable[[list[Json]], bool]) -> list[Json]:
        """Waits until the list of members satisfies `holds`, and returns it."""
        def members() -> list[Json] | None:
            running = [self.pd_addresses[number] for number, pd in self.pds.items() if pd.runs()]
            return pd_members(self.programs, ",".join(running), self.client_flags)

        return wait_until(lambda: f"PD has {what}: {members()}\n{self.ends_of_logs()}",
                          lambda: found if (found := members()) and holds(found) else None)

    def wait_for_pd_voters(self, count: int) -> None:
        """Waits until so many members vote and have all records. With 3, any one may be killed."""
        self.wait_for_pd_members(f"{count} voters", lambda members: count == sum(
            member["is_voter"] and member["is_current"] for member in members))

    def pd_leader(self) -> int:
        """The number of the PD that leads."""
        members = self.wait_for_pd_members("a leader", lambda members: any(
            member["is_leader"] and member["is_current"] for member in members))
        address = next(member["address"] for member in members if member["is_leader"])
        return max(number for number, own in self.pd_addresses.items() if own == address)


class Cluster(BaseCluster):
    """The cluster of most tests, with metrics, and with one `gateway` at `port`."""

    with_metrics = ("pd", "store")
    must_run = False  # Tests also wait for daemons to end.

    def __init__(self, programs: str, folder: str, stores: int = 3, slot_regions: int = 2,
                 borders: Sequence[str] = (), *, pds: int = 1) -> None:
        layout = topology(folder, stores, slot_regions, borders, pds) if stores else None
        super().__init__(programs, folder, layout, pds)
        self.gateway, self.port = self.new_gateway("gateway")
        # One key for each region of slots.
        self.keys = [self.key_in(region) for region in slot_ranges(slot_regions)] if layout else ["served"]

    # A cluster with TLS replaces these.
    page, metric, variables = staticmethod(page), staticmethod(metric), staticmethod(variables)

    def serve(self, store: int, directory: str | None = None) -> list[str]:
        return ["nokv", "serve", "--config", self.config, "--store-id", str(store),
                "--workdir", directory or self.workdir(f"store-{store}")]

    def daemons(self) -> list[Daemon]:
        return [*self.pds.values(), *self.stores.values(), self.gateway, *self.added]

    def start(self, version: int = CLUSTER_VERSION) -> "Cluster":
        self.start_all()
        self.wait_until_it_serves()
        self.wait_for_version(version)
        if len(self.pds) > 1:
            self.wait_for_pd_voters(len(self.pds))
        return self

    def connect(self) -> redis_server.Raw:
        return redis_server.Raw(self.port)

    def ask(self, *words: object) -> bytes | None:
        return ask_once(self.connect, *words)

    def wait_until_it_serves(self, keys: Sequence[str] = ()) -> None:
        """Waits until a write to every region (or to these keys) is acknowledged."""
        waiting, answers = list(keys or self.keys), []

        def serves() -> bool:
            while waiting:
                answers.append(self.ask("SET", waiting[0], "served"))
                if answers[-1] != b"+OK\r\n":
                    return False
                waiting.pop(0)
            return True

        wait_until(lambda: f"a write to {waiting[0]}; the last answer was {answers[-1]!r}", serves,
                   poll_seconds=0.02, watched=self.daemons())

    def wait_for_version(self, version: int) -> None:
        """A new cluster serves single keys as soon as two stores run. Transactions need a higher
        cluster version, which comes after the last store has reported to PD."""
        self.wait_until(f"all stores have version {version}", lambda: all(
            self.metric(self.metrics_of_store[i], "nokv_store_cluster_version") >= version for i in self.stores))

    def wait_until_stores_are_ready(self) -> None:
        """Then any one of them may be killed."""
        self.wait_until("all stores are ready", lambda: all(
            self.page(port, "/readyz")[0] == 200 for port in self.metrics_of_store.values()))

    def leader(self, region: int) -> int:
        """The store that reports to lead the region, with the highest term if several do. Stores
        name only 256 regions."""
        return max(self.wait_until(f"a store leads region {region}", lambda: [
            (claim["term"], store) for store, port in self.metrics_of_store.items()
            for claim in self.variables(port).get("NoKV.Regions", [])
            if claim["id"] == region and claim["leader"] == claim["peer"]]))[1]

    @staticmethod
    def key_in(region: Json) -> str:
        return next(key for key in (f"region-{n}" for n in range(1_000_000))
                    if region["start_slot"] <= slot_of(key) < region["end_slot"])


class PlainCluster(Cluster):
    """A cluster without a topology. It has no store until join()."""

    def __init__(self, programs: str, folder: str, store_flags: Sequence[str] = (), *, pds: int = 1) -> None:
        super().__init__(programs, folder, stores=0, pds=pds)
        self.store_flags = store_flags
