#include "gateway/command/admin/command_tips.h"

#include "gateway/command/arguments.h"

#include <array>

namespace nokv::command {
namespace {

struct TipRow {
  std::string_view names;  // Separated by spaces.
  std::string_view tips;   // Separated by spaces.
};

// The table includes all commands of Redis 7.4, even those that the gateway doesn't support.
constexpr std::array kTipRows = {
    TipRow{"client|info client|list cluster|bumpepoch cluster|count-failure-reports "
           "cluster|getkeysinslot cluster|info cluster|links cluster|nodes cluster|replicas "
           "cluster|shards cluster|slaves cluster|slots dump hrandfield hscan lastsave "
           "migrate object|encoding object|freq object|idletime object|refcount pttl spop "
           "srandmember sscan time ttl xadd xautoclaim xclaim xinfo|consumers xpending xtrim "
           "zrandmember zscan cluster|myshardid hpttl httl",
           "nondeterministic_output"},
    TipRow{"command command|docs command|info command|list function|list hgetall hkeys hvals "
           "module|list sdiff sinter smembers sunion",
           "nondeterministic_output_order"},
    TipRow{"flushall flushdb function|delete function|flush function|load function|restore "
           "memory|purge ping",
           "request_policy:all_shards response_policy:all_succeeded"},
    TipRow{"client|setinfo config|set latency|reset script|flush script|load slowlog|reset",
           "request_policy:all_nodes response_policy:all_succeeded"},
    TipRow{"function|stats info memory|doctor memory|malloc-stats memory|stats",
           "nondeterministic_output request_policy:all_shards response_policy:special"},
    TipRow{"latency|doctor latency|graph latency|histogram latency|history latency|latest",
           "nondeterministic_output request_policy:all_nodes response_policy:special"},
    TipRow{"del exists touch unlink", "request_policy:multi_shard response_policy:agg_sum"},
    TipRow{"function|kill script|kill", "request_policy:all_shards response_policy:one_succeeded"},
    TipRow{"dbsize", "request_policy:all_shards response_policy:agg_sum"},
    TipRow{"keys", "request_policy:all_shards nondeterministic_output_order"},
    TipRow{"mget", "request_policy:multi_shard"},
    TipRow{"mset msetex", "request_policy:multi_shard response_policy:all_succeeded"},
    TipRow{"msetnx", "request_policy:multi_shard response_policy:agg_min"},
    TipRow{"randomkey", "request_policy:all_shards nondeterministic_output"},
    TipRow{"scan", "nondeterministic_output request_policy:special"},
    TipRow{"script|exists", "request_policy:all_shards response_policy:agg_logical_and"},
    TipRow{"slowlog|get", "request_policy:all_nodes nondeterministic_output"},
    TipRow{"slowlog|len",
           "request_policy:all_nodes response_policy:agg_sum nondeterministic_output"},
    TipRow{"wait waitaof", "request_policy:all_shards response_policy:agg_min"},
};

}  // namespace

std::vector<std::string_view> TipsOf(std::string_view name) {
  for (const TipRow& row : kTipRows) {
    if (HasWord(row.names, name)) return SplitWords(row.tips);
  }
  return {};
}

}  // namespace nokv::command
