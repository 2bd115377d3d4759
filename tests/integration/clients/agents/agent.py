"""Makes the calls of ../README.md with the Python package. With the argument `asyncio` it uses nokv.aio."""

import asyncio
import concurrent.futures
import datetime
import inspect
import json
import re
import sys
import threading

import nokv

IS_ASYNC = sys.argv[1:] == ["asyncio"]


async def done(result):
    return await result if inspect.isawaitable(result) else result


async def following(items):
    return await anext(items, None) if IS_ASYNC else next(items, None)


def finish(coroutine):
    try:
        coroutine.send(None)
    except StopIteration as end:
        return end.value


def show(value):
    return "-" if value is None else f"{len(value)}B" if len(value) > 100_000 else value.decode()


def part_of(typed):
    kind, text = typed
    return {"null": lambda _: None, "bytes": bytes.fromhex, "string": str, "int": int, "float": float, "bool": bool,
            "cut": lambda _: "\ud83d", "tuple": lambda parts: tuple(map(part_of, parts))}[kind](text)


class Agent:
    async def serve(self, tx=None):
        if tx:
            print("attempt", flush=True)
        while line := sys.stdin.readline():
            c = json.loads(line)
            if c["op"] == "commit":
                return
            if c["op"] == "fail":
                raise RuntimeError("given up")
            try:
                work = self.execute(c["op"], c, tx)
                result = await (asyncio.wait_for(work, c["cancel"] / 1000) if IS_ASYNC and "cancel" in c else work)
            except Exception as error:
                kind = re.sub("(?<=.)(?=[A-Z])", "_", type(error).__name__).upper()
                result = f"{kind if isinstance(error, nokv.Error) else 'OTHER'}: {error}"
            print("ok" if result is None else str(result).replace("\n", " "), flush=True)

    async def connect(self, c):
        tls = nokv.Tls(c["ca"], c.get("cert"), c.get("key")) if "ca" in c else None
        self.db = (await done((nokv.aio if IS_ASYNC else nokv).connect(
            c["address"], tls=tls, user=c.get("user", ""), password=c.get("password", ""),
            discover=not c.get("alone"), connect_timeout=c["timeout"] / 1000))).with_prefix(c.get("prefix", ""))

    async def execute(self, op, c, tx):
        if op == "connect":
            return await self.connect(c)
        if op == "pack":
            parts = part_of(["tuple", c["parts"]])
            return nokv.pack(parts).hex()
        if op == "repack":
            return nokv.pack(nokv.unpack(bytes.fromhex(c["key"]))).hex()
        timeout = c.get("timeout", 60_000 if IS_ASYNC else c.get("cancel", 60_000)) / 1000
        db, key = self.db.with_timeout(timeout), c.get("key")
        at = datetime.datetime.fromtimestamp(c["time"] / 1000) if "time" in c else int(c.get("at", 0))
        on = await done(db.snapshot(at)) if at else tx or db
        value = c["value"] * c.get("times", 1) if "value" in c else None
        ttl = {"ttl": datetime.timedelta(milliseconds=c["ttl"])} if "ttl" in c else {}
        span = {name: c[name] for name in ("prefix", "start", "end") if name in c}
        if "high" in c:
            key, span = b"\xff" + c.get("key", "").encode(), {"end": b"\xff\xff"}
        if "tuple" in c:
            key, span = (c["tuple"],), {"prefix": (c["tuple"],)}
        match op:
            case "view": self.db = db.with_prefix(nokv.pack(key) if "packed" in c else key)
            case "get": return show(await done(on.get(key)))
            case "version": return (await done(on.get_entry(key))).version
            case "expires": return str(bool((await done(on.get_entry(key))).expires_at)).lower()
            case "apart":  # Concurrent reads, where the package allows them.
                reads = [on.get(each) for each in key.split(",")]
                return " ".join(map(show, await asyncio.gather(*reads) if IS_ASYNC else reads))
            case "many": return " ".join(map(show, await done(on.get_many(key.split(",") * c.get("times", 1)))))
            case "scan" | "count":
                rows, shown, count = on.scan(**span, limit=c.get("limit"), reverse="reverse" in c), [], 0
                while count != c.get("take") and (row := await following(rows)):
                    count += 1
                    if op == "scan":
                        shown.append(f"{show(row.key)}={show(row.value)}")
                return " ".join(shown) if op == "scan" else count
            case "put": await done(on.put((*key, 1) if "tuple" in c else key, value, **ttl))
            case "fill":
                for number in range(c["count"]):
                    tx.put(f"{key}{number}", value)
            case "delete": await done(on.delete(key))
            case "clear": await done(on.delete_range(**span))
            case "add": return await done(db.add(key, c["count"]))
            case "cas": return str(await done(db.compare_and_set(key, int(c["version"]), value, **ttl))).lower()
            case "snapshot": return (await done(db.snapshot())).version
            case "keep": await done(on.keep(**ttl))
            case "run":
                body = self.serve if IS_ASYNC else lambda tx: finish(self.serve(tx))
                await done(db.run(body, serializable="unchecked" not in c))
            case "watch":
                self.commits = await done(db.watch(**span, after=int(c.get("version", 0)) or None,
                                                   previous="previous" in c, timeout=timeout))
            case "next":
                commit = await following(self.commits)
                return " ".join([str(commit.version), *(
                    f"{show(x.key)}={show(x.previous if 'previous' in c else x.value)}" for x in commit.changes)])
            case "lock":
                self.lock = self.db.lock(key, **ttl, timeout=timeout)
                await done(self.lock.acquire())
                return self.lock.token
            case "held": return str(self.lock.held).lower()
            case "check": await done(self.lock.check(tx))
            case "release": await done(self.lock.release())
            case "burst": await self.burst(db, c["count"], key)
            case "badkey": await done(db.get(("a", {})))
            case "close": db.close()
            case _: raise NotImplementedError(op)

    async def burst(self, db, count, key):
        async def increment(tx):
            tx.put(key, str(int(await done(tx.get(key)) or 0) + 1))

        async def work(number):
            if key:
                return await done(db.run(increment if IS_ASYNC else lambda tx: finish(increment(tx))))
            await done(db.add(f"burst/{number}", number))
            assert int(await done(db.get(f"burst/{number}"))) == number

        if IS_ASYNC:
            return await asyncio.gather(*map(work, range(count)))
        start = threading.Barrier(count)
        with concurrent.futures.ThreadPoolExecutor(count) as threads:
            list(threads.map(lambda _: finish(work(start.wait())), range(count)))


(asyncio.run if IS_ASYNC else finish)(Agent().serve())
