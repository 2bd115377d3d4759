"""One connection to one address, with its shared stream. A link that has ended is never reused."""

import base64
import itertools
import math
import os
import queue
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import grpc

from . import _errors as errors, txn_pb2 as pb
from ._errors import Error, InvalidArgument, Unavailable, Unsupported
from ._slots import Slot, deliver

SERVICE = "/nokv.txn.v1.Transactions/"
ATTEMPT_SECONDS = 3.0  # Covers the election of a new leader.
SILENCE_SECONDS = 2.5
CALL_BYTES_MAX = 60 << 10
BATCH_BYTES = 128 << 10  # One more call still fits into a message.
BATCH_CALLS_MAX = 1024
# Once in a batch, because a store counts each repeat of this field as a call.
WANTS_LEADERS = pb.MultiplexRequest(wants_leaders=True).SerializeToString()
END_OF_STREAM = object()
OPTIONS = [("grpc.max_receive_message_length", 32 << 20), ("grpc.use_local_subchannel_pool", 1),
           ("grpc.enable_http_proxy", 0), ("grpc.enable_retries", 0),
           # A fixed window bounds the memory of a scan that is read slowly.
           ("grpc.http2.bdp_probe", 0), ("grpc.http2.lookahead_bytes", 4 << 20)]

BY_REASON: dict[str, type[Error]] = {
    "TOO_LARGE": errors.TooLarge, "SNAPSHOT_TOO_OLD": errors.SnapshotTooOld,
    "OUTCOME_FORGOTTEN": errors.SnapshotTooOld, "OTHER_HISTORY": errors.SnapshotTooOld,
    "DISK_FULL": errors.Refused, "KEY_TOO_HOT": errors.Refused,
    "TOO_MANY_SNAPSHOTS": errors.Refused}
BY_CODE: dict[str, type[Error]] = {
    "ABORTED": errors.Conflict, "INVALID_ARGUMENT": InvalidArgument, "UNIMPLEMENTED": Unsupported,
    "UNAUTHENTICATED": errors.Unauthenticated, "PERMISSION_DENIED": errors.PermissionDenied,
    "FAILED_PRECONDITION": errors.Refused, "DATA_LOSS": errors.Refused}
CODES = {code.value[0]: code.name for code in grpc.StatusCode}
REASONS = {number: name.removeprefix("ERROR_REASON_")
           for name, number in pb.ErrorReason.items() if number}


def error_of(status: pb.ErrorStatus) -> Error:
    """Unavailable means that the call can be repeated."""
    reason = REASONS.get(status.details[0].value.reason, "") if status.details else ""
    kind = BY_REASON.get(reason, BY_CODE.get(CODES[status.code], Unavailable))
    return kind(status.message, reason)


def error_of_call(method: str, call: Any) -> Error:
    if isinstance(call, ValueError):  # gRPC raises this on a closed channel.
        return Unavailable("the connection was closed")
    if details := dict(call.trailing_metadata() or ()).get("grpc-status-details-bin"):
        return error_of(pb.ErrorStatus.FromString(details))
    if call.code() == grpc.StatusCode.UNIMPLEMENTED:
        return Unsupported(call.details() or f"the server is too old for {method}, or is no store; "
                           "upgrade the cluster")
    return error_of(pb.ErrorStatus(code=call.code().value[0], message=call.details()))


@dataclass(frozen=True)
class Tls:
    """PEM files: the cluster's CA (default: public CAs), and a user's certificate with its key."""

    ca: str | os.PathLike[str] | None = None
    cert: str | os.PathLike[str] | None = None
    key: str | os.PathLike[str] | None = None


class Credentials:
    def __init__(self, tls: Tls | None, user: str, password: str) -> None:
        if tls and not isinstance(tls, Tls):
            raise TypeError(f"tls must be nokv.Tls(ca=...), not {type(tls).__name__}")
        if (user or password) and not (user and tls):
            raise InvalidArgument("a password needs a user and TLS; pass tls=nokv.Tls(ca=...)")
        if tls and bool(tls.cert) != bool(tls.key):
            raise InvalidArgument("Tls needs both cert and key, or neither")
        files = (tls.ca, tls.key, tls.cert) if tls else ()
        self.pems = [Path(file).read_bytes() if file else None for file in files]
        for file, pem in zip(files, self.pems):
            if pem is not None and b"-----BEGIN" not in pem:
                raise InvalidArgument(f"{file} is not a PEM file")
        secret = base64.b64encode(f"{user}:{password}".encode()).decode()
        self.headers = [("authorization", "Basic " + secret)] if user else []

    def open(self, address: str) -> Any:
        if not self.pems:
            return grpc.insecure_channel(address, OPTIONS)
        return grpc.secure_channel(address, grpc.ssl_channel_credentials(*self.pems), OPTIONS)


class Link:
    """Puts a response or an Error into the slot of each call. Threads may share it."""

    def __init__(self, address: str, credentials: Credentials,
                 admit: Callable[[pb.GetClusterResponse], None],
                 learn: Callable[[pb.Leader], None]) -> None:
        self.address = address
        self.has_stream = True
        self.failure: Error | None = None
        self.ended_at = math.inf
        self._channel = credentials.open(address)
        self._headers = credentials.headers
        self._ids = itertools.count(1)
        self._waiting: dict[int, Slot] = {}
        self._unsent: queue.SimpleQueue[bytes] = queue.SimpleQueue()
        self._served_at = 0.0
        self._silent_since = math.inf
        self._is_admitted = False
        self._ending = threading.RLock()
        threading.Thread(target=self._run, args=(admit, learn), daemon=True).start()

    @property
    def is_ready(self) -> bool:
        return self._is_admitted and not self.failure

    @property
    def backlog(self) -> int:
        """The number of calls in the shared stream that wait for an answer."""
        return len(self._waiting)

    def end(self, failure: Error) -> None:
        """Fails all calls, so that their callers repeat them elsewhere."""
        with self._ending:
            if not self.failure:
                self.failure = failure
                self._channel.close()
                self.ended_at = time.monotonic()

    def served(self) -> None:
        self._served_at, self._silent_since = time.monotonic(), math.inf

    def missed(self, sent_at: float, failure: Error) -> None:
        """Ends a link that serves no call. A load balancer can then choose another store."""
        if self._served_at < sent_at:
            self._silent_since = min(self._silent_since, sent_at)
            if time.monotonic() - self._silent_since > SILENCE_SECONDS:
                self.end(failure)

    def share(self, name: str, request: Any, seconds: float, slot: Slot) -> Callable[[], object]:
        """Sends a call in the shared stream. Returns a function that forgets the call."""
        number, message = next(self._ids), pb.MultiplexRequest()
        message.calls.add(id=number, timeout_ms=math.ceil(seconds * 1000), **{name: request})
        self._waiting[number] = slot
        self._unsent.put(message.SerializeToString())
        if not self.has_stream:
            self._fail_waiting()
        return lambda: self._waiting.pop(number, None)

    def _run(self, admit: Callable[[pb.GetClusterResponse], None],
             learn: Callable[[pb.Leader], None]) -> None:
        failure: Error = Unavailable("the store has ended the stream")
        try:
            admit(next(self.open("GetCluster", pb.GetClusterRequest(), ATTEMPT_SECONDS)))
            stream = self._channel.stream_stream(
                SERVICE + "Multiplex", response_deserializer=pb.MultiplexResponse.FromString)
            self._is_admitted = True
            for response in stream(self._batches(), metadata=self._headers):
                for leader in response.leaders:
                    learn(leader)
                deliver(self._results(response))
        except Error as error:
            failure = error
        except (grpc.RpcError, ValueError) as error:
            failure = error_of_call("this client", error)
        self.has_stream = False
        self._unsent.put(b"")
        # A store that refuses only the stream still serves unary calls.
        if not (self.is_ready and (isinstance(failure, Unsupported) or failure.reason == "BUSY")):
            self.end(failure)
        self._fail_waiting()

    def open(self, method: str, request: Any, seconds: float | None) -> Any:
        """Starts a gRPC call. On the wire, a unary call is a stream with one response."""
        start = self._channel.unary_stream(SERVICE + method, type(request).SerializeToString,
                                           getattr(pb, method + "Response").FromString)
        return start(request, timeout=seconds, metadata=self._headers)

    def _batches(self) -> Iterator[bytes]:
        """Joins the messages that were queued while the last was sent. Protobuf merges them."""
        while self.has_stream:
            batch = [self._unsent.get()]
            size = len(batch[0])
            while size < BATCH_BYTES and len(batch) < BATCH_CALLS_MAX and not self._unsent.empty():
                batch.append(self._unsent.get())
                size += len(batch[-1])
            yield b"".join(batch) + WANTS_LEADERS

    def _results(self, response: pb.MultiplexResponse) -> Iterator[tuple[Slot, object]]:
        for reply in response.replies:
            if slot := self._waiting.pop(reply.id, None):
                name = reply.WhichOneof("response") or "error"
                yield slot, error_of(reply.error) if name == "error" else getattr(reply, name)

    def _fail_waiting(self) -> None:
        slots = (self._waiting.pop(number, None) for number in self._waiting.copy())
        deliver((slot, Unavailable(f"the stream has ended: {self.failure}"))
                for slot in slots if slot)


class OwnCall:
    """A gRPC call of its own. A thread reads its responses on demand."""

    def __init__(self, link: Link, method: str, request: Any, seconds: float | None = None) -> None:
        self._demands: queue.SimpleQueue[Slot | None] = queue.SimpleQueue()
        try:
            self._call = link.open(method, request, seconds)
        except ValueError as error:
            raise error_of_call(method, error) from None
        threading.Thread(target=self._read, args=(method,), daemon=True).start()

    def ask(self, slot: Slot) -> None:
        """The slot gets the next response, an Error, or END_OF_STREAM."""
        self._demands.put(slot)

    def close(self) -> None:
        self._demands.put(None)
        self._call.cancel()

    def _read(self, method: str) -> None:
        while slot := self._demands.get():
            try:
                result = next(self._call, END_OF_STREAM)
            except (grpc.RpcError, ValueError) as error:
                result = error_of_call(method, error)
            deliver([(slot, result)])
