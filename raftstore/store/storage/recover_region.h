// Forms new Raft groups from the replicas of a single store. For regions that have permanently lost
// the majority of their stores. Works on the database of a stopped store.
//
// Recover each region from only one store. Otherwise there would be two groups with different data.
//
// This can also repair a directory that PD has refused as an old copy. The copy lacks votes, but
// these don't count in the new groups.
//
// Thread-safety: none. No store may use the database at the same time.
#pragma once

#include "engine/db.h"
#include "raftstore/raft/entry.h"
#include "raftstore/store/storage/region_meta.h"

#include <optional>
#include <set>
#include <span>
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
  // The regions that this replica becomes when it has applied its log: itself, and the children of
  // splits that are not applied yet.
  std::vector<Region> after_splits = {};
  // Set if this replica and that of a neighbour are ready to merge. The lost stores may have merged
  // them, so they are recovered together, and complete the merge when the store starts.
  RegionId merges_with = 0;
  std::optional<Region> merged = {};  // The ID and the range of the result.

  // True if the region has no other peer, so that nothing has to be recovered.
  bool is_alone() const {
    return refusal.empty() && region.peers.size() == 1 && !is_in_refused_directory;
  }
};

// Lists all regions, ordered by ID. Changes nothing. Returns FailedPrecondition if no store has
// used the database.
absl::StatusOr<std::vector<Survivor>> ListSurvivors(DB& db);

// Returns FailedPrecondition if the survivor has missed a split, or if a child that it would create
// has changed its peers elsewhere. The new group would then take keys from a region that may be
// alive. `known` are the regions that PD knows for the survivor's keys, or more.
absl::Status CheckNotOutdated(const Survivor& survivor, std::span<const Region> known);

// Makes this store's peer the only voter of each of these regions. The peer keeps its whole log,
// because entries that it has not applied may have been acknowledged. It commits them when the
// store starts.
//
// Either all regions change or none, even after a crash. The call may be repeated. When it returns,
// the change survives a power cut. In these cases nothing changes:
// - NotFound or FailedPrecondition: the store has no usable replica of one of the regions.
// - FailedPrecondition: CheckNotOutdated() fails for one of them.
// - FailedPrecondition: `regions` contains only one of two regions that are ready to merge.
// - FailedPrecondition: the cluster version is below kPeerChangesVersion, so older programs could
//   not read the result.
// - FailedPrecondition: PD has refused the directory, and `regions` doesn't contain all of its
//   usable regions.
//
// If PD has refused the directory, this also removes the replicas that can't form a group. They
// would vote again in their old groups.
absl::Status FormNewGroups(DB& db, const std::set<RegionId>& regions,
                           std::span<const Region> known = {});

}  // namespace nokv::store
