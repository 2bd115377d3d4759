// Parses the expiry options of SET and GETEX, and the times of SETEX and PSETEX.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace nokv::command {

enum class ExpiryKind : uint8_t {
  kNone,
  kKeep,     // KEEPTTL
  kPersist,  // PERSIST
  kSeconds,
  kMilliseconds,
  kAtSeconds,
  kAtMilliseconds
};

struct ExpiryOption {
  ExpiryKind kind = ExpiryKind::kNone;
  std::string_view text;

  // Returns true if `text` is a time.
  bool has_time() const { return kind >= ExpiryKind::kSeconds; }
};

// Reads the expiry option at arguments[*index] and advances the index to its last word. Returns
// false if the word is no expiry option, if its time is missing, or if it conflicts with an earlier
// option: the same option may be repeated, but two different ones are an error.
bool ReadExpiryOption(const Call& call, size_t* index, ExpiryOption* option);

// Returns the expiry in Unix milliseconds, or 0 if the option has no time. Returns nullopt if it
// has replied with an error.
std::optional<uint64_t> ReadExpiryTime(Call& call, const ExpiryOption& option);

}  // namespace nokv::command
