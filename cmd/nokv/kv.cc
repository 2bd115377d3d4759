// `nokv kv`: reads and changes single keys and ranges of a cluster.
#include "cmd/nokv/cluster_flags.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/redis_keys.h"
#include "cmd/nokv/transfer/progress_line.h"
#include "gateway/backend/key_encoding.h"
#include "ops/text/text.h"
#include "percolator/client/blocking_client.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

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
  std::optional<uint64_t> if_version;
  bool all_keys = false;
  bool atomic = false;
};

void PrintKvResult(const KvFlags& flags, const std::string& text,
                   const nlohmann::ordered_json& json) {
  PrintLine(flags.json ? JsonText(json) : text);
}

nlohmann::ordered_json KvRowJson(const KvFlags& flags, std::string_view key,
                                 const client::Value& value) {
  nlohmann::ordered_json row = {{"key", KeyToText(flags, key)}};
  if (!flags.keys_only) PutValue(row, flags, "value", value.bytes);
  if (flags.redis) return row;
  row["version"] = value.commit.bits();
  row["expiry_ms"] = value.expiry_ms;
  return row;
}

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
    std::optional<client::Value> value;
    if (flags.redis) {
      ASSIGN_OR_RETURN(auto bytes, GetRedis(client, flags.redis_database, key, timeout));
      if (bytes) value = {.bytes = *std::move(bytes), .commit = {}};
    } else {
      ASSIGN_OR_RETURN(value, client.Get({.key = key, .timeout = timeout}));
    }
    if (value) {
      PrintLine(flags.json  ? JsonText(KvRowJson(flags, key, *value))
                : flags.hex ? ToHex(value->bytes)
                            : value->bytes);
      return absl::OkStatus();
    }
    const absl::Status missing = NotFoundError("key {} does not exist", KeyToText(flags, key));
    if (flags.redis || authenticates) return missing;
    const auto of_redis = GetRedis(client, 0, key, timeout);
    const bool is_there = of_redis.ok() && of_redis->has_value();
    return is_there ? WithHint(missing, "Redis database 0 has this key: add --redis") : missing;
  });
}

absl::Status PrintCommit(const KvFlags& flags, const client::Committed& commit) {
  PrintKvResult(flags, fmt::format("committed at {}", commit.at.bits()),
                {{"commit_ts", commit.at.bits()}});
  return absl::OkStatus();
}

absl::Status WriteIfVersion(const KvFlags& flags, BlockingClient& client,
                            const client::WriteRequest& write) {
  using Kind = client::Mutation::Kind;
  client::CommitRequest request{.timeout = write.timeout, .takes_snapshot = true};
  request.checks.push_back({.key = write.key, .version = mvcc::Timestamp(*flags.if_version)});
  request.mutations.push_back(
      {.kind = write.kind == client::WriteRequest::Kind::kPut ? Kind::kPut : Kind::kDelete,
       .key = write.key,
       .value = write.value,
       .ttl_ms = write.ttl_ms});
  ASSIGN_OR_RETURN(const client::CommitOutcome outcome, client.Commit(std::move(request)));
  if (const auto* commit = std::get_if<client::Committed>(&outcome))
    return PrintCommit(flags, *commit);
  const auto* conflict = std::get_if<client::Conflict>(&outcome);
  if (conflict == nullptr || !conflict->is_failed_check) {
    return absl::AbortedError("other transactions kept the key busy; run the command again");
  }
  return WithHint(FailedPreconditionError("key {} has version {}, not {}; nothing was written",
                                          KeyToText(flags, write.key),
                                          conflict->other_commit.bits(), *flags.if_version),
                  "`nokv kv get --json` prints the value with its version");
}

// A `ttl` of zero means no expiry.
absl::Status Write(const KvFlags& flags, client::WriteRequest request,
                   absl::Duration ttl = absl::ZeroDuration()) {
  return WithClient(flags, [&](BlockingClient& client, absl::Duration timeout) -> absl::Status {
    request.timeout = timeout;
    request.ttl_ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(ttl));
    if (flags.if_version) return WriteIfVersion(flags, client, request);
    ASSIGN_OR_RETURN(const client::WriteOutcome outcome, client.Write(request));
    return PrintCommit(flags, std::get<client::Committed>(outcome));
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
      PrintKvResult(flags, std::to_string(sum->value), {{"sum", sum->value}});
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
    if (flags.json) {
      PrintLine(JsonText(KvRowJson(flags, row.key, row.value), -1));
      continue;
    }
    const std::string key = KeyToText(flags, row.key);
    const std::string& value = row.value.bytes;
    PrintLine(flags.keys_only ? key : key + "  " + (flags.hex ? ToHex(value) : Escape(value)));
  }
}

absl::StatusOr<client::KeyRange> KvRangeOf(const KvFlags& flags) {
  client::KeyRange range;
  ASSIGN_OR_RETURN(range.start, KeyFromText(flags, flags.start));
  ASSIGN_OR_RETURN(range.end, KeyFromText(flags, flags.end));
  ASSIGN_OR_RETURN(const std::string prefix, KeyFromText(flags, flags.prefix));
  range.start = std::max(range.start, prefix);
  const std::string prefix_end = PrefixEnd(prefix);
  if (range.end.empty() || (!prefix_end.empty() && prefix_end < range.end)) {
    range.end = prefix_end;
  }
  return range;
}

absl::Status ShowKeysDone(backup::Progress& progress, std::string_view verb, uint64_t keys) {
  progress.BeginStep(fmt::format("{} {} keys", verb, keys), 0);
  return progress.Advance(0);
}

absl::Status CountKeys(const KvFlags& flags) {
  ASSIGN_OR_RETURN(const client::KeyRange range, KvRangeOf(flags));
  return WithCluster(flags, [&](client::Connection& connection, absl::Duration) -> absl::Status {
    constexpr uint64_t kKeysPerReport = 4096;
    auto progress = ShowProgress({.json = flags.json});
    const auto rows = connection.NewIterator(
        {.lower_bound = range.start, .upper_bound = range.end, .keys_only = true});
    uint64_t count = 0;
    for (rows->SeekToFirst(); rows->Valid(); rows->Next()) {
      if (++count % kKeysPerReport == 0) RETURN_IF_ERROR(ShowKeysDone(*progress, "counted", count));
    }
    RETURN_IF_ERROR(rows->status());
    progress.reset();
    PrintKvResult(flags, std::to_string(count), {{"count", count}});
    return absl::OkStatus();
  });
}

absl::StatusOr<uint64_t> DeleteInParts(const KvFlags& flags, client::Connection& connection,
                                       const client::KeyRange& range) {
  const auto progress = ShowProgress({.json = flags.json});
  absl::StatusOr<uint64_t> deleted = connection.DeleteRange(
      range,
      [&](uint64_t keys, const std::string&) { return ShowKeysDone(*progress, "deleted", keys); });
  if (deleted.ok()) return deleted;
  return WithHint(deleted.status(), "some keys may be deleted; run the command again for the rest");
}

absl::Status DelRange(const KvFlags& flags) {
  ASSIGN_OR_RETURN(client::KeyRange range, KvRangeOf(flags));
  if (flags.all_keys != (range == client::KeyRange())) {
    return InvalidArgumentError(
        "name the keys either with --prefix, --start or --end, or with --all-keys");
  }
  if (flags.all_keys) range.end.assign(1, '\xff');
  return WithCluster(flags, [&](client::Connection& connection, absl::Duration timeout) {
    absl::StatusOr<uint64_t> deleted;
    if (flags.atomic) {
      const auto body = [&](client::Transaction& transaction) {
        deleted = transaction.DeleteRange(range);
        return deleted.status();
      };
      RETURN_IF_ERROR(connection.RunTransaction(body, {.timeout = timeout}));
    } else {
      deleted = DeleteInParts(flags, connection, range);
    }
    RETURN_IF_ERROR(deleted.status());
    PrintKvResult(flags, fmt::format("deleted {} key{}", *deleted, *deleted == 1 ? "" : "s"),
                  {{"deleted", *deleted}});
    return absl::OkStatus();
  });
}

absl::Status Scan(const KvFlags& flags) {
  ASSIGN_OR_RETURN(const client::KeyRange range, KvRangeOf(flags));
  client::ScanRequest request{.start = range.start,
                              .end = range.end,
                              .is_reverse = flags.reverse,
                              .is_keys_only = flags.keys_only};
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
  AddJsonFlag(command, *flags);
  return command;
}

void AddVersionFlag(CLI::App& command, KvFlags& flags) {
  command
      .add_option_function<uint64_t>(
          "--if-version", [&flags](uint64_t version) { flags.if_version = version; },
          "Fail unless the key has this version; 0 for a key that does not exist")
      ->check(CheckWhole)
      ->type_name("N");
}

void AddKvRangeFlags(CLI::App& command, KvFlags& flags) {
  command.add_option("--start", flags.start, "First key of the range")->type_name("KEY");
  command.add_option("--end", flags.end, "Stop before this key")->type_name("KEY");
  command.add_option("--prefix", flags.prefix, "Only keys that begin with this")->type_name("KEY");
}

void AddRangeCommands(CLI::App& kv, Action& chosen, const std::shared_ptr<KvFlags>& flags) {
  CLI::App& count = AddKvCommand(kv, chosen, flags,
                                 {.name = "count",
                                  .description = "Count the keys of a range",
                                  .example = "nokv kv count --prefix user:"},
                                 CountKeys);
  AddKvRangeFlags(count, *flags);
  CLI::App& del = AddKvCommand(kv, chosen, flags,
                               {.name = "del-range",
                                .description = "Delete the keys of a range of any size",
                                .example = "nokv kv del-range --prefix session:"},
                               DelRange);
  AddKvRangeFlags(del, *flags);
  del.add_flag("--all-keys", flags->all_keys, "Delete all keys of the cluster, except Redis keys");
  del.add_flag("--atomic", flags->atomic, "Use one transaction, for at most 100,000 keys");
}

void AddScanFlags(CLI::App& command, KvFlags& flags) {
  AddKvRangeFlags(command, flags);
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
  AddVersionFlag(put, *flags);
  AddKeyArgument(put, *flags);
  put.add_option("value", flags->value, "Value; a backslash has no special meaning")
      ->required()
      ->type_name("");
  CLI::App& del = AddKvCommand(
      kv, chosen, flags,
      {.name = "del", .description = "Delete a key", .example = "nokv kv del user:1"}, Del);
  AddVersionFlag(del, *flags);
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
  AddRangeCommands(kv, chosen, flags);
}

}  // namespace nokv::cli
