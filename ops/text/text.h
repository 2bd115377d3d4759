// Converts bytes to readable text and back, and formats sizes and times.
//
// Unescape() reverses Escape(). So every command accepts the keys that another command prints.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv::cli {

// Keeps printable ASCII characters. Writes a backslash as `\\`, and every other byte as `\xHH`.
std::string Escape(std::string_view bytes);

// Reverses Escape(). If a backslash doesn't begin `\\` or `\xHH`, returns InvalidArgument with its
// position.
absl::StatusOr<std::string> Unescape(std::string_view text);

// Convert bytes to two lower-case hex digits each, and back. FromHex() also accepts upper case.
std::string ToHex(std::string_view bytes);
absl::StatusOr<std::string> FromHex(std::string_view text);

// True if the bytes are valid UTF-8 (RFC 3629), which JSON can contain unchanged.
bool IsUtf8(std::string_view bytes);

// Returns a size such as "17 B", "1.5 KiB" or "3.0 GiB".
std::string HumanBytes(uint64_t bytes);

// Returns a number with its noun, such as "1 table" or "2 tables".
std::string Counted(uint64_t count, std::string_view one, std::string_view many);

// Returns a time such as "2026-01-31T12:00:00.250Z", or "never" for 0.
std::string ExpiryText(uint64_t expiry_ms);

// Returns the smallest key above all keys that begin with `prefix`. Empty if there is none.
std::string PrefixEnd(std::string_view prefix);

}  // namespace nokv::cli
