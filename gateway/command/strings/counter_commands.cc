// INCR, INCRBY, DECR, DECRBY, INCRBYFLOAT.
#include "gateway/command/arguments.h"
#include "gateway/command/handlers.h"
#include "gateway/command/strings.h"
#include "gateway/text/floats.h"

#include <charconv>
#include <cmath>
#include <string>

namespace nokv::command {
namespace {

constexpr std::string_view kOverflow = "ERR increment or decrement would overflow";

void AnswerSum(Call& call, const backend::AddOutcome& outcome) {
  if (const int64_t* sum = std::get_if<int64_t>(&outcome)) return call.reply.Integer(*sum);
  switch (std::get<backend::AddRefusal>(outcome)) {
    case backend::AddRefusal::kWrongType:
      return call.reply.Error(kWrongType);
    case backend::AddRefusal::kNotAnInteger:
      return call.reply.Error(kNotAnInteger);
    case backend::AddRefusal::kOverflow:
      return call.reply.Error(kOverflow);
  }
}

// Adds to the integer at the key and keeps the key's expiry. An absent key counts as 0.
absl::Status AddToCounter(Call& call, int64_t delta) {
  const std::string_view key = call.arguments[1];
  if (!call.is_executed) {
    ASSIGN_OR_RETURN(const std::optional<backend::AddOutcome> outcome,
                     call.keyspace.Add(call.database, key, delta));
    // A store takes a string in chunks for another type, so look at the object in that case.
    if (outcome && *outcome != backend::AddOutcome(backend::AddRefusal::kWrongType)) {
      AnswerSum(call, *outcome);
      return absl::OkStatus();
    }
  }
  ASSIGN_OR_RETURN(const FoundObject old, FindString(call, key));
  if (old.has_other_type) return absl::OkStatus();
  int64_t value = 0;
  if (old.object != nullptr) {
    const std::optional<int64_t> stored = ReadInteger(call, NumberText(*old.object));
    if (!stored) return absl::OkStatus();
    value = *stored;
  }
  if (__builtin_add_overflow(value, delta, &value)) {
    call.reply.Error(kOverflow);
    return absl::OkStatus();
  }
  char digits[24];
  const char* end = std::to_chars(digits, digits + sizeof(digits), value).ptr;
  RETURN_IF_ERROR(
      ReplaceString(call, key, old.object, std::string(digits, static_cast<size_t>(end - digits))));
  call.reply.Integer(value);
  return absl::OkStatus();
}

}  // namespace

absl::Status Incr(Call& call) { return AddToCounter(call, 1); }

absl::Status Decr(Call& call) { return AddToCounter(call, -1); }

absl::Status IncrBy(Call& call) {
  const std::optional<int64_t> delta = ReadInteger(call, call.arguments[2]);
  return delta ? AddToCounter(call, *delta) : absl::OkStatus();
}

absl::Status DecrBy(Call& call) {
  const std::optional<int64_t> delta = ReadInteger(call, call.arguments[2]);
  if (!delta) return absl::OkStatus();
  if (*delta == INT64_MIN) {  // Can't be negated.
    call.reply.Error("ERR decrement would overflow");
    return absl::OkStatus();
  }
  return AddToCounter(call, -*delta);
}

absl::Status IncrByFloat(Call& call) {
  const std::string_view key = call.arguments[1];
  ASSIGN_OR_RETURN(const FoundObject old, FindString(call, key));
  if (old.has_other_type) return absl::OkStatus();
  const std::optional<long double> value =
      old.object == nullptr ? 0 : ParseFloat(NumberText(*old.object));
  const std::optional<long double> delta = ParseFloat(call.arguments[2]);
  if (!value || !delta) {
    call.reply.Error(kNotAFloat);
    return absl::OkStatus();
  }
  const long double sum = *value + *delta;
  if (!std::isfinite(sum)) {
    call.reply.Error("ERR increment would produce NaN or Infinity");
    return absl::OkStatus();
  }
  const std::string text = FloatToText(sum);
  RETURN_IF_ERROR(ReplaceString(call, key, old.object, text));
  call.reply.Bulk(text);
  return absl::OkStatus();
}

}  // namespace nokv::command
