#include "gateway/command/host/configuration.h"

#include "gateway/resp/integer.h"

#include <optional>

namespace nokv::command {

Configuration::Configuration()
    : settings{
          {"acl-pubsub-default", "resetchannels"},
          {"aclfile", ""},
          {"acllog-max-len", "128"},
          {"appendfsync", "everysec"},
          {"appendonly", "yes"},
          {"bind", "127.0.0.1"},
          {"busy-reply-threshold", "5000"},
          {"client-query-buffer-limit", "1073741824"},
          {"databases", "16"},
          {"dbfilename", "dump.rdb"},
          {"dir", "."},
          {"hash-max-listpack-entries", "512"},
          {"hash-max-listpack-value", "64"},
          {"hash-max-ziplist-entries", "512"},
          {"hash-max-ziplist-value", "64"},
          {"hll-sparse-max-bytes", "3000"},
          {"latency-monitor-threshold", "0"},
          {"lfu-decay-time", "1"},
          {"lfu-log-factor", "10"},
          {"list-compress-depth", "0"},
          {"list-max-listpack-size", "-2"},
          {"list-max-ziplist-size", "-2"},
          {"lua-time-limit", "5000"},
          {"maxclients", "10000"},
          {"maxmemory", "0"},
          {"maxmemory-policy", "noeviction"},
          {"maxmemory-samples", "5"},
          {"notify-keyspace-events", ""},
          {"port", "6380"},
          {"proto-max-bulk-len", "536870912"},
          {"rdb-dialect", "redis"},
          {"save", ""},
          {"set-max-intset-entries", "512"},
          {"set-max-listpack-entries", "128"},
          {"set-max-listpack-value", "64"},
          {"slowlog-log-slower-than", "10000"},
          {"slowlog-max-len", "128"},
          {"stream-node-max-bytes", "4096"},
          {"stream-node-max-entries", "100"},
          {"tcp-keepalive", "300"},
          {"timeout", "0"},
          {"tracking-table-max-keys", "1000000"},
          {"zset-max-listpack-entries", "128"},
          {"zset-max-listpack-value", "64"},
          {"zset-max-ziplist-entries", "128"},
          {"zset-max-ziplist-value", "64"},
      } {}

int Configuration::keepalive_seconds() const {
  const std::optional<int64_t> seconds = resp::ParseInteger(settings.at("tcp-keepalive"));
  return static_cast<int>(seconds.value_or(0));
}

}  // namespace nokv::command
