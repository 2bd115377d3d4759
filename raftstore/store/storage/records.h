// Records of the column family `meta`: the store's ident and lineage, its regions, the copies of
// regions that it has begun, the peers that were removed from it, and its rows without an owner.
//
// Thread-safety: the same as that of the database.
#pragma once

#include "engine/db.h"
#include "lib/region/restore_stage.h"
#include "raftstore/store/storage/ident.h"
#include "raftstore/store/storage/region_meta.h"
#include "raftstore/store/storage/region_ranges.h"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace nokv::store {

std::string IdentKey();
std::string RegionKey(RegionId region);

// A region whose rows this store is copying from another one. While this record exists, the
// region's rows are a mixture of old and new ones, and must not be read or changed.
struct RegionCopy {
  RegionMeta region = {};    // The region at `index`.
  uint64_t index = 0;        // The copy is the state after this log entry.
  uint64_t term = 0;         // Term of the entry at `index`.
  bool is_complete = false;  // All rows were copied.
  // This replica had other rows than the majority, but it has all entries up to `index`.
  bool is_quarantine = false;
};

std::string CopyKey(RegionId region);
std::string Encode(const RegionCopy& copy);
absl::StatusOr<std::vector<RegionCopy>> LoadCopies(DB& db, ColumnFamilyHandle meta);

// The highest ID among the peers of a region that were removed from this store. A message to this
// peer, or to an older one, must not create the peer again, because it would have forgotten its
// votes. A region that was merged into another one has kEveryPeer.
inline constexpr PeerId kEveryPeer = kIdMax;
std::string RemovedKey(RegionId region);
std::string EncodeRemoved(PeerId peer);
absl::StatusOr<std::map<RegionId, PeerId>> LoadRemoved(DB& db, ColumnFamilyHandle meta);

// Keys that a region of this store has lost. Their rows must be deleted, except those that a region
// owns again.
std::string OwnerlessKey(std::string_view start);
std::string EncodeOwnerless(std::string_view end);
absl::StatusOr<std::vector<KeySpan>> LoadOwnerless(DB& db, ColumnFamilyHandle meta);

// This record exists if PD has refused the directory as an old copy. Such a directory must not be
// used again.
std::string RefusalKey();
std::string EncodeRefusal(std::string_view why);
absl::Status RefusedDirectory(std::string_view why);

// Returns the reason for PD's refusal, or nullopt if PD has not refused the directory.
absl::StatusOr<std::optional<std::string>> ReadRefusal(DB& db);

// An administrator's request to recover regions. The store doesn't open while this record exists.
struct RecoveryRecord {
  std::set<RegionId> regions = {};
  std::string refusal = {};  // Not empty if PD has refused the request.
};

std::string RecoveryKey();
std::string Encode(const RecoveryRecord& record);
absl::StatusOr<std::optional<RecoveryRecord>> ReadRecovery(DB& db);

// Returns FailedPrecondition, with the next step, if the record exists.
absl::Status CheckNoRecovery(DB& db);

// The lineage is a number with which PD recognises old copies of the directory. It begins at 1. It
// rises only while PD accepts the store, so a copy doesn't look newer if it is often started
// without PD. ReadLineage() returns nullopt for a new directory, and for one that was written by an
// older program.
std::string LineageKey();
std::string EncodeLineage(uint64_t lineage);
absl::StatusOr<std::optional<uint64_t>> ReadLineage(DB& db, ColumnFamilyHandle meta);

// The record of the latest stage of restores. Older programs change only the ident. So the record
// counts only if it has the ident's `restore_id`.
std::string RestoreStageKey();
std::string EncodeRestoreStage(const RestoreStage& stage);
absl::StatusOr<RestoreStage> ReadRestoreStage(DB& db, ColumnFamilyHandle meta, uint64_t restore_id);

// The identity of a store that has no ID yet (joining.h). An ident replaces it.
std::string JoiningKey();
std::string EncodeJoiningIdentity(uint64_t identity);
absl::StatusOr<std::optional<uint64_t>> ReadJoiningIdentity(DB& db);

// This record exists while the store waits for redundancy (replicas/redundancy_wait.h).
std::string RedundancyWaitKey();

// Each probe overwrites this record (probe/probe_server.h). Nothing else reads it.
std::string ProbeKey();

// At this applied index, a region has no commit above this timestamp (changes/index_bounds.h).
struct NewestCommit {
  uint64_t applied = 0;
  uint64_t commit_ts = 0;
};

std::string NewestCommitKey(RegionId region);
std::string Encode(const NewestCommit& record);
absl::StatusOr<std::map<RegionId, NewestCommit>> LoadNewestCommits(DB& db, ColumnFamilyHandle meta);

// True if the database has any row, in any column family.
absl::StatusOr<bool> HasRows(DB& db);

// Returns the regions in order of ID. DataLoss or Unimplemented if a record can't be decoded.
absl::StatusOr<std::vector<RegionMeta>> LoadRegions(DB& db, ColumnFamilyHandle meta);

// Lists the regions of a store's database, for tools. Empty if no store has used the database.
absl::StatusOr<std::vector<RegionMeta>> ListRegions(DB& db);

// Lists the regions that have ever left a store's database, even if they have come back, and those
// that are being copied to it.
absl::StatusOr<std::vector<RegionId>> ListMovedRegions(DB& db);

}  // namespace nokv::store
