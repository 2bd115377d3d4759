"""A client of the gRPC API for transactions, made from a copy of txn.proto alone, and a proxy that
loses a reply.
"""

import functools
import importlib.util
import os
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
import threading

SOURCES = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
EXAMPLE = os.path.join(SOURCES, "examples", "python", "transfer.py")
CALL_SECONDS = 60

grpc, txn, service = None, None, None  # Modules, once they are loaded.


def missing():
    """Why this machine can't make the client, or None if it can."""
    for module in ("grpc", "grpc_tools"):
        if importlib.util.find_spec(module) is None:
            return f"there is no Python module {module} (deploy/install_deps.sh installs it)"
    return None


def load(folder, proto=os.path.join(SOURCES, "proto", "txn.proto")):
    """Generates the client in `folder`, from txn.proto alone."""
    global grpc, txn, service  # pylint: disable=global-statement
    shutil.copy(proto, folder)
    subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I.", "--python_out=.",
                    "--grpc_python_out=.", "txn.proto"], cwd=folder, check=True)
    sys.path[:0] = [folder, os.path.dirname(EXAMPLE)]
    grpc = importlib.import_module("grpc")
    txn = importlib.import_module("txn_pb2")
    service = importlib.import_module("txn_pb2_grpc")


@functools.cache
def load_internal_protos():
    names = ("errors", "meta", "kv", "pd", "relay")
    with tempfile.TemporaryDirectory(prefix="nokv-protos-") as folder:
        subprocess.run([sys.executable, "-m", "grpc_tools.protoc", "-I.", f"--python_out={folder}",
                        f"--grpc_python_out={folder}", *(f"proto/{name}.proto" for name in names)],
                       cwd=SOURCES, check=True)
        sys.path.insert(0, folder)
        for name in names:
            importlib.import_module(f"proto.{name}_pb2")
            importlib.import_module(f"proto.{name}_pb2_grpc")
        sys.path.remove(folder)


def modules(*names):
    """Imports modules such as `grpc`, `proto.pd_pb2` and `proto.kv_pb2_grpc`."""
    load_internal_protos()
    return [importlib.import_module(name) for name in names]


def put(key, value):
    return txn.Mutation(kind=txn.MUTATION_KIND_PUT, key=key.encode(), value=value.encode())


def reason(error):
    """The name of the reason that a store gave for a failed call, or None without one."""
    for name, value in error.trailing_metadata() or ():
        if name == "grpc-status-details-bin":
            detail = txn.ErrorStatus.FromString(value).details[0].value
            return txn.ErrorReason.Name(detail.reason).removeprefix("ERROR_REASON_")
    return None


class Store:
    """A client of one store."""

    def __init__(self, address, channel=None):
        self.channel = channel or grpc.insecure_channel(address)
        self.stub = service.TransactionsStub(self.channel)

    def begin(self):
        return self.stub.Begin(txn.BeginRequest(), timeout=CALL_SECONDS).start_ts

    def commit(self, start_ts, mutations, reads=None, seconds=CALL_SECONDS):
        request = txn.CommitRequest(start_ts=start_ts, mutations=mutations, reads=reads)
        return self.stub.Commit(request, timeout=seconds).commit_ts

    def write(self, **values):
        return self.commit(self.begin(), [put(key, value) for key, value in values.items()])

    def read(self, *keys, read_ts=None):
        """The values by key. Absent keys are left out."""
        request = txn.BatchGetRequest(keys=[key.encode() for key in keys],
                                      read_ts=read_ts or self.begin())
        found = self.stub.BatchGet(request, timeout=CALL_SECONDS).found
        return {pair.key.decode(): pair.value.decode() for pair in found}

    def scan(self, start, end, **options):
        """All pairs of all pages of a scan."""
        request = txn.ScanRequest(start_key=start.encode(), end_key=end.encode(),
                                  **{"read_ts": self.begin(), **options})
        return [pair for page in self.stub.Scan(request, timeout=CALL_SECONDS)
                for pair in page.found]


class LostReply:
    """A proxy in front of a store. It loses the reply to call number `call` of its connection,
    counted from 1: it calls `instead`, and then breaks the connection.
    """

    def __init__(self, store_address, call, instead):
        host, port = store_address.rsplit(":", 1)
        self.store, self.instead = (host, int(port)), instead
        self.stream = 2 * call - 1  # HTTP/2 numbers the streams of clients 1, 3, 5, ...
        self.is_lost = False
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = f"127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.serve, daemon=True).start()

    def close(self):
        self.listener.close()

    def serve(self):
        client, _ = self.listener.accept()
        self.listener.close()  # Refuses new connections, like a store that is down.
        with client, socket.create_connection(self.store) as store:
            threading.Thread(target=self.pass_on, args=(client, store), daemon=True).start()
            try:
                self.pass_frames(store, client)
            except OSError:
                pass
            client.shutdown(socket.SHUT_RDWR)

    @staticmethod
    def pass_on(source, target):
        try:
            while data := source.recv(1 << 16):
                target.sendall(data)
        except OSError:
            pass

    def pass_frames(self, store, client):
        """Passes HTTP/2 frames on to the client. A frame is the size of its content, its type,
        flags and stream, and the content. A reply begins with headers.
        """
        headers = 1
        with store.makefile("rb") as frames:
            while len(head := frames.read(9)) == 9:
                size = int.from_bytes(head[:3], "big")
                stream, = struct.unpack(">I", head[5:])
                content = frames.read(size)
                if stream == self.stream and head[3] == headers:
                    self.is_lost = True
                    self.instead()
                    return
                client.sendall(head + content)
