"""Servers of S3 on this machine: a strict fake that injects faults, and SeaweedFS.

Each is a context manager with one bucket. Give `env` to a process as its whole environment. It has none of the
user's settings for AWS or for proxies, so the process can reach no other server.
"""

from __future__ import annotations

import base64
import contextlib
import hashlib
import hmac
import http.client
import http.server
import json
import os
import pathlib
import re
import socket
import ssl
import threading
import time
import uuid
from collections.abc import Callable
from typing import Any, NamedTuple
from urllib.parse import parse_qsl, quote, unquote
from xml.etree import ElementTree
from xml.sax.saxutils import escape

from harness.daemons import PATIENCE_SECONDS, Daemon, free_port, wait_until

BUCKET, REGION = "backups", "us-east-1"
ACCESS_KEY, SECRET = "nokv-test-key", "only/for+tests:0123456789"
WEED = os.environ.get("NOKV_TEST_WEED")  # The program of SeaweedFS.


def authorization(method: str, target: str, headers: dict[str, str], region: str, secret: str) -> str:
    """Signature version 4. Like AWS, it encodes the path and sorts the query itself."""
    path, _, query = target.partition("?")
    pairs = sorted((quote(name, ""), quote(value, "")) for name, value in parse_qsl(query, True))
    names = sorted(headers)
    request = [method, quote(unquote(path)), "&".join(map("=".join, pairs)),
               *(f"{name}:{headers[name]}" for name in names), "", ";".join(names), headers["x-amz-content-sha256"]]
    scope = f"{headers['x-amz-date'][:8]}/{region}/s3/aws4_request"
    text = ["AWS4-HMAC-SHA256", headers["x-amz-date"], scope, hashlib.sha256("\n".join(request).encode()).hexdigest()]
    key = f"AWS4{secret}".encode()
    for step in [*scope.split("/"), "\n".join(text)]:
        key = hmac.digest(key, step.encode(), "sha256")
    return f"AWS4-HMAC-SHA256 Credential={ACCESS_KEY}/{scope}, SignedHeaders={';'.join(names)}, Signature={key.hex()}"


class Bucket:
    """A client for the test itself. Names are whole keys."""

    def __init__(self, folder: str) -> None:
        os.makedirs(folder, exist_ok=True)
        self.folder, self.port = folder, free_port()
        self.env = {name: value for name, value in os.environ.items()
                    if not name.startswith("AWS_") and not name.lower().endswith("_proxy")}
        self.env.update(AWS_ENDPOINT_URL=f"http://127.0.0.1:{self.port}", AWS_REGION=REGION, no_proxy="*",
                        AWS_ACCESS_KEY_ID=ACCESS_KEY, AWS_SECRET_ACCESS_KEY=SECRET, HOME=folder)

    @staticmethod
    def url(prefix: str) -> str:
        return f"s3://{BUCKET}/{prefix}"

    def call(self, method: str, target: str, body: bytes = b"") -> bytes:
        target = f"/{BUCKET}{target}"
        headers = {"host": f"127.0.0.1:{self.port}", "x-amz-content-sha256": "UNSIGNED-PAYLOAD",
                   "x-amz-date": time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), "content-md5": md5_of(body)}
        headers["authorization"] = authorization(method, target, headers, REGION, SECRET)
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, PATIENCE_SECONDS)) as connection:
            connection.request(method, target, body, headers)
            reply = connection.getresponse()
            if reply.status >= 300:
                raise OSError(f"{method} {target}: {reply.status} {reply.read()!r}")
            return reply.read()

    def get(self, name: str) -> bytes:
        return self.call("GET", "/" + quote(name))

    def put(self, name: str, content: bytes) -> None:
        self.call("PUT", "/" + quote(name), content)

    def delete(self, name: str) -> None:
        self.call("DELETE", "/" + quote(name))

    def names(self, prefix: str = "") -> list[str]:
        found: list[str] = []
        query = ""
        while True:
            page = ElementTree.fromstring(self.call("GET", f"?list-type=2&prefix={quote(prefix, '')}{query}"))
            found += [key.text or "" for key in page.findall("{*}Contents/{*}Key")]
            if page.findtext("{*}IsTruncated") != "true":
                return [name for name in found if not name.endswith("/")]
            query = "&continuation-token=" + quote(page.findtext("{*}NextContinuationToken", ""), "")


def md5_of(body: bytes) -> str:
    return base64.b64encode(hashlib.md5(body).digest()).decode()


class SeaweedFs(Bucket):
    def __enter__(self) -> SeaweedFs:
        assert WEED, "NOKV_TEST_WEED must name the program weed"
        config = pathlib.Path(self.folder, "s3.json")
        config.write_text(json.dumps({"identities": [{
            "name": "test", "credentials": [{"accessKey": ACCESS_KEY, "secretKey": SECRET}],
            "actions": ["Admin", "Read", "Write", "List"]}]}))
        self.grpc_ports = {name: free_port() for name in ("master", "volume", "filer", "s3")}
        ports = [f"-{name}.port={self.port if name == 's3' else free_port()}" for name in self.grpc_ports]
        ports += [f"-{name}.port.grpc={port}" for name, port in self.grpc_ports.items()]
        self.daemon = Daemon("weed", [
            WEED, "-logtostderr", "server", f"-dir={self.folder}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", *ports,
            "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=1024", "-volume.max=32",
            "-s3", "-s3.port.iceberg=0", f"-s3.config={config}", f"-s3.localSocket={self.folder}/s3.sock",
            f"-filer.localSocket={self.folder}/filer.sock"], os.path.join(self.folder, "weed.log"))
        self.daemon.start()
        try:
            wait_until("SeaweedFS stores an object", self.is_ready, watched=[self.daemon])
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.daemon.kill()
        for name, port in self.grpc_ports.items():  # No flag moves these sockets.
            pathlib.Path(f"/tmp/seaweedfs-{name}-grpc-{port}.sock").unlink(missing_ok=True)

    def is_ready(self) -> bool:
        with contextlib.suppress(OSError):
            self.call("PUT", "")
        with contextlib.suppress(OSError):
            self.put("ready", bytes(100_000))
            self.delete("ready")
            return True
        return False


class Request(NamedTuple):
    method: str
    name: str  # Empty for a listing.
    query: dict[str, str]
    size: int


class Stored(NamedTuple):
    path: pathlib.Path
    size: int
    time: float


def error(status: int, code: str, more: str = "") -> tuple[int, bytes]:
    return status, f"<Error><Code>{code}</Code>{more}</Error>".encode()


class FakeS3(Bucket):
    """`fault` is called before each request of `nokv`, and may block. It returns None or one of these:

    "503", "403"  refuses the request
    "200"         refuses it with status 200
    "stall"       ignores it, and keeps the connection open
    "cut"         executes it, and sends half of the reply
    "lost"        executes it, and closes the connection
    "overwrite"   ignores If-None-Match
    """

    def __init__(self, folder: str, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(folder)
        self.fault: Callable[[Request], str | None] = lambda request: None
        self.tls, self.page_size, self.checks_md5 = tls, 1000, True
        self.token: str | None = None
        self.seconds_ahead = 0  # Of the server's clock.
        self.objects: dict[str, Stored] = {}
        self.lock = threading.Lock()

    def __enter__(self) -> FakeS3:
        self.server = Server(("127.0.0.1", self.port), Handler)
        self.server.bucket = self
        if self.tls:
            self.server.socket = self.tls.wrap_socket(self.server.socket, True, do_handshake_on_connect=False)
        threading.Thread(target=self.server.serve_forever, args=[0.05], daemon=True).start()
        return self

    def __exit__(self, *_: object) -> None:
        self.server.shutdown()
        self.server.server_close()

    def now(self) -> float:
        return time.time() + self.seconds_ahead

    def listing(self, query: dict[str, str]) -> bytes:
        prefix, entries = query.get("prefix", ""), {}
        token = bytes.fromhex(query.get("continuation-token", "")).decode()
        for name, stored in self.objects.items():
            if not name.startswith(prefix) or name <= query.get("start-after", ""):
                continue
            if "delimiter" in query and "/" in name[len(prefix):]:
                folder = name[:name.index("/", len(prefix)) + 1]
                entries[folder] = f"<CommonPrefixes><Prefix>{escape(folder)}</Prefix></CommonPrefixes>"
            else:
                changed = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(stored.time))
                entries[name] = (f"<Contents><Key>{escape(name)}</Key><Size>{stored.size}</Size>"
                                 f"<LastModified>{changed}</LastModified></Contents>")
        names = sorted(name for name in entries if name > token)
        page = names[:self.page_size]
        end = "<IsTruncated>false</IsTruncated>" if page == names else (
            f"<IsTruncated>true</IsTruncated><NextContinuationToken>{page[-1].encode().hex()}</NextContinuationToken>")
        return f"<ListBucketResult>{''.join(entries[name] for name in page)}{end}</ListBucketResult>".encode()

    def execute(self, request: Request, body: bytes, only_if_absent: bool) -> tuple[int, bytes]:
        with self.lock:
            if not request.name:
                return 200, self.listing(request.query)
            old = self.objects.get(request.name)
            if request.method == "GET":
                return (200, old.path.read_bytes()) if old else error(404, "NoSuchKey")
            if old and only_if_absent:
                return error(412, "PreconditionFailed")
            if old:
                self.objects.pop(request.name).path.unlink()
            if request.method == "DELETE":
                return 204, b""
            path = pathlib.Path(self.folder, uuid.uuid4().hex)
            self.objects[request.name] = Stored(path, path.write_bytes(body), self.now())
            return 200, b""


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = socket.SOMAXCONN
    bucket: FakeS3


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Server

    def log_message(self, *_: Any) -> None:  # type: ignore[override]
        pass

    def handle(self) -> None:
        with contextlib.suppress(ConnectionError, ssl.SSLError):  # Tests kill the clients.
            super().handle()

    def refusal(self, bucket_name: str, body: bytes) -> tuple[int, bytes] | None:
        given, bucket = self.headers["authorization"], self.server.bucket
        key, region, names = re.findall(r"Credential=(.*)/\d+/(.*)/s3/.*SignedHeaders=([^,]*)", given)[0]
        signed = {name: self.headers.get(name, "absent") for name in names.split(";")}
        token = signed.get("x-amz-security-token")
        if region != REGION:
            return error(400, "AuthorizationHeaderMalformed", f"<Region>{REGION}</Region>")
        if key != ACCESS_KEY:
            return error(403, "InvalidAccessKeyId")
        if given != authorization(self.command, self.path, signed, REGION, SECRET):
            return error(403, "SignatureDoesNotMatch")
        if token != bucket.token:
            return error(400, "ExpiredToken", f"<Message>{token} has expired</Message>")
        if self.command == "PUT" and bucket.checks_md5 and signed["content-md5"] != md5_of(body):
            return error(400, "BadDigest")
        return None if bucket_name == BUCKET else error(404, "NoSuchBucket")

    def do_GET(self) -> None:
        bucket = self.server.bucket
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        path, _, query = self.path.partition("?")
        if ".localhost" in self.headers["host"]:
            path = "/" + self.headers["host"].partition(".")[0] + path
        bucket_name, _, name = unquote(path[1:]).partition("/")
        request = Request(self.command, name, dict(parse_qsl(query)), len(body))
        fault = bucket.fault(request) if self.headers["user-agent"] == "nokv" else None
        self.close_connection = fault in ("stall", "cut", "lost")
        if fault == "stall":
            self.rfile.read()
            return
        status, reply = (
            {"503": error(503, "SlowDown"), "403": error(403, "AccessDenied"),
             "200": error(200, "InternalError")}.get(fault or "")
            or self.refusal(bucket_name, body)
            or bucket.execute(request, body, self.headers["if-none-match"] == "*" and fault != "overwrite"))
        if fault != "lost":
            self.send_response_only(status)
            self.send_header("Date", self.date_time_string(int(bucket.now())))
            self.send_header("Content-Length", str(len(reply)))
            self.end_headers()
            self.wfile.write(reply[:len(reply) // 2] if fault == "cut" else reply)

    do_PUT = do_DELETE = do_GET


def chosen_server(folder: str) -> SeaweedFs | FakeS3:
    """SeaweedFS under `tests/run.sh s3`, and otherwise the fake."""
    return SeaweedFs(folder) if WEED else FakeS3(folder)
