#include "pd/tso/followed_clock.h"

#include <algorithm>

namespace nokv::pd {
namespace {

// A store needs up to 3 s to find a PD that was restarted.
constexpr uint64_t kStartPatienceMs = 10'000;

// After a smaller step back, timestamps wait in their millisecond for the clock.
constexpr uint64_t kStepBackMs = 5'000;

constexpr uint64_t kSlowedDownBy = 100;  // One part in so many.

}  // namespace

uint64_t FollowedClock::Continued(uint64_t monotonic_ms) const {
  const uint64_t passed_ms = monotonic_ms - from_monotonic_ms_;
  return from_ms_ + passed_ms - (ahead_ms_ > 0 ? passed_ms / kSlowedDownBy : 0);
}

bool FollowedClock::AwaitsWitnesses(uint64_t wall_ms, uint64_t monotonic_ms) const {
  return !has_begun_ && witnesses_.are_awaited && wall_ms > Continued(monotonic_ms) + kJumpMs &&
         monotonic_ms - asked_monotonic_ms_.value_or(monotonic_ms) < kStartPatienceMs;
}

uint64_t FollowedClock::JudgeJump(uint64_t wall_ms, uint64_t continued_ms, uint64_t monotonic_ms) {
  if (witnesses_.wall_ms.has_value()) {
    const uint64_t theirs_ms = *witnesses_.wall_ms + (monotonic_ms - witnessed_monotonic_ms_);
    const bool is_first_start = !has_begun_ && from_ms_ == 0;
    if (is_first_start && theirs_ms > wall_ms + kJumpMs) return theirs_ms;
    is_contradicted_ = wall_ms > theirs_ms + kJumpMs;
    return is_contradicted_ ? std::max(theirs_ms, continued_ms) : wall_ms;
  }
  if (!jumped_monotonic_ms_.has_value()) jumped_monotonic_ms_ = monotonic_ms;
  const bool is_believed =
      !has_begun_ || (!is_contradicted_ && monotonic_ms - *jumped_monotonic_ms_ >= kPatienceMs);
  return is_believed ? wall_ms : continued_ms;
}

uint64_t FollowedClock::Read(uint64_t wall_ms, uint64_t monotonic_ms) {
  const uint64_t continued_ms = std::max(Continued(monotonic_ms), highest_ms_);
  uint64_t now_ms = wall_ms;
  if (wall_ms > continued_ms + kJumpMs) {
    now_ms = JudgeJump(wall_ms, continued_ms, monotonic_ms);
  } else if (wall_ms + (ahead_ms_ > 0 ? 0 : kStepBackMs) < continued_ms) {
    now_ms = continued_ms;
  }
  if (now_ms <= wall_ms || ahead_ms_ == 0) {  // Continued() needs a long time for its one percent.
    from_ms_ = now_ms;
    from_monotonic_ms_ = monotonic_ms;
  }
  if (now_ms >= wall_ms) {
    jumped_monotonic_ms_.reset();
    is_contradicted_ = false;
  }
  has_begun_ = true;
  highest_ms_ = std::max(highest_ms_, now_ms);
  held_back_ms_ = wall_ms - std::min(wall_ms, now_ms);
  ahead_ms_ = now_ms - std::min(wall_ms, now_ms);
  return now_ms;
}

}  // namespace nokv::pd
