"""Clusters and gateways of real processes with TLS and users, on top of cluster_processes.py.

    with SecuredCluster(programs, folder) as cluster:
        cluster.start()
        alice = cluster.add_user("alice", ("readwrite", "alice/"))
        cluster.enable_checking()
        cluster.run(alice, "kv", "get", "alice/1")
        alice.redis(cluster.port).ask("GET", "alice/1")
        alice.channel(cluster.store_address(1))
"""

import base64
import http.client
import json
import os
import socket
import ssl
import time

from harness import cluster_processes as processes, redis_server
from harness.cluster_processes import PATIENCE_SECONDS, output_of, run_nokv
from harness.daemons import Daemon, free_ports, wait_until


def read_bytes(path):
    with open(path, "rb") as file:
        return file.read()


class Caller:
    """The credentials of a client. Without `ca` it uses plain text."""

    def __init__(self, ca=None, cert=None, key=None, user=None, password=None):
        self.ca, self.cert, self.key, self.user, self.password = ca, cert, key, user, password

    def but(self, **changes):
        return Caller(**{**vars(self), **changes})

    def flags(self):
        """The flags for `nokv`. With a certificate, they also suit a daemon."""
        values = {"--tls-ca": self.ca, "--tls-cert": self.cert, "--tls-key": self.key,
                  "--user": self.user}
        return [word for flag, value in values.items() if value for word in (flag, value)]

    def variables(self):
        return {"NOKV_PASSWORD": self.password} if self.password else {}

    def authorization(self):
        return "Basic " + base64.b64encode(f"{self.user}:{self.password}".encode()).decode()

    def context(self):
        context = ssl.create_default_context(cafile=self.ca)
        if self.cert:
            context.load_cert_chain(self.cert, self.key)
        return context

    def page(self, port, path, host="127.0.0.1"):
        """Status and text of a page. After a failure the status is None, and the text says why."""
        if self.ca:
            client = http.client.HTTPSConnection(host, port, timeout=PATIENCE_SECONDS,
                                                 context=self.context())
        else:
            client = http.client.HTTPConnection(host, port, timeout=PATIENCE_SECONDS)
        try:
            client.request("GET", path,
                           headers={"Authorization": self.authorization()} if self.user else {})
            answer = client.getresponse()
            return answer.status, answer.read().decode()
        except (OSError, http.client.HTTPException) as error:
            return None, str(error)
        finally:
            client.close()

    def metric(self, port, name, host="127.0.0.1"):
        """The value of a metric; labels are part of the name. 0 if there is none."""
        lines = self.page(port, "/metrics", host)[1].splitlines()
        return next((float(line.split()[-1]) for line in lines if line.startswith(name + " ")), 0)

    def redis(self, port):
        """A redis_server.Raw that has signed in. Raises PermissionError if AUTH fails."""
        return self.authenticate(redis_server.Raw(port), "127.0.0.1")

    def authenticate(self, client, host):
        if self.ca:
            client.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            client.socket = self.context().wrap_socket(client.socket, server_hostname=host)
        if self.user and (reply := client.ask("AUTH", self.user, self.password)) != b"+OK\r\n":
            client.close()
            raise PermissionError(reply)
        return client

    def channel(self, address, options=()):
        """A gRPC channel with a connection of its own. Only TLS carries the password."""
        import grpc  # Tests without gRPC must run without this module.
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0), *options]
        if not self.ca:
            return grpc.insecure_channel(address, options=options)
        credentials = grpc.ssl_channel_credentials(
            *(path and read_bytes(path) for path in (self.ca, self.key, self.cert)))
        if self.user:
            header = [("authorization", self.authorization())]
            credentials = grpc.composite_channel_credentials(
                credentials, grpc.metadata_call_credentials(lambda _, done: done(header, None)))
        return grpc.secure_channel(address, credentials, options=options)


class Authority:
    """A new authority in `folder`, made with `nokv certs`. `anonymous` only trusts it."""

    def __init__(self, programs, folder):
        self.programs, self.folder = programs, folder
        os.makedirs(folder, exist_ok=True)
        self.certs("ca")
        self.ca = os.path.join(folder, "ca.pem")
        self.anonymous = Caller(self.ca)

    def certs(self, kind, *words):
        output_of(run_nokv(self.programs, "certs", kind, "--dir", self.folder, *words))

    def holder(self, name):
        stem = os.path.join(self.folder, name)
        return Caller(self.ca, stem + ".pem", stem + "-key.pem")

    def node(self, name="node", *flags):
        self.certs("node", "--name", name, *flags)
        return self.holder(name)

    def client(self, user, *flags):
        """A caller that signs in with a new certificate."""
        self.certs("client", user, *flags)
        return self.holder(user)


def add_user(run, ca, name, grants):
    """Adds a user with the function `run`, which takes the words of `nokv`. Returns its Caller."""
    password = f"secret-of-{name}"
    output_of(run("user", "add", name, *(["--admin"] if "admin" in grants else []),
                  variables={"NOKV_NEW_PASSWORD": password}))
    for grant in grants:
        if grant != "admin":
            output_of(run("user", "grant", name, *grant))
    return Caller(ca, user=name, password=password)


class SecuredCluster(processes.Cluster):
    """A Cluster whose topology has `tls`. All its processes have the certificate of `node`.

    Its callers are `node`, `anonymous`, and `admin` after enable_checking(). Without the argument
    `node`, it makes an `authority`.
    """

    poll_seconds = 0.1

    def __init__(self, programs, folder, stores=3, slot_regions=2, borders=(), *, pds=1,
                 mode="require", node=None):
        super().__init__(programs, folder, stores, slot_regions, borders, pds=pds)
        self.authority = None if node else Authority(programs, os.path.join(folder, "certs"))
        self.node = node or self.authority.node()
        self.anonymous, self.admin = Caller(self.node.ca), None
        self.client_flags = self.node.flags()
        self.topology["tls"] = {"ca_file": self.node.ca, "cert_file": self.node.cert,
                                "key_file": self.node.key, "mode": mode}
        self.write_config()
        self.metrics_of_gateway = self.serve_metrics(self.gateway)

    def store_address(self, store):
        return self.topology["stores"][store - 1]["addr"]

    def metrics_ports(self):
        """The HTTP ports of all daemons, by their names."""
        return {**{self.pds[i].name: port for i, port in self.metrics_of_pds.items()},
                **{self.stores[i].name: port for i, port in self.metrics_of_store.items()},
                self.gateway.name: self.metrics_of_gateway}

    def add_gateway(self, *flags):
        """Starts one more gateway, and returns its port once it is ready."""
        gateway, port = self.new_gateway(f"gateway-{len(self.added) + 2}", *flags)
        metrics = self.serve_metrics(gateway)
        self.add(gateway)
        self.wait_until("a gateway is ready", lambda: self.page(metrics, "/readyz")[0] == 200)
        return port

    def run(self, caller, *words, variables=None, stdin=""):
        """Runs `nokv` on this cluster as `caller`."""
        return run_nokv(self.programs, *words, "--pd-addr", self.pd_address, *caller.flags(),
                        variables={**caller.variables(), **(variables or {})}, stdin=stdin)

    def manage(self, *words, variables=None):
        """Runs `nokv` as the administrator, or as a node until there is one."""
        patience = ["--timeout", "30s"] if words[0] in ("user", "auth") else []
        return self.run(self.admin or self.node, *words, *patience, variables=variables)

    def add_user(self, name, *grants):
        """A grant is "admin" or a pair such as ("read", "a/"). Returns a Caller with the password.
        If checking is on, each process knows the user only a moment later: see wait_for_users()."""
        return add_user(self.manage, self.node.ca, name, grants)

    def enable_checking(self):
        """Adds `admin`, and returns when all daemons check their callers."""
        self.admin = self.admin or self.add_user("admin", "admin")
        # PD refuses until it has heard from all processes that they require TLS.
        self.wait_until("auth is enabled", lambda: self.manage("auth", "enable").returncode == 0)
        for name, port in self.metrics_ports().items():
            self.wait_until(f"{name} checks", lambda at=port: self.metric(at, "nokv_checks_users"))

    def wait_for_users(self):
        """Returns when all daemons know all changes of users so far. Checking must be on."""
        mark = self.add_user(f"mark-{time.monotonic_ns()}")
        for name, port in self.metrics_ports().items():
            self.wait_until(f"{name} knows the users",
                            lambda at=port: mark.page(at, "/metrics")[0] == 200)
        output_of(self.manage("user", "remove", mark.user))

    def logs(self):
        return "".join(read_bytes(daemon.log).decode(errors="replace")
                       for daemon in self.daemons() if os.path.exists(daemon.log))

    def page(self, port, path):
        return self.node.page(port, path)

    def metric(self, port, name):
        return self.node.metric(port, name)

    def variables(self, port):
        status, text = (self.admin or self.node).page(port, "/debug/vars")
        return json.loads(text) if status == 200 else {}

    def connect(self):
        return (self.admin or self.anonymous).redis(self.port)


class SecuredDatabase:
    """An embedded database in `folder`, and its gateway with TLS. Users can be added while no
    gateway runs. As a context manager, it ends the gateway."""

    def __init__(self, programs, folder):
        self.programs, self.workdir = programs, redis_server.workdir(folder)
        self.authority = Authority(programs, os.path.join(folder, "certs"))
        self.node, self.anonymous, self.admin = self.authority.node(), self.authority.anonymous, None
        self.port, self.metrics_port = free_ports(2)
        self.gateway = Daemon("gateway", [
            os.path.join(programs, "nokv-redis"), "--workdir", self.workdir, *self.node.flags(),
            "--addr", f"127.0.0.1:{self.port}", "--metrics-addr", f"127.0.0.1:{self.metrics_port}"],
            os.path.join(folder, "gateway.log"))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.gateway.kill()

    def manage(self, *words, variables=None):
        return run_nokv(self.programs, *words, "--workdir", self.workdir, variables=variables)

    def add_user(self, name, *grants):
        return add_user(self.manage, self.node.ca, name, grants)

    def enable_checking(self):
        self.admin = self.admin or self.add_user("admin", "admin")
        output_of(self.manage("auth", "enable"))

    def start(self):
        self.gateway.start()
        wait_until("the gateway is ready", lambda: self.anonymous.page(self.metrics_port, "/readyz")[0] == 200,
                   watched=[self.gateway])
        return self
