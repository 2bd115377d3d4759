// Delays writers while flushes, compactions or garbage collection are behind.
//
// Stores the delay that throttle.h computes from the last published state. Very short sleeps cost
// more than they delay. So the delays of all writers are added up, and when the sum is long enough,
// one writer sleeps for all of them.
//
// Thread-safety: safe, without locks.
#pragma once

#include "engine/db/disk_space.h"
#include "engine/db/read_state.h"
#include "engine/lsm/version.h"
#include "engine/options.h"

#include <absl/time/time.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

namespace nokv {

class WriteThrottle {
 public:
  // The arguments must outlive the object.
  WriteThrottle(const Options& options, const DiskSpace& space)
      : options_(options), space_(space) {}

  // Call after each change of the state. `replaced_share` is the estimated share of unflushed
  // entries that replace older ones.
  void Update(const lsm::Version& version,
              const std::vector<std::shared_ptr<MemtableSet>>& memtable_sets,
              double replaced_share);

  // The current delay for a write of `bytes`.
  absl::Duration DelayOf(uint64_t bytes) const {
    const uint64_t nanos_per_kib = nanos_per_kib_.load(std::memory_order_relaxed);
    return absl::Nanoseconds(nanos_per_kib * (bytes + 256) / 1024);
  }

  // True if writers are delayed, or soon will be for lack of space.
  bool is_urgent() const { return is_urgent_.load(); }

  // Adds the delay of one write. Returns the nanoseconds that the caller must sleep now, including
  // the delays of earlier writes, or 0 if the sum is still too short for a sleep.
  uint64_t TakeOwedNanos(uint64_t delay_nanos) {
    if (owed_nanos_.fetch_add(delay_nanos) + delay_nanos < kOwedNanosMin) return 0;
    return owed_nanos_.exchange(0);
  }

 private:
  // Each sleep costs tens of microseconds of processor time. So it is better to delay few writes
  // for a longer time. But a single client would notice pauses of more than a few milliseconds.
  static constexpr uint64_t kOwedNanosMin = 4'000'000;

  const Options& options_;
  const DiskSpace& space_;
  std::atomic<uint64_t> nanos_per_kib_{0};
  std::atomic<uint64_t> owed_nanos_{0};
  std::atomic<bool> is_urgent_{false};
};

}  // namespace nokv
