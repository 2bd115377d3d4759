// The report of a region's leader, and what PD concludes from it about the region.
//
// Thread-safety: values and pure functions.
#pragma once

#include "engine/base/status.h"
#include "pd/model/region_tree.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

namespace nokv::pd {

inline constexpr size_t kChildrenMax = 1'024;

// A leader averages its rates over about 10 s, and begins at 0. So for this time after a change of
// the leader or the range, PD doesn't believe rates that are lower than those that it knows.
inline constexpr uint64_t kRatesSettleMs = 20'000;

// The content of a region's heartbeat, which only the region's leader may send.
struct RegionReport {
  Region region = {};
  PeerId leader{};
  uint64_t term = 0;
  RegionStats stats = {};
  // False if the leader doesn't know its statistics yet. The old ones then stay.
  bool has_stats = true;
  std::vector<PeerId> pending_peers = {};
  std::vector<PeerId> down_peers = {};
  uint64_t gc_limit_ts = 0;  // See KnownRegion::gc_limit_ts.
  std::vector<PeerId> left_behind_peers = {};
  std::vector<PeerId> quarantined_peers = {};
  // Regions that were split from this one, as they were created.
  std::vector<Region> children = {};
  bool is_merging = false;
  bool is_asleep = false;
  uint64_t sequence = 0;     // Orders the reports of one term.
  uint64_t received_ms = 0;  // Set by PD, from its monotonic clock.
  // Set by PD: the GC safe point in its answer. The leader accepts no older locks afterwards.
  uint64_t told_gc_limit_ts = 0;
};

// Returns InvalidArgument for a malformed report. Its peers must be sorted.
absl::Status CheckRegionReport(const RegionReport& report);

// Copies the leader, the statistics and the states of the peers. `known` must have the report's
// epoch.
void TakeState(const RegionReport& report, KnownRegion& known);

// Returns the region that takes the place of `known` and of `overlaps`. `known` is the older region
// with the same ID. If it is null, PD wants `replicas_wanted` voters, or with 0 those that exist.
KnownRegion Successor(const RegionReport& report, const KnownRegion* known,
                      const std::vector<const KnownRegion*>& overlaps, size_t replicas_wanted);

// Estimates the statistics of one of `parts` equal parts of a region.
RegionStats PartOf(const RegionStats& whole, size_t parts);

// True if the regions have a peer with the same ID. Only a split causes this.
bool AreRelated(const Region& a, const Region& b);

// If the report is the first news of a split, and comes from the new region, returns the report of
// the other half. That half is fully determined, so its keys need not be without a region until its
// leader reports.
std::optional<RegionReport> ImpliedParent(const RegionReport& child, const RegionTree& regions);

}  // namespace nokv::pd
