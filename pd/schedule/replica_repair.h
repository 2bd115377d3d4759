// Decides which replicas must be replaced because their store is down, removed or draining, which
// regions have too few replicas, and what the next step for each region is.
//
// A replica is replaced in two steps. First, a learner is added on another store. When it has
// caught up, one change makes it a voter and removes the old peer. If a region has too few
// replicas, it gets a new one in the same way, but no peer is removed. The next step always follows
// from the reported state of the region, so PD can continue after a restart. The number of voters
// never decreases.
//
// If a copy is late, another store gets a copy, too, and the first one that is complete counts.
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: pure functions.
#pragma once

#include "pd/model/cluster.h"
#include "pd/schedule/operator.h"
#include "pd/schedule/replica_placement.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace nokv::pd {

struct RepairOptions {
  size_t copies_per_store_max = 8;           // Replicas sent or received at a time.
  size_t copies_max = 64;                    // Limit for the whole cluster.
  size_t examined_max = 1'024;               // Regions of each kind that are examined in one call.
  uint64_t learner_silent_ms_max = 120'000;  // If its store is silent for longer, it is replaced.
  // A copy is late if it takes longer than `copy_ms_max`, plus the time that its store needs for
  // all its copies at `copy_bytes_per_second_min`. Stores copy at least 25 MiB a second if nothing
  // is wrong.
  uint64_t copy_ms_max = 600'000;
  uint64_t copy_bytes_per_second_min = 16 << 20;
};

// True if PD added the learner for a repair or a move. These learners have even IDs, and those
// requested by an administrator have odd IDs. So PD can distinguish them even after a restart.
//
// If the old replica comes back before the learner of a repair has caught up, the learner is
// removed. An administrator's learner always becomes a voter when it has caught up.
constexpr bool IsForRepair(PeerId learner) { return learner % 2 == 0; }

// The next step of a region's repair, or the reason why the region has to wait.
enum class RepairAction : uint8_t {
  kAddLearner,     // Adds a learner on another store.
  kReplace,        // The learner becomes a voter, and the old peer is removed.
  kPromote,        // The learner becomes an additional voter.
  kRemoveLearner,  // The learner isn't needed any more, or its store is silent or leaves.
  kMoveLeader,     // Another peer becomes the leader, so that the leader's peer can be removed.
  kNoLeader,
  kNoQuorum,
  kHasOperator,
  kIsChanging,  // The region has a joint configuration, or it merges.
  kIsCopying,
  kAwaitsStore,  // Waits until a voter's silent store reports again or counts as down.
  kNoStore,      // No store can get the replica.
  kAwaitsTurn,   // The stores already have enough copies or operators.
  kIsHeld,       // An administrator has removed a replica a short time ago.
};

// The state of PlanRepairs() between two calls: the last region that each search has examined, and
// how long copies have taken. A restarted PD begins without it.
struct RepairCursor {
  RegionId changing{};  // In the list of regions whose peers are changing.
  RegionId few{};       // In the list of regions with too few voters.
  RegionId down{};      // In the list of regions with a peer on a store that is down or removed.
  RegionId draining{};  // In the list of regions with a peer on a draining store.
  // Learners that have not caught up, and since when PD has known them.
  std::map<PeerId, uint64_t> copying_since_ms = {};
};

struct RepairDecision {
  struct Group {
    uint64_t regions = 0;
    RegionId first{};
  };

  // Add these operators in this order. A new learner has no ID yet: the caller must allocate one,
  // see NeedsPeerId().
  std::vector<Operator> steps = {};
  uint64_t regions_in_repair = 0;  // Includes regions that were not examined.
  // Replicas on stores that are down, draining or removed, and missing replicas.
  uint64_t replicas_to_replace = 0;
  std::map<RepairAction, Group> groups = {};  // Counts only examined regions.
  std::string why_no_store = {};              // Explains kNoStore for the first such region.
  RepairCursor last_examined = {};            // Pass it as `after` to the next call.
  // Some repair makes progress: it has a step, or a copy that is not late. The balance then waits.
  bool is_under_way = false;

  // Returns one line for an administrator.
  std::string Explain() const;
};

// True if the operator adds a learner that has no ID yet.
bool NeedsPeerId(const Operator& op);

// Call it only from cluster version kPeerChangesVersion on, and after Cluster::FindHosts() and
// FindLeavingStores().
// Examines a limited number of regions, however many there are.
RepairDecision PlanRepairs(const Cluster& cluster, const OperatorBook& operators,
                           const RepairOptions& options, const RepairCursor& after,
                           uint64_t now_ms);

}  // namespace nokv::pd
