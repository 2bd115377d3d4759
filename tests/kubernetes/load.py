"""Clients that write all the time, and report each error and each lost write."""

import os
import subprocess
import threading
import time

import redis

from chart import PATIENCE_SECONDS, wait_until
from pod_network import DOMAIN
from pods import read_file


class RedisCounter(threading.Thread):
    """Increments a key through the gateways' service.

    If the gateway closes the connection, the client connects again once, and repeats the command that
    got no reply. All else is an error: a failed connect, a timeout, an error reply, or a reply that
    shows that a command was lost or has run twice.
    """

    def __init__(self, cluster, key, options):
        super().__init__(daemon=True)
        self.cluster, self.key, self.options = cluster, key, options
        self.count, self.reconnects, self.slowest, self.error = 0, 0, (0.0, ""), None
        self.is_over = False
        self.start()

    def _connect(self):
        address = self.cluster.resolve(f"nokv-gateway.{DOMAIN}")
        assert address, "the service has no ready gateway"
        kind = redis.SSLConnection if "ssl_ca_certs" in self.options else redis.Connection
        connection = kind(host=address, port=6380, socket_timeout=30, **self.options)
        connection.connect()
        return connection

    def _increment(self, connection):
        connection.send_command("INCR", self.key)
        return connection.read_response()

    def run(self):
        try:
            connection = self._connect()
            while not self.is_over:
                began = time.monotonic()
                try:
                    value = self._increment(connection)
                except redis.ConnectionError as error:
                    if type(error) is not redis.ConnectionError:  # Its subclasses are error replies.
                        raise
                    self.reconnects += 1
                    connection = self._connect()
                    value = self._increment(connection)
                assert value == self.count + 1, f"INCR has replied {value} after {self.count}"
                self.count = value
                self.slowest = max(self.slowest, (time.monotonic() - began, time.strftime("%X")))
                time.sleep(0.02)
            connection.disconnect()
        except (redis.RedisError, AssertionError) as error:
            self.error = f"{time.strftime('%X')} {self.key}: {error!r}"

    def progress(self):
        assert self.error is None, self.error
        return self.count

    def finish(self):
        self.is_over = True
        self.join()
        return (f"{self.key}: {self.progress()} writes, {self.reconnects} reconnects, "
                f"the slowest took {self.slowest[0]:.2f} s at {self.slowest[1]}")


class TransactionWriter:
    """Runs steady_writer, a client of the C++ library that repeats nothing itself, in a pod of its own."""

    def __init__(self, cluster, name, is_relayed):
        # The gateway's template has the certificates.
        template = cluster.objects["Deployment", "nokv-gateway"]["spec"]["template"]
        pod = cluster.pod("client", template)
        if is_relayed:
            cluster.network.drop(pod.address, "output", "tcp dport 20160")
        command = ["steady_writer", f"nokv-pd.{DOMAIN}:2379", name]
        if os.path.exists(cluster.secret_folder("nokv-tls")):
            command += [f"/etc/nokv/tls/{file}" for file in ("ca.crt", "tls.crt", "tls.key")]
        self.name, self.log_path = name, pod.log_path
        with open(pod.log_path, "w", encoding="utf-8") as log:
            self.process = pod.spawn(pod.container, command, stdin=subprocess.PIPE, stdout=log, stderr=log)

    def progress(self):
        text = read_file(self.log_path)
        assert not self.process.poll(), f"{self.name}: " + text.replace("committed\n", "")
        return text.count("committed\n")

    def finish(self):
        """The program reads all its keys again before it ends."""
        self.process.communicate(timeout=PATIENCE_SECONDS)
        return f"{self.name}: {self.progress()} transactions"


class Load:
    def __init__(self, cluster, redis_options):
        self.counters = [RedisCounter(cluster, f"counter-{i}", redis_options) for i in range(4)]
        self.writers = [TransactionWriter(cluster, "direct", False), TransactionWriter(cluster, "relayed", True)]

    def check(self):
        """Waits until each client has written more."""
        for client in self.counters + self.writers:
            goal = client.progress() + 10
            wait_until("all clients write", lambda: client.progress() >= goal)

    def finish(self):
        self.check()
        return "\n".join(client.finish() for client in self.counters + self.writers)

    def abort(self):
        for counter in self.counters:
            counter.is_over = True
        for writer in self.writers:
            writer.process.kill()
            writer.process.wait()
