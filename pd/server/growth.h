// Lets the cluster grow: new stores, splits, moves and merges, and an administrator's settings for
// them. pd/model and pd/schedule make the decisions. This class allocates IDs and saves.
//
// Thread-safety: safe.
#pragma once

#include "pd/model/joining.h"
#include "pd/server/shared_state.h"

namespace nokv::pd {

class ClusterGrowth {
 public:
  explicit ClusterGrowth(SharedState& state);

  // Returns the ID of a new store, which is durable by then. Returns the errors of CheckJoin(), and
  // Unavailable while PD waits for the regions of an existing cluster.
  absl::StatusOr<StoreId> JoinStore(const JoinRequest& request);

  // Like the functions of Cluster, but durable. Also return FailedPrecondition before cluster
  // version 4. PD splits the region at a pinned boundary soon after.
  absl::Status KeepBoundary(const std::string& key);
  absl::Status ReleaseBoundary(const std::string& key);

  // Changes the settings durably, and returns them. Returns the errors of CheckScheduling(), and
  // FailedPrecondition for a change before cluster version 4.
  absl::StatusOr<SchedulingStatus> SetScheduling(const SchedulingChange& change);

  std::vector<Operator> PlanLocked(bool is_repairing, uint64_t now_ms)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(&SharedState::mutex);
  std::vector<Region> FirstRegionsForLocked(StoreId id)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(&SharedState::mutex);
  absl::Status MakeWayLocked(RegionId id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(&SharedState::mutex);
  SchedulingStatus SchedulingLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(&SharedState::mutex);
  std::string ExplainGrowthLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(&SharedState::mutex);

  GrowthStatus StatusLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(&SharedState::mutex) {
    return growth_.status();
  }

 private:
  bool IsNewClusterLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(&SharedState::mutex);

  SharedState& state_;
  Growth growth_ ABSL_GUARDED_BY(&SharedState::mutex);
};

}  // namespace nokv::pd
