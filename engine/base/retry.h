// Paces a thread that blocks while it repeats an attempt:
//
//   Retry retry(clock, {.pause = kPause, .timeout = kTimeout});
//   do {
//     if (Attempt()) return absl::OkStatus();
//   } while (retry.Pause());
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"

#include <absl/time/time.h>

#include <algorithm>
#include <cstdint>

namespace nokv {

struct RetryLimits {
  absl::Duration pause;
  absl::Duration pause_max = absl::ZeroDuration();    // If set, the pause doubles up to this.
  absl::Duration timeout = absl::InfiniteDuration();  // Includes the time of the attempts.
  int64_t retries_max = INT64_MAX;
};

class Retry {
 public:
  Retry(Clock& clock, const RetryLimits& limits) : clock_(clock), limits_(limits) {}

  // Sleeps before the next attempt, but not past the timeout. False at once if a limit is reached.
  bool Pause() {
    const absl::Duration left = limits_.timeout - elapsed();
    if (left <= absl::ZeroDuration() || limits_.retries_max-- <= 0) return false;
    clock_.SleepFor(std::min(limits_.pause, left));
    limits_.pause = std::clamp(limits_.pause_max, limits_.pause, 2 * limits_.pause);
    return true;
  }

  // Calls `is_done` until it returns true. False if a limit is reached first.
  template <typename Condition>
  bool Until(const Condition& is_done) {
    while (!is_done()) {
      if (!Pause()) return false;
    }
    return true;
  }

  // Starts the timeout and elapsed() again.
  void NoteProgress() { start_nanos_ = clock_.MonotonicNanos(); }

  absl::Duration elapsed() const {
    return absl::Nanoseconds(clock_.MonotonicNanos() - start_nanos_);
  }

 private:
  Clock& clock_;
  RetryLimits limits_;
  uint64_t start_nanos_ = clock_.MonotonicNanos();
};

}  // namespace nokv
