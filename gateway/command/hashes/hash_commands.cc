// Commands for single fields of hashes: HSET, HMSET, HSETNX, HGET, HMGET, HDEL, HEXISTS, HLEN,
// HSTRLEN, HINCRBY, HINCRBYFLOAT.
#include "gateway/command/hashes/hash_commands.h"

#include "gateway/command/arguments.h"
#include "gateway/command/objects.h"
#include "gateway/command/strings.h"
#include "gateway/resp/integer.h"
#include "gateway/text/floats.h"

#include <array>
#include <charconv>
#include <cmath>
#include <string>
#include <vector>

namespace nokv::command {
namespace {

using types::FieldRead;
using types::Hash;

// Reads one field of the hash at the command's key. Returns nullopt if it has replied with an
// error.
absl::StatusOr<std::optional<FieldRead>> ReadField(Call& call, bool wants_value) {
  ASSIGN_OR_RETURN(const std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  if (!hash) return std::optional<FieldRead>();
  FieldRead field{.name = call.arguments[2], .wants_value = wants_value};
  if (hash->size() > 0) RETURN_IF_ERROR(hash->Read({&field, 1}));
  return std::optional(field);
}

void AnswerValue(Call& call, const FieldRead& field) {
  field.is_found ? call.reply.Bulk(field.value) : call.reply.Null();
}

// Stores a computed value in the field that HINCRBY or HINCRBYFLOAT has read, and keeps its expiry.
absl::Status SetComputed(Call& call, Hash& hash, const FieldRead& field, std::string_view text) {
  const std::array<std::string_view, 2> words = {field.name, call.keyspace.Keep(text)};
  return hash.Set(words, {&field.expiry_ms, 1}).status();
}

}  // namespace

bool CheckFieldsFit(Call& call, std::span<const std::string_view> words) {
  for (size_t i = 0; i + 1 < words.size(); i += 2) {
    if (!CheckMemberFits(call, words[i])) return false;
    if (!CheckFitsKeyspace(call, words[i + 1].size())) return false;
  }
  return true;
}

absl::StatusOr<std::optional<Hash>> FindHash(Call& call, std::string_view key) {
  ASSIGN_OR_RETURN(const FoundObject found, FindObject(call, key, backend::ObjectType::kHash));
  if (found.has_other_type) return std::optional<Hash>();
  return std::optional<Hash>(std::in_place, call.keyspace, call.database, key, found.object);
}

absl::Status HSet(Call& call) {
  const auto words = call.arguments.subspan(2);
  if (words.size() % 2 != 0) {
    call.reply.Error(
        fmt::format("ERR wrong number of arguments for '{}' command", call.command->name));
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  if (!hash || !CheckFieldsFit(call, words)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t created, hash->Set(words));
  const bool is_hmset = call.command->name == "hmset";
  is_hmset ? call.reply.Ok() : call.reply.Integer(static_cast<int64_t>(created));
  return absl::OkStatus();
}

absl::Status HSetNx(Call& call) {
  ASSIGN_OR_RETURN(std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  if (!hash) return absl::OkStatus();
  const auto words = call.arguments.subspan(2);
  FieldRead field{.name = words[0], .wants_value = false};
  RETURN_IF_ERROR(hash->Read({&field, 1}));
  if (!field.is_found) {
    if (!CheckFieldsFit(call, words)) return absl::OkStatus();
    RETURN_IF_ERROR(hash->Set(words).status());
  }
  call.reply.Integer(field.is_found ? 0 : 1);
  return absl::OkStatus();
}

absl::Status HGet(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<FieldRead> field, ReadField(call, true));
  if (field) AnswerValue(call, *field);
  return absl::OkStatus();
}

absl::Status HMGet(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  if (!hash) return absl::OkStatus();
  std::vector<FieldRead> fields;
  fields.reserve(call.arguments.size() - 2);
  for (const std::string_view name : call.arguments.subspan(2)) fields.push_back({.name = name});
  RETURN_IF_ERROR(hash->Read(fields));
  const ReplyLimit limit(call);
  call.reply.Array(fields.size());
  for (const FieldRead& field : fields) {
    if (limit.is_exceeded()) break;
    AnswerValue(call, field);
  }
  return limit.status();
}

absl::Status HDel(Call& call) {
  ASSIGN_OR_RETURN(std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  if (!hash) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t removed, hash->Remove(call.arguments.subspan(2)));
  call.reply.Integer(static_cast<int64_t>(removed));
  return absl::OkStatus();
}

absl::Status HExists(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<FieldRead> field, ReadField(call, false));
  if (field) call.reply.Integer(field->is_found ? 1 : 0);
  return absl::OkStatus();
}

absl::Status HStrLen(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<FieldRead> field, ReadField(call, true));
  if (field) call.reply.Integer(static_cast<int64_t>(field->value.size()));
  return absl::OkStatus();
}

absl::Status HLen(Call& call) {
  ASSIGN_OR_RETURN(const std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  if (!hash) return absl::OkStatus();
  ASSIGN_OR_RETURN(const uint64_t count, hash->Count());
  call.reply.Integer(static_cast<int64_t>(count));
  return absl::OkStatus();
}

absl::Status HIncrBy(Call& call) {
  const std::optional<int64_t> delta = ReadInteger(call, call.arguments[3]);
  if (!delta) return absl::OkStatus();
  ASSIGN_OR_RETURN(std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  if (!hash || !CheckMemberFits(call, call.arguments[2])) return absl::OkStatus();
  FieldRead field{.name = call.arguments[2]};
  RETURN_IF_ERROR(hash->Read({&field, 1}));
  const std::optional<int64_t> old = field.is_found ? resp::ParseInteger(field.value) : 0;
  int64_t sum = 0;
  if (!old) {
    call.reply.Error("ERR hash value is not an integer");
  } else if (__builtin_add_overflow(*old, *delta, &sum)) {
    call.reply.Error("ERR increment or decrement would overflow");
  } else {
    char digits[24];
    const char* const end = std::to_chars(digits, digits + sizeof(digits), sum).ptr;
    RETURN_IF_ERROR(SetComputed(call, *hash, field, {digits, static_cast<size_t>(end - digits)}));
    call.reply.Integer(sum);
  }
  return absl::OkStatus();
}

absl::Status HIncrByFloat(Call& call) {
  const std::optional<long double> delta = ParseFloat(call.arguments[3]);
  if (!delta || std::isinf(*delta)) {
    call.reply.Error(delta ? "ERR value is NaN or Infinity" : kNotAFloat);
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(std::optional<Hash> hash, FindHash(call, call.arguments[1]));
  if (!hash || !CheckMemberFits(call, call.arguments[2])) return absl::OkStatus();
  FieldRead field{.name = call.arguments[2]};
  RETURN_IF_ERROR(hash->Read({&field, 1}));
  const std::optional<long double> old = field.is_found ? ParseFloat(field.value) : 0;
  if (!old) {
    call.reply.Error("ERR hash value is not a float");
  } else if (!std::isfinite(*old + *delta)) {
    call.reply.Error("ERR increment would produce NaN or Infinity");
  } else {
    const std::string text = FloatToText(*old + *delta);
    RETURN_IF_ERROR(SetComputed(call, *hash, field, text));
    call.reply.Bulk(text);
  }
  return absl::OkStatus();
}

}  // namespace nokv::command
