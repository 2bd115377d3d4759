#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/redis_keys.h"
#include "engine/base/clock.h"
#include "ops/text/text.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <cerrno>
#include <cstdio>
#include <limits>
#include <optional>

namespace nokv::cli {
namespace {

struct SetFlags : CommonFlags {
  std::optional<std::string> value;  // As it was typed: text, or hex digits with --hex.
  std::string value_file;            // "-" for standard input.
  std::string ttl;
};

absl::StatusOr<std::string> ReadAll(std::FILE* file, const std::string& name) {
  std::string bytes;
  char buffer[64 << 10];
  while (const size_t count = std::fread(buffer, 1, sizeof(buffer), file)) {
    if (bytes.size() + count > kValueBytesMax) {
      return InvalidArgumentError("value in {} is larger than {}", name,
                                  HumanBytes(kValueBytesMax));
    }
    bytes.append(buffer, count);
  }
  if (std::ferror(file) != 0) return ErrnoStatus(errno, "read", name);
  return bytes;
}

absl::StatusOr<std::string> ValueOf(const SetFlags& flags) {
  if (flags.value) {
    if (flags.hex) return FromHex(*flags.value);
    return *flags.value;
  }
  if (flags.value_file.empty()) {
    return InvalidArgumentError("add a value after the key, or a file with --value-file");
  }
  if (flags.value_file == "-") return ReadAll(stdin, "standard input");
  std::FILE* file = std::fopen(flags.value_file.c_str(), "rb");
  if (file == nullptr) return ErrnoStatus(errno, "open", flags.value_file);
  absl::StatusOr<std::string> bytes = ReadAll(file, flags.value_file);
  std::fclose(file);
  return bytes;
}

// Returns the time at which the key expires, or 0 without --ttl.
absl::StatusOr<uint64_t> ExpiryOf(const SetFlags& flags) {
  if (flags.ttl.empty()) return 0;
  absl::Duration ttl;
  if (!absl::ParseDuration(AbslView(flags.ttl), &ttl) || ttl < absl::Milliseconds(1) ||
      ttl > absl::Hours(24 * 366 * 1000)) {
    return WithHint(InvalidArgumentError("--ttl {} is not a valid time", Escape(flags.ttl)),
                    "write a number with a unit, such as 500ms, 30s, 90m or 24h");
  }
  return SystemClock().WallMillis() + static_cast<uint64_t>(absl::ToInt64Milliseconds(ttl));
}

absl::Status Store(DB& db, const SetFlags& flags, const std::string& key, const std::string& value,
                   uint64_t expiry_ms) {
  if (flags.redis) {
    return ChangeRedisKeys(db, [&](backend::Keyspace& keys) {
      return keys.Put(flags.redis_database, key, {.expiry_ms = expiry_ms, .payload = value});
    });
  }
  ASSIGN_OR_RETURN(const ColumnFamilyHandle family, FindFamily(db, flags.column_family));
  return db.Apply({ChangeKind::kSet, family, expiry_ms, key, value});
}

absl::Status Set(const SetFlags& flags) {
  ASSIGN_OR_RETURN(const std::string key, KeyFromText(flags, flags.key));
  RETURN_IF_ERROR(flags.redis ? CheckFitsRedis(key) : CheckKeyMayChange(flags, key));
  ASSIGN_OR_RETURN(const std::string value, ValueOf(flags));
  ASSIGN_OR_RETURN(const uint64_t expiry_ms, ExpiryOf(flags));
  RETURN_IF_ERROR(CheckIsUsersOwn(flags.workdir));
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, OpenWritable(flags.workdir, IfMissing::kCreate));
  RETURN_IF_ERROR(Store(*db, flags, key, value, expiry_ms));

  if (flags.json) {
    nlohmann::ordered_json out = KeyspaceJson(flags);
    out["key"] = KeyToText(flags, key);
    out["value_bytes"] = value.size();
    out["expiry_ms"] = expiry_ms;
    PrintLine(JsonText(out));
  } else {
    PrintLine(fmt::format("set {}: {}{}", KeyToText(flags, key), HumanBytes(value.size()),
                          expiry_ms == 0 ? "" : ", until " + ExpiryText(expiry_ms)));
  }
  return absl::OkStatus();
}

}  // namespace

void AddSet(CLI::App& app, Action& chosen) {
  const auto [command, flags] = AddCommand(
      app, chosen,
      {.name = "set",
       .description = "Set a key. Creates the database if the directory is missing or empty",
       .example = "nokv set --workdir ./nokv-data --ttl 24h user:1 alice"},
      Set);
  command.alias("put");
  AddKeyFlags(command, flags);
  AddSystemFlag(command, flags);
  AddRedisFlags(command, flags);
  command
      .add_option("--ttl", flags.ttl,
                  "The key expires after this time, for example 500ms, 30s, 90m or 24h")
      ->type_name("TIME");
  AddKeyArgument(command, flags);
  CLI::Option* value =
      command.add_option("value", flags.value, "Value; a backslash has no special meaning")
          ->type_name("");
  CLI::Option* file =
      command
          .add_option("--value-file", flags.value_file,
                      "Read the value from this file, or from standard input if it is -")
          ->type_name("FILE");
  value->excludes(file);
}

}  // namespace nokv::cli
