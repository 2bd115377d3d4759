#include "cmd/nokv/command.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/redis_keys.h"
#include "ops/text/text.h"

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include <unistd.h>

namespace nokv::cli {
namespace {

struct Found {
  std::string value;
  uint64_t expiry_ms = 0;
};

void PrintJson(const CommonFlags& flags, std::string_view key, const std::optional<Found>& found) {
  nlohmann::ordered_json out = KeyspaceJson(flags);
  out["key"] = KeyToText(flags, key);
  out["found"] = found.has_value();
  if (found) {
    PutValue(out, flags, "value", found->value);
    out["value_bytes"] = found->value.size();
    out["expiry_ms"] = found->expiry_ms;
  }
  PrintLine(JsonText(out));
}

// Prints only the value, so that redirecting the output to a file stores exactly its bytes. Adds a
// line break on a terminal, and after hex digits.
void PrintRaw(const CommonFlags& flags, const std::string& value) {
  Print(flags.hex ? ToHex(value) : value);
  if (flags.hex || isatty(STDOUT_FILENO) != 0) Print("\n");
}

absl::StatusOr<std::optional<Found>> Find(DB& db, const CommonFlags& flags,
                                          const std::string& key) {
  if (flags.redis) {
    ASSIGN_OR_RETURN(const std::optional<RedisObject> object,
                     GetRedisObject(db, flags.redis_database, key));
    if (!object) return std::nullopt;
    RETURN_IF_ERROR(CheckIsString(*object));
    return Found{.value = object->value, .expiry_ms = object->expiry_ms};
  }
  // Both reads use one snapshot, so they see the same version of the key. If the key expires
  // between them, GetExpiry() returns false.
  const std::unique_ptr<Snapshot> snapshot = db.NewSnapshot();
  ReadOptions options;
  options.snapshot = snapshot.get();
  ASSIGN_OR_RETURN(options.column_family, FindFamily(db, flags.column_family));

  Found found;
  ASSIGN_OR_RETURN(bool is_there, db.Get(options, key, &found.value));
  if (is_there) {
    ASSIGN_OR_RETURN(is_there, db.GetExpiry(options, key, &found.expiry_ms));
  }
  if (!is_there) return std::nullopt;
  return found;
}

absl::Status Get(const CommonFlags& flags) {
  ASSIGN_OR_RETURN(const std::string key, KeyFromText(flags, flags.key));
  ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, OpenReadOnly(flags.workdir));
  ASSIGN_OR_RETURN(const std::optional<Found> found, Find(*db, flags, key));
  if (flags.json) {
    PrintJson(flags, key, found);
  } else if (found) {
    PrintRaw(flags, found->value);
  }
  if (found) return absl::OkStatus();
  const std::string hint = HintForOtherKey(*db, flags, key);
  return WithHint(NotFoundError("key {} does not exist", KeyToText(flags, key)),
                  hint.empty() ? "`nokv scan --prefix` lists the keys that exist" : hint);
}

}  // namespace

void AddGet(CLI::App& app, Action& chosen) {
  const auto [command, flags] =
      AddCommand(app, chosen,
                 {.name = "get",
                  .description = "Print the value of a key, and nothing else",
                  .example = "nokv get --workdir ./nokv-data user:1"},
                 Get);
  AddKeyFlags(command, flags);
  AddRedisFlags(command, flags);
  AddKeyArgument(command, flags);
}

}  // namespace nokv::cli
