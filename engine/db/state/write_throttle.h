// Delays writers while flushes, compactions or garbage collection are behind.
//
// Stores the delay that throttle.h computes from the last published state.
//
// Thread-safety: Update() and SampleActiveSet() need the lock of CurrentState. The rest is safe.
#pragma once

#include "engine/db/files/disk_space.h"
#include "engine/db/state/owed_delay.h"
#include "engine/db/state/read_state.h"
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

  // Call after each change of the state. `replaced_share` is the estimated share of the keys of the
  // last flush that replaced older entries.
  void Update(const lsm::Version& version,
              const std::vector<std::shared_ptr<MemtableSet>>& memtable_sets,
              double replaced_share);

  // Call before Update() when the log has grown. While sets wait for a flush, the last flush says
  // little about current writes: overwrites may have followed a load. So the active set then gets a
  // replaced_share() of its own.
  void SampleActiveSet(const lsm::Version& version,
                       const std::vector<std::shared_ptr<MemtableSet>>& memtable_sets,
                       double replaced_share) const;

  // The current delay for a write of `bytes`.
  absl::Duration DelayOf(uint64_t bytes) const {
    const uint64_t nanos_per_kib = nanos_per_kib_.load(std::memory_order_relaxed);
    return absl::Nanoseconds(nanos_per_kib * (bytes + 256) / 1024);
  }

  // IsUrgent() for the last published state.
  bool is_urgent() const { return is_urgent_.load(); }

  OwedDelay& owed() { return owed_; }

 private:
  const Options& options_;
  const DiskSpace& space_;
  std::atomic<uint64_t> nanos_per_kib_{0};
  OwedDelay owed_;
  std::atomic<bool> is_urgent_{false};
};

}  // namespace nokv
