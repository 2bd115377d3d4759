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

#include "pd/model/replacement.h"
#include "pd/monitor/gateway_list.h"
#include "pd/monitor/tolerance_watch.h"
#include "pd/schedule/region_command.h"
#include "pd/server/backups.h"
#include "pd/server/growth.h"
#include "pd/server/monitoring.h"
#include "pd/server/replacing.h"
#include "pd/server/shared_state.h"
#include "pd/server/user_registry.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::pd {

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

  // See TsoResponse for these two.
  uint64_t history_ts() const { return state_.history_ts; }

  uint64_t commit_marks_ts() const { return state_.commit_marks_ts; }

  // Returns FailedPrecondition, with both IDs, if PD serves another cluster.
  absl::Status CheckClusterId(uint64_t cluster_id) const;

  // Adds the first regions of a cluster, without leaders. The IDs in them will never be allocated.
  // Changes nothing and returns false if there are none, if PD knows a region, or if it has a
  // founder. Returns InvalidArgument for regions that are invalid or overlap.
  absl::StatusOr<bool> Bootstrap(const std::vector<Region>& regions);

  absl::StatusOr<TimestampRange> GetTimestamps(uint64_t count);

  // Like GetTimestamps(), but returns nullopt if it would have to wait for the disk.
  absl::StatusOr<std::optional<TimestampRange>> TryGetTimestamps(uint64_t count);

  absl::StatusOr<uint64_t> AllocateIds(uint64_t count) { return state_.TakeIds(count); }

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

  ClusterGrowth& growth() { return growth_; }

  RegionReplacer& replacer() { return replacer_; }

  Backups& backups() { return backups_; }

  Monitor& monitor() { return monitor_; }

  UserRegistry& user_registry() { return user_registry_; }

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
  RegionOutcome ApplyLocked(StoreId sender, RegionReport report, uint64_t now_ms)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(state_.mutex);

  // Tells `state_.timestamps` what the clocks of the stores say.
  void CompareClocksLocked(uint64_t now_ms) ABSL_EXCLUSIVE_LOCKS_REQUIRED(state_.mutex);

  void RaiseGcLimits();
  void GrowRegions();
  void BalanceLeaders();

  // --- Replacing replicas and changing regions (repair.cc).
  void RepairRegions();
  RepairDecision PlanRepairsLocked(uint64_t now_ms) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(state_.mutex);
  std::string ExplainRepairsLocked(const RepairDecision& decision) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(state_.mutex);
  absl::Status CheckPeersMayChangeLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(state_.mutex);
  void HoldLocked(const RegionCommand& command, uint64_t now_ms)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(state_.mutex);
  absl::Status PrepareRemoval(const RegionCommand& command);
  void CancelRemovalLocked(RegionId region) ABSL_EXCLUSIVE_LOCKS_REQUIRED(state_.mutex);
  void ExpireRemovalsLocked(uint64_t now_ms) ABSL_EXCLUSIVE_LOCKS_REQUIRED(state_.mutex);
  std::vector<Operator> AddCompleteLocked(std::vector<Operator> steps, uint64_t now_ms)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(state_.mutex);
  void AddWithNewIds(std::vector<Operator> steps);
  absl::Status AddWithIdLocked(Operator op, uint64_t id, uint64_t now_ms)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(state_.mutex);

  const uint64_t cluster_id_;
  SharedState state_;
  ClusterGrowth growth_{state_};
  RegionReplacer replacer_{state_};
  Backups backups_;
  Monitor monitor_{state_, growth_};
  UserRegistry user_registry_;
  GatewayList gateways_{state_.env.clock};

  HealthWatch health_ ABSL_GUARDED_BY(state_.mutex);
  ToleranceWatch tolerance_ ABSL_GUARDED_BY(state_.mutex);
  std::set<StoreId> cut_off_ ABSL_GUARDED_BY(state_.mutex);
  FirstStarts first_starts_ ABSL_GUARDED_BY(state_.mutex);
  RegionId last_examined_ ABSL_GUARDED_BY(state_.mutex) = {};
  RegionId last_surplus_ ABSL_GUARDED_BY(state_.mutex) = {};
  RepairCursor last_repaired_ ABSL_GUARDED_BY(state_.mutex) = {};
  // Regions from which an administrator removes a voter for good, and until when that may happen.
  std::map<RegionId, uint64_t> removals_ ABSL_GUARDED_BY(state_.mutex);
  uint64_t regions_in_repair_ ABSL_GUARDED_BY(state_.mutex) = 0;
  bool is_repairing_ ABSL_GUARDED_BY(state_.mutex) = false;  // See RepairDecision::is_under_way.
  uint64_t store_heartbeats_ ABSL_GUARDED_BY(state_.mutex) = 0;
  uint64_t region_reports_ ABSL_GUARDED_BY(state_.mutex) = 0;
  uint64_t region_reports_refused_ ABSL_GUARDED_BY(state_.mutex) = 0;
};

// If the removal of a voter for good takes longer, PD forgets it. An order expires earlier, and the
// leader needs less time to carry it out.
inline constexpr uint64_t kRemovalMsMax = 60'000;

inline constexpr size_t kRoutesPerCallMax = 1024;
inline constexpr size_t kReportsPerCallMax = 4096;

}  // namespace nokv::pd
