"""Calls every RPC and HTTP path of a secured cluster as every kind of caller, and compares who gets
in with access_rules.txt. redis_acl_test.py does the same for the commands of Redis.

usage: run access_rules_test FOLDER_OF_PROGRAMS [--update]

The methods come from the descriptors of proto/, and the paths from the servers' own list. So a new
one fails this test until it has a rule and a line in the table.
"""

import difflib
import glob
import os
import re
import subprocess
import sys

from harness import cluster_processes as processes, grpc_client, redis_server, secured_cluster

TABLE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "access_rules.txt")
HEADING = """\
# The callers that each endpoint admits while authentication is enabled. access_rules_test.py makes this table.
# Requests name the key app/k. The reader may read app/, the writer may also write it, and `other`
# may do both with other/. Each Kv command gets the same result in KvBatch and through PD's relay.
"""
REFLECTION = "grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo"
OF_PD = ("nokv.pd.", "nokv.relay.")
# A wrong cluster ID makes a request harmless. Servers look at it only behind the door.
VALUES = {"key": b"app/k", "primary_key": b"app/k", "start_key": b"app/", "end_key": b"app0",
          "mutations_hash": 7, "cluster_id": 12345, "kind": 1}


class Protos:
    """The services and messages of proto/*.proto."""

    def __init__(self, scratch):
        from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
        path = os.path.join(scratch, "descriptors")
        sources = sorted(glob.glob(os.path.join(grpc_client.SOURCES, "proto", "*.proto")))
        subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I", grpc_client.SOURCES,
                        "--descriptor_set_out", path, *sources], check=True)
        files = descriptor_pb2.FileDescriptorSet.FromString(secured_cluster.read_bytes(path)).file
        self.pool = descriptor_pool.DescriptorPool()
        for file in files:
            self.pool.Add(file)
        self.factory = message_factory.MessageFactory(self.pool)
        self.methods = {
            f"{file.package}.{service.name}/{method.name}": method.input_type.lstrip(".")
            for file in files for service in file.service for method in service.method}

    def new(self, name):
        return self.factory.GetPrototype(self.pool.FindMessageTypeByName(name))()

    def request(self, name, timestamp=0):
        """A request in which all keys and ranges are the reader's."""
        request = self.new(name)
        self.fill(request, timestamp)
        return request

    def fill(self, message, timestamp):
        for field in message.DESCRIPTOR.fields:
            if field.name == "keys":
                message.keys.append(VALUES["key"])
            elif field.name == "mutations":
                self.fill(message.mutations.add(), timestamp)
            elif field.name == "turn" and field.full_name.startswith("nokv.txn."):
                message.turn.read_keys.append(VALUES["key"])
                message.turn.owner = 1
            elif field.full_name in ("nokv.txn.v1.WatchRequest.ranges", "nokv.kv.v1.ChangesRequest.ranges"):
                self.fill(message.ranges.add(), timestamp)
            elif field.name == "context":
                self.fill(message.context, timestamp)
            elif field.name in ("start_ts", "read_ts"):
                setattr(message, field.name, timestamp)
            elif field.name in VALUES:
                setattr(message, field.name, VALUES[field.name])


def call(channel, method, request):
    """Returns whether the door lets the request in, and the first reply if there is one."""
    import grpc
    replies = channel.stream_stream("/" + method)(iter([request]),
                                                  timeout=processes.PATIENCE_SECONDS)
    try:
        return True, next(replies, None)
    except grpc.RpcError as error:
        if error.code() in (grpc.StatusCode.UNIMPLEMENTED, grpc.StatusCode.DEADLINE_EXCEEDED):
            raise RuntimeError(f"{method} is not served") from error
        return error.code() not in (grpc.StatusCode.UNAUTHENTICATED,
                                    grpc.StatusCode.PERMISSION_DENIED), None
    finally:
        replies.cancel()


class Doors:
    def __init__(self, cluster, protos, callers):
        self.cluster, self.protos, self.callers = cluster, protos, callers
        self.store = [caller.channel(cluster.store_address(1)) for caller in callers.values()]
        self.pd = [caller.channel(cluster.pd_address) for caller in callers.values()]
        self.node = cluster.node.channel(cluster.store_address(1))

    def close(self):
        for channel in [*self.store, *self.pd, self.node]:
            channel.close()

    def timestamp(self):
        reply = call(self.node, "nokv.txn.v1.Transactions/Begin", b"")[1]
        return self.protos.new("nokv.txn.v1.BeginResponse").FromString(reply).start_ts

    def row(self, method, request_type):
        channels = self.pd if method.startswith(OF_PD) else self.store
        row = []
        for channel in channels:
            request = self.protos.request(request_type, self.timestamp()) if request_type else None
            row.append(call(channel, method, request.SerializeToString() if request else b"")[0])
        return row

    def rows_of_command(self, field):
        """The rows of a Kv command in a batch, and through the relay."""
        batch = self.protos.new("nokv.kv.v1.KvBatchRequest")
        command = batch.commands.add(id=1)
        self.protos.fill(getattr(command, field), self.timestamp())
        relayed = self.protos.new("nokv.relay.v1.RelayRequest")
        relayed.address, relayed.timeout_ms = self.cluster.store_address(1), 30000
        relayed.command.CopyFrom(command)

        def admits(channel, method, request, response, result_of):
            is_in, reply = call(channel, method, request.SerializeToString())
            return is_in and not result_of(
                self.protos.new(response).FromString(reply)).HasField("denied")

        return ([admits(channel, "nokv.kv.v1.Kv/KvBatch", batch, "nokv.kv.v1.KvBatchResponse",
                        lambda reply: reply.results[0]) for channel in self.store],
                [admits(channel, "nokv.relay.v1.Relay/Call", relayed, "nokv.relay.v1.RelayResponse",
                        lambda reply: reply.result) for channel in self.pd])

    def rpc_rows(self):
        rows = {method: self.row(method, request)
                for method, request in sorted({**self.protos.methods, REFLECTION: None}.items())}
        by_type = {request: method for method, request in self.protos.methods.items()}
        for field in self.protos.new("nokv.kv.v1.Command").DESCRIPTOR.oneofs[0].fields:
            unary = rows[by_type[field.message_type.full_name]]
            for row in self.rows_of_command(field.name):
                if row != unary:
                    sys.exit(f"the command {field.name} admits {row}, but its call {unary}")
        return rows

    def check_services(self):
        """Fails if a server has a service that proto/ doesn't describe."""
        known = {method.split("/")[0] for method in [*self.protos.methods, REFLECTION]}
        for channel in (self.store[0], self.pd[0]):
            listed = call(channel, REFLECTION, b"\x3a\x00")[1]  # The field list_services.
            served = {name.decode() for name in re.findall(rb"(?:nokv|grpc)\.[\w.]+", listed)}
            if not served or served - known:
                sys.exit(f"a server has the services {served}")

    def http_rows(self):
        rows = {}
        for name, port in self.cluster.metrics_ports().items():
            for path in re.findall(r"/[\w/*]*", self.cluster.admin.page(port, "/none")[1]):
                def ready_statuses():
                    found = [caller.page(port, path)[0] for caller in self.callers.values()]
                    return None if path == "/readyz" and 503 in found else found

                statuses = self.cluster.wait_until(f"{name} is ready", ready_statuses)
                # A path with a star stands for many. Only an admitted caller learns that it is none.
                admitted = 404 if path.endswith("*") else 200
                if not set(statuses) <= {admitted, 401, 403}:
                    sys.exit(f"{path} of {name} has the statuses {statuses}")
                rows[f"HTTP {path} of {name}"] = [status == admitted for status in statuses]
        return rows


def table_of(names, rows):
    width = max(map(len, rows))
    lines = [["", *names]] + [[door, *("yes" if is_in else "-" for is_in in row)]
                              for door, row in rows.items()]
    return HEADING + "".join(
        (first.ljust(width) + "".join(f"  {cell:6}" for cell in rest)).rstrip() + "\n"
        for first, *rest in lines)


def measure(programs, scratch):
    with secured_cluster.SecuredCluster(programs, scratch, stores=1) as cluster:
        cluster.start()
        callers = {"nobody": cluster.anonymous,
                   "other": cluster.add_user("other", ("readwrite", "other/")),
                   "reader": cluster.add_user("reader", ("read", "app/")),
                   "writer": cluster.add_user("writer", ("readwrite", "app/"))}
        cluster.enable_checking()
        callers.update(admin=cluster.admin, node=cluster.node)
        doors = Doors(cluster, Protos(scratch), callers)
        try:
            doors.check_services()
            return table_of(list(callers), {**doors.http_rows(), **doors.rpc_rows()})
        finally:
            doors.close()


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    programs = os.path.abspath(sys.argv[1])
    if reason := processes.missing(programs) or grpc_client.missing():
        redis_server.skip(reason)
    with redis_server.scratch() as scratch:
        table = measure(programs, scratch)
    if "--update" in sys.argv:
        with open(TABLE, "w", encoding="utf-8") as file:
            file.write(table)
    expected = secured_cluster.read_bytes(TABLE).decode()
    if table != expected:
        sys.exit("".join(difflib.unified_diff(expected.splitlines(True), table.splitlines(True),
                                              "access_rules.txt", "the cluster")))
    print(table, end="")


if __name__ == "__main__":
    main()
