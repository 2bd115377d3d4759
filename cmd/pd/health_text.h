// Describes the problems of the cluster as text, for PD's log and for /readyz.
//
// Thread-safety: pure functions.
#pragma once

#include "ops/daemon/problems.h"
#include "pd/model/health.h"

#include <vector>

namespace nokv::placement {

// Returns silent stores first, then regions without a leader, and then, store by store, full disks
// and replicas that can't catch up.
std::vector<daemon::Problem> ProblemsOf(const pd::Health& health);

}  // namespace nokv::placement
