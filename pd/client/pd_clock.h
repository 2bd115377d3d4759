// Estimates PD's current time from the timestamps that PD returned.
//
// PD's clock decides in the whole cluster whether a value has expired, because local clocks differ.
// Each timestamp contains PD's time when it was issued. The local monotonic clock adds the time
// that has passed since then.
//
// The estimate is behind PD's time by the latency of PD's response, so late responses are used only
// if there is nothing better. The estimate can also be ahead of PD's time. This happens if the two
// clocks drift apart between two timestamps, or if PD's time stands still because its own clock was
// set back.
//
// Invariant: the estimate never decreases.
//
// Thread-safety: none.
#pragma once

#include "pd/timestamp.h"

#include <absl/time/time.h>

#include <algorithm>
#include <cstdint>
#include <optional>

namespace nokv::pd {

class PdClock {
 public:
  // Learns PD's time from a timestamp. PD sent it in the response to a request from `asked_nanos`.
  // Ignored if a newer timestamp is known, or if a late response would only make the estimate
  // worse.
  void Learn(uint64_t timestamp, uint64_t asked_nanos, uint64_t now_nanos) {
    if (timestamp <= last_timestamp_ || OnlyHoldsBack(timestamp, asked_nanos, now_nanos)) return;
    Advance(now_nanos);
    last_timestamp_ = timestamp;
    learned_nanos_ = now_nanos;
    took_ms_ = (now_nanos - asked_nanos) / 1'000'000;
    Advance(now_nanos);
  }

  // Call this for a read at `timestamp`, which another client may have got from PD. Raises the
  // estimate to this time. Otherwise, a value that had expired for this read could appear again.
  // The estimate rises by at most 100 ms, because a timestamp further ahead is not trusted.
  void Follow(uint64_t timestamp, uint64_t now_nanos) {
    constexpr uint64_t kAheadMillisMax = 100;
    if (last_timestamp_ == 0) return;
    const uint64_t carried_ms = Carried(now_nanos);
    shown_ms_ = std::max(shown_ms_, std::min(PhysicalMs(timestamp), carried_ms + kAheadMillisMax));
  }

  // Returns PD's time in Unix milliseconds, or nullopt before the first timestamp.
  std::optional<uint64_t> Millis(uint64_t now_nanos) {
    if (last_timestamp_ == 0) return std::nullopt;
    Advance(now_nanos);
    return shown_ms_;
  }

  // Like Millis(), but not behind PD's time even if the response was late.
  std::optional<uint64_t> MillisAtMost(uint64_t now_nanos) const {
    if (last_timestamp_ == 0) return std::nullopt;
    return std::max(shown_ms_, Carried(now_nanos) + took_ms_);
  }

  // True if the newest timestamp arrived within the last `age`.
  bool IsFresh(absl::Duration age, uint64_t now_nanos) const {
    return last_timestamp_ != 0 &&
           absl::Nanoseconds(static_cast<int64_t>(now_nanos - learned_nanos_)) <= age;
  }

 private:
  static constexpr absl::Duration kLate = absl::Milliseconds(50);
  static constexpr absl::Duration kCarriedMax = absl::Seconds(10);

  uint64_t Carried(uint64_t now_nanos) const {
    return PhysicalMs(last_timestamp_) + (now_nanos - learned_nanos_) / 1'000'000;
  }

  // True if a late response would only make the estimate worse. Such a response proves only that PD
  // has reached `timestamp`. If the present estimate is further ahead and at most 10 s old, it is
  // better.
  bool OnlyHoldsBack(uint64_t timestamp, uint64_t asked_nanos, uint64_t now_nanos) const {
    const absl::Duration took = absl::Nanoseconds(static_cast<int64_t>(now_nanos - asked_nanos));
    return took > kLate && IsFresh(kCarriedMax, now_nanos) &&
           PhysicalMs(timestamp) <= Carried(now_nanos);
  }

  void Advance(uint64_t now_nanos) {
    if (last_timestamp_ != 0) shown_ms_ = std::max(shown_ms_, Carried(now_nanos));
  }

  uint64_t last_timestamp_ = 0;  // 0 if there is none.
  uint64_t learned_nanos_ = 0;   // When `last_timestamp_` arrived.
  uint64_t took_ms_ = 0;         // From its request until then.
  uint64_t shown_ms_ = 0;        // The highest estimate so far.
};

}  // namespace nokv::pd
