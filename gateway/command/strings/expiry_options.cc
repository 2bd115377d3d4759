#include "gateway/command/strings/expiry_options.h"

#include "gateway/command/arguments.h"

#include <limits>

namespace nokv::command {
namespace {

ExpiryKind ExpiryKindOf(std::string_view word) {
  if (IsWord(word, "ex")) return ExpiryKind::kSeconds;
  if (IsWord(word, "px")) return ExpiryKind::kMilliseconds;
  if (IsWord(word, "exat")) return ExpiryKind::kAtSeconds;
  if (IsWord(word, "pxat")) return ExpiryKind::kAtMilliseconds;
  if (IsWord(word, "keepttl")) return ExpiryKind::kKeep;
  if (IsWord(word, "persist")) return ExpiryKind::kPersist;
  return ExpiryKind::kNone;
}

}  // namespace

bool ReadExpiryOption(const Call& call, size_t* index, ExpiryOption* option) {
  const ExpiryKind kind = ExpiryKindOf(call.arguments[*index]);
  if (kind == ExpiryKind::kNone) return false;
  if (option->kind != ExpiryKind::kNone && option->kind != kind) return false;
  option->kind = kind;
  if (!option->has_time()) return true;
  if (++*index == call.arguments.size()) return false;
  option->text = call.arguments[*index];
  return true;
}

std::optional<uint64_t> ReadExpiryTime(Call& call, const ExpiryOption& option) {
  if (!option.has_time()) return 0;
  constexpr int64_t kMax = std::numeric_limits<int64_t>::max();
  const std::optional<int64_t> number = ReadInteger(call, option.text);
  if (!number) return std::nullopt;

  const bool is_seconds =
      option.kind == ExpiryKind::kSeconds || option.kind == ExpiryKind::kAtSeconds;
  const bool is_relative =
      option.kind == ExpiryKind::kSeconds || option.kind == ExpiryKind::kMilliseconds;
  const int64_t unit_ms = is_seconds ? 1000 : 1;
  const int64_t base_ms = is_relative ? static_cast<int64_t>(call.keyspace.now_ms()) : 0;
  if (*number <= 0 || *number > kMax / unit_ms || *number * unit_ms > kMax - base_ms) {
    call.reply.Error(fmt::format("ERR invalid expire time in '{}' command", call.command->name));
    return std::nullopt;
  }
  return static_cast<uint64_t>(*number * unit_ms + base_ms);
}

}  // namespace nokv::command
