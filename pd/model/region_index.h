// Lists and sums of the known regions, so that no task of PD has to visit all of them.
//
// `Cluster` removes a region before it changes it, and adds it again afterwards. The sets are
// ordered, so that runs can be reproduced.
//
// Thread-safety: none.
#pragma once

#include "pd/model/region_tree.h"
#include "pd/model/store.h"

#include <cstdint>
#include <map>
#include <set>
#include <utility>

namespace nokv::pd {

// Regions in ascending order of a number.
using RankedRegion = std::pair<uint64_t, RegionId>;
using RegionRanking = std::set<RankedRegion>;

// How far a peer is behind its leader.
enum class PeerLag : uint8_t { kNone, kCatchingUp, kLeftBehind };

PeerLag LagOf(const KnownRegion& known, PeerId peer);

class RegionIndex {
 public:
  void Add(const KnownRegion& known);
  void Remove(const KnownRegion& known);

  // These two are enough for a change that leaves `known.region` as it is.
  void AddState(const KnownRegion& known) { Count(known, Change::kAdd); }

  void RemoveState(const KnownRegion& known) { Count(known, Change::kRemove); }

  // Contains only stores that have a peer. Regions may be known before these stores.
  const std::map<StoreId, StoreLoad>& loads() const { return loads_; }

  const std::set<RegionId>& without_leader() const { return without_leader_; }

  const std::set<RegionId>& with_peers_behind() const { return with_peers_behind_; }

  const std::set<RegionId>& with_changes() const { return with_changes_; }

  // Regions whose size was reported for their present range.
  const RegionRanking& by_size() const { return by_size_; }

  // Regions that get requests.
  const RegionRanking& by_requests() const { return by_requests_; }

  // Regions that don't sleep.
  const RegionRanking& by_gc_limit() const { return by_gc_limit_; }

  // The requests a second of all regions together.
  uint64_t requests() const { return requests_; }

  // The sizes of all regions together, each counted once.
  uint64_t bytes() const { return bytes_; }

  uint64_t asleep() const { return asleep_; }

 private:
  enum class Change : uint8_t { kAdd, kRemove };

  void Count(const KnownRegion& known, Change change);

  std::map<StoreId, StoreLoad> loads_;
  std::set<RegionId> without_leader_;
  std::set<RegionId> with_peers_behind_;
  std::set<RegionId> with_changes_;
  RegionRanking by_size_;
  RegionRanking by_requests_;
  RegionRanking by_gc_limit_;
  uint64_t requests_ = 0;
  uint64_t bytes_ = 0;
  uint64_t asleep_ = 0;
};

}  // namespace nokv::pd
