// Converts region bounds between text and keys, and Redis slots to keys.
//
// A bound is plain text, or `hex:` with two digits for each byte. `-` or an empty string means no
// bound. Keys that begin with byte FF belong to the system. If a topology has regions of Redis
// slots, raw regions end before these keys, and the regions of slots follow. In database 0, the
// keys of slot s begin with FF 'r' 00 and then s as two big-endian bytes (see
// gateway/backend/key_encoding.h). The region of the first slot begins at FF, and the region of the
// last slot has no end. So these two regions also contain all other system keys.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::config {

inline constexpr size_t kKeyBytesMax = 64 << 10;
inline constexpr std::string_view kSystemStart = "\xff";
inline constexpr uint32_t kSlots = 16'384;

// Returns the key of a bound, or an empty key for `-`. The message of InvalidArgument contains only
// the reason.
absl::StatusOr<std::string> KeyFromText(std::string_view text);

// Returns the shortest text without blanks or quotes that KeyFromText() converts back to `key`.
std::string KeyToText(std::string_view key);

// Returns the bound between `slot` and the slot before it. Empty (no bound) for kSlots.
std::string SlotBound(uint32_t slot);

// Returns a description for messages: `"m"`, `"hex:ff"`, or `slot 8192` if a slot begins at this
// key.
std::string DescribeBound(std::string_view key);

}  // namespace nokv::config
