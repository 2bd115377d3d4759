#include "gateway/command/admin/argument_syntax.h"

#include "gateway/command/arguments.h"

#include <algorithm>
#include <array>

namespace nokv::command {
namespace {

struct SyntaxRow {
  std::string_view names;  // Separated by spaces.
  std::string_view syntax;
};

// An argument has one of these forms:
//
//   [?][*][+][TOKEN@]name:type     a value; `type` is the first letter of its type in kTypes
//   [?][*][+][TOKEN@]name(...)     all of the arguments in the brackets
//   [?][*][+][TOKEN@]name<...>     one of them
//
// ? means that the argument is optional, * that it may be repeated, and + that its token is
// repeated too. For keys, the index of their KeySpec follows the type `k`. An argument of type `t`
// (pure-token) has no value; without TOKEN@, its token is its name in upper case.
//
// The table includes all commands of Redis 7.4, even those that the gateway doesn't support.
constexpr SyntaxRow kSyntaxRows[] = {
    {"acl|cat", "?categoryname:s"},
    {"acl|deluser", "*username:s"},
    {"acl|dryrun", "username:s command:s ?*arg:s"},
    {"acl|genpass", "?bits:i"},
    {"acl|getuser", "username:s"},
    {"acl|log", "?operation<count:i reset:t>"},
    {"acl|setuser", "username:s ?*rule:s"},
    {"append getset setnx", "key:k0 value:s"},
    {"auth", "?username:s password:s"},
    {"bgsave", "?schedule:t"},
    {"bitcount", "key:k0 ?index(start:i end:i ?index_unit<byte:t bit:t>)"},
    {"bitfield",
     "key:k0 ?*operation<GET@encoding_offset(encoding:s offset:i) "
     "write(?OVERFLOW@wrap_sat_fail<wrap:t sat:t fail:t> "
     "write_operation<SET@encoding_offset_value(encoding:s offset:i value:i) "
     "INCRBY@encoding_offset_increment(encoding:s offset:i increment:i)>)>"},
    {"bitfield_ro", "key:k0 ?*+GET@encoding_offset(encoding:s offset:i)"},
    {"bitop", "operation:s destkey:k0 *key:k1"},
    {"bitpos", "key:k0 bit:i ?index(start:i ?end_index(end:i ?index_unit<byte:t bit:t>))"},
    {"blmove",
     "source:k0 destination:k1 wherefrom<left:t right:t> whereto<left:t right:t> timeout:d"},
    {"blmpop", "timeout:d numkeys:i *key:k0 where<left:t right:t> ?COUNT@count:i"},
    {"blpop brpop bzpopmax bzpopmin", "*key:k0 timeout:d"},
    {"brpoplpush", "source:k0 destination:k1 timeout:d"},
    {"bzmpop", "timeout:d numkeys:i *key:k0 where<min:t max:t> ?COUNT@count:i"},
    {"client|caching", "mode<yes:t no:t>"},
    {"client|kill",
     "filter<ip:port:s *new-format<?ID@client-id:i ?TYPE@normal_master_slave_pubsub<normal:t "
     "master:t slave:t replica:t pubsub:t> ?USER@username:s ?ADDR@ip:port:s ?LADDR@ip:port:s "
     "?SKIPME@yes/no:s ?MAXAGE@maxage:i>>"},
    {"client|list",
     "?TYPE@normal_master_replica_pubsub<normal:t master:t replica:t pubsub:t> "
     "?ID@id(*client-id:i)"},
    {"client|no-evict client|no-touch", "enabled<on:t off:t>"},
    {"client|pause", "timeout:i ?mode<write:t all:t>"},
    {"client|reply", "on_off_skip<on:t off:t skip:t>"},
    {"client|setinfo", "attr<LIB-NAME@libname:s LIB-VER@libver:s>"},
    {"client|setname", "connection-name:s"},
    {"client|tracking",
     "status<on:t off:t> ?REDIRECT@client-id:i ?*+PREFIX@prefix:s ?bcast:t ?optin:t "
     "?optout:t ?noloop:t"},
    {"client|unblock", "client-id:i ?timeout_error<timeout:t error:t>"},
    {"cluster|addslots cluster|delslots", "*slot:i"},
    {"cluster|addslotsrange cluster|delslotsrange",
     "*start-slot_end-slot(start-slot:i end-slot:i)"},
    {"cluster|count-failure-reports cluster|forget cluster|replicas cluster|replicate "
     "cluster|slaves",
     "node-id:s"},
    {"cluster|countkeysinslot", "slot:i"},
    {"cluster|failover", "?options<force:t takeover:t>"},
    {"cluster|getkeysinslot", "slot:i count:i"},
    {"cluster|keyslot", "key:s"},
    {"cluster|meet", "ip:s port:i ?cluster_bus_port:i"},
    {"cluster|reset", "?hard_soft<hard:t soft:t>"},
    {"cluster|set-config-epoch", "config-epoch:i"},
    {"cluster|setslot",
     "slot:i subcommand<IMPORTING@node-id:s MIGRATING@node-id:s NODE@node-id:s stable:t>"},
    {"command|docs command|info", "?*command-name:s"},
    {"command|list",
     "?FILTERBY@filterby<MODULE@module-name:s ACLCAT@category:s PATTERN@pattern:p>"},
    {"config|get", "*parameter(parameter:s)"},
    {"config|set", "*parameter_value(parameter:s value:s)"},
    {"copy", "source:k0 destination:k1 ?DB@destination-db:i ?replace:t"},
    {"decr dump expiretime get getdel hgetall hkeys hlen hvals incr llen object|encoding "
     "object|freq object|idletime object|refcount persist pexpiretime pttl scard smembers "
     "strlen ttl type xinfo|groups xlen zcard",
     "key:k0"},
    {"decrby", "key:k0 decrement:i"},
    {"del exists mget pfcount sdiff sinter sunion touch unlink watch", "*key:k0"},
    {"echo", "message:s"},
    {"eval eval_ro", "script:s numkeys:i ?*key:k0 ?*arg:s"},
    {"evalsha evalsha_ro", "sha1:s numkeys:i ?*key:k0 ?*arg:s"},
    {"expire", "key:k0 seconds:i ?condition<nx:t xx:t gt:t lt:t>"},
    {"expireat", "key:k0 unix-time-seconds:u ?condition<nx:t xx:t gt:t lt:t>"},
    {"failover", "?TO@target(host:s port:i ?force:t) ?abort:t ?TIMEOUT@milliseconds:i"},
    {"fcall fcall_ro", "function:s numkeys:i ?*key:k0 ?*arg:s"},
    {"flushall flushdb function|flush script|flush", "?async<async:t sync:t>"},
    {"function|delete", "library-name:s"},
    {"function|list", "?LIBRARYNAME@library-name-pattern:s ?withcode:t"},
    {"function|load", "?replace:t function-code:s"},
    {"function|restore", "serialized-value:s ?policy<flush:t append:t replace:t>"},
    {"geoadd",
     "key:k0 ?condition<nx:t xx:t> ?CH@change:t *longitude_latitude_member(longitude:d "
     "latitude:d member:s)"},
    {"geodist", "key:k0 member1:s member2:s ?unit<m:t km:t ft:t mi:t>"},
    {"geohash geopos sadd smismember srem zmscore zrem", "key:k0 *member:s"},
    {"georadius",
     "key:k0 longitude:d latitude:d radius:d unit<m:t km:t ft:t mi:t> ?withcoord:t "
     "?withdist:t ?withhash:t ?count(COUNT@count:i ?any:t) ?order<asc:t desc:t> "
     "?STORE@key:k1 ?STOREDIST@key:k2"},
    {"georadius_ro",
     "key:k0 longitude:d latitude:d radius:d unit<m:t km:t ft:t mi:t> ?withcoord:t "
     "?withdist:t ?withhash:t ?count(COUNT@count:i ?any:t) ?order<asc:t desc:t>"},
    {"georadiusbymember",
     "key:k0 member:s radius:d unit<m:t km:t ft:t mi:t> ?withcoord:t ?withdist:t ?withhash:t "
     "?count(COUNT@count:i ?any:t) ?order<asc:t desc:t> ?STORE@key:k1 ?STOREDIST@key:k2"},
    {"georadiusbymember_ro",
     "key:k0 member:s radius:d unit<m:t km:t ft:t mi:t> ?withcoord:t ?withdist:t ?withhash:t "
     "?count(COUNT@count:i ?any:t) ?order<asc:t desc:t>"},
    {"geosearch",
     "key:k0 from<FROMMEMBER@member:s FROMLONLAT@longitude_latitude(longitude:d latitude:d)> "
     "by<circle(BYRADIUS@radius:d unit<m:t km:t ft:t mi:t>) box(BYBOX@width:d height:d "
     "unit<m:t km:t ft:t mi:t>)> ?order<asc:t desc:t> ?count(COUNT@count:i ?any:t) "
     "?withcoord:t ?withdist:t ?withhash:t"},
    {"geosearchstore",
     "destination:k0 source:k1 from<FROMMEMBER@member:s "
     "FROMLONLAT@longitude_latitude(longitude:d latitude:d)> by<circle(BYRADIUS@radius:d "
     "unit<m:t km:t ft:t mi:t>) box(BYBOX@width:d height:d unit<m:t km:t ft:t mi:t>)> "
     "?order<asc:t desc:t> ?count(COUNT@count:i ?any:t) ?storedist:t"},
    {"getbit", "key:k0 offset:i"},
    {"getex",
     "key:k0 ?expiration<EX@seconds:i PX@milliseconds:i EXAT@unix-time-seconds:u "
     "PXAT@unix-time-milliseconds:u persist:t>"},
    {"getrange substr", "key:k0 start:i end:i"},
    {"hdel hmget", "key:k0 *field:s"},
    {"hello",
     "?arguments(protover:i ?AUTH@username_password(username:s password:s) "
     "?SETNAME@clientname:s)"},
    {"hexists hget hstrlen", "key:k0 field:s"},
    {"hexpire",
     "key:k0 seconds:i ?condition<nx:t xx:t gt:t lt:t> FIELDS@fields(numfields:i *field:s)"},
    {"hexpireat",
     "key:k0 unix-time-seconds:u ?condition<nx:t xx:t gt:t lt:t> FIELDS@fields(numfields:i "
     "*field:s)"},
    {"hexpiretime hgetdel hpersist hpexpiretime hpttl httl",
     "key:k0 FIELDS@fields(numfields:i *field:s)"},
    {"hgetex",
     "key:k0 ?expiration<EX@seconds:i PX@milliseconds:i EXAT@unix-time-seconds:u "
     "PXAT@unix-time-milliseconds:u persist:t> FIELDS@fields(numfields:i *field:s)"},
    {"hincrby", "key:k0 field:s increment:i"},
    {"hincrbyfloat", "key:k0 field:s increment:d"},
    {"hmset hset", "key:k0 *field_value(field:s value:s)"},
    {"hpexpire",
     "key:k0 milliseconds:i ?condition<nx:t xx:t gt:t lt:t> FIELDS@fields(numfields:i *field:s)"},
    {"hpexpireat",
     "key:k0 unix-time-milliseconds:u ?condition<nx:t xx:t gt:t lt:t> FIELDS@fields(numfields:i "
     "*field:s)"},
    {"hrandfield", "key:k0 ?options(count:i ?withvalues:t)"},
    {"hscan", "key:k0 cursor:i ?MATCH@pattern:p ?COUNT@count:i ?novalues:t"},
    {"hsetex",
     "key:k0 ?condition<fnx:t fxx:t> ?expiration<EX@seconds:i PX@milliseconds:i "
     "EXAT@unix-time-seconds:u PXAT@unix-time-milliseconds:u keepttl:t> FIELDS@fields(numfields:i "
     "*data(field:s value:s))"},
    {"hsetnx", "key:k0 field:s value:s"},
    {"incrby", "key:k0 increment:i"},
    {"incrbyfloat", "key:k0 increment:d"},
    {"info", "?*section:s"},
    {"keys", "pattern:p"},
    {"latency|graph latency|history", "event:s"},
    {"latency|histogram", "?*command:s"},
    {"latency|reset", "?*event:s"},
    {"lcs", "key1:k0 key2:k0 ?len:t ?idx:t ?MINMATCHLEN@len:i ?withmatchlen:t"},
    {"lindex", "key:k0 index:i"},
    {"linsert", "key:k0 where<before:t after:t> pivot:s element:s"},
    {"lmove", "source:k0 destination:k1 wherefrom<left:t right:t> whereto<left:t right:t>"},
    {"lmpop", "numkeys:i *key:k0 where<left:t right:t> ?COUNT@count:i"},
    {"lolwut", "?VERSION@version:i"},
    {"lpop rpop spop srandmember zpopmax zpopmin", "key:k0 ?count:i"},
    {"lpos", "key:k0 element:s ?RANK@rank:i ?COUNT@num-matches:i ?MAXLEN@len:i"},
    {"lpush lpushx rpush rpushx", "key:k0 *element:s"},
    {"lrange ltrim zremrangebyrank", "key:k0 start:i stop:i"},
    {"lrem", "key:k0 count:i element:s"},
    {"lset", "key:k0 index:i element:s"},
    {"memory|usage", "key:k0 ?SAMPLES@count:i"},
    {"migrate",
     "host:s port:i key_or_empty_string<key:k0 @empty_string:t> destination-db:i timeout:i "
     "?copy:t ?replace:t ?authentication<?AUTH@password:s "
     "?AUTH2@username_password(username:s password:s)> ?*KEYS@key:k1"},
    {"module|load", "path:s ?*arg:s"},
    {"module|loadex", "path:s ?*+CONFIG@configs(name:s value:s) ?*ARGS@args(arg:s)"},
    {"module|unload", "name:s"},
    {"move", "key:k0 db:i"},
    {"mset msetnx", "*key_value(key:k0 value:s)"},
    {"msetex",
     "numkeys:i *data(key:k0 value:s) ?condition<nx:t xx:t> ?expiration<EX@seconds:i "
     "PX@milliseconds:i EXAT@unix-time-seconds:u PXAT@unix-time-milliseconds:u keepttl:t>"},
    {"pexpire", "key:k0 milliseconds:i ?condition<nx:t xx:t gt:t lt:t>"},
    {"pexpireat", "key:k0 unix-time-milliseconds:u ?condition<nx:t xx:t gt:t lt:t>"},
    {"pfadd", "key:k0 ?*element:s"},
    {"pfdebug", "subcommand:s key:k0"},
    {"pfmerge", "destkey:k0 *sourcekey:k1"},
    {"ping", "?message:s"},
    {"psetex", "key:k0 milliseconds:i value:s"},
    {"psubscribe", "*pattern(pattern:p)"},
    {"psync", "replicationid:s offset:i"},
    {"publish", "channel:s message:s"},
    {"pubsub|channels pubsub|shardchannels", "?pattern:p"},
    {"pubsub|numsub unsubscribe", "?*channel:s"},
    {"pubsub|shardnumsub sunsubscribe", "?*shardchannel:s"},
    {"punsubscribe", "?*pattern:p"},
    {"rename renamenx", "key:k0 newkey:k1"},
    {"replicaof slaveof", "args<host-port(host:s port:i) no-one(no:t one:t)>"},
    {"restore restore-asking",
     "key:k0 ttl:i serialized-value:s ?replace:t ?absttl:t ?IDLETIME@seconds:i "
     "?FREQ@frequency:i"},
    {"rpoplpush", "source:k0 destination:k1"},
    {"scan", "cursor:i ?MATCH@pattern:p ?COUNT@count:i ?TYPE@type:s"},
    {"script|debug", "mode<yes:t sync:t no:t>"},
    {"script|exists", "*sha1:s"},
    {"script|load", "script:s"},
    {"sdiffstore sinterstore sunionstore", "destination:k0 *key:k1"},
    {"select", "index:i"},
    {"set",
     "key:k0 value:s ?condition<nx:t xx:t IFEQ@ifeq-value:s> ?get:t ?expiration<EX@seconds:i "
     "PX@milliseconds:i EXAT@unix-time-seconds:u PXAT@unix-time-milliseconds:u keepttl:t>"},
    {"setbit", "key:k0 offset:i value:i"},
    {"setex", "key:k0 seconds:i value:s"},
    {"setrange", "key:k0 offset:i value:s"},
    {"shutdown", "?nosave_save<nosave:t save:t> ?now:t ?force:t ?abort:t"},
    {"sintercard zintercard", "numkeys:i *key:k0 ?LIMIT@limit:i"},
    {"sismember zscore", "key:k0 member:s"},
    {"slowlog|get", "?count:i"},
    {"smove", "source:k0 destination:k1 member:s"},
    {"sort",
     "key:k0 ?BY@pattern:p1 ?LIMIT@offset_count(offset:i count:i) ?*+GET@pattern:p1 "
     "?order<asc:t desc:t> ?ALPHA@sorting:t ?STORE@destination:k2"},
    {"sort_ro",
     "key:k0 ?BY@pattern:p1 ?LIMIT@offset_count(offset:i count:i) ?*+GET@pattern:p1 "
     "?order<asc:t desc:t> ?ALPHA@sorting:t"},
    {"spublish", "shardchannel:s message:s"},
    {"sscan zscan", "key:k0 cursor:i ?MATCH@pattern:p ?COUNT@count:i"},
    {"ssubscribe", "*shardchannel:s"},
    {"subscribe", "*channel:s"},
    {"swapdb", "index1:i index2:i"},
    {"wait", "numreplicas:i timeout:i"},
    {"waitaof", "numlocal:i numreplicas:i timeout:i"},
    {"xack", "key:k0 group:s *id:s"},
    {"xadd",
     "key:k0 ?nomkstream:t ?trim(strategy<maxlen:t minid:t> ?operator<=@equal:t "
     "~@approximately:t> threshold:s ?LIMIT@count:i) id_or_auto<*@auto_id:t id:s> "
     "*field_value(field:s value:s)"},
    {"xautoclaim", "key:k0 group:s consumer:s min-idle-time:s start:s ?COUNT@count:i ?justid:t"},
    {"xclaim",
     "key:k0 group:s consumer:s min-idle-time:s *id:s ?IDLE@ms:i "
     "?TIME@unix-time-milliseconds:u ?RETRYCOUNT@count:i ?force:t ?justid:t ?LASTID@id:s"},
    {"xdel", "key:k0 *id:s"},
    {"xgroup|create",
     "key:k0 groupname:s id<id:s $@new_id:t> ?mkstream:t ?ENTRIESREAD@entries_read:i"},
    {"xgroup|createconsumer xgroup|delconsumer", "key:k0 groupname:s consumername:s"},
    {"xgroup|destroy xinfo|consumers", "key:k0 groupname:s"},
    {"xgroup|setid", "key:k0 groupname:s id<id:s $@new_id:t> ?ENTRIESREAD@entries_read:i"},
    {"xinfo|stream", "key:k0 ?FULL@full(?COUNT@count:i)"},
    {"xpending",
     "key:k0 group:s ?filters(?IDLE@min-idle-time:i start:s end:s count:i ?consumer:s)"},
    {"xrange", "key:k0 start:s end:s ?COUNT@count:i"},
    {"xread", "?COUNT@count:i ?BLOCK@milliseconds:i STREAMS@streams(*key:k0 *id:s)"},
    {"xreadgroup",
     "GROUP@group_consumer(group:s consumer:s) ?COUNT@count:i ?BLOCK@milliseconds:i ?noack:t "
     "STREAMS@streams(*key:k0 *id:s)"},
    {"xrevrange", "key:k0 end:s start:s ?COUNT@count:i"},
    {"xsetid",
     "key:k0 last-id:s ?ENTRIESADDED@entries_added:i ?MAXDELETEDID@max_deleted_entry_id:s"},
    {"xtrim",
     "key:k0 trim(strategy<maxlen:t minid:t> ?operator<=@equal:t ~@approximately:t> "
     "threshold:s ?LIMIT@count:i)"},
    {"zadd",
     "key:k0 ?condition<nx:t xx:t> ?comparison<gt:t lt:t> ?CH@change:t ?INCR@increment:t "
     "*score_member(score:d member:s)"},
    {"zcount zremrangebyscore", "key:k0 min:d max:d"},
    {"zdiff", "numkeys:i *key:k0 ?withscores:t"},
    {"zdiffstore", "destination:k0 numkeys:i *key:k1"},
    {"zincrby", "key:k0 increment:i member:s"},
    {"zinter zunion",
     "numkeys:i *key:k0 ?*WEIGHTS@weight:i ?AGGREGATE@aggregate<sum:t min:t max:t> "
     "?withscores:t"},
    {"zinterstore zunionstore",
     "destination:k0 numkeys:i *key:k1 ?*WEIGHTS@weight:i ?AGGREGATE@aggregate<sum:t min:t "
     "max:t>"},
    {"zlexcount zremrangebylex", "key:k0 min:s max:s"},
    {"zmpop", "numkeys:i *key:k0 where<min:t max:t> ?COUNT@count:i"},
    {"zrandmember", "key:k0 ?options(count:i ?withscores:t)"},
    {"zrange",
     "key:k0 start:s stop:s ?sortby<byscore:t bylex:t> ?rev:t ?LIMIT@offset_count(offset:i "
     "count:i) ?withscores:t"},
    {"zrangebylex", "key:k0 min:s max:s ?LIMIT@offset_count(offset:i count:i)"},
    {"zrangebyscore", "key:k0 min:d max:d ?withscores:t ?LIMIT@offset_count(offset:i count:i)"},
    {"zrangestore",
     "dst:k0 src:k1 min:s max:s ?sortby<byscore:t bylex:t> ?rev:t "
     "?LIMIT@offset_count(offset:i count:i)"},
    {"zrank zrevrank", "key:k0 member:s ?withscore:t"},
    {"zrevrange", "key:k0 start:i stop:i ?withscores:t"},
    {"zrevrangebylex", "key:k0 max:s min:s ?LIMIT@offset_count(offset:i count:i)"},
    {"zrevrangebyscore", "key:k0 max:d min:d ?withscores:t ?LIMIT@offset_count(offset:i count:i)"},
};

constexpr std::array<std::string_view, 7> kTypes = {"string",  "integer",   "double",    "key",
                                                    "pattern", "unix-time", "pure-token"};

std::string_view TypeOf(char letter) {
  if (letter == 't') return "pure-token";
  return *std::find_if(kTypes.begin(), kTypes.end(),
                       [&](std::string_view type) { return type[0] == letter; });
}

std::vector<Argument> ParseList(std::string_view* text);

Argument ParseArgument(std::string_view* text) {
  Argument argument;
  // If @ follows, the character is a token and not a flag.
  for (; std::string_view("?*+").find(text->front()) != std::string_view::npos &&
         text->substr(1, 1) != "@";
       text->remove_prefix(1)) {
    argument.is_optional |= text->front() == '?';
    argument.is_repeated |= text->front() == '*';
    argument.repeats_token |= text->front() == '+';
  }
  std::string_view head = text->substr(0, text->find_first_of(" ()<>"));
  text->remove_prefix(head.size());
  if (const size_t at = head.find('@'); at != std::string_view::npos) {
    argument.token = std::string(head.substr(0, at));
    head.remove_prefix(at + 1);
  }
  if (!text->empty() && (text->front() == '(' || text->front() == '<')) {
    argument.type = text->front() == '(' ? "block" : "oneof";
    argument.name = head;
    text->remove_prefix(1);
    argument.arguments = ParseList(text);
    text->remove_prefix(1);
    return argument;
  }
  const size_t colon = head.rfind(':');
  argument.name = head.substr(0, colon);
  argument.type = TypeOf(head[colon + 1]);
  if (colon + 2 < head.size()) argument.key_spec = head[colon + 2] - '0';
  if (argument.type == "pure-token" && !argument.token) {
    argument.token = Uppered(argument.name);
  }
  return argument;
}

// Parses arguments up to a closing bracket or the end of the text.
std::vector<Argument> ParseList(std::string_view* text) {
  std::vector<Argument> arguments;
  while (!text->empty() && text->front() != ')' && text->front() != '>') {
    if (text->front() == ' ') text->remove_prefix(1);
    arguments.push_back(ParseArgument(text));
  }
  return arguments;
}

}  // namespace

std::vector<Argument> ArgumentsOf(std::string_view name) {
  for (const SyntaxRow& row : kSyntaxRows) {
    if (!HasWord(row.names, name)) continue;
    std::string_view syntax = row.syntax;
    return ParseList(&syntax);
  }
  return {};
}

}  // namespace nokv::command
