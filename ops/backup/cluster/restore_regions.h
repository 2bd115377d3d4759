// Creates the regions of a restore, and lets PD spread them while they are empty.
//
// PD first splits at the boundaries of the lanes, and spreads these few regions. Then it splits
// them further, and the new regions stay on the stores of their lane. So the number of moves
// depends on the number of stores, and not on the size of the data.
//
// The regions only make the restore faster. If PD makes no progress, the restore goes on without.
//
// Thread-safety: none. Calls block.
#pragma once

#include "ops/backup/cluster/cluster_calls.h"
#include "ops/backup/cluster/region_plan.h"
#include "ops/backup/cluster/restore_fence.h"
#include "ops/backup/cluster/restore_state.h"

#include <string>
#include <vector>

namespace nokv::backup {

absl::StatusOr<ClusterShape> ReadClusterShape(const ClusterCalls& calls);

// Saves each boundary in `state` before PD keeps it. Leaves out those that an administrator keeps.
absl::Status CreateRegions(const ClusterCalls& calls, const RestoreFence& fence,
                           const RegionPlan& plan, RestoreState& state);

// Lets PD merge at the boundaries that any run of the restore has kept. `planned` are those of this
// run, which PD may not have split at.
absl::Status ReleaseBoundaries(const ClusterCalls& calls, const RestoreState& state,
                               const std::vector<std::string>& planned);

}  // namespace nokv::backup
