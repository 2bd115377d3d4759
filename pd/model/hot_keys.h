// Finds the busiest keys of the cluster in the last reports of its stores.
//
// Thread-safety: pure functions.
#pragma once

#include "pd/model/cluster.h"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace nokv::pd {

// Returns up to `limit` keys of the stores that are alive, the one with the highest `rate` first.
// If several stores name a key, the one with the highest rate counts: the others led its region
// earlier. `now_ms` is the monotonic time.
std::vector<HotKey> HottestKeys(const Cluster& cluster, double HotKey::*rate, size_t limit,
                                uint64_t now_ms);

}  // namespace nokv::pd
