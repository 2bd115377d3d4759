"""Client of NoKV, a transactional key-value database. `nokv.aio` has the same for asyncio.

    with nokv.connect("127.0.0.1:20170") as db:
        db.run(lambda tx: tx.put("copy", tx.get("original") or b""))
"""

from . import aio
from ._blocking import Database, Lock, Reader, Snapshot, Transaction, connect
from ._errors import (Closed, Conflict, Error, InvalidArgument, LockLost, OutcomeUnknown,
                      PermissionDenied, Refused, SnapshotTooOld, TooLarge, Unauthenticated,
                      Unavailable, Unsupported)
from ._link import Tls
from ._tuples import pack, unpack
from ._values import Change, Commit, Duration, Entry, Key, Value

__all__ = [
    "Change", "Closed", "Commit", "Conflict", "Database", "Duration", "Entry", "Error",
    "InvalidArgument", "Key", "Lock", "LockLost", "OutcomeUnknown", "PermissionDenied", "Reader",
    "Refused", "Snapshot", "SnapshotTooOld", "Tls", "TooLarge", "Transaction", "Unauthenticated",
    "Unavailable", "Unsupported", "Value", "aio", "connect", "pack", "unpack",
]
