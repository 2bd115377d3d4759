"""Clients that write to a gateway while its cluster has faults, and then check what must be there.

After an error or no reply a write may have been done or not. Acknowledged ones must be there.
"""

import concurrent.futures
import random
import threading
import time

from harness import redis_server

PAUSE_SECONDS = 0.01  # After a failure, so that a dead gateway is not a busy loop.


class Writer(threading.Thread):
    """Writes through one connection at a time: each `PREFIX:n` once, growing numbers to one
    register, and increments of one counter."""

    def __init__(self, port, prefix):
        super().__init__(daemon=True)
        self.port, self.prefix = port, prefix
        self.once = {}  # n -> whether it was acknowledged.
        self.register_tried = self.register_acknowledged = 0
        self.register_open = set()  # Unacknowledged values, which may still arrive.
        self.increments_tried = self.increments_acknowledged = 0
        self.acknowledged = 0  # Writes of all kinds.
        self.wrong = []
        self.client = self.client_port = None
        self.steps = 0
        self.stopping = threading.Event()

    def run(self):
        while not self.stopping.is_set():
            if self.client is not None and self.client_port != self.port:
                self.client.close()
                self.client = None
            self.step()
            self.steps += 1
        if self.client is not None:
            self.client.close()

    def move_to(self, port):
        """Switches to another port. Returns when nothing is under way at the old one."""
        self.port = port
        moved = self.steps + 2
        while self.steps < moved and self.is_alive():
            time.sleep(PAUSE_SECONDS)

    def stop(self):
        self.stopping.set()
        self.join(redis_server.REPLY_SECONDS + 5)
        if self.is_alive():
            self.wrong.append("does not end")

    def step(self):
        n = len(self.once)
        self.once[n] = False
        self.once[n] = self.ask("SET", f"{self.prefix}:{n}", value(n)) == b"+OK\r\n"

        self.register_tried += 1
        if self.ask("SET", f"{self.prefix}:register", self.register_tried) == b"+OK\r\n":
            self.register_acknowledged = self.register_tried
        else:
            self.register_open.add(self.register_tried)

        self.increments_tried += 1
        reply = self.ask("INCR", f"{self.prefix}:counter")
        if reply is not None and reply.startswith(b":"):
            self.increments_acknowledged += 1
            self.check_count(f"{self.prefix}:counter after INCR", int(reply[1:-2]))

    def ask(self, *words):
        try:
            if self.client is None:
                self.client_port = self.port
                self.client = redis_server.Raw(self.client_port)
            reply = self.client.ask(*words)
        except (OSError, EOFError):
            if self.client is not None:
                self.client.close()
            self.client, reply = None, None
        if reply is None or reply.startswith(b"-"):
            time.sleep(PAUSE_SECONDS)
        else:
            self.acknowledged += 1
        return reply

    def check(self, client):
        """Compares the data with what this stopped writer knows. Returns the errors."""
        for n in self.once:
            self.check_once(n, client.ask("GET", f"{self.prefix}:{n}"))
        register = number(client.ask("GET", f"{self.prefix}:register"))
        if register != self.register_acknowledged and register not in self.register_open:
            self.wrong.append(f"{self.prefix}:register is {register}, was acknowledged as "
                              f"{self.register_acknowledged}, perhaps {self.register_open}")
        count = number(client.ask("GET", f"{self.prefix}:counter"))
        self.check_count(f"{self.prefix}:counter", count)
        return self.wrong

    def check_once(self, n, found):
        acknowledged = self.once[n]
        allowed = [bulk(value(n))] + ([] if acknowledged else [b"$-1\r\n"])
        if found not in allowed:
            self.wrong.append(f"{self.prefix}:{n} is {found!r}, acknowledged: {acknowledged}")

    def check_count(self, what, count):
        if not self.increments_acknowledged <= count <= self.increments_tried:
            self.wrong.append(f"{what} is {count}, not from {self.increments_acknowledged} to "
                              f"{self.increments_tried}")


class StrictWriter(Writer):
    """A writer that records every error, and its longest wait."""

    def __init__(self, port, prefix):
        super().__init__(port, prefix)
        self.errors = []
        self.longest_seconds = 0.0

    def ask(self, *words):
        begin = time.monotonic()
        reply = super().ask(*words)
        seconds = time.monotonic() - begin
        self.longest_seconds = max(self.longest_seconds, seconds)
        if reply is None or reply.startswith(b"-"):
            self.errors.append(f"{self.prefix}: {words[0]} after {seconds:.1f} s: {reply!r}")
        return reply


def value(n):
    """Some values are small, and some so large that the store keeps them outside its tables."""
    return f"{n}-" * (1 + n % 200)


def bulk(text):
    return b"$%d\r\n%s\r\n" % (len(text), text.encode())


def number(reply):
    return 0 if reply == b"$-1\r\n" else int(reply.split(b"\r\n")[1])


class Values:
    """Many large values under `PREFIX:n`. Several connections write and check them, and repeat each
    command until it succeeds."""

    SIZE = 64 << 10
    CONNECTIONS = 8

    def __init__(self, port, prefix, total_bytes):
        self.port, self.prefix = port, prefix
        self.count = total_bytes // self.SIZE

    def write(self):
        self.for_each(lambda client, key: client.expect(b"+OK\r\n", "SET", key, self.value(key)))
        return self

    def check(self, selects=lambda key: True):
        """Reads all values, or those with selected keys."""
        self.for_each(lambda client, key: client.expect(
            b"$%d\r\n%s\r\n" % (self.SIZE, self.value(key)), "GET", key), selects)

    def overwrite(self):
        """Checks that every key can be written. There is nothing to check() afterwards."""
        self.for_each(lambda client, key: client.expect(b"+OK\r\n", "SET", key, "small"))

    def value(self, key):
        return random.Random(key).randbytes(self.SIZE)

    def for_each(self, act, selects=lambda key: True):
        keys = list(filter(selects, (f"{self.prefix}:{n}" for n in range(self.count))))

        def run(first):
            client = PatientClient(self.port)
            try:
                for key in keys[first::self.CONNECTIONS]:
                    act(client, key)
            finally:
                client.close()

        with concurrent.futures.ThreadPoolExecutor(self.CONNECTIONS) as threads:
            for done in [threads.submit(run, first) for first in range(self.CONNECTIONS)]:
                done.result()


class PatientClient:
    """Repeats a command after an error that allows it, for as long as an outage may last."""

    PATIENCE_SECONDS = 60

    def __init__(self, port):
        self.port, self.raw = port, None

    def expect(self, wanted, *words):
        deadline = time.monotonic() + self.PATIENCE_SECONDS
        while True:
            reply = self.try_once(*words)
            if reply == wanted:
                return
            is_temporary = reply is None or reply.startswith((b"-TRYAGAIN", b"-UNKNOWN"))
            if not is_temporary or time.monotonic() > deadline:
                raise AssertionError(f"{words[0]} {words[1]}: {(reply or b'no reply')[:200]}")
            time.sleep(PAUSE_SECONDS)

    def try_once(self, *words):
        try:
            if self.raw is None:
                self.raw = redis_server.Raw(self.port)
            return self.raw.ask(*words)
        except (OSError, EOFError):
            self.close()
            return None

    def close(self):
        if self.raw is not None:
            self.raw.close()
        self.raw = None
