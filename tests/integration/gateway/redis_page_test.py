"""Checks that docs/reference/redis-commands.md lists the commands that the gateway has, with a database and on a cluster.

Usage: run redis_page_test NOKV_REDIS_BINARY [--write]
With --write it updates the page instead.
"""

import pathlib
import re
import subprocess
import sys

from harness import redis_server
from harness.daemons import free_port

PAGE = pathlib.Path(__file__).resolve().parents[3] / "docs/reference/redis-commands.md"
BEGIN = "writes this table from the gateway's commands. -->\n"
END = "<!-- end of the table -->\n"

# The commands of Redis 7.4 and a few later ones by family, without those that only have subcommands.
FAMILIES = {
    "strings": """append decr decrby get getdel getex getrange getset incr incrby incrbyfloat lcs mget
        mset msetex msetnx psetex set setex setnx setrange strlen substr""",
    "bits": "bitcount bitfield bitfield_ro bitop bitpos getbit setbit",
    "hashes": """hdel hexists hexpire hexpireat hexpiretime hget hgetall hgetdel hgetex hincrby
        hincrbyfloat hkeys hlen hmget hmset hpersist hpexpire hpexpireat hpexpiretime hpttl hrandfield
        hscan hset hsetex hsetnx hstrlen httl hvals""",
    "lists": """blmove blmpop blpop brpop brpoplpush lindex linsert llen lmove lmpop lpop lpos lpush
        lpushx lrange lrem lset ltrim rpop rpoplpush rpush rpushx""",
    "sets": """sadd scard sdiff sdiffstore sinter sintercard sinterstore sismember smembers smismember
        smove spop srandmember srem sscan sunion sunionstore""",
    "sorted sets": """bzmpop bzpopmax bzpopmin zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard
        zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex
        zrangebyscore zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore
        zrevrange zrevrangebylex zrevrangebyscore zrevrank zscan zscore zunion zunionstore""",
    "streams": """xack xadd xautoclaim xclaim xdel xgroup|create xgroup|createconsumer xgroup|delconsumer
        xgroup|destroy xgroup|help xgroup|setid xinfo|consumers xinfo|groups xinfo|help
        xinfo|stream xlen xpending xrange xread xreadgroup xrevrange xsetid xtrim""",
    "geo": """geoadd geodist geohash geopos georadius georadius_ro georadiusbymember
        georadiusbymember_ro geosearch geosearchstore""",
    "hyperloglog": "pfadd pfcount pfdebug pfmerge pfselftest",
    "keys": """copy del dump exists expire expireat expiretime keys migrate move object|encoding
        object|freq object|help object|idletime object|refcount persist pexpire pexpireat
        pexpiretime pttl randomkey rename renamenx restore scan sort sort_ro touch ttl type
        unlink wait waitaof""",
    "transactions": "discard exec multi unwatch watch",
    "scripts": """eval eval_ro evalsha evalsha_ro fcall fcall_ro function|delete function|dump
        function|flush function|help function|kill function|list function|load function|restore
        function|stats script|debug script|exists script|flush script|help script|kill
        script|load""",
    "pub/sub": """psubscribe publish pubsub|channels pubsub|help pubsub|numpat pubsub|numsub
        pubsub|shardchannels pubsub|shardnumsub punsubscribe spublish ssubscribe subscribe
        sunsubscribe unsubscribe""",
    "connections": """auth client|caching client|getname client|getredir client|help client|id client|info
        client|kill client|list client|no-evict client|no-touch client|pause client|reply client|setinfo client|setname
        client|tracking client|trackinginfo client|unblock client|unpause echo hello ping quit
        reset select""",
    "server": """acl|cat acl|deluser acl|dryrun acl|genpass acl|getuser acl|help acl|list acl|load
        acl|log acl|save acl|setuser acl|users acl|whoami bgrewriteaof bgsave command command|count
        command|docs command|getkeys command|getkeysandflags command|help command|info
        command|list config|get config|help config|resetstat config|rewrite config|set dbsize
        debug failover flushall flushdb info lastsave latency|doctor latency|graph latency|help
        latency|histogram latency|history latency|latest latency|reset lolwut memory|doctor
        memory|help memory|malloc-stats memory|purge memory|stats memory|usage module|help
        module|list module|load module|loadex module|unload monitor psync replconf replicaof
        restore-asking role save shutdown slaveof slowlog|get slowlog|help slowlog|len
        slowlog|reset swapdb sync time""",
    "cluster": """asking cluster|addslots cluster|addslotsrange cluster|bumpepoch
        cluster|count-failure-reports cluster|countkeysinslot cluster|delslots cluster|delslotsrange
        cluster|failover cluster|flushslots cluster|forget cluster|getkeysinslot cluster|help
        cluster|info cluster|keyslot cluster|links cluster|meet cluster|myid cluster|myshardid cluster|nodes
        cluster|replicas cluster|replicate cluster|reset cluster|saveconfig cluster|set-config-epoch
        cluster|setslot cluster|shards cluster|slaves cluster|slots readonly readwrite""",
    # Only those for clients. Most others configure a sentinel.
    "sentinel": """sentinel|ckquorum sentinel|get-master-addr-by-name sentinel|help sentinel|master
        sentinel|masters sentinel|myid sentinel|replicas sentinel|sentinels sentinel|slaves""",
}


def commands_of(server):
    """The names of the commands and subcommands, in lower case."""
    client = server.connect()
    return set(re.findall(r"\$\d+\r\n(\S+)\r\n", client.ask("COMMAND", "LIST").decode()))


def ask_gateways(binary):
    """The commands with an embedded database, and those on a cluster."""
    with redis_server.scratch() as scratch:
        gateways = [
            redis_server.Nokv(binary, redis_server.workdir(scratch)),
            # A gateway starts without its cluster, and this command needs no data.
            redis_server.Nokv(binary, None, "--pd-addr", "127.0.0.1:%d" % free_port()),
        ]
        found = [commands_of(gateway) for gateway in gateways]
        for gateway in gateways:
            gateway.kill()
    return found


def join(names):
    """ "CLIENT (ID KILL)" for the names client|id and client|kill."""
    subcommands = {}
    for name in names:
        command, _, subcommand = name.upper().partition("|")
        subcommands.setdefault(command, []).append(subcommand)
    return " ".join(
        command if found == [""] else "%s (%s)" % (command, " ".join(filter(None, found)))
        for command, found in subcommands.items())


def state(name, found, different):
    if name not in found:
        return "missing"
    return "works*" if name in different else "works"


def make_table(embedded, cluster, different):
    lines = ["", "| family | commands | embedded | on a cluster |", "|---|---|---|---|"]
    for family, names in FAMILIES.items():
        rows = {("works", "works"): [], ("works*", "works*"): []}  # These come first.
        for name in names.split():
            states = tuple(state(name, found, different) for found in (embedded, cluster))
            rows.setdefault(states, []).append(name)
        for states, found in rows.items():
            if found:
                lines.append("| %s | %s | %s | %s |" % (family, join(found), *states))
    return "\n".join(lines) + "\n\n"


def differences(text):
    """The commands that the page's table of differences names."""
    names = set()
    section = text[text.index("## Intended"):].split("\n## ")[0]
    for row in re.findall(r"^\| ([A-Z].*?) \|", section, re.MULTILINE):
        names.update(name.replace(" ", "|") for name in row.lower().split(", "))
    return names


def main():
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    binary = sys.argv[1]
    usage = subprocess.run([binary, "--help"], capture_output=True, text=True).stdout
    if "--pd-addr" not in usage:
        redis_server.skip("this build has no clusters")
    embedded, cluster = ask_gateways(binary)
    page = PAGE.read_text()
    different = differences(page)
    known = set(" ".join(FAMILIES.values()).split())
    wrong = sorted(different - (known & embedded))
    if wrong:
        sys.exit("%s names differences of unknown or missing commands: %s" % (PAGE, " ".join(wrong)))
    start, end = page.index(BEGIN) + len(BEGIN), page.index(END)
    expected = page[:start] + make_table(embedded, cluster, different) + page[end:]
    if "--write" in sys.argv:
        PAGE.write_text(expected)
    elif page != expected:
        sys.exit("%s is outdated. To update it, run: %s %s --write" % (PAGE, sys.argv[0], binary))


if __name__ == "__main__":
    main()
