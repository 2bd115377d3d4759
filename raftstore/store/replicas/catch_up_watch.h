// Decides whether this store has caught up, so that another store may stop. PD and /readyz both get
// this answer.
//
// Each peer knows whether it is behind (peer/freshness.h). But a store that has missed a split also
// lacks replicas that have no peer here. It learns of them only from their leaders' messages.
//
// Copies for learners don't count: no majority relies on them, and each move of a replica has one.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/report.h"
#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/replicas/replicas.h"

#include <cstdint>

namespace nokv::store {

class CatchUpWatch {
 public:
  CatchUpWatch(const StoreParts& parts, const Replicas& replicas)
      : shared_(parts.shared), peers_(parts.peers), replicas_(replicas) {}

  // Updates report() and Shared::has_caught_up. Returns true if the latter has changed. Call it
  // about every 100 ms.
  bool Run();

  const CatchUpReport& report() const { return report_; }

 private:
  void Add(RegionId region, Shortfall shortfall);
  void AddPeers();
  bool AddCopies();
  void AddInvitations();
  bool MayLackUnknownReplicas() const;

  Shared& shared_;
  const PeerTable& peers_;
  const Replicas& replicas_;

  CatchUpReport report_ = {.replicas_behind = 1};
  uint64_t behind_tick_ = 0;  // When a peer or a copy was last found behind.
};

}  // namespace nokv::store
