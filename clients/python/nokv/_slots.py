"""The two ways to wait: in a thread, and in an event loop.

All logic is written once, as coroutines that wait only for slots. A ThreadSlot blocks instead of
suspending, so `block` can run these coroutines without an event loop.
"""

import asyncio
import contextlib
import threading
import time
from collections.abc import AsyncGenerator, Awaitable, Iterable
from typing import Any, TypeVar, Union, cast

from ._errors import Closed

T = TypeVar("T")
# Each thread that waits for the GIL wakes up every 5 ms. Thousands of them take all CPU time, and
# starve the threads that connect and read the answers. So many threads must not wake up together.
FEW_THREADS = 100
STEP_SECONDS = 0.001


class ThreadSlot:
    """Takes one result to a waiting thread.

    It can't use SimpleQueue: in Python 3.11, `get` never returns if its timeout ends too early.
    """

    loop = None

    def __init__(self) -> None:
        self._result: object = None
        self._empty = threading.Lock()
        self._empty.acquire()

    def fill(self, result: object) -> None:
        self._result = result
        self._empty.release()

    async def wait(self, seconds: float) -> Any:
        """Returns the result, or None after the time."""
        self._empty.acquire(timeout=max(seconds, 0))
        return self._result


class LoopSlot:
    """Takes one result to a waiting task."""

    def __init__(self) -> None:
        self.loop = asyncio.get_running_loop()
        self._result = self.loop.create_future()

    def fill(self, result: object) -> None:
        if not self._result.done():
            self._result.set_result(result)

    async def wait(self, seconds: float) -> Any:
        timer = self.loop.call_later(seconds, self.fill, None)
        try:
            return await self._result
        finally:
            timer.cancel()


Slot = Union[ThreadSlot, LoopSlot]


def deliver(results: Iterable[tuple[Slot, object]]) -> None:
    """Fills slots from any thread. Wakes threads in groups, and each event loop only once."""
    batches: dict[asyncio.AbstractEventLoop, list[tuple[Slot, object]]] = {}
    woken = 0
    for slot, result in results:
        if slot.loop is None:
            slot.fill(result)
            if (woken := woken + 1) % FEW_THREADS == 0:
                time.sleep(STEP_SECONDS)  # Lets these threads run first.
        else:
            batches.setdefault(slot.loop, []).append((slot, result))
    for loop, batch in batches.items():
        with contextlib.suppress(RuntimeError):  # The loop is closed.
            loop.call_soon_threadsafe(_fill_all, batch)


def _fill_all(batch: list[tuple[Slot, object]]) -> None:
    for slot, result in batch:
        slot.fill(result)


class Items(AsyncGenerator[T, None]):
    """A scan or a watch. After a cancelled step, a plain generator would seem to be complete."""

    def __init__(self, items: AsyncGenerator[T, None]) -> None:
        self._items, self._is_cancelled = items, False

    async def asend(self, value: None) -> T:
        if self._is_cancelled:
            raise Closed("a cancelled wait has ended the scan or watch; start another")
        try:
            return await self._items.asend(value)
        except asyncio.CancelledError:
            self._is_cancelled = True
            raise

    def athrow(self, *error: Any) -> Any:
        return self._items.athrow(*error)

    def aclose(self) -> Any:
        return self._items.aclose()


def block(work: Awaitable[T]) -> T:
    """Runs a coroutine that waits only for ThreadSlots."""
    try:
        work.__await__().send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("a blocking call was suspended")
