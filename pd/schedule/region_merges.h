// Decides which neighbours merge, brings their replicas onto the same stores, and orders the merge.
//
// A merged region must be far from a split, or the two would follow each other for ever. So one of
// the neighbours has at most a quarter of the region size, both together at most two thirds, and
// both together less than half of the requests at which PD splits.
//
// PD doesn't save when regions were split. After its start it waits for `merge_after_ms`, as if all
// had just been split.
//
// Thread-safety: none.
#pragma once

#include "pd/schedule/agenda.h"
#include "pd/schedule/store_weights.h"

#include <cstdint>
#include <map>
#include <set>

namespace nokv::pd {

class RegionMerges {
 public:
  explicit RegionMerges(uint64_t started_ms) : started_ms_(started_ms) {}

  // Replicas begin to move only if `may_copy` is true.
  void Plan(Agenda& agenda, bool may_copy);

  // The regions that are about to merge. The balance must not move their replicas apart.
  const std::set<RegionId>& reserved() const { return reserved_; }

 private:
  struct Pair {
    RegionId right{};
    bool moves_right = false;  // The replicas of the smaller region move.
    uint64_t until_ms = 0;     // Then other regions get their turn.
    uint64_t next_order_ms = 0;
  };

  bool IsWanted(const Agenda& agenda, const KnownRegion& left, const KnownRegion& right) const;
  void FindPairs(const Agenda& agenda);
  void TryPair(const Agenda& agenda, const KnownRegion* left, const KnownRegion* right);
  bool Continue(Agenda& agenda, StoreWeights& weights, RegionId left_id, Pair& pair,
                bool may_copy) const;

  const uint64_t started_ms_;
  std::map<RegionId, Pair> pairs_;  // By the left region.
  std::set<RegionId> reserved_;
  RankedRegion last_examined_;  // The search continues with larger regions.
  bool has_found_ = false;      // There were pairs during this search.
  uint64_t rests_until_ms_ = 0;
};

}  // namespace nokv::pd
