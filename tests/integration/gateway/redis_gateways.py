"""Lets several gateways stand in for one server in the functions of redis_comparison.py."""

import collections
import random

from harness.cluster_processes import ask
from harness.redis_server import Raw
from redis_comparison import elements, end_of

OF_SESSION = (b"SELECT", b"HELLO", b"RESET", b"AUTH", b"CLIENT")
OF_BLOCK = (b"WATCH", b"UNWATCH", b"MULTI", b"EXEC", b"DISCARD")


class Gateways:
    """Adds gateways to the running cluster of a test case. `daemons` has all of them by port."""

    def __init__(self, case, count=3, seed=1, flags=()):
        self.case, self.flags, self.random = case, flags, random.Random(seed)
        self.daemons = {case.cluster.port: case.cluster.gateway}
        for _ in range(count - 1):
            self.add()
        self.wait_until_linked()

    def add(self):
        """Starts a gateway, and returns its port as soon as it serves data."""
        daemon, port = self.case.cluster.new_gateway(f"gateway-{len(self.daemons)}", "--timeout", "30s", *self.flags)
        self.case.addCleanup(daemon.kill)
        self.daemons[port] = daemon
        daemon.start()
        self.case.wait_for("the new gateway serves", lambda: (ask(port, "DBSIZE") or b"").startswith(b":"))
        return port

    def wait_until_linked(self):
        ports = [port for port, daemon in self.daemons.items() if daemon.runs()]
        self.case.wait_for("the gateways know each other", lambda: all(
            (ask(port, "SENTINEL", "CKQUORUM", "nokv") or b"").startswith(b"+OK %d " % len(ports)) for port in ports))

    def connect(self):
        return ScatteredClient([Raw(port) for port in self.daemons], self.random)


class ScatteredClient:
    """Like Raw, but sends each command to a random gateway, when its reply is wanted.

    A block goes where its WATCH went. Commands such as SELECT are repeated on the other connections.
    """

    ask = Raw.ask

    def __init__(self, clients, source):
        self.clients, self.random = clients, source
        self.commands = collections.deque()
        self.home = None  # The connection that has watched keys or a block.
        self.block = None  # The commands since MULTI.

    def send(self, data):
        start = 0
        while start < len(data):
            end = end_of(data, start)
            self.commands.append(data[start:end])
            start = end

    def reply(self):
        command = self.commands.popleft()
        name = name_of(command)
        stays = self.home and (self.block is not None or name in OF_BLOCK)
        client = self.home if stays else self.random.choice(self.clients)
        client.send(command)
        reply = client.reply()
        if self.block is not None and reply == b"+QUEUED\r\n":
            self.block.append(command)
            return reply
        has_run_block = name == b"EXEC" and reply[:1] == b"*" and reply != b"*-1\r\n"
        for done in self.block if has_run_block else [command]:
            for other in self.clients:
                if other is not client and name_of(done) in OF_SESSION:
                    other.send(done)
                    other.reply()
        if name in (b"WATCH", b"MULTI") and reply == b"+OK\r\n":
            self.home, self.block = client, [] if name == b"MULTI" else None
        elif name in (b"EXEC", b"DISCARD", b"UNWATCH", b"RESET") and not reply.startswith(b"-ERR"):
            self.home = self.block = None
        return reply

    def close(self):
        for client in self.clients:
            client.close()


def name_of(command):
    return elements(command)[0].split(b"\r\n")[1].upper()
