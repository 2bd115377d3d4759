"""Clients of a cluster that record their operations and the answers, in the form that
nokv-check-history reads (tests/checker/README.md).

If the gateway says that an operation was not done, it has certainly failed. After a lost connection
or a timeout it may have been done, or may still be. After -UNKNOWN it can't be done any more.
"""

import os
import random
import socket
import threading
import time

from harness import redis_server

REPLY_SECONDS = 3  # A gateway times out earlier and says so, unless it is stopped itself.
PAUSE_SECONDS = 0.02  # After a failure, so that a dead gateway is not a busy loop.
THINK_SECONDS_MAX = 0.03
FINAL_READS_MAX = 10  # For each key, after the faults are over.
LARGE_VALUE_BYTES = 400  # Values of 256 bytes or more stay in the store's log.
CLIENTS_MAX = 100
PIPELINE_OPERATIONS_MAX = 4
NO_ANSWER = b"-UNKNOWN no answer\r\n"

# Operations with their weights. Only INCR changes a counter, so its value tells how many took
# effect.
OF_REGISTERS = {"GET": 40, "SET": 30, "SETNX": 12, "DEL": 12, "INCR": 6}
OF_COUNTERS = {"GET": 40, "INCR": 60}

RUN_COMMAND = "return redis.call(unpack(ARGV))"
RUN_ON_PAIR = "return {redis.call(ARGV[1], KEYS[1]), redis.call(ARGV[1], KEYS[2])}"


class Connection(redis_server.Raw):
    def __init__(self, address):
        self.socket = socket.create_connection(address, timeout=REPLY_SECONDS)
        self.buffer = bytearray()


class Client(threading.Thread):
    """Runs one operation at a time on registers and counters, through any of the gateways."""

    def __init__(self, number, gateways, registers, counters, folder, seed):
        super().__init__(daemon=True)
        self.number, self.gateways = number, gateways
        self.registers, self.counters = registers, counters
        self.random = random.Random(f"{seed}/{number}")
        self.path = os.path.join(folder, f"history-{number}.txt")
        self.file = None
        self.connection = None
        self.written = 0
        self.unanswered = [0] * PIPELINE_OPERATIONS_MAX  # For each place in a pipeline.
        self.outcomes = {"ok": 0, "fail": 0, "unknown": 0}
        self.strange = []  # Answers that must not happen.
        self.stopping = threading.Event()

    def run(self):
        with self:
            while not self.stopping.is_set():
                self.step()
                time.sleep(self.random.uniform(0, THINK_SECONDS_MAX))

    def stop(self):
        self.stopping.set()
        self.join(2 * REPLY_SECONDS)
        if self.is_alive():
            self.strange.append("the client does not end")

    def read_all(self, gateway):
        """Instead of start(): reads every key through one gateway, until each has an answer."""
        self.gateways = [gateway]
        with self:
            self.read_keys()

    def read_keys(self):
        for key in [*self.registers, *self.counters]:
            if not any(self.do("GET", key) for _ in range(FINAL_READS_MAX)):
                self.strange.append(f"no answer to a last GET {key}")

    def __enter__(self):
        self.file = open(self.path, "w", encoding="ascii")
        self.file.write("nokv-history 1\n")
        return self

    def __exit__(self, kind, error, trace):
        self.disconnect()
        self.file.close()

    def step(self):
        self.do(*self.choose())

    def choose(self):
        """The name and the key of a random operation."""
        key = self.random.choice([*self.registers, *self.counters])
        weights = OF_COUNTERS if key in self.counters else OF_REGISTERS
        return self.random.choices(list(weights), list(weights.values()))[0], key

    def do(self, name, key):
        """Runs one operation. Returns whether it got a valid answer."""
        if not self.connect():
            time.sleep(PAUSE_SECONDS)
            return False
        words = self.begin(name, key)
        try:
            reply = self.connection.ask(*words)
        except (OSError, EOFError):
            self.disconnect()
            reply = NO_ANSWER
        if self.end(name, reply):
            return True
        time.sleep(PAUSE_SECONDS)
        return False

    def begin(self, name, key, place=0):
        """Records the call of an operation, and returns its command."""
        value = self.new_value()
        call, words = {
            "GET": ("get {0}", ["GET", key]),
            "SET": ("put {0} {1}", ["SET", key, value]),
            "SETNX": ("cas {0} - {1}", ["SET", key, value, "NX"]),
            "DEL": ("delete {0}", ["DEL", key]),
            "INCR": ("incr {0} 1", ["INCR", key]),
        }[name]
        self.note(call.format(quoted(key.encode()), quoted(value.encode())), place)
        return words

    def end(self, name, reply, place=0):
        """Records the outcome of an operation. Returns whether the reply is a valid answer."""
        outcome = self.outcome(name, reply)
        self.outcomes[outcome.split()[0]] += 1
        if reply is NO_ANSWER:  # The call stays open, so the place gets a new client number.
            self.unanswered[place] += 1
        else:
            self.note(outcome, place)
        return outcome.startswith("ok")

    def outcome(self, name, reply):
        result = result_of(name, reply)
        if result is not None:
            return "ok" + result
        if reply.startswith(b"-TRYAGAIN "):
            return "fail"
        if not reply.startswith(b"-UNKNOWN "):
            self.strange.append(f"{name}: {reply!r}")
        return "unknown"

    def new_value(self):
        self.written += 1
        value = f"v{self.number}.{self.written}"
        return value.ljust(LARGE_VALUE_BYTES, ".") if self.written % 4 == 0 else value

    def note(self, what, place):
        """The checker allows a client one operation at a time. So each place in a pipeline is a client."""
        place += PIPELINE_OPERATIONS_MAX * self.unanswered[place]
        self.file.write(f"{time.monotonic_ns()} {self.number + CLIENTS_MAX * place} {what}\n")

    def connect(self):
        if self.connection is None:
            try:
                self.connection = Connection(self.random.choice(self.gateways))
            except OSError:
                return False
        return True

    def disconnect(self):
        if self.connection is not None:
            self.connection.close()
        self.connection = None


class PipelineClient(Client):
    """Sends pipelines whose operations are plain commands, scripts and MULTI blocks.

    It also uses `pairs` of counters in different regions. A script or block increments or reads both
    counters, so they must always be equal. The history has only the first one.
    """

    def __init__(self, *arguments, pairs):
        super().__init__(*arguments)
        self.twins = dict(pairs)

    def step(self):
        count = self.random.randint(1, PIPELINE_OPERATIONS_MAX)
        if not self.do_all([self.choose() for _ in range(count)]):
            time.sleep(PAUSE_SECONDS)

    def choose(self):
        if self.random.random() < 0.25:
            return self.random.choice(list(OF_COUNTERS)), self.random.choice(list(self.twins))
        return super().choose()

    def read_keys(self):
        super().read_keys()
        for key in self.twins:
            if not any(self.do_all([("GET", key)]) for _ in range(FINAL_READS_MAX)):
                self.strange.append(f"no answer to a last read of the pair {key}")

    def do_all(self, operations):
        """Runs the operations as one pipeline. Returns whether all got a valid answer."""
        if not self.connect():
            return False
        requests = [self.wrap(self.begin(name, key, place))
                    for place, (name, key) in enumerate(operations)]
        valid = []
        try:
            self.connection.send(b"".join(redis_server.encode(*words)
                                          for commands in requests for words in commands))
            for (name, key), commands in zip(operations, requests):
                replies = [self.connection.reply() for _ in commands]
                valid.append(self.end(name, self.unwrap(key, replies), len(valid)))
        except (OSError, EOFError):
            self.disconnect()
        for name, _ in operations[len(valid):]:
            valid.append(self.end(name, NO_ANSWER, len(valid)))
        return all(valid)

    def wrap(self, words):
        """The commands that do an operation in a random form."""
        name, key = words[:2]
        if key in self.twins:
            return self.random.choice([[["EVAL", RUN_ON_PAIR, 2, key, self.twins[key], name]],
                                       [["MULTI"], words, [name, self.twins[key]], ["EXEC"]]])
        return self.random.choice([[words], [["EVAL", RUN_COMMAND, 0, *words]],
                                   [["MULTI"], words, ["EXEC"]]])

    def unwrap(self, key, replies):
        """The reply that the operation would have had as a plain command."""
        *queued, reply = replies
        if not all(each.startswith((b"+OK", b"+QUEUED", b"-TRYAGAIN ")) for each in queued):
            self.strange.append(f"a block for {key}: {replies!r}")
        if key not in self.twins or not reply.startswith(b"*2\r\n"):
            return reply.removeprefix(b"*1\r\n")
        both = reply.removeprefix(b"*2\r\n")
        first = both[:len(both) // 2]
        if both != 2 * first:
            self.strange.append(f"the counters of the pair {key} differ: {reply!r}")
            return NO_ANSWER
        return first


def result_of(name, reply):
    """A valid answer in the text form of the history, or None for any other answer."""
    if name == "GET" and reply.startswith(b"$"):
        return " -" if reply == b"$-1\r\n" else " " + quoted(reply.split(b"\r\n", 1)[1][:-2])
    if name == "INCR" and reply.startswith(b"-ERR value is not an integer"):
        return " no"
    if name == "INCR" and reply.startswith(b":"):
        return f" {int(reply[1:-2])}"
    return {("SET", b"+OK\r\n"): "", ("SETNX", b"+OK\r\n"): " yes", ("SETNX", b"$-1\r\n"): " no",
            ("DEL", b":1\r\n"): " yes", ("DEL", b":0\r\n"): " no"}.get((name, reply))


def quoted(data):
    """The data in quotes. Bytes that can't be printed become hex digits."""
    return '"' + "".join(chr(byte) if 32 <= byte < 127 and byte not in b'"\\' else f"\\x{byte:02x}"
                         for byte in data) + '"'


def serves(address, key):
    """Whether a write of this key through this gateway is acknowledged."""
    try:
        connection = Connection(address)
    except OSError:
        return False
    try:
        return connection.ask("SET", key, "served") == b"+OK\r\n"
    except (OSError, EOFError):
        return False
    finally:
        connection.close()
