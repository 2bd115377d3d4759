"""A plain cluster switches to TLS under load, one process at a time. Then its authority changes
without a restart. Clients must see no error, and lose no write.

usage: run tls_switch_test FOLDER_OF_PROGRAMS STEADY_WRITER [unittest arguments]
"""

import os
import subprocess
import sys
import threading
import time

from harness import (cluster_case, cluster_load, cluster_processes as processes, grpc_client, redis_server,
                     secured_cluster)
from harness.cluster_processes import PATIENCE_SECONDS
from harness.secured_cluster import Caller

STEADY_WRITER = None  # Set below from the command line.
PAUSE_SECONDS = 0.01


class Files(Caller):
    """Credentials whose files are replaced while programs use them."""

    def __init__(self, folder):
        os.makedirs(folder)
        super().__init__(*(os.path.join(folder, name) for name in ("ca.pem", "own.pem", "key.pem")))

    @staticmethod
    def replace(path, *sources):
        with open(path + ".new", "wb") as file:
            file.write(b"".join(map(secured_cluster.read_bytes, sources)))
        os.replace(path + ".new", path)

    def trust(self, *authorities):
        self.replace(self.ca, *(authority.ca for authority in authorities))

    def become(self, holder):
        self.replace(self.cert, holder.cert)
        self.replace(self.key, holder.key)


class TwoGateways(processes.Cluster):
    """`gateways` has the daemons by their Redis ports. `http_ports` is in the order of daemons()."""

    def __init__(self, folder):
        super().__init__(cluster_case.PROGRAMS, folder, borders=("m",), pds=3)
        second, port = self.new_gateway("gateway-2")
        self.added.append(second)
        self.gateways = {self.port: self.gateway, port: second}
        metrics = map(self.serve_metrics, self.gateways.values())
        self.http_ports = [*self.metrics_of_pds.values(), *self.metrics_of_store.values(), *metrics]


class Clients:
    """One client of the C++ library, one of Python's gRPC and one of Redis.

    The last two use one server each. Before that one restarts, they move to another one.
    """

    def __init__(self, cluster, name, caller):
        self.cluster, self.name, self.caller = cluster, name, caller
        self.log = os.path.join(cluster.folder, f"writer-{name}.log")
        with open(self.log, "wb") as log:
            self.library = subprocess.Popen(
                [STEADY_WRITER, cluster.pd_address, name,
                 *([caller.ca, caller.cert, caller.key] if caller.ca else [])],
                stdin=subprocess.PIPE, stdout=log, stderr=log)
        self.locks = {"grpc": threading.Lock(), "redis": threading.Lock()}
        self.written = {"grpc": [], "redis": []}
        self.errors = []
        self.store = self.store_id = self.redis = None
        self.redis_port = cluster.port
        self.use_store(1)
        self.is_stopping = False
        self.threads = [threading.Thread(target=self.repeat, args=pair, daemon=True)
                        for pair in (("grpc", self.commit), ("redis", self.set))]
        for thread in self.threads:
            thread.start()

    def use_store(self, store_id):
        with self.locks["grpc"]:
            if self.store:
                self.store.channel.close()
            self.store_id = store_id
            self.store = grpc_client.Store(None, self.caller.channel(
                self.cluster.topology["stores"][store_id - 1]["addr"]))

    def avoid(self, daemon):
        if daemon is self.cluster.stores[self.store_id]:
            self.use_store(self.store_id % len(self.cluster.stores) + 1)
        if daemon is self.cluster.gateways[self.redis_port]:
            with self.locks["redis"]:
                self.close_redis()
                (self.redis_port,) = self.cluster.gateways.keys() - {self.redis_port}

    def close_redis(self):
        if self.redis:
            self.redis.close()
        self.redis = None

    def commit(self, key):
        self.store.write(**{key: key})

    def set(self, key):
        self.redis = self.redis or self.caller.redis(self.redis_port)
        if (reply := self.redis.ask("SET", key, key)) != b"+OK\r\n":
            raise OSError(reply)

    def repeat(self, kind, write):
        while not self.is_stopping and not self.errors:
            key = f"{kind}-{self.name}-{len(self.written[kind])}"
            with self.locks[kind]:
                try:
                    write(key)
                    self.written[kind].append(key)
                except (OSError, EOFError, grpc_client.grpc.RpcError) as error:
                    self.errors.append(f"{key}: {error}")
            time.sleep(PAUSE_SECONDS)

    def library_lines(self):
        return secured_cluster.read_bytes(self.log).decode().splitlines()

    def counts(self):
        """The writes of each client so far. Raises the first error of a client."""
        if self.library.poll():
            self.errors.append(self.library_lines()[-1])
        if self.errors:
            raise AssertionError(f"{self.errors}\n{self.cluster.ends_of_logs()}")
        return [self.library_lines().count("committed"), *map(len, self.written.values())]

    def finish(self):
        """Stops the clients, and checks that all their writes are there."""
        self.is_stopping = True
        for thread in self.threads:
            thread.join()
        self.library.stdin.close()
        self.library.wait(PATIENCE_SECONDS)
        print(f"{self.name} clients: {self.counts()} writes")
        keys = self.written["grpc"]
        for some in (keys[first:first + 200] for first in range(0, len(keys), 200)):
            assert self.store.read(*some) == {key: key for key in some}
        for key in self.written["redis"]:
            assert self.redis.ask("GET", key) == cluster_load.bulk(key), key

    def close(self):
        self.is_stopping = True
        self.library.kill()
        self.library.wait()
        self.library.stdin.close()
        self.store.channel.close()
        self.close_redis()


class Switch(cluster_case.Case):
    def setUp(self):
        if reason := grpc_client.missing():
            self.skipTest(reason)
        self.scratch = self.enter(redis_server.scratch())
        grpc_client.load(self.scratch)
        self.cluster = self.enter(TwoGateways(os.path.join(self.scratch, "own")))
        self.commands = {daemon: daemon.command for daemon in self.cluster.daemons()}
        self.nodes, self.users = (Files(os.path.join(self.scratch, name)) for name in "nu")
        self.clients = []

    def authority(self, name):
        return secured_cluster.Authority(cluster_case.PROGRAMS, os.path.join(self.scratch, name))

    def add_clients(self, name, caller):
        self.clients.append(Clients(self.cluster, name, caller))
        self.addCleanup(self.clients[-1].close)
        self.wait_for_writes()

    def wait_for_writes(self):
        def counts():
            return [count for clients in self.clients for count in clients.counts()]

        before = counts()
        self.wait_for("all clients write",
                      lambda: all(now > then + 1 for now, then in zip(counts(), before)))

    def restart(self, daemon, mode):
        for clients in self.clients:
            clients.avoid(daemon)
        self.assertEqual(daemon.stop(), 0, daemon.end_of_log())
        daemon.command = [*self.commands[daemon], *self.nodes.flags(), "--tls-mode", mode]
        daemon.start()
        self.wait_until_ready(daemon)
        if daemon in self.cluster.pds.values():
            self.cluster.wait_for_pd_voters(len(self.cluster.pds))
        self.wait_for_writes()

    def wait_until_ready(self, daemon):
        port = self.cluster.http_ports[self.cluster.daemons().index(daemon)]
        self.wait_for(f"{daemon.name} is ready", lambda: processes.page(port, "/readyz")[0] == 200)

    def switch_to(self, mode):
        for daemon in self.cluster.daemons():
            self.restart(daemon, mode)

    def wait_until_all(self, what, caller, status):
        """A process has the same certificates on all its ports."""
        for port in self.cluster.http_ports:
            self.wait_for(what, lambda at=port: caller.page(at, "/healthz")[0] == status)
        self.wait_for_writes()

    def change_authority(self, old, new):
        old_node, new_node = old.holder("node"), new.node()
        for files in (self.users, self.nodes):
            files.trust(old, new)
        self.wait_until_all("they trust the new authority", new_node.but(ca=old.ca), 200)
        self.users.become(new.client("alice"))
        self.nodes.become(new_node)
        self.wait_until_all("they show the new certificate", new.anonymous, 200)
        for files in (self.users, self.nodes):
            files.trust(new)
        self.wait_until_all("they refuse the old authority", old_node.but(ca=new.ca), None)

    def test_switch_to_tls_and_to_another_authority(self):
        cluster, old = self.cluster, self.authority("old")
        for files, holder in ((self.nodes, old.node()), (self.users, old.client("alice"))):
            files.trust(old)
            files.become(holder)
        cluster.start()
        for daemon in cluster.daemons():
            self.wait_until_ready(daemon)
        self.add_clients("plain", Caller())
        self.switch_to("accept")

        cluster.client_flags = self.nodes.flags()
        self.add_clients("tls", self.users)
        self.switch_to("prefer")
        self.clients.pop(0).finish()
        self.switch_to("require")
        self.refused(["nokv", "kv", "get", "a", "--pd-addr", cluster.pd_address], "requires TLS")

        self.change_authority(old, self.authority("new"))
        # After two restarts, each majority and each client needs a connection with the new files.
        for daemon in (cluster.pds[1], cluster.pds[2], cluster.stores[1], cluster.stores[2]):
            self.restart(daemon, "require")
        cluster.pds[3].stop()
        self.clients[0].avoid(cluster.stores[3])
        cluster.stores[3].stop()
        self.wait_for_writes()
        self.clients[0].finish()


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    STEADY_WRITER = os.path.abspath(sys.argv.pop(2))
    cluster_case.main(__doc__)
