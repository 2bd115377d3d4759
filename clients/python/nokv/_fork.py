"""Makes gRPC safe for a fork. It shuts down with its last channel, and then starts anew in each
process. Its own support for forks needs settings, and fails while streams are open."""

import contextlib
import functools
import os
import time
from pathlib import Path

import grpc

THREAD_NAMES = ("grpc_", "event_engine", "lifeguard", "timer_manager", "default-exec", "resolver-")
SHUTDOWN_SECONDS_MAX = 3


@functools.cache
def choose_poller() -> None:
    """Older versions never close their epoll instance, so all children would share its events."""
    version = tuple(map(int, grpc.__version__.split(".")[:2]))
    if version < (1, 83) and "GRPC_POLL_STRATEGY" not in os.environ:
        os.environ["GRPC_POLL_STRATEGY"] = "poll"
        grpc.insecure_channel("127.0.0.1:0").close()  # Reads it for good, and connects nowhere.
        del os.environ["GRPC_POLL_STRATEGY"]


def await_shutdown() -> None:
    """gRPC has no function for this. It doesn't shut down while the program has other channels."""
    deadline, is_running = time.monotonic() + SHUTDOWN_SECONDS_MAX, True
    while is_running and time.monotonic() < deadline:
        with contextlib.suppress(OSError):  # A thread has just ended.
            is_running = any(name.read_text(errors="replace").startswith(THREAD_NAMES)
                             for name in Path("/proc/self/task").glob("*/comm"))
        time.sleep(0.005)
