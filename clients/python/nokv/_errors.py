"""The errors of the package."""


class Error(Exception):
    """Base of all errors. `reason` is the store's ErrorReason, such as "DISK_FULL", or empty."""

    __module__ = "nokv"

    def __init__(self, message: str, reason: str = "") -> None:
        super().__init__(message)
        self.reason = reason

    def __init_subclass__(cls) -> None:
        cls.__module__ = cls.__module__.removesuffix("._errors")  # Tracebacks show the public name.


class OutcomeUnknown(Error):
    """The write may have been done, but can't be done later. Read the keys to find out."""


class Unavailable(Error):
    """The call has not succeeded in time."""


class Conflict(Error):
    """The transaction has lost against others until its time was over."""


class InvalidArgument(Error, ValueError):
    """A key, a range or an option is not allowed."""


class TooLarge(Error):
    """A value or a transaction exceeds a limit."""


class Unauthenticated(Error):
    """The password or the certificate is missing or wrong."""


class PermissionDenied(Error):
    """The user may not read or write a key."""


class SnapshotTooOld(Error):
    """The history that a read or a watch needs is gone. Take a new snapshot."""


class Unsupported(Error):
    """The cluster is too old for the call, or the address is not that of one of its stores."""


class Refused(Error):
    """The cluster has refused the call for another `reason`, such as a full disk."""


class LockLost(Error):
    """The lock was released, or another client has taken it."""


class Closed(Error):
    """The database was closed, or the transaction is over."""
