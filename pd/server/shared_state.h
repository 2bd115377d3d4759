// The state that all parts of `PlacementDriver` use: the model with its lock, timestamps and IDs.
// A part marks the records that it changes as dirty, and this class saves them.
//
// Thread-safety: safe, with `mutex` where annotated. Parts guard their own state with it too.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "engine/base/random.h"
#include "engine/base/status.h"
#include "engine/base/task_group.h"
#include "pd/gc/gc_state.h"
#include "pd/id/id_allocator.h"
#include "pd/model/cluster.h"
#include "pd/model/health.h"
#include "pd/schedule/growth.h"
#include "pd/schedule/leader_balance.h"
#include "pd/schedule/operator.h"
#include "pd/schedule/replica_repair.h"
#include "pd/server/unsaved_plans.h"
#include "pd/storage/pd_storage.h"
#include "pd/tso/timestamp_oracle.h"

#include <atomic>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace nokv::pd {

struct PlacementOptions {
  std::string directory = {};
  // An existing directory must have this ID, and a new one gets it. 0 accepts any, or makes one.
  uint64_t cluster_id = 0;
  uint64_t id_start = 1;  // The lowest ID to allocate.
  // The lowest timestamp to issue. Needed if PD's old directory was lost.
  uint64_t timestamp_start = 0;
  TimestampOptions timestamps = {};
  LivenessOptions liveness = {};
  HealthOptions health = {};
  BalanceOptions balance = {};
  OperatorLimits operators = {};
  RepairOptions repair = {};
  GcOptions gc = {};
  size_t moves_per_tick_max = 256;              // Transfers of leaders.
  uint64_t region_bytes = kRegionBytesDefault;  // Larger regions are split.
  // Regions merge only this long after a split. With an infinite time, they never merge.
  absl::Duration merge_after = absl::Hours(1);
  bool balances_replicas = true;  // If false, replicas move only for repairs and merges.
  LoadOptions load = {};
  // Whether a cluster without regions is new. Must be false if this PD may replace one whose
  // directory was lost.
  bool creates_first_region = true;
  uint64_t highest_store_id = 0;  // Of the topology. Stores that join get higher IDs.
};

// All must outlive the PlacementDriver.
struct PlacementEnvironment {
  vfs::FileSystem& files;
  Clock& clock;
  Random& random;  // Used only by Open() and Resume().
  // Runs PD's background tasks, which may wait for tasks of the database. So `database_executor`
  // must have its own threads, unless one thread runs everything (ManualExecutor).
  Executor& executor;
  Executor& database_executor;
};

// A peer of a region, and the address of its store.
struct PeerAddress {
  Peer peer = {};
  std::string address = {};  // Empty if its store has not reported yet.
  StoreState state = StoreState::kUp;
};

struct Route {
  Region region = {};
  PeerId leader = kNoPeer;  // May be outdated. kNoPeer if it is unknown.
  std::vector<PeerAddress> peers = {};
  std::vector<PeerId> pending_peers = {};  // See KnownRegion for these four fields.
  std::vector<PeerId> down_peers = {};
  std::vector<PeerId> left_behind_peers = {};
  std::vector<PeerId> quarantined_peers = {};
  uint64_t size_bytes = 0;       // As last reported by the leader. 0: unknown.
  uint64_t replicas_wanted = 0;  // If the region has fewer voters, PD adds replicas.
  bool is_start_kept = false;    // No merge removes the boundary at its start.
  uint64_t reads_per_second = 0;
  uint64_t writes_per_second = 0;
};

// The cluster version, and the stores that prevent it from rising.
struct VersionStatus {
  uint32_t version = kClusterVersionMin;
  std::vector<VersionHolder> holders = {};

  // Returns one line for administrators: "cluster version 1, held back by store 3 (its program
  // supports 1)".
  std::string Explain() const;
};

// Records that a part owns, but that are saved in the model's batches. Called with the lock.
class BatchedRecords {
 public:
  virtual ~BatchedRecords() = default;
  virtual bool IsDueLocked() const = 0;
  virtual void AddDueLocked(StateChanges& changes) = 0;
  virtual void NoteSavedLocked(const StateChanges& changes) = 0;
};

class SharedState {
 public:
  SharedState(const PlacementOptions& settings, const PlacementEnvironment& environment,
              std::shared_ptr<StateWriter> writer, const SavedState& saved, uint64_t identity);

  uint64_t NowMs() const;
  void CountTimestamps(const TimestampRange& range);
  absl::StatusOr<uint64_t> TakeIds(uint64_t count);
  absl::Status ObserveIds(std::span<const Region* const> regions);
  void ExcusePause();
  VersionStatus VersionLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  absl::Status CheckMayGrowLocked(std::string_view what) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  Route RouteOfLocked(const KnownRegion& known, uint64_t now_ms)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  void NoteChangesLocked(const Applied& applied) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  void BeginHistoryLocked(uint64_t now_ts) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  void BeginCommitMarksLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);

  // --- Saving changes (saving.cc).
  bool HasDirtyLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  void RequestSave();
  void RequestSaveOfRest();
  absl::Status SaveNow();
  absl::Status SaveNextBatch();
  absl::Status SaveStore(StoreId id);
  absl::Status SaveGc(const std::string& hold_name);

  const PlacementOptions options;
  const PlacementEnvironment env;
  const std::shared_ptr<StateWriter> storage;
  const uint64_t process;
  const uint64_t started_ms;
  // When the running save of timestamps began. 0 if none is running.
  std::atomic<uint64_t> save_begun_ms{0};
  TimestampOracle timestamps;
  IdAllocator ids;
  std::atomic<uint64_t> timestamps_given{0};
  std::atomic<uint64_t> ids_given{0};
  std::atomic<uint64_t> history_ts;       // See TsoResponse. It changes only with `mutex`.
  std::atomic<uint64_t> commit_marks_ts;  // The same.
  TaskGroup tasks;                        // The owner closes it before any part is destroyed.

  Mutex mutex;
  Cluster cluster ABSL_GUARDED_BY(mutex);
  OperatorBook operators ABSL_GUARDED_BY(mutex);
  SchedulingSettings scheduling ABSL_GUARDED_BY(mutex);
  // The next two are as of the last tick, because fresh values cost as much as its repairs.
  std::string repair_explanation ABSL_GUARDED_BY(mutex);
  uint64_t replicas_to_replace ABSL_GUARDED_BY(mutex) = 0;
  UnsavedPlans unsaved_plans ABSL_GUARDED_BY(mutex);
  std::set<RegionId> dirty_regions ABSL_GUARDED_BY(mutex);
  std::set<StoreId> dirty_stores ABSL_GUARDED_BY(mutex);
  // The durable version. Stores never get a higher one.
  uint32_t saved_version ABSL_GUARDED_BY(mutex);
  GcState gc ABSL_GUARDED_BY(mutex);
  // The durable limits. Stores never get higher ones.
  GcLimits saved_gc_limits ABSL_GUARDED_BY(mutex);
  // Names of holds that must be saved.
  std::set<std::string> dirty_gc_holds ABSL_GUARDED_BY(mutex);
  bool is_saving ABSL_GUARDED_BY(mutex) = false;
  std::vector<BatchedRecords*> batched ABSL_GUARDED_BY(mutex);

 private:
  void SaveInBackground();
  bool IsHistoryDueLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  StateChanges TakeChangesLocked(const std::set<RegionId>& regions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
  absl::Status SaveBatchLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);

  CondVar saved_;
  uint64_t saved_history_ts_ ABSL_GUARDED_BY(mutex);
  uint64_t last_tick_ms_ ABSL_GUARDED_BY(mutex);
  // Names of holds that are being saved.
  std::set<std::string> saving_gc_holds_ ABSL_GUARDED_BY(mutex);
  uint64_t saving_since_ms_ ABSL_GUARDED_BY(mutex) = 0;     // When the last save began.
  std::set<StoreId> saving_stores_ ABSL_GUARDED_BY(mutex);  // Stores that are being saved.
  uint64_t batches_begun_ ABSL_GUARDED_BY(mutex) = 0;
  uint64_t last_saved_batch_ ABSL_GUARDED_BY(mutex) = 0;  // Batches are numbered from 1.
};

}  // namespace nokv::pd
