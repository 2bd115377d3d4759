// The state that a peer shares with its write pipeline and its read queue.
//
// Thread-safety: used only by the loop.
#pragma once

#include "lib/raft/raft.h"
#include "raftstore/store/peer/shared.h"
#include "raftstore/store/requests/answers.h"
#include "raftstore/store/requests/latches.h"
#include "raftstore/store/runtime/pending.h"
#include "raftstore/store/storage/region_meta.h"

#include <memory>
#include <string_view>
#include <vector>

namespace nokv::store {

struct PeerCore {
  Shared& shared;
  RegionMeta region;
  const std::unique_ptr<raft::Raft> raft;
  bool is_quarantined = false;
  Latches latches = {};

  // The latest regions that were split from this one, as they were created. Oldest first.
  std::vector<Region> children = {};

  // After a split, the parent's leader is about to lead the child too.
  raft::PeerId expected_leader = raft::kNobody;
  uint64_t expected_until_tick = 0;

  // The last step of a merge that this peer has proposed.
  raft::Index merge_step_index = 0;

  // See Peer::PermitLocks().
  raft::Term locking_term = 0;
  uint64_t lock_start_min = 0;

  uint64_t confirmed_ts = 0;  // See confirmed_time.h.

  bool may_lock() const { return locking_term == raft->term(); }

  raft::PeerId ExpectedLeader() const {
    return shared.ticks < expected_until_tick ? expected_leader : raft::kNobody;
  }

  // True if this peer leads in `term` and may evaluate commands.
  bool LeadsIn(raft::Term term) const {
    return raft->may_evaluate() && raft->term() == term && !is_quarantined;
  }

  RegionError NotLeaderNow() const;

  // For a command with another version of the region. Also names the children that its sender may
  // not know, so that it needs no call to PD.
  RegionError OtherVersion(const Command& command) const;

  RegionError Busy(std::string_view what) const;
  void RefuseBusy(Pending& pending, std::string_view what) const;

  // Refuses a command that was admitted, and that this peer can no longer serve: the leader or the
  // range has changed.
  void Dismiss(Pending& pending) const;
};

}  // namespace nokv::store
