// Tracks which of PD's records of cluster version 4 have changed since they were saved: the
// founder, the settings of the scheduling, pinned boundaries, and moves of replicas.
//
// A batch contains all of them. So the boundaries of an older cluster are in the batch that raises
// its version.
//
// Thread-safety: none.
#pragma once

#include "pd/model/cluster.h"
#include "pd/storage/pd_storage.h"

#include <set>
#include <string>

namespace nokv::pd {

class UnsavedPlans {
 public:
  void NoteFounder() { has_founder_ = true; }

  void NoteScheduling() { has_scheduling_ = true; }

  void NoteBoundary(const std::string& key) { boundaries_.insert(key); }

  void NoteMove(RegionId id) { moves_.insert(id); }

  // False before cluster version 4, because programs of older versions can't read these records.
  bool IsDue(const Cluster& cluster) const;

  // If the records are due, adds their present state to `changes`, and forgets them.
  void TakeDue(const Cluster& cluster, const SchedulingSettings& scheduling, StateChanges& changes);

  // Call this if `changes` could not be saved.
  void Restore(const StateChanges& changes);

 private:
  bool has_founder_ = false;
  bool has_scheduling_ = false;
  std::set<std::string> boundaries_;
  std::set<RegionId> moves_;
};

}  // namespace nokv::pd
