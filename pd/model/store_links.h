// Chooses the links that each store measures, and finds the stores that some callers can't reach.
// raftstore/store/health/README.md says how stores use both.
//
// Thread-safety: pure functions.
#pragma once

#include "pd/model/cluster.h"

#include <cstddef>
#include <cstdint>
#include <set>
#include <vector>

namespace nokv::pd {

inline constexpr size_t kWatchedStoresMax = 16;
inline constexpr uint64_t kWatchTurnMs = 20'000;

// Returns the other stores that report. In a larger cluster, kWatchedStoresMax of them have a turn
// together. As many stay beyond their turn while they don't answer.
std::vector<StoreId> StoresToWatch(const Cluster& cluster, StoreId id, uint64_t now_ms);

// Returns the reporting stores that another store or one of `gateways` can't reach. The caller is
// to blame instead if it misses most stores, or over twice as many as there are callers who miss
// this one.
std::set<StoreId> FindCutOffStores(const Cluster& cluster,
                                   const std::vector<ReportedHealth>& gateways, uint64_t now_ms);

}  // namespace nokv::pd
