// Decides which stores count for the cluster's tolerance, and whether PD knows enough to name it.
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: none.
#pragma once

#include "pd/model/cluster.h"
#include "pd/model/health.h"
#include "pd/model/spare_voters.h"

#include <cstddef>
#include <cstdint>
#include <optional>

namespace nokv::pd {

// A store should have at most 10,000 replicas, so one call is enough for two stores that fail.
inline constexpr size_t kRecountedPerTickMax = 20'000;

class ToleranceWatch {
 public:
  explicit ToleranceWatch(size_t recounted_max = kRecountedPerTickMax)
      : recounted_max_(recounted_max) {}

  // Call this about once a second, after HealthWatch::Observe().
  void Observe(Cluster& cluster, const Health& health, uint64_t now_ms);

  // The result is exact, or nullopt: after PD's start, during a long recount, and while a region
  // has no leader although no voter seems to be missing.
  const std::optional<Tolerance>& latest() const { return tolerance_; }

 private:
  const size_t recounted_max_;
  std::optional<uint64_t> all_heard_ms_;  // When the wait for the first reports ended.
  bool has_begun_ = false;
  std::optional<Tolerance> tolerance_;
};

}  // namespace nokv::pd
