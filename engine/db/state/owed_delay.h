// Turns the delays of single writes into few sleeps.
//
// Very short sleeps cost more than they delay. So the delays of all writers are added up, and when
// the sum is long enough, one writer sleeps for it while the others go on. The time since the last
// sleep counts as delay too. So writers that are slow enough anyway never sleep.
//
// Thread-safety: safe, without locks. A race only changes the length of one sleep.
#pragma once

#include "engine/base/clock.h"

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace nokv {

class OwedDelay {
 public:
  // Each sleep costs tens of microseconds of processor time. So it is better to delay few writes
  // for a longer time. But a single client would notice pauses of more than a few milliseconds.
  static constexpr uint64_t kSumNanosMin = 4'000'000;

  // Adds the delay of one write. Returns the nanoseconds that the caller must sleep now, mostly 0.
  uint64_t Add(uint64_t delay_nanos, Clock& clock) {
    if (sum_nanos_.fetch_add(delay_nanos) + delay_nanos < kSumNanosMin) return 0;
    const uint64_t sum = sum_nanos_.exchange(0);
    const uint64_t now = clock.MonotonicNanos();
    const uint64_t end = std::max(now, std::min(now, sleep_end_nanos_.load()) + sum);
    sleep_end_nanos_.store(end);
    return end - now;
  }

 private:
  std::atomic<uint64_t> sum_nanos_{0};
  std::atomic<uint64_t> sleep_end_nanos_{0};
};

}  // namespace nokv
