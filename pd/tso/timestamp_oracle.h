// Issues timestamps. Each is higher than all timestamps issued before, even before a restart or a
// power cut.
//
// Most calls only increase a counter in memory. A call must wait for the disk only if the saved
// window is used up. To prevent this, call Extend() in time.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "pd/id/high_water_mark.h"
#include "pd/tso/followed_clock.h"
#include "pd/tso/timestamp_allocator.h"

#include <cstdint>
#include <optional>
#include <variant>

namespace nokv::pd {

class TimestampOracle {
 public:
  // `saved_mark_ms` is the last mark that `save` has saved, or 0. `clock` must outlive the oracle.
  TimestampOracle(const TimestampOptions& options, uint64_t saved_mark_ms, HighWaterMark::Save save,
                  Clock& clock);

  // Like TimestampAllocator::Take(). Also returns the error if the next high-water mark can't be
  // saved, and those of TrustedMs().
  absl::StatusOr<TimestampRange> Take(uint64_t count);

  // Like Take(), but returns nullopt if it would have to wait for the disk.
  absl::StatusOr<std::optional<TimestampRange>> TryTake(uint64_t count);

  // The time that timestamps follow, in milliseconds since 1970. The first call decides whether to
  // trust the wall clock. Unavailable while the stores may still contradict it.
  absl::StatusOr<uint64_t> TrustedMs();

  // Like TrustedMs(), but decides nothing. Only for reports.
  uint64_t NowMs();

  // See FollowedClock for these two.
  void SetWitnesses(const Witnesses& witnesses);
  bool has_begun();

  // How far the newest timestamp is ahead of the clock, or 0.
  uint64_t LeadMs();

  // How far the wall clock has jumped ahead of NowMs(), or 0.
  uint64_t HeldBackMs();

  // How far NowMs() is ahead of the wall clock, or 0.
  uint64_t AheadMs();

  // Returns true once for each window, when half of it is used. The caller should then call
  // Extend().
  bool TakeExtendRequest();

  // Saves the next window in advance. If this fails, Take() tries again when it needs the window.
  void Extend();

 private:
  using Answer = std::variant<TimestampRange, MarkNeeded>;

  uint64_t MonotonicMs() const { return clock_.MonotonicNanos() / 1'000'000; }

  absl::StatusOr<uint64_t> TrustedMsLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  uint64_t NowMsLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::StatusOr<Answer> Next(uint64_t count, uint64_t now_ms_max);
  absl::Status SaveMark(uint64_t high_water_ms);

  Clock& clock_;
  HighWaterMark high_water_mark_;

  Mutex mutex_;
  FollowedClock followed_ ABSL_GUARDED_BY(mutex_);
  TimestampAllocator allocator_ ABSL_GUARDED_BY(mutex_);
  bool is_extend_requested_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace nokv::pd
