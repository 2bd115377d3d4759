// Starts elections in the regions whose leader is on a store that has closed its streams.
//
// A store counts as *lost* from the end of its streams until its next message. A peer learns of the
// loss when it is touched (Peer::NoteLostStores()), so a command or a request for a vote never
// waits for the turns of other regions. This class touches the remaining peers, a limited number in
// each round. Hibernated peers wake at the pace of sleep/hibernation.h.
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/peer_table.h"
#include "raftstore/store/peer/shared.h"
#include "raftstore/store/sleep/hibernation.h"

#include <cstddef>
#include <set>

namespace nokv::store {

class LostStores {
 public:
  static constexpr size_t kTouchedPerRoundMax = 256;

  LostStores(Shared& shared, PeerTable& peers, Hibernation& hibernation)
      : shared_(shared), peers_(peers), hibernation_(hibernation) {}

  // Call when the last stream from `store` has ended.
  void NoteLost(StoreId store);

  // Call before the messages of a store are handled.
  void NoteHeard(StoreId store) { shared_.lost_stores.erase(store); }

  // Call in each round, after its messages.
  void Run();

  bool has_work() const { return !waiting_.empty(); }

 private:
  Shared& shared_;
  PeerTable& peers_;
  Hibernation& hibernation_;

  std::set<RegionId> waiting_;
};

}  // namespace nokv::store
