// Limits how much time and how many bytes commands may use in one round of the store's loop. Writes
// and reads each get the full budget. The other commands wait for the next round, so that messages,
// heartbeats and syncs are handled in between.
//
// Thread-safety: used only by the loop.
#pragma once

#include "engine/base/clock.h"

#include <absl/time/time.h>

#include <algorithm>
#include <cstdint>

namespace nokv::store {

class Budget {
 public:
  Budget(Clock& clock, absl::Duration time, uint64_t bytes)
      : clock_(clock),
        time_nanos_(static_cast<uint64_t>(absl::ToInt64Nanoseconds(time))),
        bytes_max_(bytes) {}

  // Restores the full budget. Called twice in a round: for the writes, and then for the reads.
  void Begin() {
    end_nanos_ = clock_.MonotonicNanos() + time_nanos_;
    bytes_left_ = bytes_max_;
  }

  // Subtracts `bytes`, but never goes below 0. The last command of a round may need more than is
  // left.
  void Spend(uint64_t bytes) { bytes_left_ -= std::min(bytes, bytes_left_); }

  bool is_spent() const { return bytes_left_ == 0 || clock_.MonotonicNanos() >= end_nanos_; }

 private:
  Clock& clock_;
  const uint64_t time_nanos_;
  const uint64_t bytes_max_;
  uint64_t end_nanos_ = 0;
  uint64_t bytes_left_ = 0;
};

}  // namespace nokv::store
