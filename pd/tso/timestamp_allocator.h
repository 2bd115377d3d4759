// Decides which timestamps to issue next. The result depends only on the clock and on a high-water
// mark (`high_water_ms`), which the caller must make durable.
//
// Invariants: each range is above all earlier ones, and its milliseconds are below the high-water
// mark. So an allocator that starts at the saved mark issues only timestamps above all earlier
// ones, whatever the clock shows.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "pd/timestamp.h"

#include <cstdint>
#include <variant>

namespace nokv::pd {

struct TimestampOptions {
  // How far ahead of the clock the high-water mark is saved. A restart pauses timestamps for up to
  // this time.
  uint64_t window_ms = 1000;

  // While timestamps are ahead of the clock, the mark is saved only this far ahead of them. This
  // must be short: each restart continues at the mark, so repeated restarts could otherwise move
  // timestamps far ahead of the clock.
  uint64_t reserve_ms = 100;

  // How far timestamps may be ahead of the clock, for example after the clock was set back.
  uint64_t lead_ms_max = 10'000;

  // A call for more than `small_count_max` timestamps often skips the rest of a millisecond. So
  // many large calls can move timestamps ahead of the clock. When they are `small_lead_ms_max`
  // ahead, large calls are refused, so that small calls still succeed.
  uint64_t small_count_max = kSmallCallMax;
  uint64_t small_lead_ms_max = 1'000;
};

// Before the next timestamp can be issued, this high-water mark must be made durable.
struct MarkNeeded {
  uint64_t high_water_ms = 0;
};

class TimestampAllocator {
 public:
  // All timestamps that were issued before must be below `saved_mark_ms`. 0 for a new cluster.
  TimestampAllocator(const TimestampOptions& options, uint64_t saved_mark_ms)
      : options_(options), physical_ms_(saved_mark_ms), high_water_ms_(saved_mark_ms) {}

  // Issues `count` consecutive timestamps. Returns InvalidArgument unless `count` is 1 to
  // kTimestampsPerMs. Returns Unavailable if timestamps are more than lead_ms_max ahead of the
  // clock, if they are small_lead_ms_max ahead and this is a large call, or if the time doesn't fit
  // into 46 bits.
  absl::StatusOr<std::variant<TimestampRange, MarkNeeded>> Take(uint64_t count, uint64_t now_ms);

  // Call this when the high-water mark is durable.
  void MarkSaved(uint64_t high_water_ms);

  // True if half of the window is used. Then the next mark should be saved in the background.
  bool WantsMark(uint64_t now_ms) const;

  // How far the newest timestamp is ahead of the clock, or 0.
  uint64_t LeadMs(uint64_t now_ms) const {
    return physical_ms_ > now_ms ? physical_ms_ - now_ms : 0;
  }

  // Returns the high-water mark that should be saved next.
  uint64_t NextMark(uint64_t now_ms) const;

 private:
  absl::Status CheckClock(uint64_t physical_ms, uint64_t now_ms) const;
  uint64_t MarkFor(uint64_t physical_ms, uint64_t now_ms) const;

  TimestampOptions options_;
  uint64_t physical_ms_;  // Millisecond of the newest timestamp, or the first one allowed.
  uint64_t counter_ = 0;  // Next counter within `physical_ms_`. kTimestampsPerMs if none is left.
  uint64_t high_water_ms_;
};

}  // namespace nokv::pd
