"""Prints the puts and gets a second of 64 callers. Arguments: nokv|asyncio|etcd ADDRESS SECONDS"""

import asyncio
import random
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

SYSTEM, ADDRESS, SECONDS = sys.argv[1], sys.argv[2], float(sys.argv[3])
CALLERS, VALUE = 64, bytes(100)


def rate(call: Callable[[str], Any], seconds: float) -> float:
    began = time.monotonic()

    def keys() -> Iterator[str]:
        while time.monotonic() < began + seconds:
            yield f"user{random.randrange(3000):020}"

    async def task() -> int:
        return len([bool(await call(key)) for key in keys()])

    async def tasks() -> int:
        return sum(await asyncio.gather(*(task() for _ in range(CALLERS))))

    with ThreadPoolExecutor(CALLERS) as threads:
        calls = asyncio.run(tasks()) if SYSTEM == "asyncio" else sum(
            threads.map(lambda _: len([bool(call(key)) for key in keys()]), range(CALLERS)))
    return calls / (time.monotonic() - began)


if SYSTEM == "etcd":
    import etcd3
    db = etcd3.client(*ADDRESS.split(":"))
else:
    import nokv
    db = asyncio.run(nokv.aio.connect(ADDRESS)) if SYSTEM == "asyncio" else nokv.connect(ADDRESS)
for operation in (lambda key: db.put(key, VALUE), db.get):
    rate(operation, SECONDS / 2)
    print(rate(operation, SECONDS))
db.close()
