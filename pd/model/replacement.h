// Keeps an empty disk from passing for a healthy store. README.md, "Replacements", has the reasons.
//
// 1. A store that another one has replaced counts as down at once, so its repair begins.
// 2. A store without data is not ready while a region lacks a replica that it could hold.
//
// PD saves nothing of this. While the new store waits, a new leader of PD learns both from it.
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: pure functions. FirstStarts has none.
#pragma once

#include "pd/model/cluster.h"

#include <cstdint>
#include <set>
#include <string>

namespace nokv::pd {

// True if `store`, whose report PD has just accepted, takes the place of `other`.
bool Replaces(const Cluster& cluster, const Store& store, const Store& other, uint64_t now_ms);

// Returns why the store of this accepted report must not be ready yet, or "". The text has no
// counts, because the store logs each new text.
std::string MissingRedundancy(const Cluster& cluster, const StoreReport& report, uint64_t now_ms);

// For a PD that may replace one whose directory was lost. Until an old store reports, it can't tell
// the first start of a store in the topology from one with an emptied disk.
class FirstStarts {
 public:
  // Call it before the report is applied. Returns Unavailable for a new directory until a majority
  // of one of its regions has reported. A new cluster can't work earlier anyway.
  absl::Status Check(const Cluster& cluster, const StoreReport& report);

 private:
  std::set<StoreId> asked_;  // Only stores that regions name.
};

}  // namespace nokv::pd
