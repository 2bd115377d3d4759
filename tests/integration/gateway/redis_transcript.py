"""Plays the same steps with several clients of a server, and records what each of them receives.

So a test can compare a gateway with redis-server also where replies and messages mix.
"""

import re

from harness.redis_server import encode


def until(client, mark):
    """What the client has received before the reply to a PING that is sent now."""
    client.send(encode("PING", mark))
    received = []
    while True:
        reply = client.reply()
        if mark.encode() in reply and b"message" not in reply:
            return received
        received.append(reply)


def play(server, steps):
    """Each step is a client's name and a command. Returns one line for each reply and message."""
    clients = {}
    in_block = set()  # These clients can't be asked, because PING would wait for EXEC.
    lines = []
    try:
        for number, (name, *words) in enumerate(steps):
            if name not in clients:
                clients[name] = server.connect()
            clients[name].send(encode(*words))
            if words[0] in ("EXEC", "DISCARD"):
                in_block.discard(name)
            if words[0] == "MULTI" or name in in_block:
                reply = clients[name].reply()
                lines.append("%s %s: %r" % (words, name, reply))
                if reply[:1] == b"+":
                    in_block.add(name)
            # The client of the step comes first: then the step is done when the others are asked.
            for other in [name, *sorted(clients.keys() - {name})]:
                if other in in_block:
                    continue
                try:
                    replies = until(clients[other], "mark %d %s" % (number, other))
                except (EOFError, ConnectionError):
                    clients.pop(other).close()
                    replies = [b"disconnected"]
                for reply in replies:
                    reply = re.sub(rb"\$2\r\nid\r\n:\d+|version\r\n\$\d+\r\n[\d.]+", b"", reply)  # Of HELLO.
                    lines.append("%s %s: %r" % (words, other, reply))
        return lines
    finally:
        for client in clients.values():
            client.close()


def difference(ours, theirs, steps):
    """Describes the first line that differs; None if there is none."""
    mine, expected = play(ours, steps), play(theirs, steps)
    for mine_line, line in zip(mine + [""], expected + [""]):
        if mine_line != line:
            return "\n  ours:         %s\n  redis-server: %s" % (mine_line, line)
    return None
