// Forms new Raft groups from the replicas of a single store. For regions that have permanently lost
// the majority of their stores. Works on the database of a stopped store.
//
// An administrator only writes a request. The replicas change after PD has accepted it, and has
// saved the new regions (../recovery_call.h).
//
// This can also repair a directory that PD has refused as an old copy. The copy lacks votes, but
// these don't count in the new groups.
//
// Thread-safety: none. No store may use the database at the same time.
#pragma once

#include "engine/db.h"
#include "lib/raft/entry.h"
#include "raftstore/store/storage/region_meta.h"

#include <map>
#include <set>
#include <string>
#include <vector>

namespace nokv::store {

// The replica of a region in this database.
struct Survivor {
  RegionMeta region = {};
  PeerId peer = 0;          // The region's peer on this store, or 0.
  PeerId highest_peer = 0;  // The highest peer ID in changes that are not applied here.
  raft::Index last = 0;     // Index of the last log entry.
  // Term of the last log entry. The best survivor is the one with the highest term. If several have
  // the same term, it is the one with the highest `last`.
  raft::Term last_term = 0;
  raft::Index applied = 0;
  std::string refusal = {};              // Why this replica can't form a group. Empty if it can.
  bool is_in_refused_directory = false;  // PD has refused the directory as an old copy.
  // A complete copy from another store, which the store has not put to use yet.
  bool has_new_rows = false;
  bool is_changing = false;  // A split or a merge has begun, or is in the log.
  // Set if this replica and that of a neighbour are ready to merge. The left one's log may have
  // writes for both, so they are recovered together.
  RegionId merges_with = 0;

  // True if the region has no other peer, so that nothing has to be recovered.
  bool is_alone() const {
    return refusal.empty() && region.peers.size() == 1 && !is_in_refused_directory;
  }
};

// Lists all regions, ordered by ID. Changes nothing. Returns FailedPrecondition if no store has
// used the database.
absl::StatusOr<std::vector<Survivor>> ListSurvivors(DB& db);

// Durably notes that these regions should be recovered, too. In these cases nothing changes:
// - NotFound or FailedPrecondition: the store has no usable replica of one of the regions.
// - FailedPrecondition: `regions` contains only one of two regions that are ready to merge.
// - FailedPrecondition: the cluster version is below kPeerChangesVersion, so older programs could
//   not read the result.
// - FailedPrecondition: PD has refused the directory, and `regions` doesn't contain all of its
//   usable regions.
absl::Status RequestRecovery(DB& db, std::set<RegionId> regions);

// Removes the request. Returns false if there is none.
absl::StatusOr<bool> CancelRecovery(DB& db);

// As in RecoverRegionsResponse.
struct RecoveryPlan {
  std::vector<Region> recovered = {};
  std::map<RegionId, Region> alive = {};
};

// Creates the recovered regions, and removes the request. A region with the ID of its replica keeps
// the log. Other regions take over the rows, with the writes in the log. Either way no entry is
// dropped, because it may have been acknowledged.
//
// If PD has refused the directory, this also removes all other replicas. They would vote again in
// their old groups. After a crash, either all regions have changed, or the request still exists.
absl::Status FormNewGroups(DB& db, const RecoveryPlan& plan);

}  // namespace nokv::store
