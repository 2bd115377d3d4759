// Takes, keeps and ends the turn of a transaction in all its regions.
//
// Thread-safety: PlanTurn() is safe, and sorts the keys, so it is best called without the client's
// lock (gate.h). The other functions need the lock.
#pragma once

#include "percolator/client/calls/core.h"
#include "percolator/client/operations/turn_plan.h"

#include <cstdint>
#include <memory>

namespace nokv::client {

struct PlannedTurn {
  std::shared_ptr<const TurnPlan> plan;  // Null for a turn without keys.
  uint64_t owner = 0;
};

PlannedTurn PlanTurn(const Core& core, const TurnKeys& keys, uint64_t owner);

// Each function implements the function of Client with the same name.
void StartTakeTurns(Core& core, const PlannedTurn& turn, TurnsRequest request, Done<Turn> done);
void StartKeepTurns(Core& core, const PlannedTurn& turn);
void StartReleaseTurns(Core& core, const PlannedTurn& turn);

// Returns the callback for a commit of `request`. The turn is kept until it is called, and then
// ends in the regions in which the commit has not ended it.
Done<CommitOutcome> KeepTurnDuring(Core& core, const PlannedTurn& turn,
                                   const CommitRequest& request, Done<CommitOutcome> done);

}  // namespace nokv::client
