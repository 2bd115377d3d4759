"""A network for one test: every process of a cluster has its own network namespace, all are on one
bridge, and the test can drop packets between any two of them.

The test starts itself again as root of new namespaces, which needs no rights outside of them. When
its last process ends, all links, rules and names are gone.
"""

import os
import shutil
import subprocess
import sys

INSIDE = "NOKV_TEST_IN_NAMESPACES"  # Set in the environment of the second start.
UNSHARE = ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child"]
OWN_NAMESPACES = [*UNSHARE, "--user", "--map-root-user"]
TOOLS = ["unshare", "nsenter", "ip", "nft"]
NETWORK = "10.77.0"
SECONDS = 20  # For one command of these tools. They need much less.

RULES = "add table inet faults; add chain inet faults input { type filter hook input priority 0; }"
# Tries everything that the tests need, so that missing rights are known before they begin.
REHEARSAL = f"""
mount -t tmpfs none /run && ip netns add rehearsal && ip link add rehearsal type bridge &&
ip link add port type veth peer name eth0 netns rehearsal &&
nsenter --net=/run/netns/rehearsal nft '{RULES}'
"""


def refusal():
    """Why this machine can't have such a network, or None if it can."""
    absent = [tool for tool in TOOLS if shutil.which(tool) is None]
    if absent:
        return f"there is no {', '.join(absent)} (deploy/install_deps.sh installs what is missing)"
    tried = subprocess.run([*OWN_NAMESPACES, "sh", "-c", REHEARSAL], capture_output=True, text=True,
                           timeout=SECONDS, check=False)
    if tried.returncode == 0:
        return None
    return f"namespaces are not permitted here: {tried.stderr.strip() or tried.returncode}"


def is_inside():
    return INSIDE in os.environ


def enter(unshare=OWN_NAMESPACES):
    """Starts this program again inside the namespaces. Does not return."""
    os.environ[INSIDE] = "1"
    os.execvp(unshare[0], [*unshare, sys.executable, *sys.argv])


def run(*command, text=None):
    done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=SECONDS,
                          check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{' '.join(command)}: {done.stderr.strip()}")


class Network:
    """One host for each name. The test itself is on the bridge and always reaches all of them."""

    def __init__(self, names):
        self.host_of = {name: f"{NETWORK}.{i}" for i, name in enumerate(names, start=1)}
        run("mount", "-t", "tmpfs", "none", "/run")  # `ip` keeps the names here.
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", "bridge", "type", "bridge")
        run("ip", "addr", "add", f"{NETWORK}.254/24", "dev", "bridge")
        run("ip", "link", "set", "bridge", "up")
        for i, (name, host) in enumerate(self.host_of.items(), start=1):
            run("ip", "netns", "add", name)
            port = f"port{i}"
            run("ip", "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", name)
            run("ip", "link", "set", port, "master", "bridge", "up")
            run(*self.at(name), "ip", "link", "set", "lo", "up")
            run(*self.at(name), "ip", "addr", "add", f"{host}/24", "dev", "eth0")
            run(*self.at(name), "ip", "link", "set", "eth0", "up")
            run(*self.at(name), "nft", RULES)

    @staticmethod
    def at(name):
        """The prefix that runs a command on that host. nsenter replaces itself with it."""
        return ["nsenter", f"--net=/run/netns/{name}"]

    def drop(self, sender, receiver):
        """Drops all packets from `sender` to `receiver`. Connections get no error."""
        run(*self.at(receiver), "nft", "add", "rule", "inet", "faults", "input",
            "ip", "saddr", self.host_of[sender], "drop")

    def cut(self, one, other):
        self.drop(one, other)
        self.drop(other, one)

    def heal(self):
        for name in self.host_of:
            run(*self.at(name), "nft", "flush", "chain", "inet", "faults", "input")
