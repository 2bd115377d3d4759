// Explains why a task makes no progress.
//
// Thread-safety: a pure function.
#pragma once

#include "pd/model/cluster.h"
#include "pd/monitor/task_list.h"

#include <cstdint>
#include <string>

namespace nokv::pd {

// Returns the words after "it waits for", such as "store 4, which is silent". The task's region
// must be known.
std::string ObstacleOf(const Cluster& cluster, const RegionTask& task, uint64_t now_ms);

}  // namespace nokv::pd
