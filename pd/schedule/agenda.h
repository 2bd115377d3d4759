// Collects the routine operators and moves that PD decides on in one tick. It tells each decision
// what the earlier ones have left: which regions are free, and which stores can take more.
//
// Thread-safety: none.
#pragma once

#include "pd/model/cluster.h"
#include "pd/schedule/operator.h"
#include "pd/schedule/replica_placement.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace nokv::pd {

inline constexpr uint64_t kRegionBytesDefault = 256 << 20;

// When PD splits a region because of its requests.
struct LoadOptions {
  uint64_t split_requests_min = 200;  // In a second. It must also be too busy for one store.
  uint64_t split_after_ms = 20'000;   // It must have been that busy for this long.
};

struct GrowthOptions {
  uint64_t region_bytes = kRegionBytesDefault;           // Larger regions are split.
  std::optional<uint64_t> merge_after_ms = 60 * 60'000;  // Since a split. nullopt: never.
  bool balances_replicas = true;
  LoadOptions load = {};
  size_t examined_max = 1'024;  // Regions that each kind of decision examines in one tick.
  size_t moves_max = 1'024;     // At a time, in the whole cluster.
};

struct GrowthDecision {
  // Add these operators in this order. New learners and new regions have no IDs yet: the caller
  // must allocate them.
  std::vector<Operator> steps = {};
  // Moves that began or ended. The caller must save them.
  std::vector<RegionId> changed_moves = {};
};

class Agenda {
 public:
  // All references must outlive the object. Only the moves of `cluster` and the holds of
  // `operators` are changed.
  Agenda(Cluster& cluster, OperatorBook& operators, const GrowthOptions& options,
         const SchedulingSettings& settings, uint64_t now_ms);

  const Cluster& cluster() const { return cluster_; }

  const OperatorBook& operators() const { return operators_; }

  const GrowthOptions& options() const { return options_; }

  const SchedulingSettings& settings() const { return settings_; }

  uint64_t now_ms() const { return now_ms_; }

  uint64_t mean_requests() const { return mean_requests_; }

  // A region with more requests is split.
  uint64_t SplitRequests() const;

  // True if the region can get an order now.
  bool IsFree(const KnownRegion& known) const;

  // True if the region is free, doesn't move, needs no repair, and if all its peers are up to date.
  // The peer on the store `except` may lag.
  bool IsSettled(const KnownRegion& known, StoreId except = {}) const;

  // Orders a step for a free region, and sets its `leader_store`. Returns false if a store has too
  // many operators.
  bool Order(const KnownRegion& known, OperatorStep step);

  // True if the store can get one more copy now, of any region.
  bool TakesCopies(const Store& store) const;

  // True if a replica of this settled region can begin to move to the store now.
  bool CanCopy(const KnownRegion& known, const Store& to) const;

  // Begins a move for which CanCopy() is true. Returns false if a store has too many operators.
  bool BeginMove(const KnownRegion& known, const Peer& from, StoreId to);

  void EndMove(RegionId id);

  // The replicas of the region stay where they are for kHeldMs.
  void HoldPlaces(RegionId id) { operators_.Hold(id, Held::kPlaces, now_ms_); }

  const GrowthDecision& decision() const { return decision_; }

 private:
  void CountCopy(RegionId id, const ReplicaMove& move, bool has_begun);

  Cluster& cluster_;
  OperatorBook& operators_;
  const GrowthOptions& options_;
  const SchedulingSettings& settings_;
  const uint64_t now_ms_;
  const uint64_t mean_requests_;
  CopyLoads incoming_;
  std::map<StoreId, size_t> outgoing_;  // The copies that the leaders on each store send.
  std::map<StoreId, size_t> planned_;   // Number of new operators that involve each store.
  std::set<RegionId> ordered_;
  GrowthDecision decision_;
};

}  // namespace nokv::pd
