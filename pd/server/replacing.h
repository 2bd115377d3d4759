// Replaces lost regions. pd/model/lost_regions.h decides; this class allocates IDs and saves.
//
// Thread-safety: safe.
#pragma once

#include "pd/model/lost_regions.h"
#include "pd/server/shared_state.h"

#include <map>

namespace nokv::pd {

class RegionReplacer {
 public:
  explicit RegionReplacer(SharedState& state) : state_(state) {}

  // Carries out PlanRecovery() or PlanGivingUp() durably, and returns the plan with all IDs.
  absl::StatusOr<ReplacementPlan> ReplaceRegions(const ReplacementRequest& request);

 private:
  SharedState& state_;
  std::map<StoreId, uint64_t> asked_ms_ ABSL_GUARDED_BY(&SharedState::mutex);  // See RequestTime.
};

}  // namespace nokv::pd
