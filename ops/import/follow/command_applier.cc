#include "ops/import/follow/command_applier.h"

#include "gateway/backend/key_encoding.h"
#include "gateway/resp/integer.h"
#include "gateway/text/words.h"
#include "gateway/types/hash.h"
#include "ops/import/follow/source_link.h"

#include <algorithm>

namespace nokv::backup {
namespace {

using command::IsWord;

constexpr size_t kFittingKeyBytes = 32'000;  // See backend::KeyFits().

// True for commands that change no data. The receiver's next acknowledgement answers REPLCONF.
bool IsOnlyForReplicas(std::string_view name) {
  for (const std::string_view known :
       {"ping", "multi", "exec", "replconf", "publish", "spublish", "script"}) {
    if (IsWord(name, known)) return true;
  }
  return false;
}

bool HasDatabase(uint64_t database) { return database < uint64_t{backend::kDatabases}; }

// True if the command reads keys that it doesn't name.
bool ReadsByPattern(Words words) {
  if (!IsWord(words[0], "sort")) return false;
  for (size_t i = 2; i + 1 < words.size(); ++i) {
    const bool takes_pattern = IsWord(words[i], "by") || IsWord(words[i], "get");
    if (takes_pattern && words[i + 1].find('*') != std::string_view::npos) return true;
  }
  return false;
}

// Returns the content that the failure of a command names, or nothing if the failure is ours.
std::string ContentOfFailure(const absl::Status& status, Words words) {
  const std::string_view message = StdView(status.message());
  if (absl::IsUnimplemented(status)) return std::string(message);
  if (!absl::IsInvalidArgument(status)) return {};
  return fmt::format("the command {} ({})", command::Uppered(words[0]), Printable(message));
}

}  // namespace

absl::Status CommandApplier::Apply(Words words, backend::Keyspace& keyspace, uint64_t* database) {
  if (words.empty() || IsOnlyForReplicas(words[0])) return absl::OkStatus();
  if (IsWord(words[0], "select")) {
    const int64_t number = words.size() == 2 ? resp::ParseInteger(words[1]).value_or(-1) : -1;
    if (number < 0) return DataLossError("the source has sent an invalid SELECT");
    *database = static_cast<uint64_t>(number);
    return absl::OkStatus();
  }
  parts_.runner.Use(keyspace, HasDatabase(*database) ? static_cast<int>(*database) : 0);
  if (IsWord(words[0], "flushall")) {
    parts_.skipped.Clear(std::nullopt);
    return keyspace.Clear(std::nullopt);
  }
  if (IsWord(words[0], "flushdb")) {
    parts_.skipped.Clear(*database);
    return HasDatabase(*database) ? keyspace.Clear(static_cast<int>(*database)) : absl::OkStatus();
  }
  if (IsWord(words[0], "swapdb")) return Swap(words);
  absl::Status status = ApplyToKeys(words, *database);
  // A command has exceeded its memory. An import of the result needs less.
  if (!absl::IsResourceExhausted(status)) return status;
  return absl::AbortedError(status.message());
}

absl::Status CommandApplier::Swap(Words words) {
  if (parts_.skipped.may_have_keys()) return absl::AbortedError("SWAPDB may move skipped keys");
  absl::Status status = parts_.runner.Run(words);
  if (!absl::IsInvalidArgument(status) && !absl::IsResourceExhausted(status)) return status;
  return absl::AbortedError(AbslView(fmt::format("SWAPDB: {}", StdView(status.message()))));
}

absl::Status CommandApplier::ApplyToKeys(Words words, uint64_t database) {
  const bool may_have_obstacle = parts_.skipped.may_have_keys() || !HasDatabase(database) ||
                                 IsWord(words[0], "move") || IsWord(words[0], "copy") ||
                                 std::any_of(words.begin(), words.end(), [](std::string_view word) {
                                   return word.size() > kFittingKeyBytes;
                                 });
  if (may_have_obstacle) {
    const std::vector<KeyRole> roles = KeyRolesOf(words, database);
    ASSIGN_OR_RETURN(const std::string what, FindObstacle(roles));
    if (!what.empty()) return LeaveOut(what, roles);
    if (parts_.skipped.may_have_keys() && ReadsByPattern(words)) {
      return LeaveOut("results of SORT whose patterns may match keys that are left out", roles);
    }
    // The command replaces or removes the skipped keys among these.
    for (const KeyRole& role : roles) {
      ASSIGN_OR_RETURN(const auto skipped, parts_.skipped.Find(role.database, role.key));
      if (skipped) parts_.skipped.Remove(role.database, role.key);
    }
    if (!HasDatabase(database) && !roles.empty()) return absl::OkStatus();
  }
  absl::Status status = RunTranslated(parts_.runner, words);
  const std::vector<std::string_view> differences = parts_.runner.TakeDifferences();
  if (status.ok()) {
    for (const std::string_view what : differences) {
      RETURN_IF_ERROR(KeepDifferent(what, {.database = database, .name = std::string(words[1])}));
    }
    return status;
  }
  const std::string what = ContentOfFailure(status, words);
  return what.empty() ? status : LeaveOut(what, KeyRolesOf(words, database));
}

// Returns why a command with these keys can't run, or nothing if it can.
absl::StatusOr<std::string> CommandApplier::FindObstacle(const std::vector<KeyRole>& roles) {
  for (const KeyRole& role : roles) {
    if (role.is_read) {
      ASSIGN_OR_RETURN(const auto skipped, parts_.skipped.Find(role.database, role.key));
      if (skipped) return *skipped;
    } else if (role.is_removed) {
      continue;
    }
    if (!HasDatabase(role.database)) return "keys in databases above 15";
    if (!backend::KeyFits(role.key)) return "keys that are too long";
  }
  return std::string();
}

absl::Status CommandApplier::LeaveOut(const std::string& what, const std::vector<KeyRole>& roles) {
  std::vector<std::optional<Unsupported::Key>> lost;
  for (const KeyRole& role : roles) {
    if (!role.is_written) continue;
    if (HasDatabase(role.database)) {
      const auto database = static_cast<int>(role.database);
      RETURN_IF_ERROR(parts_.runner.keyspace().Remove(database, role.key).status());
    }
    if (role.is_removed) {
      parts_.skipped.Remove(role.database, role.key);
    } else {
      lost.emplace_back(Unsupported::Key{.database = role.database, .name = std::string(role.key)});
    }
  }
  if (roles.empty()) lost.emplace_back();
  if (parts_.refused != nullptr) {
    if (lost.empty()) lost.emplace_back();
    return Refuse(what, lost);
  }
  for (const auto& key : lost) {
    parts_.skipped.Add(what, key);
    SayOnce(what, key);
  }
  return absl::OkStatus();
}

absl::Status CommandApplier::KeepDifferent(std::string_view what, const Unsupported::Key& key) {
  const std::optional<Unsupported::Key> named = key;
  if (parts_.refused != nullptr) return Refuse(what, {&named, 1});
  parts_.skipped.AddKept(what, key);
  SayOnce(what, named);
  return absl::OkStatus();
}

absl::Status CommandApplier::Refuse(std::string_view what,
                                    std::span<const std::optional<Unsupported::Key>> keys) {
  for (const auto& key : keys) parts_.refused->Add(what, key);
  return FailedPreconditionError("the source has got content that NoKV doesn't support: {}", what);
}

void CommandApplier::SayOnce(std::string_view what, const std::optional<Unsupported::Key>& key) {
  if (said_.size() == Unsupported::kKindsMax || said_.contains(what)) return;
  said_.emplace(what);
  const std::string place = key ? fmt::format(", first at \"{}\"", Printable(key->name)) : "";
  parts_.progress.Say(fmt::format("leaving out {}{}", what, place));
}

absl::StatusOr<bool> CommandApplier::IsClientsWrite(Words words, backend::Keyspace& keyspace,
                                                    uint64_t database) {
  if (words.empty() || IsOnlyForReplicas(words[0]) || IsWord(words[0], "select") ||
      IsWord(words[0], "pfcount")) {
    return false;
  }
  const bool deletes = IsWord(words[0], "del") || IsWord(words[0], "unlink");
  if (words.size() < 2 || (!deletes && !IsWord(words[0], "hdel"))) return true;
  // The source deletes expired keys and fields by itself. Its clock may differ a little from ours.
  constexpr uint64_t kClockDifferenceMs = 1000;
  ASSIGN_OR_RETURN(const auto skipped, parts_.skipped.Find(database, words[1]));
  if (skipped || !HasDatabase(database)) return false;
  if (deletes && words.size() > 2) return true;
  const auto lives_on = [&](uint64_t expiry_ms) {
    return expiry_ms == 0 || expiry_ms > parts_.runner.real_time_ms() + kClockDifferenceMs;
  };
  ASSIGN_OR_RETURN(const backend::Object* const object,
                   keyspace.Find(static_cast<int>(database), words[1]));
  if (deletes) return object != nullptr && lives_on(object->expiry_ms);
  if (object == nullptr || !object->fields) return true;
  std::vector<types::FieldRead> fields;
  for (const std::string_view name : words.subspan(2)) {
    fields.push_back({.name = name, .wants_value = false});
  }
  RETURN_IF_ERROR(types::Hash(keyspace, static_cast<int>(database), words[1], object).Read(fields));
  return std::any_of(fields.begin(), fields.end(), [&](const types::FieldRead& field) {
    return field.is_found && lives_on(field.expiry_ms);
  });
}

}  // namespace nokv::backup
