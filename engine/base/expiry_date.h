// Tells an expiry date from a duration that was passed in its place. Such a write would succeed,
// and its key would be gone at once.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstdint>

namespace nokv {

// September 2001. Durations of up to 31 years lie below it, and so do Unix times in seconds.
inline constexpr uint64_t kExpiryMsMin = 1'000'000'000'000;

inline bool IsEarlyExpiry(uint64_t expiry_ms) { return expiry_ms != 0 && expiry_ms < kExpiryMsMin; }

// A clock that was never set shows 1970, and its dates must still work.
inline absl::Status CheckExpiryDate(uint64_t expiry_ms, uint64_t now_ms) {
  if (!IsEarlyExpiry(expiry_ms) || now_ms < kExpiryMsMin) return absl::OkStatus();
  return InvalidArgumentError(
      "expiry_ms is {}, which is before September 2001; pass a Unix time in milliseconds, or use a "
      "time to live",
      expiry_ms);
}

}  // namespace nokv
