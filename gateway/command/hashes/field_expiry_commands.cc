// HEXPIRE and its variants, HTTL and its variants, HPERSIST, HGETEX, HSETEX, HGETDEL.
#include "gateway/command/hashes/field_options.h"
#include "gateway/command/hashes/hash_commands.h"
#include "gateway/command/objects.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv::command {
namespace {

using types::FieldEdit;
using types::FieldRead;
using types::Hash;

constexpr int64_t kNoSuchField = -2;
constexpr int64_t kFieldHasNoExpiry = -1;

// Takes every `step`-th word as a name.
std::vector<FieldRead> NamedFields(const FieldOptions& options, size_t step = 1) {
  std::vector<FieldRead> fields;
  for (size_t i = 0; i < options.words.size(); i += step) {
    fields.push_back({.name = options.words[i], .wants_value = false});
  }
  return fields;
}

bool ExpiresAtOnce(const Call& call, const FieldOptions& options) {
  return options.expiry_ms && *options.expiry_ms <= call.keyspace.now_ms();
}

// Replies with an error and returns false if the hash can't store the expiry.
bool CheckFieldsMayExpire(Call& call, const Hash& hash, const FieldOptions& options) {
  const absl::Status status = options.expiry_ms ? hash.CheckMayExpire() : absl::OkStatus();
  if (!status.ok()) call.reply.Error(fmt::format("ERR NoKV: {}", StdView(status.message())));
  return status.ok();
}

// The event is sent only if the command changes the hash.
void ListHashEvent(Call& call, std::string_view name) {
  call.stream_events.push_back({.name = name, .key = call.arguments[1]});
}

// A field without an expiry counts as if it had the latest possible one.
bool MeetsCondition(const FieldOptions& options, uint64_t current_ms) {
  if (options.condition == "nx") return current_ms == 0;
  if (options.condition == "xx") return current_ms != 0;
  if (options.condition == "gt") return current_ms != 0 && options.expiry_ms > current_ms;
  return options.condition != "lt" || current_ms == 0 || options.expiry_ms < current_ms;
}

// Replies with the values, and passes the fields that exist to `edit`. If the reply is too long,
// the command fails, and the backend drops its changes.
absl::Status AnswerAndEdit(Call& call, Hash& hash, const FieldOptions& options,
                           absl::FunctionRef<bool(FieldEdit&)> edit) {
  std::vector<FieldRead> fields = NamedFields(options);
  for (FieldRead& field : fields) field.wants_value = true;
  const ReplyLimit limit(call);
  call.reply.Array(fields.size());
  RETURN_IF_ERROR(hash.Edit(fields, [&](size_t, FieldEdit& field) {
    if (limit.is_exceeded()) return false;
    field.is_found ? call.reply.Bulk(field.value) : call.reply.Null();
    return field.is_found && edit(field);
  }));
  return limit.status();
}

absl::Status AnswerAndRemove(Call& call, Hash& hash, const FieldOptions& options) {
  ListHashEvent(call, "hdel");
  return AnswerAndEdit(call, hash, options,
                       [](FieldEdit& field) { return std::exchange(field.is_found, false); });
}

}  // namespace

absl::Status HExpire(Call& call) {
  ASSIGN_OR_RETURN(std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  const std::optional<FieldOptions> options = hash ? ReadExpireOptions(call) : std::nullopt;
  if (!options || !CheckFieldsMayExpire(call, *hash, *options)) return absl::OkStatus();
  const bool removes = ExpiresAtOnce(call, *options);
  ListHashEvent(call, removes ? "hdel" : "hexpire");
  call.reply.Array(options->words.size());
  return hash->Edit(NamedFields(*options), [&](size_t, FieldEdit& field) {
    if (!field.is_found || !MeetsCondition(*options, field.expiry_ms)) {
      call.reply.Integer(field.is_found ? 0 : kNoSuchField);
      return false;
    }
    call.reply.Integer(removes ? 2 : 1);
    field.is_found = !removes;
    field.expiry_ms = *options->expiry_ms;
    return true;
  });
}

absl::Status HTtl(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  const std::optional<FieldOptions> options = hash ? ReadFieldNames(call) : std::nullopt;
  if (!options) return absl::OkStatus();
  std::vector<FieldRead> fields = NamedFields(*options);
  RETURN_IF_ERROR(hash->Read(fields));
  const uint64_t unit_ms = call.command->name.starts_with("hp") ? 1 : 1000;
  const uint64_t base_ms = call.command->name.ends_with("ttl") ? call.keyspace.now_ms() : 0;
  call.reply.Array(fields.size());
  for (const FieldRead& field : fields) {
    if (field.expiry_ms == 0) {
      call.reply.Integer(field.is_found ? kFieldHasNoExpiry : kNoSuchField);
    } else {
      call.reply.Integer(static_cast<int64_t>((field.expiry_ms - base_ms + unit_ms - 1) / unit_ms));
    }
  }
  return absl::OkStatus();
}

absl::Status HPersist(Call& call) {
  ASSIGN_OR_RETURN(std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  const std::optional<FieldOptions> options = hash ? ReadFieldNames(call) : std::nullopt;
  if (!options) return absl::OkStatus();
  ListHashEvent(call, "hpersist");
  call.reply.Array(options->words.size());
  return hash->Edit(NamedFields(*options), [&](size_t, FieldEdit& field) {
    const bool had_expiry = std::exchange(field.expiry_ms, 0) != 0;
    call.reply.Integer(had_expiry ? 1 : field.is_found ? kFieldHasNoExpiry : kNoSuchField);
    return had_expiry;
  });
}

absl::Status HGetDel(Call& call) {
  ASSIGN_OR_RETURN(std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  const std::optional<FieldOptions> options = hash ? ReadFieldNames(call) : std::nullopt;
  return options ? AnswerAndRemove(call, *hash, *options) : absl::OkStatus();
}

absl::Status HGetEx(Call& call) {
  ASSIGN_OR_RETURN(std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  const std::optional<FieldOptions> options = hash ? ReadExOptions(call) : std::nullopt;
  if (!options || !CheckFieldsMayExpire(call, *hash, *options)) return absl::OkStatus();
  if (ExpiresAtOnce(call, *options)) return AnswerAndRemove(call, *hash, *options);
  ListHashEvent(call, options->expiry_ms ? "hexpire" : "hpersist");
  return AnswerAndEdit(call, *hash, *options, [&](FieldEdit& field) {
    const bool changes = options->expiry_ms || (options->has_ttl_word && field.expiry_ms != 0);
    if (changes) field.expiry_ms = options->expiry_ms.value_or(0);
    return changes;
  });
}

absl::Status HSetEx(Call& call) {
  const std::optional<FieldOptions> options = ReadExOptions(call);
  if (!options) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  if (!hash || !CheckFieldsFit(call, options->words) ||
      !CheckFieldsMayExpire(call, *hash, *options)) {
    return absl::OkStatus();
  }
  std::vector<FieldRead> fields = NamedFields(*options, 2);
  if (!options->condition.empty()) {
    RETURN_IF_ERROR(hash->Read(fields));
    const auto found = std::ranges::count_if(fields, &FieldRead::is_found);
    if (found != (options->condition == "fxx" ? std::ssize(fields) : 0)) {
      call.reply.Integer(0);
      return absl::OkStatus();
    }
  }
  const bool removes = ExpiresAtOnce(call, *options);
  ListHashEvent(call, "hset");
  if (options->expiry_ms) ListHashEvent(call, removes ? "hdel" : "hexpire");
  call.reply.Integer(1);
  RETURN_IF_ERROR(hash->Edit(fields, [&](size_t i, FieldEdit& field) {
    field.SetValue(options->words[2 * i + 1]);
    if (!options->has_ttl_word) field.expiry_ms = removes ? 0 : options->expiry_ms.value_or(0);
    return true;
  }));
  if (!removes) return absl::OkStatus();
  // As in Redis, events and WATCH show that the fields were set and then deleted.
  return hash->Edit(fields,
                    [](size_t, FieldEdit& field) { return std::exchange(field.is_found, false); });
}

}  // namespace nokv::command
