"""The cluster of the soak test. Each daemon has its own host, certificate, cgroup and ext4 file system."""

import os
import pathlib
import shutil
import subprocess
import uuid

import cluster_history_clients
from harness import cluster_history_network as networks, cluster_processes as processes, secured_cluster
from harness.daemons import Failure, wait_until
from harness.memory_group import MemoryGroup
from health_table_cluster import METRICS_PORT, PORT, Network, NodeCluster

PDS, STORES, GATEWAYS = ["pd", "pd-2", "pd-3"], [1, 2, 3, 4, 5], ["gateway-1", "gateway-2"]
MEMORY_BYTES = 512 << 20  # The least that the manual allows.
DISK_BYTES = 5 << 30  # Only used blocks take space on the machine.
PD_FLAGS = ["--gc-lag", "2m", "--region-size", "64MiB", "--merge-after", "20s"]
RECOVERY_SECONDS = 120


class Cluster(NodeCluster):
    """`stores` has the stores in service by the number of their host. The host `spare` waits to join."""

    store_flags = ("--memory", "128MiB", "--raft-log-bytes-max", "256MiB", "--compare-interval", "10m")

    def __init__(self, programs, folder, journal):
        super().__init__(programs, folder, Network([*PDS, *(f"store-{i}" for i in STORES), *GATEWAYS]))
        self.journal = journal
        addresses = [f"{self.host(name)}:{PORT}" for name in PDS]
        for address in addresses:
            self.define_pd(address, "--join", ",".join(addresses), *PD_FLAGS)
        self.pd_flags = ["--pd-addr", self.pd_address]
        for number in STORES:
            address = f"{self.host(f'store-{number}')}:{PORT}"
            self.define_store(number, address, *self.pd_flags, "--addr", address)
        self.gateways = self.added = [self.new_gateway(name, port=PORT)[0] for name in GATEWAYS]
        self.stall_while = {number: store.stall_file for number, store in self.stores.items()}
        self.spare = self.stores.pop(STORES[-1])
        self.client_flags = self.operator.flags()
        self.backups = os.path.join(folder, "backups")
        self.admin = self.user = self.follower = None
        self.applications = []  # Daemons on the test's own host.
        self.groups = {}  # By name.
        self.regions, self.store_ids = [], {}  # From the last survey().
        self.may_end = set()  # A fault gives these nodes a reason to end.
        self.protected = set()  # No fault restarts these nodes, so that their leaks add up.

    def start(self, stalled_disk):
        for node in [*self.daemons(), self.spare]:
            if node.role != "gateway":
                self.mount(node)
            node.command = self.limited(node.name, self.command_on_host(node, stalled_disk))
        for node in self.having("pd", "store"):
            node.start()
        self.wait_for_pd_voters(len(PDS))
        self.wait_until("three replicas", self.is_replicated)
        self.wait_until("users can be managed", lambda: self.manage("user", "list").returncode == 0)
        secured_cluster.add_user(self.manage, self.authority.ca, "admin", ["admin"])
        self.user = secured_cluster.add_user(self.manage, self.authority.ca, "app", [
            ("readwrite", prefix) for prefix in ("app/", "bull:")])
        self.admin = self.authority.client("admin")
        self.insist("auth", "enable")
        self.client_flags = self.admin.flags()
        for gateway in self.gateways:
            gateway.start()
        self.wait_until_all_answer("/readyz")

    def start_backup(self, full_every_seconds):
        self.follower = processes.BaseCluster.daemon(self, "backup", [
            "nokv", "backup", "follow", "--backups", self.backups, "--keep", "1", "--rate", "20MiB",
            "--full-every", f"{full_every_seconds}s", *self.pd_flags, *self.client_flags])
        self.follower.command = self.limited("backup", self.follower.command)
        self.resources.callback(self.follower.kill)
        self.applications.append(self.follower)
        self.follower.start()

    def limited(self, name, command):
        self.groups[name] = self.resources.enter_context(MemoryGroup(uuid.uuid4().hex, MEMORY_BYTES))
        return self.groups[name].limited(command)

    def mount(self, node):
        image = node.disk + ".img"
        os.mkdir(node.disk)
        networks.run("mkfs.ext4", "-q", "-m", "0", "-N", "20000", "-J", "size=16", image, f"{DISK_BYTES >> 10}k")
        networks.run("mount", "-o", "loop,discard", image, node.disk)
        self.resources.callback(networks.run, "umount", "--lazy", node.disk)
        # Otherwise the machine caches the whole image, beyond the limit of the cgroup.
        device = subprocess.check_output(["findmnt", "-no", "SOURCE", node.disk], text=True).strip()
        networks.run("losetup", "--direct-io=on", device)

    def erase(self, node):
        node.kill()
        shutil.rmtree(self.workdir(node.name))

    def manage(self, *words, variables=None):
        return processes.run_nokv(self.programs, *words, *self.pd_flags, *self.client_flags, "--timeout", "30s",
                                  variables=variables)

    def insist(self, *words, seconds=RECOVERY_SECONDS):
        """Repeats a command until it succeeds."""
        self.wait_until(lambda: f"nokv {words}: {self.nokv(*words).stderr}",
                        lambda: self.nokv(*words).returncode == 0, seconds)

    def run_long(self, *words):
        """Runs a `nokv` command that reads all data."""
        done = subprocess.run([os.path.join(self.programs, "nokv"), *map(str, words)], stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=1200, check=False)
        if done.returncode != 0:
            raise Failure(f"nokv {words[:3]}: {done.stderr}{done.stdout}")

    def redis(self, gateway):
        return self.user.authenticate(cluster_history_clients.Connection((gateway.host, PORT)), gateway.host)

    def check(self):
        """Reports the processes that have ended by themselves, and starts them again."""
        for daemon in [*self.daemons(), *self.applications]:
            if daemon.has_failed() and daemon not in self.may_end:
                self.journal.find("process ended", f"{daemon.name}, with code {daemon.process.returncode}\n"
                                  + daemon.end_of_log())
                daemon.start()

    def wait_until(self, what, holds, seconds=RECOVERY_SECONDS):
        return wait_until(what, lambda: self.check() or holds(), seconds=seconds, poll_seconds=0.5)

    def wait_until_all_answer(self, path):
        for node in self.daemons():
            def page(host=node.host):
                return self.operator.page(METRICS_PORT, path, host)
            self.wait_until(lambda: f"{path} of {node.name}: {page()}", lambda: page()[0] == 200)

    def survey(self):
        """Reads the regions and the stores' IDs. Returns whether PD knows all stores."""
        ids = {store["address"]: store["id"] for store in
               sorted(self.shown("store", "list").get("stores", []), key=lambda store: store["id"])}
        regions = self.shown("region", "list").get("regions")
        if not regions or any(store.address not in ids for store in self.stores.values()):
            return False
        self.regions = regions
        for store in self.stores.values():
            if (number := ids[store.address]) != self.store_ids.get(store):
                self.journal.tell(f"  {store.name} has the ID {number}")
            self.store_ids[store] = number
            store.title = rf"store {number}\b"
        return True

    def is_replicated(self):
        return self.survey() and all(
            sum(replica["state"] == "voter" for replica in region["replicas"]) >= 3 for region in self.regions)

    def restartable(self, *roles):
        return [node for node in self.having(*roles) if node not in self.protected]

    def stop(self, node):
        self.check()
        if code := node.stop():
            self.journal.find("process ended", f"{node.name}, with code {code} after SIGTERM\n{node.end_of_log()}")

    def metric(self, node, name):
        return self.operator.metric(METRICS_PORT, name, node.host)

    def save_state(self, name):
        """Keeps the status, the regions and all metrics for diagnosis."""
        with open(os.path.join(self.folder, f"state-{name}.txt"), "w", encoding="utf-8") as file:
            print(self.nokv("status").stdout, self.nokv("region", "list").stdout, sep="\n", file=file)
            for node in self.daemons():
                print(f"--- {node.name}", self.operator.page(METRICS_PORT, "/metrics", node.host)[1], sep="\n", file=file)

    def delete_disks(self):
        for image in pathlib.Path(self.folder).glob("*.img"):
            image.unlink()

    # The faults of the other tests call these.

    def leader(self, region):
        return next((number for number, store in self.stores.items()
                     if self.store_ids.get(store) == region["leader_store_id"]), min(self.stores))

    def leader_of_slots(self):
        return self.stores[self.leader(self.regions[-1])].name

    def figures(self, number):
        return {"NoKV.Store": {"regions": sum(replica["store_id"] == self.store_ids.get(self.stores[number])
                                              for region in self.regions for replica in region["replicas"])}}


def size_bytes(folder):
    """The space of a folder, without other file systems. Files may vanish meanwhile."""
    words = subprocess.run(["du", "-sxB1", folder], capture_output=True, check=False).stdout.split()
    return int(words[0]) if words else 0
