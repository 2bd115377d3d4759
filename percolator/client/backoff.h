// How long an operation waits before a retry. Waits start short and grow, separately for each
// cause. Half of each wait is random, so that clients that failed together don't retry together.
//
// Thread-safety: none; one operation owns it.
#pragma once

#include "engine/base/random.h"

#include <absl/time/time.h>

#include <array>
#include <cstddef>
#include <cstdint>

namespace nokv::client {

// Why an operation waits.
enum class Wait : uint8_t {
  kHint,         // New information, such as a region's leader. No wait at first, then like kMoved.
  kMoved,        // The region has no leader yet, or has moved.
  kUnreachable,  // The store does not answer.
  kStale,        // The leader changed while the command was evaluated, or the region merges.
  kBusy,         // The store asked the client to wait.
  kLocked,       // Another transaction has locked the key.
  kDriver,       // PD does not answer.
  kNone,         // No wait: nothing blocks the command any more.
  kConflict,     // The transaction conflicted with another one.
};

inline constexpr size_t kWaits = 9;

class Backoff {
 public:
  // Returns a random duration between half of the current maximum and all of it. The maximum
  // doubles with each call for the same `wait`, up to a cap, and is at most `limit`.
  absl::Duration Next(Wait wait, Random& random, absl::Duration limit = absl::InfiniteDuration());

  // Call this after a success. The next waits are short again.
  void Reset() { tries_ = {}; }

 private:
  std::array<uint8_t, kWaits> tries_{};
};

}  // namespace nokv::client
