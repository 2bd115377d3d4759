// Finds the replicas that their regions have removed, and deletes them.
//
// A peer learns of its removal from the log. If its store was away, the other peers no longer send
// it messages, so it can learn this only from PD. Such a replica may have missed splits too. It
// then blocks the copies of all regions that have some of its keys now.
//
// The same holds for a replica whose region was merged into another one without it.
//
// Thread-safety: used only by the loop.
#pragma once

#include "lib/region/region.h"
#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/replicas/replicas.h"

namespace nokv::store {

class StaleReplicas {
 public:
  StaleReplicas(const StoreParts& parts, Replicas& replicas) : parts_(parts), replicas_(replicas) {}

  // Deletes the peers that have applied their removal, and asks PD about some replicas that hear no
  // leader. Call it every second.
  void Run();

  // Removes this store's replica if PD knows a newer state of the region without it. That state is
  // committed, so the region's group doesn't need this replica any more. If the replica is the only
  // one of its group, keeps it and raises an alarm. Also removes replicas of regions that `known`
  // has absorbed.
  void LeaveIfRemoved(const Region& known);

 private:
  void Remove(RegionId region, PeerId peer);
  void RemoveMerged(const Region& known);
  void AskAbout(const Region& region);
  void RaiseRecoveredTwice(RegionId region);

  const StoreParts parts_;
  Replicas& replicas_;
  RegionId last_peer_ = 0;  // The next questions begin after these regions.
  RegionId last_copy_ = 0;
};

}  // namespace nokv::store
