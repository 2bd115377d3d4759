// The left region's side of a merge: carries out PD's orders, and drives each merge to its end.
//
// The leader asks the stores of the right region again and again (seals.h). It proposes Absorb when
// all have confirmed the seal, and otherwise Cancel after `merge_timeout`, or as soon as a store
// that has not confirmed is silent. It proposes Close when one of them knows that the right region
// has passed the merge. The region's record has all that a new leader needs to go on. PD takes no
// part after its order.
//
// Thread-safety: used only by the loop.
#pragma once

#include "proto/pd.pb.h"
#include "raftstore/store/merge/seals.h"
#include "raftstore/store/peer/store_parts.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>

namespace nokv::store {

class Merger {
 public:
  Merger(const StoreParts& parts, Seals& seals) : parts_(parts), seals_(seals) {}

  // The caller has checked the order's epoch, and has touched the peer. PD repeats an order, so one
  // that can't be carried out now is dropped.
  void CarryOut(Peer& left, const pd::v1::MergeRegions& order);

  // Call it about every 100 ms.
  void Run();

  // Call when PD has preferred `known` to a report. A recovered region may have missed steps of a
  // cancelled merge, which have raised the version. It then raises its own until PD accepts it.
  void CatchUpWith(const Region& known);

 private:
  // What this store has learned about a merge. The answers stay true under later leaders.
  struct Attempt {
    uint64_t version = 0;  // Of the left region.
    uint64_t begun_nanos = 0;
    std::map<StoreId, uint64_t> asked_nanos = {};  // Calls without a response so far.
    std::set<StoreId> sealed = {};
    bool has_passed = false;
  };

  void Decide(Peer& left, const Attempt& attempt);
  void Ask(const RegionMeta& left, StoreId store, Attempt& attempt);
  void TakeProgress(RegionId region, uint64_t version, StoreId store,
                    const raft::v1::MergeProgress& progress);

  const StoreParts parts_;
  Seals& seals_;
  std::map<RegionId, Attempt> attempts_;  // By left region.
  size_t driven_ = 0;                     // Merges that this store leads, or has just proposed.
};

}  // namespace nokv::store
