// Stores PD's state in its own database. Each region and each store has one key.
//
// Every write is one atomic batch, and survives a power cut when the call returns (L2). If a write
// fails, the call returns Unavailable, and callers may retry after PD was restarted.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/cluster_version.h"
#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "engine/db.h"
#include "pd/gc/gc_state.h"
#include "pd/model/scheduling.h"
#include "pd/model/store.h"
#include "region/region.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv::pd {

struct StorageOptions {
  std::string directory = {};
  // The cluster to which the directory must belong. 0 for any.
  uint64_t cluster_id = 0;
  // The ID that a new directory gets if `cluster_id` is 0. Must not be 0 itself.
  uint64_t new_cluster_id = 0;
  Environment environment = {};
};

// The state that was found when the database was opened.
struct SavedState {
  uint64_t cluster_id = 0;
  uint64_t id_mark = 0;
  uint64_t time_mark_ms = 0;
  uint32_t cluster_version = kClusterVersionMin;
  GcLimits gc_limits = {};
  std::vector<GcHold> gc_holds;
  std::vector<StoreRecord> stores;
  std::vector<Region> regions;                   // Ordered by ID. After a crash, some may overlap.
  std::map<RegionId, uint64_t> replicas_wanted;  // See StateChanges.
  StoreId founder{};
  SchedulingSettings scheduling = {};
  std::vector<std::string> borders;
  std::map<RegionId, ReplicaMove> moves;
};

// Changes that are written as one batch.
struct StateChanges {
  std::vector<Region> regions = {};
  // Contains those of `regions` whose wanted number of voters differs from the present one. Only
  // from cluster version 3 on, because older programs can't read it.
  std::map<RegionId, uint64_t> replicas_wanted = {};
  std::vector<RegionId> removed_regions = {};
  std::vector<StoreRecord> stores = {};  // Contain an incarnation only from cluster version 3 on.
  std::optional<uint32_t> cluster_version = {};
  // Only from cluster version 2 on, because older programs refuse a directory with these records.
  std::optional<GcLimits> gc_limits = {};
  std::vector<GcHold> gc_holds = {};
  std::vector<std::string> removed_gc_holds = {};  // Names.
  // All others only from cluster version 4 on.
  std::optional<StoreId> founder = {};
  std::optional<SchedulingSettings> scheduling = {};
  std::vector<std::string> kept_borders = {};
  std::vector<std::string> released_borders = {};
  std::map<RegionId, ReplicaMove> moves = {};
  std::vector<RegionId> ended_moves = {};
};

class PdStorage {
 public:
  // Opens the directory, or creates it for a new cluster. When this returns, `found->cluster_id` is
  // durable. Returns FailedPrecondition if the directory is in use, belongs to another cluster, or
  // contains anything but a PD database. Other errors are those of DB::Open(). A directory that is
  // refused isn't changed.
  static absl::StatusOr<std::unique_ptr<PdStorage>> Open(const StorageOptions& options,
                                                         SavedState* found);

  absl::Status SaveIdMark(uint64_t high_water_mark);

  absl::Status SaveTimeMark(uint64_t high_water_ms);

  absl::Status Save(const StateChanges& changes);

  // Returns the first error of a write. Ignores a full disk, because there may be space again.
  absl::Status health();

 private:
  explicit PdStorage(std::unique_ptr<DB> db) : db_(std::move(db)) {}

  absl::Status Write(const WriteBatch& batch);
  absl::Status WriteMark(std::string_view key, uint64_t high_water_mark);
  absl::Status Load(const StorageOptions& options, SavedState* found);
  absl::Status LoadRecords(SavedState* found);

  const std::unique_ptr<DB> db_;

  Mutex mutex_;
  absl::Status health_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::pd
