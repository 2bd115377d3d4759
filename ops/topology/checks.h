// Checks the rules for a topology as a whole: IDs, addresses and directories are unique, peers are
// on known stores, and every key is in exactly one region.
//
// Thread-safety: pure functions.
#pragma once

#include "ops/topology/draft.h"

namespace nokv::config {

// `root` is the JSON from which the topology was read. Problems refer to positions in it.
void CheckStores(const Value& root, const Topology& topology, ProblemList& problems);
void CheckRegions(const Value& root, const Topology& topology, ProblemList& problems);

// Call this only if all bounds could be read (`Draft::has_all_bounds`). Otherwise, an unreadable
// bound would cause reports of gaps that don't exist.
void CheckCoverage(const Value& root, const Topology& topology, ProblemList& problems);

}  // namespace nokv::config
