"""Runs units of the Redis test suite against new servers, and counts the results.

Usage: run redis_suite [--cluster] FOLDER PROGRAMS [UNIT...]

FOLDER has the source of Redis in `source`, and gets the output of each unit. tests/redis_suite.sh
prepares it.
"""

import contextlib
import os
import re
import signal
import subprocess
import sys

from harness import cluster_processes, redis_server

# Those that can test a server that they have not started.
UNITS = """
type/string type/incr type/hash type/list type/list-2 type/list-3 type/set type/zset type/stream
type/stream-cgroups keyspace expire scan multi sort bitops bitfield geo hyperloglog dump protocol quit
pubsub scripting functions introspection introspection-2 info-command slowlog latency-monitor pause
tracking lazyfree querybuf violations other
""".split()

# These tests need a server of their own, or commands for the developers of Redis.
SKIPPED_TAGS = "-needs:debug -needs:repl -needs:save -needs:config-maxmemory"

# A write to a cluster waits for three disks, and some tests make 10,000, one after the other.
UNIT_SECONDS = {"cluster": 1200, "nokv-redis": 300, "redis-server": 300}


@contextlib.contextmanager
def started(kind, programs):
    """The port of a new server without data."""
    with redis_server.scratch() as scratch:
        if kind == "cluster":
            with cluster_processes.Cluster(programs, scratch) as cluster:
                yield cluster.start().port
            return
        server = (redis_server.RealRedis() if kind == "redis-server" else
                  redis_server.Nokv(os.path.join(programs, "nokv-redis"), redis_server.workdir(scratch)))
        try:
            yield server.port
        finally:
            server.stop()


def run_unit(folder, unit, port, log, seconds):
    """The numbers of passed, failed and skipped tests, and whether the unit has ended in time."""
    port_of_suite = 20_000 + 64 * (os.getpid() % 300)  # Two runs at a time need different ports.
    command = ["./runtest", "--host", "127.0.0.1", "--port", str(port), "--durable", "--no-latency",
               "--ignore-encoding", "--ignore-digest", "--tags", SKIPPED_TAGS, "--single", "unit/" + unit,
               "--baseport", str(port_of_suite)]
    with open(log, "wb") as output:
        suite = subprocess.Popen(command, cwd=os.path.join(folder, "source"), stdin=subprocess.DEVNULL,
                                 stdout=output, stderr=subprocess.STDOUT, start_new_session=True)
        try:
            suite.wait(seconds)
            has_ended = True
        except subprocess.TimeoutExpired:
            os.killpg(suite.pid, signal.SIGKILL)
            suite.wait()
            has_ended = False
    with open(log, encoding="utf-8", errors="replace") as output:
        text = re.sub(r"\x1b\[[\d;]*m", "", output.read())
    marks = re.findall(r"^\[(ok|err|exception|ignore)\]:", text, re.MULTILINE)
    if not marks:
        sys.exit("unit %s did not begin:\n%s" % (unit, text[-2000:]))
    return marks.count("ok"), marks.count("err") + marks.count("exception"), marks.count("ignore"), has_ended


def main():
    arguments = sys.argv[1:]
    kinds = ["nokv-redis", "redis-server"]
    if arguments[:1] == ["--cluster"]:
        kinds[0] = "cluster"
        arguments.pop(0)
    if len(arguments) < 2:
        sys.exit(__doc__)
    folder, programs, *units = arguments
    unknown = [unit for unit in units
               if not os.path.exists(os.path.join(folder, "source", "tests", "unit", unit + ".tcl"))]
    if unknown:
        sys.exit("there are no such units: " + " ".join(unknown))
    print("%-21s%-30s%s" % ("", *kinds))
    print("%-20s" % "unit" + 2 * (" %8s %8s %8s   " % ("passed", "failed", "skipped")), flush=True)
    totals = [[0, 0, 0], [0, 0, 0]]
    for unit in units or UNITS:
        line = "%-20s" % unit
        for kind, total in zip(kinds, totals):
            log = os.path.join(folder, "%s.%s.log" % (unit.replace("/", "-"), kind))
            with started(kind, programs) as port:
                *counts, has_ended = run_unit(folder, unit, port, log, UNIT_SECONDS[kind])
            line += " %8d %8d %8d %s" % (*counts, "  " if has_ended else "* ")
            total[:] = map(sum, zip(total, counts))
        print(line, flush=True)
    print("%-20s" % "all" + "".join(" %8d %8d %8d   " % tuple(total) for total in totals))
    print("*: stopped after %d s. The output is in %s." % (UNIT_SECONDS[kinds[0]], folder))


if __name__ == "__main__":
    main()
