"""A cluster of real processes for a test: PD, stores and the gateway on free ports of the loopback.

All data is in a folder that the test gives. Every process ends with the test, or with the object
that started it. Processes are ended only by their ID.
"""

import json
import os
import signal
import subprocess
import time
import urllib.error
import urllib.request

from harness import redis_server

# For recovery and elections, which take moments. A test that waits this long has failed.
PATIENCE_SECONDS = 90
STOP_SECONDS = 30
CLUSTER_VERSION = 4
NO_SPLITS = ["--region-size", "1TiB", "--split-requests", "off"]  # Flags of PD.


def free_ports(count):
    return [redis_server.free_port() for _ in range(count)]


def pause(process):
    """Returns when all threads have stopped. On a busy machine, some run for a while after SIGSTOP."""
    process.send_signal(signal.SIGSTOP)
    if process.returncode is None:
        os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)


def missing(programs):
    """Why these programs can't serve a cluster, or None if they can."""
    for command, flag in [(["nokv", "pd"], "--workdir"), (["nokv", "serve"], "--store-id"),
                          (["nokv-redis"], "--config"), (["nokv-config"], "--help")]:
        path = os.path.join(programs, command[0])
        if not os.path.exists(path):
            return f"there is no {path}"
        shown = subprocess.run([path, *command[1:], "--help"], capture_output=True, text=True,
                               timeout=PATIENCE_SECONDS, check=False)
        if shown.returncode != 0 or flag not in shown.stdout:
            return f"this {' '.join(command)} is built without the cluster"
    return None


def pd_name(number):
    """The name of a PD's process and directory. The first keeps that of a single PD."""
    return "pd" if number == 1 else f"pd-{number}"


def pd_places(topology_of_cluster):
    """The topology's object with `addr` and `work_dir` for each PD."""
    return topology_of_cluster["pd"].get("members", [topology_of_cluster["pd"]])


def pd_view(programs, addresses, flags=()):
    """The answer of `nokv pd-member list`. Empty if no PD of the list gives one."""
    shown = subprocess.run([os.path.join(programs, "nokv"), "pd-member", "list", "--json",
                            "--pd-addr", addresses, *flags], stdin=subprocess.DEVNULL,
                           capture_output=True, text=True, timeout=PATIENCE_SECONDS, check=False)
    return json.loads(shown.stdout) if shown.returncode == 0 else {}


def pd_members(programs, addresses, flags=()):
    return pd_view(programs, addresses, flags).get("members")


class PdGroup:
    """Questions about the members of PD, for a cluster with `programs`, `pds`, `pd_addresses` and
    ends_of_logs()."""

    client_flags = ()  # The TLS flags of a node.

    def cluster_id(self):
        view = pd_view(self.programs, ",".join(self.pd_addresses.values()), self.client_flags)
        return int(view["cluster_id"], 16)

    def wait_for_pd_members(self, what, holds):
        """Waits until the list of members satisfies `holds`, and returns it."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            running = [self.pd_addresses[number] for number, pd in self.pds.items() if pd.runs()]
            members = pd_members(self.programs, ",".join(running), self.client_flags)
            if members and holds(members):
                return members
            if time.monotonic() > deadline:
                raise RuntimeError(f"PD has not {what}: {members}\n{self.ends_of_logs()}")
            time.sleep(0.05)

    def wait_for_pd_voters(self, count):
        """Waits until so many members vote and have all records. With 3, any one may be killed."""
        self.wait_for_pd_members(f"{count} voters", lambda members: count == sum(
            member["is_voter"] and member["is_current"] for member in members))

    def pd_leader(self):
        """The number of the PD that leads."""
        members = self.wait_for_pd_members("a leader", lambda members: any(
            member["is_leader"] and member["is_current"] for member in members))
        address = next(member["address"] for member in members if member["is_leader"])
        return max(number for number, own in self.pd_addresses.items() if own == address)


def topology(folder, stores=3, slot_regions=2, borders=(), pds=1):
    """A topology with free ports, all data in `folder`, raw regions with these borders, and some
    regions of slots. Several PDs are listed in `pd.members`.
    """
    members = [{"addr": f"127.0.0.1:{port}", "work_dir": os.path.join(folder, pd_name(number))}
               for number, port in enumerate(free_ports(pds), start=1)]
    ports = free_ports(stores)
    ids = range(1, stores + 1)
    bounds = [16384 * i // slot_regions for i in range(slot_regions + 1)]
    raw = [{name: key for name, key in (("start_key", start), ("end_key", end)) if key}
           for start, end in zip(("", *borders), (*borders, ""))]
    ranges = raw + [{"start_slot": start, "end_slot": end}
                    for start, end in zip(bounds, bounds[1:])]
    return {
        "pd": members[0] if pds == 1 else {"members": members},
        "store_work_dir_template": os.path.join(folder, "store-{id}"),
        "stores": [{"store_id": i, "addr": f"127.0.0.1:{ports[i - 1]}"} for i in ids],
        "regions": [{"id": region, **keys, "leader_store_id": 1 + region % stores,
                     "peers": [{"store_id": i, "peer_id": 1000 * i + region} for i in ids]}
                    for region, keys in enumerate(ranges, start=1)],
    }


def ask(port, *words):
    """The reply on a new connection, or None if there was none."""
    try:
        client = redis_server.Raw(port)
    except OSError:
        return None
    try:
        return client.ask(*words)
    except (OSError, EOFError):
        return None
    finally:
        client.close()


def page(port, path):
    """Status and text of a page. The status is None if nobody answers."""
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=10) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except OSError:
        return None, ""


def variables(port):
    """The variables that a daemon reports about itself. Empty if it does not answer."""
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/debug/vars", timeout=5) as answer:
            return json.load(answer)
    except OSError:
        return {}


def metric(port, name):
    """The value of a metric; labels are part of the name. 0 if there is none."""
    for line in page(port, "/metrics")[1].splitlines():
        if line.startswith(name + " "):
            return float(line.split()[-1])
    return 0


class Daemon:
    """A process that can be started again. All its runs write to one log."""

    def __init__(self, name, command, log):
        self.name, self.command, self.log = name, command, log
        self.process = None

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=subprocess.STDOUT)

    def runs(self):
        return self.process is not None and self.process.poll() is None

    def has_failed(self):
        """Whether it ended by itself."""
        return self.process is not None and not self.runs()

    def kill(self):
        if self.runs():
            self.process.kill()
            self.process.wait(STOP_SECONDS)
        self.process = None

    def stop(self, sig=signal.SIGTERM):
        """Stops it with a signal. Returns its exit code."""
        self.process.send_signal(sig)
        code = self.process.wait(STOP_SECONDS)
        self.process = None
        return code

    def end_of_log(self, lines=15):
        with open(self.log, encoding="utf-8", errors="replace") as file:
            return f"--- {self.name}\n" + "".join(file.readlines()[-lines:])


class Cluster(PdGroup):
    """A context manager for all processes. `pds`, `stores` (by ID) and `gateway` are daemons.

    `pds`, `pd_addresses` and `metrics_of_pds` are numbered from 1, which need not be the members'
    IDs. `pd` and `metrics_of_pd` belong to the first. `pd_address` lists all, for --pd-addr.
    """

    def __init__(self, programs, folder, stores=3, slot_regions=2, borders=(), *, pds=1):
        self.programs, self.folder = programs, folder
        os.makedirs(folder, exist_ok=True)
        self.topology = topology(folder, stores, slot_regions, borders, pds)
        self.config = os.path.join(folder, "topology.json")
        self.write_config()
        self.port, *metrics = free_ports(1 + stores)
        self.metrics_of_store = dict(enumerate(metrics, start=1))
        self.pd_flags = ["--config", self.config]  # With these flags `nokv` finds PD.
        self.pds, self.pd_addresses, self.metrics_of_pds = {}, {}, {}
        for number, place in enumerate(pd_places(self.topology), start=1):
            self.define_pd(place["addr"], "--config", self.config,
                           *(["--member", str(number)] if pds > 1 else []))
        self.stores = {i: self.daemon(f"store-{i}", self.serve(i) + [
            "--metrics-addr", f"127.0.0.1:{port}"]) for i, port in self.metrics_of_store.items()}
        self.gateway = self.daemon("gateway", ["nokv-redis", "--config", self.config,
                                               "--addr", f"127.0.0.1:{self.port}"])
        # One key for each region of slots.
        self.keys = [self.key_in(region) for region in self.topology["regions"][1 + len(borders):]]

    # A cluster with TLS replaces these.
    page, metric, variables = staticmethod(page), staticmethod(metric), staticmethod(variables)

    def define_pd(self, address, *flags):
        """Adds a PD to `pds` without starting it. Returns its number."""
        number = len(self.pds) + 1
        self.pd_addresses[number], self.metrics_of_pds[number] = address, redis_server.free_port()
        self.pds[number] = self.daemon(pd_name(number), [
            "nokv", "pd", *flags, *self.client_flags, "--addr", address,
            "--workdir", os.path.join(self.folder, pd_name(number)),
            "--metrics-addr", f"127.0.0.1:{self.metrics_of_pds[number]}"])
        return number

    def add_pd(self, join=None):
        """Starts one more PD, which joins those at `join` or the others. Returns its number."""
        number = self.define_pd(f"127.0.0.1:{redis_server.free_port()}",
                                "--join", join or self.pd_address)
        self.pds[number].start()
        return number

    @property
    def pd(self):
        return self.pds[1]

    @pd.setter
    def pd(self, daemon):
        self.pds[1] = daemon

    @property
    def metrics_of_pd(self):
        return self.metrics_of_pds[1]

    @property
    def pd_address(self):
        return ",".join(self.pd_addresses.values())

    def write_config(self):
        with open(self.config, "w", encoding="utf-8") as file:
            json.dump(self.topology, file, indent=2)

    def serve(self, store, directory=None):
        directory = directory or os.path.join(self.folder, f"store-{store}")
        return ["nokv", "serve", "--config", self.config, "--store-id", str(store),
                "--workdir", directory]

    def add_store(self, store, address=None):
        """Starts a store that the topology file does not have. It has no regions yet."""
        port, metrics = free_ports(2)
        self.metrics_of_store[store] = metrics
        self.stores[store] = self.daemon(f"store-{store}", [
            "nokv", "serve", "--store-id", str(store), "--pd-addr", self.pd_address,
            "--workdir", os.path.join(self.folder, f"store-{store}"), *self.client_flags,
            "--addr", address or f"127.0.0.1:{port}", "--metrics-addr", f"127.0.0.1:{metrics}"])
        self.stores[store].start()

    def daemon(self, name, command):
        return Daemon(name, [os.path.join(self.programs, command[0]), *command[1:]],
                      os.path.join(self.folder, name + ".log"))

    def daemons(self):
        return [*self.pds.values(), *self.stores.values(), self.gateway]

    def start(self, version=CLUSTER_VERSION):
        for daemon in self.daemons():
            daemon.start()
        self.wait_until_it_serves()
        self.wait_for_version(version)
        if len(self.pds) > 1:
            self.wait_for_pd_voters(len(self.pds))
        return self

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        for daemon in reversed(self.daemons()):
            daemon.kill()
        if error is not None:
            print(self.ends_of_logs())

    def ends_of_logs(self):
        return "\n".join(d.end_of_log() for d in self.daemons() if os.path.exists(d.log))

    def connect(self):
        return redis_server.Raw(self.port)

    def wait_until_it_serves(self, keys=None):
        """Waits until a write to every region (or to these keys) is acknowledged."""
        waiting = list(keys or self.keys)
        deadline = time.monotonic() + PATIENCE_SECONDS
        while waiting:
            answer = self.ask("SET", waiting[0], "served")
            if answer == b"+OK\r\n":
                waiting.pop(0)
                continue
            failed = [daemon.name for daemon in self.daemons() if daemon.has_failed()]
            if failed or time.monotonic() > deadline:
                raise RuntimeError(f"no write to {waiting[0]}, the last answer {answer!r}; ended by "
                                   f"themselves: {failed}\n{self.ends_of_logs()}")
            time.sleep(0.02)

    def wait_for_version(self, version):
        """A new cluster serves single keys as soon as two stores run. Transactions need a higher
        cluster version, which comes after the last store has reported to PD."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        for store in self.stores:
            while self.metric(self.metrics_of_store[store], "nokv_store_cluster_version") < version:
                if time.monotonic() > deadline:
                    raise RuntimeError(f"store {store} lacks version {version}\n{self.ends_of_logs()}")
                time.sleep(0.05)

    def wait_until_stores_are_ready(self):
        """Then any one of them may be killed."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        for store, port in self.metrics_of_store.items():
            while self.page(port, "/readyz")[0] != 200:
                if time.monotonic() > deadline:
                    raise RuntimeError(f"store {store} does not become ready\n{self.ends_of_logs()}")
                time.sleep(0.05)

    def ask(self, *words):
        return ask(self.port, *words)

    def leader(self, region):
        """The store that reports to lead the region, with the highest term if several do. Stores
        name only 256 regions."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            claims = [(claim["term"], store) for store, port in self.metrics_of_store.items()
                      for claim in self.variables(port).get("NoKV.Regions", [])
                      if claim["id"] == region and claim["leader"] == claim["peer"]]
            if claims:
                return max(claims)[1]
            if time.monotonic() > deadline:
                raise RuntimeError(f"no store says that it leads region {region}")
            time.sleep(0.1)

    @staticmethod
    def key_in(region):
        return next(key for key in (f"region-{n}" for n in range(1_000_000))
                    if region["start_slot"] <= slot_of(key) < region["end_slot"])


class PlainCluster(Cluster):
    """A cluster without a topology. It has no store until join(). `stores` and `addresses` are
    numbered in the order of joining. PD may give out other IDs."""

    def __init__(self, programs, folder, store_flags=(), *, pds=1):  # pylint: disable=super-init-not-called
        self.programs, self.folder, self.store_flags = programs, folder, store_flags
        os.makedirs(folder, exist_ok=True)
        self.port = redis_server.free_port()
        addresses = [f"127.0.0.1:{port}" for port in free_ports(pds)]
        self.pds, self.pd_addresses, self.metrics_of_pds = {}, {}, {}
        for address in addresses:
            self.define_pd(address, *(["--join", ",".join(addresses)] if pds > 1 else []))
        self.pd_flags = ["--pd-addr", self.pd_address]
        self.stores, self.addresses, self.metrics_of_store = {}, {}, {}
        self.gateway = self.daemon("gateway", ["nokv-redis", *self.pd_flags,
                                               "--addr", f"127.0.0.1:{self.port}"])
        self.keys = ["served"]

    def join(self, prefix=()):
        """Starts one more store. `prefix` executes it."""
        number = len(self.stores) + 1
        port, self.metrics_of_store[number] = free_ports(2)
        self.addresses[number] = f"127.0.0.1:{port}"
        self.stores[number] = self.daemon(f"store-{number}", [
            "nokv", "serve", *self.pd_flags, "--addr", self.addresses[number],
            "--workdir", os.path.join(self.folder, f"store-{number}"),
            "--metrics-addr", f"127.0.0.1:{self.metrics_of_store[number]}", *self.store_flags])
        self.stores[number].command[:0] = prefix
        self.stores[number].start()


def slot_of(key):
    """The slot of a key without braces: CRC16 (XMODEM) modulo 16,384."""
    crc = 0
    for byte in key.encode():
        crc ^= byte << 8
        for _ in range(8):
            crc = (crc << 1 ^ 0x1021 if crc & 0x8000 else crc << 1) & 0xffff
    return crc % 16384
