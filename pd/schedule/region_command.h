// Commands of an administrator for a single region. Checks whether they are possible, and converts
// them to operators.
//
// The caller passes the present time, in monotonic milliseconds.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "pd/model/cluster.h"
#include "pd/schedule/operator.h"

#include <cstdint>

namespace nokv::pd {

struct RegionCommand {
  enum class Kind : uint8_t {
    kAddPeer,  // Adds a learner. PD makes it a voter when it has caught up.
    kRemovePeer,
    kTransferLeader,
  };

  Kind kind = Kind::kAddPeer;
  RegionId region{};
  StoreId store{};
  bool is_for_good = false;  // For kRemovePeer: PD doesn't replace the replica later.
};

// True if PD has done or is doing what the command asks for. Such a command succeeds without
// an operator, so that scripts don't depend on the speed of PD's own scheduling.
bool IsOvertaken(const Cluster& cluster, const OperatorBook& operators,
                 const RegionCommand& command, uint64_t now_ms);

// Plans a command that is not overtaken. For the removal of the leader, the result is a transfer,
// after which the command must be repeated.
//
// FailedPrecondition, with the reason and what to do, if the command is not possible. Aborted if
// the region has no leader. ResourceExhausted if it may be possible soon, because the region is
// being changed, its replicas are not up to date, or the store has not reported for a moment. A
// learner to add has no ID yet: the caller allocates one.
absl::StatusOr<Operator> PlanCommand(const Cluster& cluster, const OperatorBook& operators,
                                     const RegionCommand& command, uint64_t now_ms);

// ResourceExhausted if only work that PD has begun by itself keeps the store from being forgotten:
// orders, or learners on a draining store.
absl::Status CheckNoWorkOn(const Cluster& cluster, const OperatorBook& operators, StoreId id);

}  // namespace nokv::pd
