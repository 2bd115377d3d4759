// Carries out PD's orders to split a region: chooses the boundary if PD names none, and proposes
// it.
//
// PD repeats an order until the region has split, so one that can't be carried out now is dropped.
// If there is no boundary, the next report of the region says why.
//
// Thread-safety: used only by the loop. Searches by size run in the background. They use the
// database, but no other state of the store.
#pragma once

#include "engine/base/status.h"
#include "proto/pd.pb.h"
#include "raftstore/store/peer/store_parts.h"
#include "raftstore/store/replicas/replicas.h"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace nokv::store {

class Splitter {
 public:
  Splitter(const StoreParts& parts, const Replicas& replicas)
      : parts_(parts), replicas_(replicas) {}

  // The caller has checked the order's epoch, and has touched the peer.
  void CarryOut(Peer& peer, const pd::v1::SplitRegion& order);

  void NoteChild(RegionId child, RegionId parent) { parents_[child] = parent; }

  // If a split was applied during a change of leader, no replica of the child has campaigned. The
  // one beside the parent's new leader does so now. Call this several times a second.
  void ElectForChildren();

 private:
  struct Search {
    RegionId region = 0;
    Epoch epoch = {};
    RegionId child = 0;
  };

  void SearchBySize(const Peer& peer, RegionId child);
  void TakeBoundary(const Search& search,
                    const absl::StatusOr<std::optional<std::string>>& boundary);

  const StoreParts parts_;
  const Replicas& replicas_;
  std::set<RegionId> searching_;
  std::map<RegionId, RegionId> parents_;  // For each child before its first election.
};

}  // namespace nokv::store
