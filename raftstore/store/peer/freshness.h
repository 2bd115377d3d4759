// Decides whether a replica is *current*, so that it can stand in for another one, or *behind*.
//
// The measure is time, because a number of entries says little: a thousand entries may be a moment
// of small writes, or gigabytes. The replica notes its leader's commit index as a goal. When it has
// reached the goal, it has everything that was committed at the time of the note.
//
// It is hard to become current, and hard to lose this state. So a restarted replica must prove that
// it has caught up, and elections or a burst of writes change nothing.
//
// Thread-safety: a value.
#pragma once

#include "lib/raft/entry.h"
#include "raftstore/store/peer/report.h"

#include <cstdint>
#include <optional>

namespace nokv::store {

class Freshness {
 public:
  // These times are in election timeouts.
  static constexpr uint64_t kMoment = 2;         // A replica becomes current with this delay.
  static constexpr uint64_t kLeaderlessMax = 5;  // It stays current so long without a leader,
  static constexpr uint64_t kDelayMax = 10;      // and with this delay.

  struct Facts {
    uint64_t tick = 0;
    bool has_leader = false;  // The replica leads, or has just heard its leader.
    bool needs_copy = false;
    // It has applied an entry of the leader's term. Before that, the leader's commit index may be
    // too low. Needed only while the replica is behind.
    bool is_in_term = false;
    raft::Index leader_committed = 0;
    raft::Index committed = 0;
    raft::Index applied = 0;
  };

  void Observe(const Facts& facts, uint64_t election_ticks);

  // Makes the replica current, because the caller knows that it lacks nothing.
  void AssumeCurrent(uint64_t tick);

  Shortfall shortfall() const { return shortfall_; }

  bool is_behind() const { return shortfall_ != Shortfall::kNone; }

  bool has_been_current() const { return has_been_current_; }

 private:
  struct Goal {
    raft::Index index = 0;
    uint64_t tick = 0;
  };

  void Advance(const Facts& facts);
  Shortfall Judge(const Facts& facts, uint64_t election_ticks) const;

  Shortfall shortfall_ = Shortfall::kLeader;
  bool has_been_current_ = false;
  uint64_t led_tick_ = 0;                  // When it last had a leader.
  std::optional<uint64_t> complete_tick_;  // It has all entries that were committed then.
  std::optional<Goal> goal_;
};

}  // namespace nokv::store
