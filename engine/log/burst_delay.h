// Decides how long an idle log waits for more requests before it syncs.
//
// A transaction over several regions sends each store a burst of entries. If the first one starts a
// sync at once, the others wait for that sync and for their own.
//
// Thread-safety: none.
#pragma once

#include <absl/time/time.h>

#include <algorithm>
#include <cstdint>
#include <utility>

namespace nokv::log {

class BurstDelay {
 public:
  // Call for a request to an idle log. Returns the delay of its sync.
  absl::Duration Begin(uint64_t now_nanos) {
    window_end_nanos_ = now_nanos + window_nanos_;
    if (delays_left_ == 0) return absl::ZeroDuration();
    --delays_left_;
    return absl::Nanoseconds(window_nanos_);
  }

  // Call for all other requests.
  void NoteRequest(uint64_t now_nanos) {
    if (now_nanos < window_end_nanos_) delays_left_ = kDelaysPerBurst;
  }

  // The shorter of the last two syncs counts, so that a single stall delays nothing.
  void NoteSync(uint64_t nanos) {
    const uint64_t usual = std::min(nanos, std::exchange(last_sync_nanos_, nanos));
    window_nanos_ = usual < kSlowSyncNanos ? 0 : usual / kWindowsPerSync;
  }

 private:
  static constexpr uint64_t kSlowSyncNanos = 1'000'000;  // Shorter sleeps are not exact enough.
  static constexpr uint64_t kWindowsPerSync = 8;
  static constexpr int kDelaysPerBurst = 4;  // They cost half of the sync that one burst saves.

  uint64_t last_sync_nanos_ = 0;
  uint64_t window_nanos_ = 0;
  uint64_t window_end_nanos_ = 0;
  int delays_left_ = 0;
};

}  // namespace nokv::log
