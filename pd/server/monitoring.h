// Answers the questions of people and scripts about the cluster. pd/monitor has the rules.
//
// Thread-safety: safe.
#pragma once

#include "pd/monitor/overview.h"
#include "pd/monitor/store_stop.h"
#include "pd/server/growth.h"
#include "pd/server/shared_state.h"

namespace nokv::pd {

inline constexpr size_t kHotSpotsMax = 100;

// The busiest come first in each list.
struct HotSpots {
  std::vector<HotKey> most_read = {};
  std::vector<HotKey> most_written = {};
  std::vector<Route> busiest_regions = {};
};

class Monitor {
 public:
  Monitor(SharedState& state, const ClusterGrowth& growth)
      : state_(state), growth_(growth), keys_(state.process) {}

  // Call this in each tick, so that the calls below only copy results.
  void PrepareOverview();

  // Notes the caller's page, if it has one, and returns what the last Tick() has prepared.
  Overview GetOverview(const MemberPage& page);
  Concerns GetConcerns();

  // Each list has at most `limit` entries, and never more than kHotSpotsMax.
  HotSpots GetHot(size_t limit);

  // Holds the lock only for a page of regions at a time. Returns NotFound for an unknown store.
  absl::StatusOr<StoreStop> CheckStoreStop(StoreId id);

 private:
  SharedState& state_;
  const ClusterGrowth& growth_;
  KeySweep keys_ ABSL_GUARDED_BY(&SharedState::mutex);
  TaskList task_list_ ABSL_GUARDED_BY(&SharedState::mutex);
  CrowdedPlaces crowded_ ABSL_GUARDED_BY(&SharedState::mutex);
  DashboardUrls pages_ ABSL_GUARDED_BY(&SharedState::mutex);
};

}  // namespace nokv::pd
