// CONFIG, FLUSHALL, FLUSHDB, LASTSAVE, MODULE LIST, ROLE, TIME.
#include "gateway/clients/event_classes.h"
#include "gateway/command/admin/save_commands.h"
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/host.h"
#include "gateway/command/host/limit_settings.h"
#include "gateway/command/referrals.h"
#include "gateway/resp/integer.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

// Settings without an effect here. Clients may set them to any value. Don't add a setting here if
// clients rely on it for correctness: apply it, or refuse to change it.
constexpr std::array<std::string_view, 4> kWithoutEffect = {
    "save", "appendonly", "busy-reply-threshold", "lua-time-limit"};

// Settings that are integers.
struct NumberSetting {
  std::string_view name;
  int64_t least;
  int64_t most;
  void (*apply)(Host& host, int64_t value);
};

constexpr auto kNumbers = std::to_array<NumberSetting>({
    {"acllog-max-len", 0, INT64_MAX,
     [](Host& host, int64_t value) {
       host.access.denials.set_entries_max(static_cast<size_t>(value));
     }},
    {"hll-sparse-max-bytes", 0, INT64_MAX, [](Host&, int64_t) {}},  // Read by PFADD and PFMERGE.
    {"latency-monitor-threshold", 0, INT64_MAX,
     [](Host& host, int64_t value) {
       host.times.latency.set_threshold_millis(static_cast<uint64_t>(value));
     }},
    {"lfu-decay-time", 0, INT32_MAX, [](Host&, int64_t) {}},  // These three: ApplyLimitSettings().
    {"lfu-log-factor", 0, INT32_MAX, [](Host&, int64_t) {}},
    {"maxmemory-samples", 1, INT32_MAX, [](Host&, int64_t) {}},
    {"slowlog-log-slower-than", -1, INT64_MAX,
     [](Host& host, int64_t value) { host.times.slow_log.set_threshold_micros(value); }},
    {"slowlog-max-len", 0, INT64_MAX,
     [](Host& host, int64_t value) {
       host.times.slow_log.set_entries_max(static_cast<uint64_t>(value));
     }},
    {"stream-node-max-bytes", 0, INT64_MAX,
     [](Host& host, int64_t value) {
       host.config.node_limits.bytes = static_cast<uint64_t>(value);
     }},
    {"stream-node-max-entries", 0, INT64_MAX,
     [](Host& host, int64_t value) {
       host.config.node_limits.entries = static_cast<uint64_t>(value);
     }},
    {"tcp-keepalive", 0, INT32_MAX, [](Host&, int64_t) {}},  // Read for each new connection.
    {"timeout", 0, INT32_MAX,
     [](Host& host, int64_t value) {
       host.config.idle_timeout_ms = static_cast<uint64_t>(value) * 1000;
     }},
    {"tracking-table-max-keys", 0, INT64_MAX,
     [](Host& host, int64_t value) {
       host.messages.tracking.set_keys_max(static_cast<size_t>(value));
     }},
});

const NumberSetting* FindNumber(std::string_view name) {
  const auto found = std::find_if(kNumbers.begin(), kNumbers.end(),
                                  [&](const NumberSetting& number) { return number.name == name; });
  return found == kNumbers.end() ? nullptr : &*found;
}

// Returns true for the sizes at which Redis changes its encodings. They have no effect here either.
bool IsEncodingLimit(std::string_view name) {
  return name.starts_with("set-max-") || name.starts_with("hash-max-") ||
         name.starts_with("list-") || name.starts_with("zset-max-");
}

constexpr const char* kImmutable = "can't set immutable config";
constexpr const char* kNoInteger = "argument couldn't be parsed into an integer";

// Returns Redis's error text if the setting can't have this value; empty if it can.
std::string WhyNot(const Host& host, std::string_view name, std::string_view value) {
  if (std::find(kWithoutEffect.begin(), kWithoutEffect.end(), name) != kWithoutEffect.end()) {
    return {};
  }
  if (IsEncodingLimit(name)) {
    return resp::ParseInteger(value) ? "" : kNoInteger;
  }
  if (name == "maxmemory" || name == "maxmemory-policy") return WhyNotLimit(host, name, value);
  if (name == "notify-keyspace-events") {
    return ParseEventClasses(value) ? "" : "Invalid event class character. Use 'Ag$lshzxeKEtmdn'.";
  }
  if (const NumberSetting* const number = FindNumber(name)) {
    const std::optional<int64_t> wanted = resp::ParseInteger(value);
    if (!wanted) return kNoInteger;
    if (*wanted >= number->least && *wanted <= number->most) return {};
    return fmt::format("argument must be between {} and {} inclusive", number->least, number->most);
  }
  if (name == "appendfsync") {
    const bool is_always = IsWord(value, "always");
    if (!is_always && !IsWord(value, "everysec") && !IsWord(value, "no")) {
      return "argument(s) must be one of the following: everysec, always, no";
    }
    // Accept "no" or "everysec" even if the writes are synced more often.
    return is_always && host.config.durability == "L1" && !host.config.sync_writes ? kImmutable
                                                                                   : "";
  }
  if (name == "rdb-dialect") {
    const bool is_known = IsWord(value, "redis") || IsWord(value, "valkey");
    return is_known ? "" : "argument(s) must be one of the following: redis, valkey";
  }
  if (name == "dir" || name == "dbfilename") {  // Clients must not choose which file is written.
    return value == host.config.settings.find(name)->second ? "" : kImmutable;
  }
  return IsWord(value, Lowered(host.config.settings.find(name)->second)) ? "" : kImmutable;
}

// Returns true if the name occurs in the pairs of names and values. The pairs are valid settings
// without repetitions, so there are few.
bool IsRepeated(std::span<const std::string_view> pairs, std::string_view name) {
  for (size_t i = 0; i < pairs.size(); i += 2) {
    if (IsWord(pairs[i], name)) return true;
  }
  return false;
}

void Apply(Host& host, const std::string& name, std::string_view value) {
  if (name == "appendfsync" && !host.config.sync_writes) return;
  if (name == "notify-keyspace-events") {
    host.config.event_classes = ParseEventClasses(value).value_or(0);
    host.CombineEventClasses();
    host.config.settings[name] = ToLetters(host.config.event_classes);
    return;
  }
  if (name == "appendfsync") {
    const bool is_always = IsWord(value, "always");
    host.config.sync_writes(is_always);
    host.config.durability = is_always ? "L2" : "L1";
  }
  if (const NumberSetting* const number = FindNumber(name)) {
    number->apply(host, *resp::ParseInteger(value));
  }
  host.config.settings[name] = value;
  if (name.starts_with("maxmemory") || name.starts_with("lfu-")) ApplyLimitSettings(host);
}

// Returns true if the call has SYNC, ASYNC or no argument. All three mean the same, because the
// client never waits until memory is freed.
bool ReadFlushMode(Call& call) {
  const auto& arguments = call.arguments;
  const bool is_right =
      arguments.size() == 1 ||
      (arguments.size() == 2 && (IsWord(arguments[1], "sync") || IsWord(arguments[1], "async")));
  if (!is_right) call.reply.Error(kSyntaxError);
  return is_right;
}

absl::Status Flush(Call& call, std::optional<int> database) {
  if (!ReadFlushMode(call)) return absl::OkStatus();
  std::string rest;
  if (call.is_executed) {
    RETURN_IF_ERROR(call.keyspace.Clear(database));
  } else {
    const std::string_view from = call.has_waited ? call.session.next_part : std::string_view();
    ASSIGN_OR_RETURN(rest, call.keyspace.ClearPart(database, from));
  }
  if (rest.empty()) {
    call.reply.Ok();
  } else {
    call.wait.emplace().next_part = std::move(rest);
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ConfigGet(Call& call) {
  std::vector<std::pair<std::string_view, std::string_view>> found;
  for (const auto& [name, value] : call.host.config.settings) {
    for (const std::string_view pattern : call.arguments.subspan(2)) {
      if (!GlobMatches(pattern, name, {.ignores_case = true})) continue;
      found.emplace_back(name, value);
      break;
    }
  }
  call.reply.Map(found.size());
  for (const auto& [name, value] : found) {
    call.reply.Bulk(name);
    call.reply.Bulk(value);
  }
  return absl::OkStatus();
}

absl::Status ConfigSet(Call& call) {
  const auto pairs = call.arguments.subspan(2);
  if (pairs.size() % 2 != 0) {
    call.reply.Error("ERR wrong number of arguments for 'config|set' command");
    return absl::OkStatus();
  }
  const auto refuse = [&](size_t i, std::string_view why) {
    call.reply.Error(fmt::format("ERR CONFIG SET failed (possibly related to argument '{}') - {}",
                                 pairs[i], why));
    return absl::OkStatus();
  };
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const std::string name = Lowered(pairs[i]);
    if (!call.host.config.settings.contains(name)) {
      call.reply.Error(
          fmt::format("ERR Unknown option or number of arguments for CONFIG SET - '{}'", pairs[i]));
      return absl::OkStatus();
    }
    if (IsRepeated(pairs.first(i), name)) return refuse(i, "duplicate parameter");
  }
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const std::string why = WhyNot(call.host, Lowered(pairs[i]), pairs[i + 1]);
    if (!why.empty()) return refuse(i, why);
  }
  for (size_t i = 0; i < pairs.size(); i += 2) Apply(call.host, Lowered(pairs[i]), pairs[i + 1]);
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status ConfigResetStat(Call& call) {
  call.host.statistics.Reset();
  call.host.process.expired_keys_at_reset = call.host.backend.expired_keys();
  const backend::LimitFigures limit = call.host.limit_figures();
  call.host.process.evicted_keys_at_reset = limit.evicted_keys;
  call.host.process.exceeded_ms_at_reset = limit.total_exceeded_ms;
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status ConfigRewrite(Call& call) {
  call.reply.Error("ERR The server is running without a config file");
  return absl::OkStatus();
}

absl::Status FlushAll(Call& call) { return Flush(call, std::nullopt); }

absl::Status FlushDb(Call& call) { return Flush(call, call.database); }

absl::Status LastSave(Call& call) {
  call.reply.Integer(static_cast<int64_t>(LastSaveSeconds(call.host)));
  return absl::OkStatus();
}

absl::Status ModuleList(Call& call) {
  call.reply.Array(0);
  return absl::OkStatus();
}

absl::Status Role(Call& call) {
  const GatewayCard& master = call.host.membership.master();
  if (call.session.is_at_sentinel()) {
    call.reply.Array(2);
    call.reply.Bulk("sentinel");
    call.reply.Array(1);
    call.reply.Bulk(master.service);
  } else if (call.session.endpoint == Endpoint::kReplica) {
    call.reply.Array(5);
    call.reply.Bulk("slave");
    call.reply.Bulk(HostFor(call, master));
    call.reply.Integer(master.port);
    call.reply.Bulk("connected");
    call.reply.Integer(0);
  } else {
    call.reply.Array(3);
    call.reply.Bulk("master");
    call.reply.Integer(0);  // The replication offset.
    call.reply.Array(0);    // The replicas.
  }
  return absl::OkStatus();
}

absl::Status Time(Call& call) {
  constexpr uint64_t kMicrosPerSecond = 1'000'000;
  uint64_t micros = call.keyspace.ReadClockMicros();
  if (micros == 0) micros = call.host.clock.WallMicros();  // The cluster's time is not known yet.
  call.reply.Array(2);
  call.reply.BulkInteger(static_cast<int64_t>(micros / kMicrosPerSecond));
  call.reply.BulkInteger(static_cast<int64_t>(micros % kMicrosPerSecond));
  return absl::OkStatus();
}

}  // namespace nokv::command
