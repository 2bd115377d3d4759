#include "pd/tso/timestamp_oracle.h"

#include "pd/injected_fault.h"

#include <algorithm>
#include <utility>

namespace nokv::pd {

TimestampOracle::TimestampOracle(const TimestampOptions& options, uint64_t saved_mark_ms,
                                 HighWaterMark::Save save, Clock& clock)
    : clock_(clock),
      high_water_mark_(saved_mark_ms, std::move(save)),
      // The mark was saved a window ahead of the time.
      followed_(saved_mark_ms - std::min(saved_mark_ms, options.window_ms), MonotonicMs()),
      allocator_(options, Injected(Fault::kRestartTrustsClock) ? 0 : saved_mark_ms) {}

absl::StatusOr<uint64_t> TimestampOracle::TrustedMsLocked() {
  const uint64_t wall_ms = clock_.WallMillis();
  const uint64_t monotonic_ms = MonotonicMs();
  if (followed_.AwaitsWitnesses(wall_ms, monotonic_ms)) {
    return UnavailableError(
        "no timestamps yet: PD has just started, and compares its clock with those of the stores");
  }
  if (Injected(Fault::kClockFollowedBackwards) || Injected(Fault::kRestartTrustsClock)) {
    followed_ = FollowedClock();
  }
  return followed_.Read(wall_ms, monotonic_ms);
}

uint64_t TimestampOracle::NowMsLocked() {
  FollowedClock undecided = followed_;
  return (followed_.has_begun() ? followed_ : undecided).Read(clock_.WallMillis(), MonotonicMs());
}

absl::StatusOr<uint64_t> TimestampOracle::TrustedMs() {
  MutexLock lock(mutex_);
  return TrustedMsLocked();
}

void TimestampOracle::SetWitnesses(const Witnesses& witnesses) {
  MutexLock lock(mutex_);
  followed_.SetWitnesses(witnesses, MonotonicMs());
}

bool TimestampOracle::has_begun() {
  MutexLock lock(mutex_);
  return followed_.has_begun();
}

absl::StatusOr<TimestampOracle::Answer> TimestampOracle::Next(uint64_t count, uint64_t now_ms_max) {
  MutexLock lock(mutex_);
  // Read the clock under the lock. Otherwise the time could be older than that of another call.
  if (!followed_.has_begun()) followed_.NoteAsked(MonotonicMs());
  ASSIGN_OR_RETURN(const uint64_t now_ms, TrustedMsLocked());
  return allocator_.Take(count, std::min(now_ms, now_ms_max));
}

absl::StatusOr<TimestampRange> TimestampOracle::Take(uint64_t count) {
  // Try again after each save, because other callers may already have used up the new window.
  for (uint64_t now_ms_max = UINT64_MAX;;) {
    ASSIGN_OR_RETURN(const Answer answer, Next(count, now_ms_max));
    if (const auto* range = std::get_if<TimestampRange>(&answer)) return *range;
    const uint64_t high_water_ms = std::get<MarkNeeded>(answer).high_water_ms;
    RETURN_IF_ERROR(SaveMark(high_water_ms));
    now_ms_max = high_water_ms - 1;  // A slow save may have taken longer than the window.
  }
}

absl::StatusOr<std::optional<TimestampRange>> TimestampOracle::TryTake(uint64_t count) {
  ASSIGN_OR_RETURN(const Answer answer, Next(count, UINT64_MAX));
  const auto* const range = std::get_if<TimestampRange>(&answer);
  return range == nullptr ? std::nullopt : std::optional(*range);
}

uint64_t TimestampOracle::NowMs() {
  MutexLock lock(mutex_);
  return NowMsLocked();
}

uint64_t TimestampOracle::LeadMs() {
  MutexLock lock(mutex_);
  return allocator_.LeadMs(NowMsLocked());
}

uint64_t TimestampOracle::HeldBackMs() {
  MutexLock lock(mutex_);
  NowMsLocked();
  return followed_.held_back_ms();
}

uint64_t TimestampOracle::AheadMs() {
  MutexLock lock(mutex_);
  const uint64_t now_ms = NowMsLocked();
  return followed_.has_begun() ? followed_.ahead_ms()
                               : now_ms - std::min(now_ms, clock_.WallMillis());
}

absl::Status TimestampOracle::SaveMark(uint64_t high_water_ms) {
  if (!Injected(Fault::kTimestampWindowNotSaved))
    RETURN_IF_ERROR(high_water_mark_.RaiseTo(high_water_ms));
  MutexLock lock(mutex_);
  allocator_.MarkSaved(high_water_ms);
  is_extend_requested_ = false;
  return absl::OkStatus();
}

bool TimestampOracle::TakeExtendRequest() {
  MutexLock lock(mutex_);
  if (is_extend_requested_ || !allocator_.WantsMark(NowMsLocked())) return false;
  is_extend_requested_ = true;
  return true;
}

void TimestampOracle::Extend() {
  uint64_t high_water_ms = 0;
  {
    MutexLock lock(mutex_);
    high_water_ms = allocator_.NextMark(NowMsLocked());
  }
  // Ignore an error, because Take() will try to save the same window and return the error.
  SaveMark(high_water_ms).IgnoreError();
}

}  // namespace nokv::pd
