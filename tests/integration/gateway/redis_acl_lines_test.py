"""Users that are copied from the ACL LIST of another server may do what they did there, and no more.

Usage: run redis_acl_lines_test PROGRAMS SERVER
"""

import os
import pathlib
import random
import sys

from harness import cluster_processes as processes, redis_server
from harness.daemons import Daemon, free_port, wait_until
from redis_acl_rules import COMMANDS, commands_of, decode, shortest_call

USERS = 150
CALLS = "SELECT 1; MOVE K 1; COPY K K DB 2; SWAPDB 0 1; SWAPDB 1 2; SET K 1 IFEQ 2; MSETEX 2 K 1 K 2"
STRICTER = {"copy", "hgetex", "move", "swapdb", "sync", "pfmerge"}  # NoKV checks more of their databases or keys.


def random_selector(pick, names, categories, databases):
    return [pick(["+@all", "-@all"]), pick(["~*", "~a", "%R~*", "%W~*"]), pick(["&*", "&a"]), *pick(databases),
            *(pick("+-") + pick(pick([names, categories])) for _ in range(pick(range(12))))]


def add_users(source, pick):
    names = sorted(commands_of(source))
    categories = ["@" + name for name in decode(source.ask("ACL", "CAT"))]
    has_databases = b"alldbs" in source.ask("ACL", "LIST")
    databases = [[], ["db=0"], ["db=0,1"], ["db=1,2"], ["resetdbs"]] if has_databases else [[]]
    source.ask("ACL", "SETUSER", "all-names", *(sign + name for name in names + categories for sign in "+-"))
    for user in range(USERS):
        first, second = (random_selector(pick, names, categories, databases) for _ in range(2))
        assert source.ask("ACL", "SETUSER", user, *first, *pick([[], [f"({' '.join(second)})"]])) == b"+OK\r\n"


def differences(source, target, pick):
    entries = commands_of(source)
    # WAIT doesn't block in NoKV, and is not in @blocking.
    shared = sorted(entries.keys() & commands_of(target).keys() - {"wait"})
    found = {}
    for user in range(USERS):
        calls = [shortest_call(entries[name], lambda: pick("ab")) for name in shared]
        calls += [[pick("ab") if word in "KC" else word for word in words]
                  for words in COMMANDS + [call.split() for call in CALLS.split(";")]]
        for client in source, target:
            client.send(b"".join(redis_server.encode("ACL", "DRYRUN", user, *call) for call in calls))
        for call in calls:
            theirs, ours = source.reply(), target.reply()
            if theirs.startswith(b"-ERR") or ours.startswith(b"-ERR wrong number"):  # No valid call for both.
                continue
            if theirs[:1] != ours[:1] and (ours == b"+OK\r\n" or call[0].lower() not in STRICTER):
                found[call[0], ours[:1]] = f"user {user}: {call}: {theirs} there, {ours} here"
    return list(found.values())


def main(programs, server):
    pick, port = random.Random(1).choice, free_port()
    with redis_server.scratch() as scratch:
        workdir, file = redis_server.workdir(scratch), pathlib.Path(scratch, "users.acl")
        real = Daemon("server", [server, "--bind", "127.0.0.1", "--port", str(port), "--dir", scratch],
                      os.path.join(scratch, "server.log"))
        gateway = redis_server.Nokv(os.path.join(programs, "nokv-redis"), workdir, "--log-level", "error")
        try:
            real.start()
            wait_until("the server answers", lambda: processes.ask(port, "PING"))
            source, target = redis_server.Raw(port), gateway.connect()
            add_users(source, pick)
            file.write_text("\n".join(decode(source.ask("ACL", "LIST"))))
            print(processes.output_of(processes.run_nokv(programs, "user", "import", "--workdir", workdir, str(file))))
            wait_until("the gateway has the users", lambda: b"all-names" in target.ask("ACL", "USERS"))
            return "\n".join(differences(source, target, pick)) or None
        finally:
            real.kill()
            gateway.kill()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
