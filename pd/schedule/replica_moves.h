// Carries out the moves of replicas that the balance and the merges have begun.
//
// A move has the steps of a repair: add a learner, wait for its copy, move the leader away from the
// old peer, and give the learner that peer's vote. The next step follows from the saved move and
// the region's report, so a restarted PD continues.
//
// A move can be given up until its learner has the vote. The repairs then remove the learner, or
// use it if the region needs one.
//
// Thread-safety: none.
#pragma once

#include "pd/schedule/agenda.h"

#include <cstdint>

namespace nokv::pd {

struct CompletedMoves {
  uint64_t moves = 0;
  uint64_t bytes = 0;
};

// Orders the next step of each move, and ends the moves that are complete or should be given up.
// Adds the complete ones to `completed`.
void ContinueMoves(Agenda& agenda, CompletedMoves& completed);

// True if the region has a move that can be given up now. Later, the old peer is a learner, and the
// repairs could mistake it for one that an administrator has added.
bool CanGiveUpMove(const Cluster& cluster, const OperatorBook& operators, RegionId id);

}  // namespace nokv::pd
