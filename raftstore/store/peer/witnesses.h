// Chooses the stores that confirm a leader's reads (requests/read_index_batcher.h).
//
// Thread-safety: used only by the loop.
#pragma once

#include "raftstore/store/peer/peer_core.h"
#include "raftstore/store/requests/read_index_batcher.h"

#include <absl/container/inlined_vector.h>

#include <cstdint>

namespace nokv::store {

class Witnesses {
 public:
  using List = absl::InlinedVector<ReadIndexBatcher::Witness, 2>;

  struct Member {
    raft::PeerId id = raft::kNobody;
    StoreId store = 0;
    uint64_t mark = 0;
    uint64_t heard_tick = 0;
  };

  // Takes a heartbeat reply of the leader's term.
  void NoteReply(const Member& member);

  // Call when the peer stops leading.
  void Clear() { members_.clear(); }

  // Asks the fastest stores that form a majority with this one. Returns nothing if there are too
  // few, or if Raft needs no message anyway.
  List Ask(PeerCore& core) const;

  // Fails as soon as one witness does.
  static ReadIndexBatcher::Verdict Judge(const PeerCore& core, const List& asked);

 private:
  absl::InlinedVector<Member, 2> members_;
};

}  // namespace nokv::store
