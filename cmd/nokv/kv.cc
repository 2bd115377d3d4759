// `nokv kv`: reads and changes single keys and ranges of a cluster.
#include "cmd/nokv/cluster_flags.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/redis_keys.h"
#include "gateway/backend/key_encoding.h"
#include "ops/text/text.h"
#include "percolator/client/blocking_client.h"

#include <CLI/CLI.hpp>

#include <limits>

namespace nokv::cli {
namespace {

using client::BlockingClient;

struct KvFlags : ClusterFlags {
  std::string value;
  std::string ttl;
  int64_t delta = 1;
  std::string start;
  std::string end;
  std::string prefix;
  uint32_t limit = 100;
  bool reverse = false;
  bool keys_only = false;
};

// Connects to the cluster and calls `act` with a client and the timeout.
template <typename Act>
absl::Status WithClient(const KvFlags& flags, Act&& act) {
  return WithCluster(flags, [&](client::Connection& connection, absl::Duration timeout) {
    BlockingClient client(connection.client(), connection.executor());
    return act(client, timeout);
  });
}

// Reads the value of a string in chunks, in the snapshot in which the object was read.
absl::Status ReadClusterChunks(BlockingClient& client, mvcc::Timestamp at, absl::Duration timeout,
                               RedisObject* object) {
  object->value.resize(object->header.size);
  std::optional<std::string> start = backend::RecordKey(object->chunks, {});
  const std::string end = backend::RecordsEnd(object->chunks);
  while (start) {
    ASSIGN_OR_RETURN(const client::ScanPage page,
                     client.Scan({.start = *start, .end = end, .at = at, .timeout = timeout}));
    for (const client::Row& row : page.rows) {
      AddChunk({.key = row.key, .value = row.value.bytes}, object);
    }
    start = page.resume;
  }
  return absl::OkStatus();
}

// Reads a Redis key. Its encoding in a cluster is the same as in an embedded database.
absl::StatusOr<std::optional<std::string>> GetRedis(BlockingClient& client, int database,
                                                    const std::string& key,
                                                    absl::Duration timeout) {
  RETURN_IF_ERROR(CheckFitsRedis(key));
  ASSIGN_OR_RETURN(const mvcc::Timestamp now, client.GetTimestamp(timeout));
  ASSIGN_OR_RETURN(
      const std::optional<client::Value> value,
      client.Get({.key = RedisKeyInEngine(database, key), .at = now, .timeout = timeout}));
  if (!value) return std::nullopt;
  ASSIGN_OR_RETURN(std::optional<RedisObject> object, DecodeRedisObject(value->bytes));
  if (!object) return std::nullopt;
  RETURN_IF_ERROR(CheckIsString(*object));
  if (object->chunks) RETURN_IF_ERROR(ReadClusterChunks(client, now, timeout, &*object));
  return std::move(object->value);
}

absl::Status Get(const KvFlags& flags) {
  ASSIGN_OR_RETURN(const std::string key, KeyFromText(flags, flags.key));
  if (!flags.redis) RETURN_IF_ERROR(mvcc::CheckKey(key, mvcc::KeyOwner::kClient));
  // Redis keys are system keys, which stores refuse to ordinary users. So a caller that signs in
  // doesn't get the hint below.
  const bool authenticates = !flags.credentials.user.empty() || !flags.credentials.tls_cert.empty();
  KvFlags as_owner = flags;
  if (flags.redis || !authenticates) as_owner.key_owner = mvcc::KeyOwner::kSystem;
  return WithClient(as_owner, [&](BlockingClient& client, absl::Duration timeout) -> absl::Status {
    std::optional<std::string> bytes;
    if (flags.redis) {
      ASSIGN_OR_RETURN(bytes, GetRedis(client, flags.redis_database, key, timeout));
    } else {
      ASSIGN_OR_RETURN(std::optional<client::Value> value,
                       client.Get({.key = key, .timeout = timeout}));
      if (value) bytes = std::move(value->bytes);
    }
    if (bytes) {
      PrintLine(flags.hex ? ToHex(*bytes) : *bytes);
      return absl::OkStatus();
    }
    const absl::Status missing = NotFoundError("key {} does not exist", KeyToText(flags, key));
    if (flags.redis || authenticates) return missing;
    const auto of_redis = GetRedis(client, 0, key, timeout);
    const bool is_there = of_redis.ok() && of_redis->has_value();
    return is_there ? WithHint(missing, "Redis database 0 has this key: add --redis") : missing;
  });
}

// Writes to the cluster. A `ttl` of zero means no expiry. The expiry is computed with PD's clock,
// not with that of this machine.
absl::Status Write(const KvFlags& flags, client::WriteRequest request,
                   absl::Duration ttl = absl::ZeroDuration()) {
  return WithClient(flags, [&](BlockingClient& client, absl::Duration timeout) -> absl::Status {
    request.timeout = timeout;
    if (ttl != absl::ZeroDuration()) {
      ASSIGN_OR_RETURN(const mvcc::Timestamp now, client.GetTimestamp(timeout));
      request.expiry_ms = now.millis() + static_cast<uint64_t>(absl::ToInt64Milliseconds(ttl));
    }
    ASSIGN_OR_RETURN(const client::WriteOutcome outcome, client.Write(request));
    PrintLine(fmt::format("committed at {}", std::get<client::Committed>(outcome).at.bits()));
    return absl::OkStatus();
  });
}

absl::Status Put(const KvFlags& flags) {
  client::WriteRequest request{.kind = client::WriteRequest::Kind::kPut};
  ASSIGN_OR_RETURN(request.key, KeyFromText(flags, flags.key));
  request.value = flags.value;
  if (flags.hex) {
    ASSIGN_OR_RETURN(request.value, FromHex(flags.value));
  }
  absl::Duration ttl;
  if (!flags.ttl.empty()) {
    ASSIGN_OR_RETURN(ttl, TimeOf("--ttl", flags.ttl));
  }
  return Write(flags, std::move(request), ttl);
}

absl::Status Del(const KvFlags& flags) {
  client::WriteRequest request{.kind = client::WriteRequest::Kind::kDelete};
  ASSIGN_OR_RETURN(request.key, KeyFromText(flags, flags.key));
  return Write(flags, std::move(request));
}

absl::Status Add(const KvFlags& flags) {
  ASSIGN_OR_RETURN(const std::string key, KeyFromText(flags, flags.key));
  return WithClient(flags, [&](BlockingClient& client, absl::Duration timeout) -> absl::Status {
    ASSIGN_OR_RETURN(const client::AddOutcome outcome,
                     client.Add({.key = key, .delta = flags.delta, .timeout = timeout}));
    if (const auto* sum = std::get_if<client::Sum>(&outcome)) {
      PrintLine(std::to_string(sum->value));
      return absl::OkStatus();
    }
    return FailedPreconditionError(
        "key {}: {}", KeyToText(flags, key),
        std::get<client::CannotAdd>(outcome) == client::CannotAdd::kOutOfRange
            ? "the sum does not fit into 64 bits"
            : "its value is not an integer");
  });
}

void PrintRows(const KvFlags& flags, const std::vector<client::Row>& rows) {
  for (const client::Row& row : rows) {
    const std::string key = KeyToText(flags, row.key);
    const std::string& value = row.value.bytes;
    PrintLine(flags.keys_only ? key : key + "  " + (flags.hex ? ToHex(value) : Escape(value)));
  }
}

absl::Status Scan(const KvFlags& flags) {
  client::ScanRequest request{.is_reverse = flags.reverse, .is_keys_only = flags.keys_only};
  ASSIGN_OR_RETURN(request.start, KeyFromText(flags, flags.start));
  ASSIGN_OR_RETURN(request.end, KeyFromText(flags, flags.end));
  ASSIGN_OR_RETURN(const std::string prefix, KeyFromText(flags, flags.prefix));
  request.start = std::max(request.start, prefix);
  const std::string prefix_end = PrefixEnd(prefix);
  if (request.end.empty() || (!prefix_end.empty() && prefix_end < request.end)) {
    request.end = prefix_end;
  }
  return WithClient(flags, [&](BlockingClient& client, absl::Duration timeout) -> absl::Status {
    ASSIGN_OR_RETURN(request.at, client.GetTimestamp(timeout));
    request.timeout = timeout;
    request.page_time = timeout / 4;  // So empty regions can't use up the time of a page.
    uint64_t left = flags.limit == 0 ? std::numeric_limits<uint64_t>::max() : flags.limit;
    std::optional<std::string> resume;
    do {
      constexpr uint64_t kRowsPerPage = 1024;
      request.rows_max = static_cast<uint32_t>(std::min(left, kRowsPerPage));
      ASSIGN_OR_RETURN(const client::ScanPage page, client.Scan(request));
      PrintRows(flags, page.rows);
      left -= page.rows.size();
      resume = page.resume;
      if (resume) (flags.reverse ? request.end : request.start) = *resume;
    } while (resume && left > 0);
    if (resume) {
      fmt::print(stderr, "nokv: there are more keys: continue with --{} '{}', or use --limit 0\n",
                 flags.reverse ? "end" : "start", KeyToText(flags, *resume));
    }
    return absl::OkStatus();
  });
}

// Adds a subcommand of kv, with the flags that all of them have.
CLI::App& AddKvCommand(CLI::App& kv, Action& chosen, const std::shared_ptr<KvFlags>& flags,
                       const CommandText& text, absl::Status (*run)(const KvFlags&)) {
  CLI::App& command = AddBareCommand(
      kv, text, [flags, run, &chosen] { chosen = [flags, run] { return run(*flags); }; });
  AddClusterFlags(command, *flags);
  return command;
}

void AddScanFlags(CLI::App& command, KvFlags& flags) {
  command.add_option("--start", flags.start, "First key to print")->type_name("KEY");
  command.add_option("--end", flags.end, "Stop before this key")->type_name("KEY");
  command.add_option("--prefix", flags.prefix, "Print only keys that begin with this")
      ->type_name("KEY");
  command.add_option("--limit", flags.limit, "Largest number of keys to print; 0 for all")
      ->capture_default_str()
      ->type_name("N");
  command.add_flag("--reverse", flags.reverse, "Print from the last key to the first");
  command.add_flag("--keys-only", flags.keys_only, "Print only keys, no values");
}

}  // namespace

void AddKv(CLI::App& app, Action& chosen) {
  CLI::App& kv = *app.add_subcommand("kv", "Read and write keys of a cluster");
  kv.require_subcommand(1);
  const auto flags = std::make_shared<KvFlags>();
  CLI::App& get = AddKvCommand(kv, chosen, flags,
                               {.name = "get",
                                .description = "Print the newest value of a key",
                                .example = "nokv kv get user:1"},
                               Get);
  AddRedisFlags(get, *flags);
  AddKeyArgument(get, *flags);
  CLI::App& put = AddKvCommand(
      kv, chosen, flags,
      {.name = "put", .description = "Set a key", .example = "nokv kv put --ttl 24h user:1 alice"},
      Put);
  put.alias("set");
  put.add_option("--ttl", flags->ttl, "The key expires after this time")->type_name("TIME");
  AddKeyArgument(put, *flags);
  put.add_option("value", flags->value, "Value; a backslash has no special meaning")
      ->required()
      ->type_name("");
  CLI::App& del = AddKvCommand(
      kv, chosen, flags,
      {.name = "del", .description = "Delete a key", .example = "nokv kv del user:1"}, Del);
  AddKeyArgument(del, *flags);
  CLI::App& add = AddKvCommand(kv, chosen, flags,
                               {.name = "add",
                                .description = "Add to the integer at a key, and print the sum",
                                .example = "nokv kv add visits 1"},
                               Add);
  AddKeyArgument(add, *flags);
  add.add_option("delta", flags->delta, "Number to add")->capture_default_str()->type_name("");
  CLI::App& scan = AddKvCommand(kv, chosen, flags,
                                {.name = "scan",
                                 .description = "Print the keys of a range with their values",
                                 .example = "nokv kv scan --prefix user: --limit 10"},
                                Scan);
  AddScanFlags(scan, *flags);
}

}  // namespace nokv::cli
