"""Sends random commands to nokv-redis and to redis-server 7.0. The same bytes must come back.

Usage: run redis_differential NOKV_REDIS_BINARY [SEED [COMMANDS]]
Skipped (exit code 77) where there is no redis-server 7.0.
"""

import sys

import redis_comparison
from harness import redis_server
from harness.redis_server import Nokv, RealRedis
from redis_commands import VALUES, Source
from redis_large_values import compare_large_values

STREAMS = [
    b"PING\r\nCLIENT REPLY SKIP\r\nPING a\r\nPING b\r\nCLIENT REPLY OFF\r\nPING c\r\nCLIENT REPLY SKIP\r\n"
    b"NOSUCH\r\nCLIENT REPLY ON\r\nPING d\r\nCLIENT REPLY x\r\nCLIENT REPLY SKIP\r\nRESET\r\nPING\r\n",
    b"MULTI\r\nEXEC\r\nMULTI\r\nMULTI\r\nDISCARD\r\nMULTI\r\nNOSUCH\r\nEXEC\r\nMULTI x\r\nEXEC\r\n",
    b"MULTI\r\nQUIT\r\nPING\r\n", b"MULTI\r\nPING\r\nEXEC x\r\nPING\r\n",
    b"PING\r\n", b"\r\n\r\nPING\r\n", b"*0\r\nPING\r\n", b"*-1\r\nPING\r\n", b"*abc\r\n", b"*1\r\nPING\r\n",
    b"*1\r\n$-1\r\n", b"*1\r\n$abc\r\n", b"*1\r\n$536870913\r\n", b"*2147483648\r\n", b'SET "a\r\n',
    b"SET k 'v\r\n", b'SET k "v"x\r\n', b'SET "\\x41" "\\n"\r\nGET A\r\n', b"get\tk\n", b"*1\r\n\r\n",
    b"FOO\r\n", b"GET\r\n", b"QUIT\r\nPING\r\n", b"PING\r\n*x\r\n", b"POST / HTTP/1.1\r\n\r\n",
    b"Host: x\r\nPING\r\n", b"x" * 70000, b"*" + b"1" * 70000, b"*1\r\n$" + b"1" * 70000,
    b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$-5\r\n", b"*1\r\n$4\r\nPINGxxPING\r\n", b"PING\r\n",
    b"*1\r\n:4\r\n", b"$4\r\nPING\r\n", b"+PING\r\n", b"'a'b\r\n", b"\"\" x\r\n",
]


def compare_streams(ours, theirs):
    for stream in STREAMS:
        replies = []
        for server in (ours, theirs):
            client = server.connect()
            try:
                client.send(stream)
                client.socket.shutdown(1)
            except OSError:
                pass
            replies.append(client.rest())
            client.close()
        # If a server leaves input unread, its reply may be lost when the connection closes.
        if replies[0] != replies[1] and len(stream) < 60000:
            return "stream %r\n  nokv-redis:   %r\n  redis-server: %r" % (stream[:80], *replies)
    return None


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    if not RealRedis.available():
        redis_server.skip("no redis-server 7.0 on this machine")
    seed = int(sys.argv[2]) if len(sys.argv) > 2 else 1
    count = int(sys.argv[3]) if len(sys.argv) > 3 else 40000
    theirs = RealRedis()
    try:
        with redis_server.scratch() as scratch:
            ours = Nokv(sys.argv[1], redis_server.workdir(scratch))
            try:
                difference = (
                    compare_streams(ours, theirs)
                    or redis_comparison.compare_dumps(ours, theirs, VALUES + ["ab" * 40000])
                    or redis_comparison.compare_collection_dumps(ours, theirs)
                    or redis_comparison.compare_stream_dumps(ours, theirs)
                    or redis_comparison.compare_commands(ours, theirs, Source(seed), count)
                    or redis_comparison.compare_watches(ours, theirs, Source(seed), count // 20)
                    or compare_large_values(ours, theirs, seed, count // 40))
            finally:
                ours.stop()
    finally:
        theirs.stop()
    if difference:
        sys.exit("seed %d: %s" % (seed, difference))
    print("seed %d: %d streams and %d commands, the same replies" % (seed, len(STREAMS), count))


if __name__ == "__main__":
    main()
