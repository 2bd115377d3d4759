// Tells PD's time in microseconds, for TIME. Timestamps have only milliseconds, so the monotonic
// clock gives the rest. The result never goes back.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
#include <cstdint>

namespace nokv::cluster {

class PdMicros {
 public:
  // `pd_ms` is an estimate of PD's time at `monotonic_nanos`.
  uint64_t Read(uint64_t pd_ms, uint64_t monotonic_nanos) {
    const uint64_t monotonic_us = monotonic_nanos / 1000;
    const uint64_t pd_us = pd_ms * 1000;
    const uint64_t now_us = monotonic_us + offset_us_;
    if (now_us < pd_us || now_us > pd_us + kAheadUsMax) offset_us_ = pd_us - monotonic_us;
    last_us_ = std::max(last_us_ + 1, monotonic_us + offset_us_);
    return last_us_;
  }

 private:
  static constexpr uint64_t kAheadUsMax = 50'000;  // Estimates can be this late.

  uint64_t offset_us_ = 0;
  uint64_t last_us_ = 0;
};

}  // namespace nokv::cluster
