// PD, the placement driver: knows where regions are, and issues timestamps and IDs.
//
// Combines the cluster state, timestamps, IDs and their storage. Its interface uses plain structs,
// and the network service only translates. In a group of PDs, each leader has a driver of its own,
// which lives for one term (pd/group).
//
// Timestamps, IDs, the cluster ID and decisions of administrators are saved when a call returns;
// see `StateWriter` for what that means. Reported regions are kept in memory and saved a little
// later. If a crash loses them, their leaders report them again.
//
// Thread-safety: safe, except that the destructor must run alone. Calls may wait for the disk.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "engine/base/random.h"
#include "engine/base/status.h"
#include "pd/gc/gc_state.h"
#include "pd/id/id_allocator.h"
#include "pd/model/cluster.h"
#include "pd/model/health.h"
#include "pd/model/joining.h"
#include "pd/model/lost_regions.h"
#include "pd/model/replacement.h"
#include "pd/monitor/gateway_list.h"
#include "pd/monitor/overview.h"
#include "pd/monitor/store_stop.h"
#include "pd/schedule/growth.h"
#include "pd/schedule/leader_balance.h"
#include "pd/schedule/operator.h"
#include "pd/schedule/region_command.h"
#include "pd/schedule/replica_repair.h"
#include "pd/server/backup_records.h"
#include "pd/server/task_group.h"
#include "pd/server/unsaved_plans.h"
#include "pd/server/user_registry.h"
#include "pd/storage/pd_storage.h"
#include "pd/tso/timestamp_oracle.h"

#include <absl/time/time.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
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
  bool is_start_kept = false;    // No merge removes the border at its start.
  uint64_t reads_per_second = 0;
  uint64_t writes_per_second = 0;
};

struct StoreHeartbeat {
  uint64_t cluster_id = 0;  // 0 in the first heartbeat of a new store. The reply contains the ID.
  StoreReport report = {};
  uint64_t highest_region_id = 0;  // Among all that the store has had. PD never allocates it.
  RestoreReport restore = {};
};

struct StoreHeartbeatReply {
  uint64_t cluster_id = 0;
  std::optional<StoreRefused> refusal = {};  // If set, ignore the other fields.
  StoreState state = StoreState::kUp;
  uint32_t cluster_version = kClusterVersionMin;
  GcLimits gc_limits = {};
  // Orders for regions that the store leads. Repeated until they are carried out.
  std::vector<Operator> orders = {};
  bool is_disk_slow = false;  // Compared with the other stores.
  bool is_cut_off = false;    // See pd/model/store_links.h, also for `watched`.
  std::vector<StoreId> watched = {};
  bool wants_oldest_commit = false;  // See StoreStats::oldest_commit_ts.
  uint64_t region_bytes = 0;         // 0 before cluster version 4.
  SchedulingSettings scheduling = {};
  std::vector<Region> first_regions = {};  // Only for the founder, until it has reported them.
  std::vector<Region> empty_regions = {};  // See Cluster::EmptyRegionsFor().
  uint64_t process = 0;                    // A random number, chosen at each start of PD.
  RestoreStage restore = {};
  std::string missing_redundancy = {};  // See pd/model/replacement.h.
};

struct RestoreStatus {
  std::optional<Restore> restore = {};
  std::vector<StoreId> unconfirmed = {};  // See RestoreState::Unconfirmed().
};

// The busiest come first in each list.
struct HotSpots {
  std::vector<HotKey> most_read = {};
  std::vector<HotKey> most_written = {};
  std::vector<Route> busiest_regions = {};
};

// The cluster version, and the stores that prevent it from rising.
struct VersionStatus {
  uint32_t version = kClusterVersionMin;
  std::vector<VersionHolder> holders = {};

  // Returns one line for administrators: "cluster version 1, held back by store 3 (its program
  // supports 1)".
  std::string Explain() const;
};

// Explains what scheduling is doing, and why it isn't doing more.
struct Diagnosis {
  bool is_paused = false;
  BalanceDecision balance = {};
  std::vector<Operator> running = {};
  std::vector<EndedOperator> ended = {};  // Oldest first.
  uint64_t now_ms = 0;                    // The present time, by the clock of the operators' times.
  std::string repair = {};                // Regions that need a repair, and why they wait.
  std::map<StoreId, std::string> addresses = {};
  std::map<StoreId, StoreLocation> locations = {};
  // Highest supported version of each store. 0 if it has not reported yet.
  std::map<StoreId, uint32_t> versions_max = {};
  VersionStatus version = {};
  GcStatus gc = {};
  std::vector<GcHold> gc_holds = {};
  std::string growth = {};  // What PD splits, moves and merges, or why not.
};

// Values for monitoring.
struct PlacementStats {
  uint64_t uptime_ms = 0;
  uint64_t timestamps = 0;  // Issued since the start. The same for `ids`.
  uint64_t ids = 0;
  uint64_t timestamp_lead_ms = 0;   // How far timestamps are ahead of the wall clock.
  uint64_t clock_held_back_ms = 0;  // How far the clock is ahead of PD's time.
  uint64_t regions = 0;
  uint64_t store_heartbeats = 0;
  uint64_t region_reports = 0;  // All reports, whether applied, stale or refused.
  uint64_t region_reports_refused = 0;
  uint64_t operators_running = 0;
  uint64_t operators_done = 0;
  uint64_t operators_failed = 0;   // Operators that ended without being done.
  uint64_t regions_in_repair = 0;  // As of the last Tick(). The same for `replicas_to_replace`.
  uint64_t replicas_to_replace = 0;
  uint64_t replicas_replaced = 0;  // New replicas that got their votes since the start.
  std::map<StoreState, uint64_t> stores = {};
  VersionStatus version = {};
  GcStatus gc = {};
  SchedulingStatus scheduling = {};
  GrowthStatus growth = {};
  DoneOperators done = {};
  uint64_t regions_asleep = 0;
  uint64_t kept_boundaries = 0;
  std::optional<Restore> restore = {};
  std::optional<BackupNote> last_backup = {};
  std::optional<Tolerance> tolerance = {};  // As of the last Tick(), if PD knows it.
};

// Returns InvalidArgument for invalid options.
absl::Status CheckOptions(const PlacementOptions& options);

// A random number that is not 0.
uint64_t NewIdentity(Random& random);

class PlacementDriver {
 public:
  // Opens PD's directory. Returns the errors of PdStorage::Open(), and InvalidArgument for invalid
  // options.
  static absl::StatusOr<std::unique_ptr<PlacementDriver>> Open(const PlacementOptions& options,
                                                               const PlacementEnvironment& env);

  // Continues from `saved`, and ignores the directory of `options`, `env.files` and
  // `env.database_executor`. The options must have passed CheckOptions().
  static std::unique_ptr<PlacementDriver> Resume(const PlacementOptions& options,
                                                 const PlacementEnvironment& env,
                                                 std::shared_ptr<StateWriter> writer,
                                                 const SavedState& saved);

  // Saves changed regions. If that fails, their leaders report them again.
  ~PlacementDriver();

  uint64_t cluster_id() const { return cluster_id_; }

  // Returns FailedPrecondition, with both IDs, if PD serves another cluster.
  absl::Status CheckClusterId(uint64_t cluster_id) const;

  // Adds the first regions of a cluster, without leaders. The IDs in them will never be allocated.
  // Changes nothing and returns false if there are none, if PD knows a region, or if it has a
  // founder. Returns InvalidArgument for regions that are invalid or overlap.
  absl::StatusOr<bool> Bootstrap(const std::vector<Region>& regions);

  absl::StatusOr<TimestampRange> GetTimestamps(uint64_t count);

  // Like GetTimestamps(), but returns nullopt if it would have to wait for the disk.
  absl::StatusOr<std::optional<TimestampRange>> TryGetTimestamps(uint64_t count);

  absl::StatusOr<uint64_t> AllocateIds(uint64_t count);

  // Returns the ID of a new store, which is durable by then. Returns the errors of CheckJoin(), and
  // Unavailable while PD waits for the regions of an existing cluster.
  absl::StatusOr<StoreId> JoinStore(const JoinRequest& request);

  absl::StatusOr<StoreHeartbeatReply> HandleStoreHeartbeat(const StoreHeartbeat& heartbeat);

  // Returns one outcome for each report, in order. `sender` must lead the regions. Returns
  // FailedPrecondition if this store has not reported itself yet or was removed. After an error, no
  // report was applied.
  absl::StatusOr<std::vector<RegionOutcome>> HandleRegionHeartbeats(
      StoreId sender, std::vector<RegionReport> reports);

  // Returns the region that contains `key`, if it is known.
  std::optional<Route> GetRegionByKey(std::string_view key);

  // Returns up to `limit` regions in the order of their keys, beginning with the one that contains
  // `start`. Never returns more than kRoutesPerCallMax. Some keys between them may be in no known
  // region.
  std::vector<Route> ScanRegions(std::string_view start, std::string_view end, size_t limit);

  // True if a store that was not removed has this address.
  bool HasStoreAt(const std::string& address);

  // Forgets a region. Returns true if it was known. If its leader reports it again, it is added
  // again.
  absl::StatusOr<bool> RemoveRegion(RegionId id);

  // Carries out PlanRecovery() or PlanGivingUp() durably, and returns the plan with all IDs.
  absl::StatusOr<ReplacementPlan> ReplaceRegions(const ReplacementRequest& request);

  // Like Cluster::SetIntent(), but the intent is durable when this returns. Also returns
  // FailedPrecondition for draining a store if the other stores can't take its replicas, and for
  // removing one while PD has orders for it.
  absl::Status SetStoreIntent(StoreId id, StoreIntent intent);

  // Starts to carry out an administrator's command. PD doesn't undo it for kHeldMs. Returns
  // FailedPrecondition, with the reason and what to do, if the command is not possible. Returns
  // Aborted if the region has no leader, and ResourceExhausted if the command may be possible soon.
  // Then the caller may try again.
  absl::Status ChangeRegion(const RegionCommand& command);

  // Adds a durable hold, which protects every version that a read at hold.start_ts or later needs.
  // A start_ts of 0 releases the hold. Returns the GC limit. If the limit is above start_ts, the
  // hold came too late and has no effect. Returns FailedPrecondition before cluster version 2,
  // InvalidArgument for a start_ts that was not issued yet, and the errors of GcState::Hold().
  absl::StatusOr<uint64_t> HoldGc(const GcHold& hold);

  // Like the functions of Cluster, but durable. Also return FailedPrecondition before cluster
  // version 4. PD splits the region at a kept border soon after.
  absl::Status KeepBoundary(const std::string& key);
  absl::Status ReleaseBoundary(const std::string& key);

  // Changes the settings durably, and returns them. Returns the errors of CheckScheduling(), and
  // FailedPrecondition for a change before cluster version 4.
  absl::StatusOr<SchedulingStatus> SetScheduling(const SchedulingChange& change);

  // Closes or opens the cluster, durably. Returns the errors of SetRestore in pd.proto, and
  // FailedPrecondition for a begin before cluster version 4.
  absl::StatusOr<RestoreStatus> SetRestore(const RestoreChange& change);

  // Keeps the note if it is the newest. It is durable from cluster version 4 on. Returns
  // InvalidArgument for a timestamp that was not issued yet.
  absl::Status NoteBackup(const BackupNote& backup);

  // Like UserRegistry::Apply(). Also returns FailedPrecondition before cluster version 4, and if
  // checking would begin while a store or a member doesn't require TLS. The caller names members.
  absl::StatusOr<uint64_t> ChangeUsers(const users::Change& change, uint64_t version,
                                       std::vector<std::string> members_without_tls);

  // Use this only to read.
  UserRegistry& user_registry() { return user_registry_; }

  // Each list has at most `limit` entries, and never more than kHotSpotsMax.
  HotSpots GetHot(size_t limit);

  // Notes the caller's page, if it has one, and returns what the last Tick() has prepared.
  Overview GetOverview(const MemberPage& page);
  Concerns GetConcerns();

  // Holds the lock only for a page of regions at a time. Returns NotFound for an unknown store.
  absl::StatusOr<StoreStop> CheckStoreStop(StoreId id);

  GatewayList& gateways() { return gateways_; }

  // Call this about once a second. Raises the GC limits, and finds silent stores and regions
  // without a leader. Ends expired operators, and adds new ones that repair, split, move and merge
  // regions and move leaders.
  void Tick();

  // Explains what scheduling is doing, and why it isn't doing more.
  Diagnosis Diagnose();

  PlacementStats GetStats();

  // Returns the problems of the cluster that the last Tick() has found.
  Health GetHealth();

  // False if saving the next window takes too long. The wait for the clocks of the stores doesn't
  // count, because stores may be started only when PD is ready.
  bool GivesTimestamps();

  // Returns the first error of a save. After an error, restart the process. Nothing is lost,
  // because its memory contains nothing that is needed.
  absl::Status health();

 private:
  PlacementDriver(const PlacementOptions& options, const PlacementEnvironment& env,
                  std::shared_ptr<StateWriter> storage, const SavedState& saved, uint64_t process);

  void Load(const SavedState& saved);
  uint64_t NowMs() const;
  VersionStatus VersionLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  Route RouteOfLocked(const KnownRegion& known, uint64_t now_ms)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void CountTimestamps(const TimestampRange& range);
  void NoteChangesLocked(const Applied& applied) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status ObserveIds(std::span<const Region* const> regions);
  RegionOutcome ApplyLocked(StoreId sender, RegionReport report, uint64_t now_ms)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // Tells `timestamps_` what the clocks of the stores say.
  void CompareClocksLocked(uint64_t now_ms) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  void ExcusePause();
  void RaiseGcLimits();
  void BalanceLeaders();
  void PrepareOverview();

  // --- Replacing replicas and changing regions (repair.cc).
  void RepairRegions();
  RepairDecision PlanRepairsLocked(uint64_t now_ms) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::string ExplainRepairsLocked(const RepairDecision& decision) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status CheckPeersMayChangeLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void HoldLocked(const RegionCommand& command, uint64_t now_ms)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status PrepareRemoval(const RegionCommand& command);
  void CancelRemovalLocked(RegionId region) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void ExpireRemovalsLocked(uint64_t now_ms) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::vector<Operator> AddCompleteLocked(std::vector<Operator> steps, uint64_t now_ms)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void AddWithNewIds(std::vector<Operator> steps);
  absl::Status AddWithIdLocked(Operator op, uint64_t id, uint64_t now_ms)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // --- New stores, splits, moves and merges (growth.cc).
  void GrowRegions();
  absl::Status CheckMayGrowLocked(std::string_view what) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  bool IsNewClusterLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::vector<Region> FirstRegionsForLocked(StoreId id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status MakeWayLocked(RegionId id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  SchedulingStatus SchedulingLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  std::string ExplainGrowthLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // --- Saving changes (saving.cc).
  bool HasDirtyLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void RequestSave();
  void RequestSaveOfRest();
  absl::Status SaveNow();
  absl::Status SaveNextBatch();
  absl::Status SaveStore(StoreId id);
  absl::Status SaveGc(const std::string& hold_name);
  void SaveInBackground();
  StateChanges TakeChangesLocked(const std::set<RegionId>& regions)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::Status SaveBatchLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const PlacementOptions options_;
  const PlacementEnvironment env_;
  const std::shared_ptr<StateWriter> storage_;
  const uint64_t cluster_id_;
  const uint64_t process_;
  const uint64_t started_ms_;
  // When the running save of timestamps began. 0 if none is running.
  std::atomic<uint64_t> save_begun_ms_{0};
  TimestampOracle timestamps_;
  IdAllocator ids_;
  UserRegistry user_registry_;
  GatewayList gateways_{env_.clock};

  Mutex mutex_;
  CondVar saved_;
  Cluster cluster_ ABSL_GUARDED_BY(mutex_);
  HealthWatch health_ ABSL_GUARDED_BY(mutex_);
  std::set<StoreId> cut_off_ ABSL_GUARDED_BY(mutex_);
  FirstStarts first_starts_ ABSL_GUARDED_BY(mutex_);
  OverviewSources overview_ ABSL_GUARDED_BY(mutex_) = {.keys = KeySweep(process_)};
  OperatorBook operators_ ABSL_GUARDED_BY(mutex_);
  Growth growth_ ABSL_GUARDED_BY(mutex_);
  SchedulingSettings scheduling_ ABSL_GUARDED_BY(mutex_);
  BackupRecords backups_ ABSL_GUARDED_BY(mutex_);
  RegionId last_examined_ ABSL_GUARDED_BY(mutex_) = {};
  RegionId last_surplus_ ABSL_GUARDED_BY(mutex_) = {};
  RepairCursor last_repaired_ ABSL_GUARDED_BY(mutex_) = {};
  // Regions from which an administrator removes a voter for good, and until when that may happen.
  std::map<RegionId, uint64_t> removals_ ABSL_GUARDED_BY(mutex_);
  std::map<StoreId, uint64_t> asked_ms_ ABSL_GUARDED_BY(mutex_);  // See RequestTime.
  uint64_t last_tick_ms_ ABSL_GUARDED_BY(mutex_);
  uint64_t regions_in_repair_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t replicas_to_replace_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_repairing_ ABSL_GUARDED_BY(mutex_) = false;  // See RepairDecision::is_under_way.
  UnsavedPlans unsaved_plans_ ABSL_GUARDED_BY(mutex_);
  std::set<RegionId> dirty_regions_ ABSL_GUARDED_BY(mutex_);
  std::set<StoreId> dirty_stores_ ABSL_GUARDED_BY(mutex_);
  // The durable version. Stores never get a higher one.
  uint32_t saved_version_ ABSL_GUARDED_BY(mutex_);
  GcState gc_ ABSL_GUARDED_BY(mutex_);
  // The durable limits. Stores never get higher ones.
  GcLimits saved_gc_limits_ ABSL_GUARDED_BY(mutex_);
  // Names of holds that must be saved.
  std::set<std::string> dirty_gc_holds_ ABSL_GUARDED_BY(mutex_);
  // Names of holds that are being saved.
  std::set<std::string> saving_gc_holds_ ABSL_GUARDED_BY(mutex_);
  bool is_saving_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t saving_since_ms_ ABSL_GUARDED_BY(mutex_) = 0;     // When the last save began.
  std::set<StoreId> saving_stores_ ABSL_GUARDED_BY(mutex_);  // Stores that are being saved.
  uint64_t batches_begun_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t last_saved_batch_ ABSL_GUARDED_BY(mutex_) = 0;  // Batches are numbered from 1.
  uint64_t store_heartbeats_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t region_reports_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t region_reports_refused_ ABSL_GUARDED_BY(mutex_) = 0;

  std::atomic<uint64_t> timestamps_given_{0};
  std::atomic<uint64_t> ids_given_{0};

  TaskGroup tasks_;  // Destroyed first, because its tasks use the other members.
};

// If the removal of a voter for good takes longer, PD forgets it. An order expires earlier, and the
// leader needs less time to carry it out.
inline constexpr uint64_t kRemovalMsMax = 60'000;

inline constexpr size_t kHotSpotsMax = 100;
inline constexpr size_t kRoutesPerCallMax = 1024;
inline constexpr size_t kReportsPerCallMax = 4096;

}  // namespace nokv::pd
