// The right region's side of a merge: answers the leader of the left region (DriveMerge in
// proto/raft.proto), and takes the steps that it asks for.
//
// Requests may be late or repeated. Each carries a committed state of the left region, and a step
// is possible only in the one version of the right region that this state names.
//
// Thread-safety: used only by the loop.
#pragma once

#include "proto/raft.pb.h"
#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/replicas/replicas.h"

namespace nokv::store {

class Seals {
 public:
  Seals(const StoreParts& parts, const Replicas& replicas) : parts_(parts), replicas_(replicas) {}

  // Calls `done` on the loop, perhaps within this call.
  void Serve(const raft::v1::CopyRequest& request, CopyReply done);

  // Call regularly with each sealed peer. A region that was recovered without its left neighbour
  // gets no more requests, so it resumes by itself.
  void ResumeIfAbandoned(Peer& right);

 private:
  bool HasPassed(const RegionMeta& left) const;
  void TakeStep(const RegionMeta& left, Peer& right);
  bool CanAbsorb(const RegionMeta& left, const Peer& right) const;

  const StoreParts parts_;
  const Replicas& replicas_;
};

}  // namespace nokv::store
