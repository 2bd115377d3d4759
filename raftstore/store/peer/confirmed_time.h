// The *confirmed timestamp* of a leader that is awake: one that it had from PD before it proved its
// leadership, and applied all that was committed by then. Later leaders of its keys get only higher
// timestamps. The proof is a read index, or the commit of a write.
//
// Unlike a read, this doesn't keep the region awake.
//
// Thread-safety: used only by the loop.
#pragma once

#include "lib/raft/ready.h"
#include "raftstore/store/peer/peer_core.h"
#include "raftstore/store/peer/witnesses.h"

#include <cstdint>
#include <optional>

namespace nokv::store {

class ConfirmedTime {
 public:
  // Both arguments must outlive this object.
  ConfirmedTime(PeerCore& core, const Witnesses& witnesses) : core_(core), witnesses_(witnesses) {}

  // Returns the confirmed timestamp, or 0.
  uint64_t Get();

  // Makes Work() confirm the store's newest timestamp. Returns false if it is busy with another.
  bool Want();

  void Work();
  void TakeReads(const raft::Ready& ready);

  // Call when the peer stops leading, hibernates, or gets another range.
  void Reset();

  bool has_work() const { return is_wanted_; }

 private:
  struct Attempt {
    uint64_t ts = 0;
    raft::Index index = 0;
    Witnesses::List witnesses = {};  // Until their verdict.
    uint64_t context = 0;            // Until Raft's answer.
  };

  void AskRaft();

  PeerCore& core_;
  const Witnesses& witnesses_;
  bool is_wanted_ = false;
  uint64_t retry_tick_ = 0;
  std::optional<Attempt> attempt_;
};

}  // namespace nokv::store
