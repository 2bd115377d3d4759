#include "raftstore/store/peer/freshness.h"

namespace nokv::store {

void Freshness::Observe(const Facts& facts, uint64_t election_ticks) {
  Advance(facts);
  shortfall_ = Judge(facts, election_ticks);
  has_been_current_ |= !is_behind();
}

void Freshness::AssumeCurrent(uint64_t tick) {
  shortfall_ = Shortfall::kNone;
  has_been_current_ = true;
  led_tick_ = tick;
  complete_tick_ = tick;
  goal_.reset();
}

// A replica that is behind must also apply the entries, because they may be splits that create
// further replicas. A current one needs only its log: a busy engine delays no vote and no commit.
void Freshness::Advance(const Facts& facts) {
  const raft::Index reached = is_behind() ? facts.applied : facts.committed;
  if (goal_.has_value() && reached >= goal_->index) {
    complete_tick_ = goal_->tick;
    goal_.reset();
  }
  if (!facts.has_leader) return;
  led_tick_ = facts.tick;
  if (goal_.has_value()) return;
  if (reached >= facts.leader_committed) {
    complete_tick_ = facts.tick;
  } else {
    goal_ = Goal{.index = facts.leader_committed, .tick = facts.tick};
  }
}

Shortfall Freshness::Judge(const Facts& facts, uint64_t election_ticks) const {
  if (facts.needs_copy) return Shortfall::kCopy;
  const Shortfall cause = facts.has_leader ? Shortfall::kEntries : Shortfall::kLeader;
  if (!complete_tick_.has_value()) return cause;
  const uint64_t delay_ticks = facts.tick - *complete_tick_;
  const bool has_caught_up =
      facts.has_leader && facts.is_in_term && delay_ticks <= kMoment * election_ticks;
  const bool keeps_up = facts.tick - led_tick_ <= kLeaderlessMax * election_ticks &&
                        delay_ticks <= kDelayMax * election_ticks;
  return (is_behind() ? has_caught_up : keeps_up) ? Shortfall::kNone : cause;
}

}  // namespace nokv::store
