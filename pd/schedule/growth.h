// Decides in each tick how the regions follow their data and the stores: which of them split, move
// and merge. Earlier decisions come first:
//
//   1. running moves   2. splits   3. merges   4. the spread over zones   5. the balance of
//   replicas
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: none.
#pragma once

#include "pd/model/cluster.h"
#include "pd/schedule/agenda.h"
#include "pd/schedule/operator.h"
#include "pd/schedule/region_merges.h"
#include "pd/schedule/region_splits.h"
#include "pd/schedule/replica_balance.h"
#include "pd/schedule/replica_moves.h"
#include "pd/schedule/replica_spread.h"

#include <cstdint>
#include <string>

namespace nokv::pd {

// Why no replicas begin to move.
enum class BalanceWait : uint8_t {
  kNone,
  kOff,
  kPaused,
  kRepairs,
  kSizes,  // Too many regions have not reported their sizes, as after a start of PD.
};

// The state after the last tick.
struct GrowthStatus {
  BalanceWait wait = BalanceWait::kSizes;
  uint64_t running_moves = 0;
  uint64_t bytes_to_move = 0;     // An estimate, with the running moves.
  CompletedMoves completed = {};  // Since PD started.
  uint64_t uneven_stores = 0;
  uint64_t unmet_boundaries = 0;
  uint64_t regions_to_merge = 0;  // Only those that PD has chosen so far.

  // Returns one line for administrators.
  std::string Explain() const;
};

class Growth {
 public:
  Growth(const GrowthOptions& options, uint64_t started_ms)
      : options_(options), merges_(started_ms) {}

  // Call it about once a second from cluster version kSplitsVersion on, after the operators of the
  // repairs were added. While `is_repairing` is true, no copies begin. Examines a limited number of
  // regions, however many there are.
  GrowthDecision Plan(Cluster& cluster, OperatorBook& operators, const SchedulingSettings& settings,
                      bool is_repairing, uint64_t now_ms);

  const GrowthOptions& options() const { return options_; }

  const GrowthStatus& status() const { return status_; }

 private:
  BalanceWait WaitOf(const Agenda& agenda, bool is_repairing) const;
  void UpdateStatus(const Cluster& cluster, const StoreWeights& weights);

  const GrowthOptions options_;
  RegionSplits splits_;
  RegionMerges merges_;
  ReplicaSpread spread_;
  ReplicaBalance balance_;
  GrowthStatus status_;
};

}  // namespace nokv::pd
