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
#include "lib/region/region.h"
#include "pd/gc/gc_state.h"
#include "pd/model/scheduling.h"
#include "pd/model/store.h"
#include "pd/storage/state_writer.h"
#include "pd/storage/user_records.h"

#include <atomic>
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
  std::vector<std::string> boundaries;
  std::map<RegionId, ReplicaMove> moves;
  std::optional<Restore> restore = {};
  std::optional<BackupNote> last_backup = {};
  SavedUsers user_records = {};
  uint64_t history_ts = 0;
  uint64_t commit_marks_ts = 0;
};

class PdStorage final : public StateWriter {
 public:
  // Opens the directory, or creates it for a new cluster. When this returns, `found->cluster_id` is
  // durable. Returns FailedPrecondition if the directory is in use, belongs to another cluster, or
  // contains anything but a PD database. Other errors are those of DB::Open(). A directory that is
  // refused isn't changed.
  static absl::StatusOr<std::unique_ptr<PdStorage>> Open(const StorageOptions& options,
                                                         SavedState* found);

  // Like Open(), but a new directory belongs to no cluster yet, and nothing is loaded.
  static absl::StatusOr<std::unique_ptr<PdStorage>> OpenDirectory(const StorageOptions& options);

  // 0 until SetClusterId() has succeeded for this directory.
  uint64_t cluster_id() const { return cluster_id_; }

  // Writes the ID together with `batch`.
  absl::Status SetClusterId(uint64_t cluster_id, WriteBatch batch = {});

  absl::Status Load(SavedState* found);

  // Reads only the users.
  absl::StatusOr<SavedUsers> LoadUsers();

  // Rises after each write that may have changed the users.
  uint64_t user_writes() const { return user_writes_; }

  absl::Status Write(const WriteBatch& batch) override;

  // Ignores a lack of space, descriptors or memory, which may end.
  absl::Status health() override;

  // True if the last write has failed for lack of space.
  bool is_full() const { return is_full_; }

  // Only for reading.
  DB& db() { return *db_; }

 private:
  PdStorage(std::unique_ptr<DB> db, uint64_t cluster_id)
      : db_(std::move(db)), cluster_id_(cluster_id) {}

  const std::unique_ptr<DB> db_;
  std::atomic<uint64_t> cluster_id_;
  std::atomic<uint64_t> user_writes_ = 0;
  std::atomic<bool> is_full_ = false;

  Mutex mutex_;
  absl::Status health_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::pd
