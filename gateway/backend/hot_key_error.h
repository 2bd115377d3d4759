// The failure of a write whose key gets more writes than a limit allows. Both backends use it, so
// that clients get the same reply.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <string_view>

namespace nokv::backend {

// The first word of the error reply.
inline constexpr std::string_view kHotKeyCode = "HOTKEY";

// Returns ResourceExhausted, with a message that names the Redis key.
absl::Status HotKeyError(std::string_view key, uint64_t writes_per_second_max);

bool IsHotKeyError(const absl::Status& status);

}  // namespace nokv::backend
