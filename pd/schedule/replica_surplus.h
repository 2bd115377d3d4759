// Decides which voters leave regions that have more than the cluster's number of replicas.
//
// Thread-safety: pure functions.
#pragma once

#include "pd/model/cluster.h"
#include "pd/schedule/operator.h"

#include <cstdint>
#include <vector>

namespace nokv::pd {

// Removes at most one voter of each region. Examines a limited number of regions after `cursor`,
// and advances it. `now_ms` is monotonic.
std::vector<Operator> PlanSurplusRemovals(const Cluster& cluster, const OperatorBook& operators,
                                          RegionId& cursor, uint64_t now_ms);

}  // namespace nokv::pd
