#include "pd/server/placement_driver.h"

#include "pd/model/store_comparison.h"
#include "pd/model/store_links.h"
#include "pd/model/unknown_hosts.h"
#include "pd/schedule/drain_check.h"

#include <algorithm>
#include <utility>
#include <variant>

namespace nokv::pd {
namespace {

constexpr size_t kHoldersShownMax = 8;
// This is longer than one saved window of timestamps lasts.
constexpr uint64_t kSaveHangsMs = 5'000;

}  // namespace

std::string VersionStatus::Explain() const {
  std::string text = fmt::format("cluster version {}", version);
  if (version >= kClusterVersionMax) return text;
  if (holders.empty()) return text + ", until a region is known";
  for (size_t i = 0; i < std::min(holders.size(), kHoldersShownMax); ++i) {
    const VersionHolder& holder = holders[i];
    text +=
        fmt::format("{} store {} ({})", i == 0 ? ", held back by" : ",", holder.store,
                    holder.supports == 0 ? "it has not reported since PD started"
                                         : fmt::format("its program supports {}", holder.supports));
  }
  if (holders.size() > kHoldersShownMax) {
    text += fmt::format(" and {} more", holders.size() - kHoldersShownMax);
  }
  return text;
}

absl::Status CheckOptions(const PlacementOptions& options) {
  if (options.gc.lag_ms < kGcLagMsMin || options.gc.lag_ms > kGcLagMsMax) {
    return InvalidArgumentError("the GC lag is {} ms; {} to {} ms are allowed", options.gc.lag_ms,
                                kGcLagMsMin, kGcLagMsMax);
  }
  if (options.id_start == 0 || options.id_start > kIdMax) {
    return InvalidArgumentError("the first ID is {}; it must be 1 to 2^62", options.id_start);
  }
  if (options.region_bytes == 0) return InvalidArgumentError("the region size must be above 0");
  if (options.merge_after < absl::ZeroDuration()) {
    return InvalidArgumentError("the time before a merge must not be negative");
  }
  return absl::OkStatus();
}

uint64_t NewIdentity(Random& random) {
  uint64_t identity = 0;
  while (identity == 0) identity = random.Next();
  return identity;
}

absl::StatusOr<std::unique_ptr<PlacementDriver>> PlacementDriver::Open(
    const PlacementOptions& options, const PlacementEnvironment& env) {
  RETURN_IF_ERROR(CheckOptions(options));
  SavedState saved;
  ASSIGN_OR_RETURN(
      std::unique_ptr<PdStorage> storage,
      PdStorage::Open({.directory = options.directory,
                       .cluster_id = options.cluster_id,
                       .new_cluster_id = NewIdentity(env.random),
                       .environment = {&env.files, &env.clock, &env.database_executor}},
                      &saved));
  return Resume(options, env, std::move(storage), saved);
}

std::unique_ptr<PlacementDriver> PlacementDriver::Resume(const PlacementOptions& options,
                                                         const PlacementEnvironment& env,
                                                         std::shared_ptr<StateWriter> writer,
                                                         const SavedState& saved) {
  std::unique_ptr<PlacementDriver> driver(
      new PlacementDriver(options, env, std::move(writer), saved, NewIdentity(env.random)));
  driver->Load(saved);
  return driver;
}

PlacementDriver::PlacementDriver(const PlacementOptions& options, const PlacementEnvironment& env,
                                 std::shared_ptr<StateWriter> storage, const SavedState& saved,
                                 uint64_t process)
    : cluster_id_(saved.cluster_id),
      state_(options, env, std::move(storage), saved, process),
      backups_(state_, saved),
      user_registry_(state_, saved.user_records),
      health_(options.health) {}

PlacementDriver::~PlacementDriver() {
  state_.tasks.Close();
  state_.SaveNow().IgnoreError();
}

void PlacementDriver::Load(const SavedState& saved) {
  const uint64_t now_ms = state_.NowMs();
  MutexLock lock(state_.mutex);
  state_.batched.push_back(&backups_);
  state_.cluster.LoadVersion(saved.cluster_version);
  state_.cluster.SetReplicas(saved.scheduling.replicas);
  if (saved.founder != StoreId{}) state_.cluster.SetFounder(saved.founder);
  for (const std::string& key : saved.boundaries) state_.cluster.LoadBoundary(key);
  for (const auto& [id, move] : saved.moves) {
    state_.cluster.BeginMove(id, {.from = move.from, .to = move.to, .begun_ms = now_ms});
  }
  state_.gc.Load(saved.gc_limits, saved.gc_holds, now_ms);
  for (const StoreRecord& store : saved.stores) state_.cluster.Load(store, now_ms);
  for (const Region& region : saved.regions) {
    const auto wanted = saved.replicas_wanted.find(region.id);
    const RegionOutcome outcome =
        state_.cluster.Load(region, wanted == saved.replicas_wanted.end() ? 0 : wanted->second);
    if (const auto* applied = std::get_if<Applied>(&outcome)) {
      // After a crash, the directory may contain both an old region and its successor. The next
      // save removes the old one.
      for (const RegionId id : applied->dirty) {
        if (id != region.id) state_.dirty_regions.insert(id);
      }
      for (const std::string& key : applied->kept_boundaries)
        state_.unsaved_plans.NoteBoundary(key);
    } else {
      state_.dirty_regions.insert(region.id);
    }
  }
  for (const auto& [region, replicas] : saved.replicas_wanted) {
    const KnownRegion* const known = state_.cluster.regions().Find(region);
    if (known == nullptr || known->replicas_after_removal == 0) continue;
    removals_[region] = now_ms + kRemovalMsMax;
  }
  CompareClocksLocked(now_ms);
}

void PlacementDriver::CompareClocksLocked(uint64_t now_ms) {
  const StoreClocks clocks = CompareClocks(state_.cluster, now_ms);
  state_.timestamps.SetWitnesses({.are_awaited = clocks.are_awaited, .wall_ms = clocks.wall_ms});
}

absl::Status PlacementDriver::CheckClusterId(uint64_t cluster_id) const {
  if (cluster_id == cluster_id_) return absl::OkStatus();
  return FailedPreconditionError("this is cluster {:016x}, not cluster {:016x}", cluster_id_,
                                 cluster_id);
}

absl::StatusOr<TimestampRange> PlacementDriver::GetTimestamps(uint64_t count) {
  ASSIGN_OR_RETURN(const TimestampRange range, state_.timestamps.Take(count));
  state_.CountTimestamps(range);
  return range;
}

absl::StatusOr<std::optional<TimestampRange>> PlacementDriver::TryGetTimestamps(uint64_t count) {
  ASSIGN_OR_RETURN(const std::optional<TimestampRange> range, state_.timestamps.TryTake(count));
  if (range.has_value()) state_.CountTimestamps(*range);
  return range;
}

absl::StatusOr<StoreHeartbeatReply> PlacementDriver::HandleStoreHeartbeat(
    const StoreHeartbeat& heartbeat) {
  if (heartbeat.cluster_id != 0) RETURN_IF_ERROR(CheckClusterId(heartbeat.cluster_id));
  const StoreId id = heartbeat.report.id;
  if (id <= kIdMax) RETURN_IF_ERROR(state_.ids.Observe(id));
  // No report names a region that was merged away. Larger IDs need `id_start` after a loss of PD.
  if (heartbeat.highest_region_id != 0 && heartbeat.highest_region_id <= kChosenIdMax) {
    RETURN_IF_ERROR(state_.ids.Observe(heartbeat.highest_region_id));
  }
  StoreHeartbeatReply reply{.cluster_id = cluster_id_, .process = state_.process};
  {
    MutexLock lock(state_.mutex);
    ++store_heartbeats_;
    reply.refusal = backups_.RefusalOfLocked(id, heartbeat.restore);
    if (reply.refusal.has_value()) return reply;
    const uint64_t now_ms = state_.NowMs();
    if (!state_.options.creates_first_region) {
      const bool is_recovery = state_.options.id_start > 1 && state_.options.timestamp_start > 1;
      RETURN_IF_ERROR(CheckUnknownHost(state_.cluster, heartbeat.report, is_recovery));
      RETURN_IF_ERROR(first_starts_.Check(state_.cluster, heartbeat.report));
    }
    ASSIGN_OR_RETURN(StoreOutcome outcome, state_.cluster.Apply(heartbeat.report, now_ms));
    if (auto* const refused = std::get_if<StoreRefused>(&outcome)) {
      reply.refusal = std::move(*refused);
      return reply;
    }
    if (std::get<StoreAdmitted>(outcome).is_changed) state_.dirty_stores.insert(id);
    reply.state = state_.cluster.StateOf(*state_.cluster.FindStore(id), now_ms);
    reply.orders = state_.operators.OrdersFor(id, now_ms);
    if (state_.cluster.RaiseVersion(now_ms)) {
      // Save all stores again, because from some versions on their records have more fields.
      for (const auto& [store, state] : state_.cluster.stores()) state_.dirty_stores.insert(store);
      state_.BeginCommitMarksLocked();
    }
    reply.first_regions = growth_.FirstRegionsForLocked(id);
    reply.empty_regions = state_.cluster.EmptyRegionsFor(id);
    reply.cluster_version = state_.cluster.version();
    if (reply.cluster_version >= kSplitsVersion) reply.region_bytes = state_.options.region_bytes;
    reply.scheduling = state_.scheduling;
    reply.restore = backups_.AnswerLocked(id, heartbeat.restore);
    reply.missing_redundancy = MissingRedundancy(state_.cluster, heartbeat.report, now_ms);
    reply.gc_limits = state_.saved_gc_limits;
    reply.is_disk_slow = IsMuchSlower(state_.cluster, id, now_ms);
    reply.is_cut_off = cut_off_.contains(id);
    reply.watched = StoresToWatch(state_.cluster, id, now_ms);
    reply.wants_oldest_commit = state_.gc.is_lag_short();
    if (!state_.timestamps.has_begun())
      CompareClocksLocked(now_ms);  // Later each Tick() is enough.
  }
  // Save the store before the reply, after which the store may vote. From then on, PD must refuse
  // other stores with the same ID and older copies of the directory, even after a restart. It must
  // also not forget a cluster version that a store uses.
  RETURN_IF_ERROR(state_.SaveStore(id));
  return reply;
}

absl::StatusOr<bool> PlacementDriver::Bootstrap(const std::vector<Region>& regions) {
  if (regions.empty()) return false;
  // First add all regions to a separate `Cluster`. If one of them is invalid, none may be added.
  Cluster trial(state_.options.liveness);
  std::vector<const Region*> pointers;
  for (const Region& region : regions) {
    RETURN_IF_ERROR(CheckRegion(region));
    if (!trial.regions().Overlaps(region).empty() || trial.regions().Find(region.id) != nullptr) {
      return InvalidArgumentError("{}: shares keys or its ID with another first region",
                                  ToString(region));
    }
    trial.Load(region);
    pointers.push_back(&region);
  }
  RETURN_IF_ERROR(state_.ObserveIds(pointers));
  {
    MutexLock lock(state_.mutex);
    if (state_.cluster.regions().size() > 0 || state_.cluster.founder() != StoreId{}) return false;
    for (const Region& region : regions) {
      state_.NoteChangesLocked(std::get<Applied>(state_.cluster.Load(region)));
    }
  }
  RETURN_IF_ERROR(state_.SaveNow());
  return true;
}

RegionOutcome PlacementDriver::ApplyLocked(StoreId sender, RegionReport report, uint64_t now_ms) {
  const RegionId id = report.region.id;
  const Peer* const leader = report.region.FindPeer(report.leader);
  if (leader != nullptr && leader->store != sender) {
    return Refused{
        InvalidArgumentError("{}: reported by store {}, but its leader {} is on store {}",
                             ToString(report.region), sender, leader->id, leader->store)};
  }
  report.received_ms = now_ms;
  report.told_gc_limit_ts = state_.saved_gc_limits.limit_ts;
  RegionOutcome outcome = state_.cluster.Apply(std::move(report));
  if (const auto* applied = std::get_if<Applied>(&outcome)) {
    state_.NoteChangesLocked(*applied);
    for (const RegionId changed : applied->dirty) {
      state_.operators.Observe(changed, state_.cluster.regions().Find(changed), now_ms);
    }
    state_.operators.Observe(id, state_.cluster.regions().Find(id), now_ms);
  }
  return outcome;
}

absl::StatusOr<std::vector<RegionOutcome>> PlacementDriver::HandleRegionHeartbeats(
    StoreId sender, std::vector<RegionReport> reports) {
  if (reports.size() > kReportsPerCallMax) {
    return InvalidArgumentError("{} region reports at once; at most {} are allowed", reports.size(),
                                kReportsPerCallMax);
  }
  std::vector<const Region*> regions;
  regions.reserve(reports.size());
  for (const RegionReport& report : reports) {
    regions.push_back(&report.region);
    for (const Region& child : report.children) regions.push_back(&child);
  }
  RETURN_IF_ERROR(state_.ObserveIds(regions));
  std::vector<RegionOutcome> outcomes;
  outcomes.reserve(reports.size());
  bool wants_save = false;
  {
    MutexLock lock(state_.mutex);
    const Store* const store = state_.cluster.FindStore(sender);
    if (store != nullptr && store->record.intent == StoreIntent::kTombstone) {
      return FailedPreconditionError("store {} reports regions, but was removed", sender);
    }
    if (store == nullptr || IsOnlyHost(*store) || IsJoining(*store)) {
      return FailedPreconditionError("store {} reports regions, but has not reported itself",
                                     sender);
    }
    const uint64_t now_ms = state_.NowMs();
    for (RegionReport& report : reports) {
      outcomes.push_back(ApplyLocked(sender, std::move(report), now_ms));
      if (std::holds_alternative<Refused>(outcomes.back())) ++region_reports_refused_;
    }
    region_reports_ += reports.size();
    // If a save is running, it will request the next one.
    wants_save = state_.HasDirtyLocked() && !state_.is_saving;
  }
  if (wants_save) state_.RequestSave();
  return outcomes;
}

std::optional<Route> PlacementDriver::GetRegionByKey(std::string_view key) {
  MutexLock lock(state_.mutex);
  const KnownRegion* const known = state_.cluster.regions().FindByKey(key);
  if (known == nullptr) return std::nullopt;
  return state_.RouteOfLocked(*known, state_.NowMs());
}

std::vector<Route> PlacementDriver::ScanRegions(std::string_view start, std::string_view end,
                                                size_t limit) {
  MutexLock lock(state_.mutex);
  const uint64_t now_ms = state_.NowMs();
  std::vector<Route> routes;
  for (const KnownRegion* known :
       state_.cluster.regions().Scan(start, end, std::min(limit, kRoutesPerCallMax))) {
    routes.push_back(state_.RouteOfLocked(*known, now_ms));
  }
  return routes;
}

bool PlacementDriver::HasStoreAt(const std::string& address) {
  MutexLock lock(state_.mutex);
  return std::any_of(state_.cluster.stores().begin(), state_.cluster.stores().end(),
                     [&](const auto& item) {
                       const StoreRecord& record = item.second.record;
                       return !address.empty() && ConfirmedAddress(item.second) == address &&
                              record.intent != StoreIntent::kTombstone;
                     });
}

absl::StatusOr<bool> PlacementDriver::RemoveRegion(RegionId id) {
  bool is_known = false;
  {
    MutexLock lock(state_.mutex);
    is_known = state_.cluster.RemoveRegion(id);
    if (is_known) state_.dirty_regions.insert(id);
    state_.operators.Observe(id, nullptr, state_.NowMs());
  }
  RETURN_IF_ERROR(state_.SaveNow());
  return is_known;
}

absl::Status PlacementDriver::SetStoreIntent(StoreId id, StoreIntent intent) {
  {
    MutexLock lock(state_.mutex);
    const uint64_t now_ms = state_.NowMs();
    const Store* const store = state_.cluster.FindStore(id);
    const bool is_drained = store != nullptr && store->record.intent == StoreIntent::kServing &&
                            intent == StoreIntent::kDraining;
    if (is_drained) RETURN_IF_ERROR(CheckCanDrain(state_.cluster, id, now_ms));
    if (intent == StoreIntent::kTombstone)
      RETURN_IF_ERROR(CheckNoWorkOn(state_.cluster, state_.operators, id));
    ASSIGN_OR_RETURN(const bool is_changed, state_.cluster.SetIntent(id, intent, now_ms));
    if (is_changed) state_.dirty_stores.insert(id);
    // Update the health, so that the next GetHealth() shows the new intent.
    health_.Observe(state_.cluster, now_ms);
  }
  return state_.SaveStore(id);
}

PlacementStats PlacementDriver::GetStats() {
  PlacementStats stats{
      .uptime_ms = state_.NowMs() - state_.started_ms,
      .timestamps = state_.timestamps_given.load(std::memory_order_relaxed),
      .ids = state_.ids_given.load(std::memory_order_relaxed),
      .timestamp_lead_ms = state_.timestamps.LeadMs() + state_.timestamps.AheadMs(),
      .clock_held_back_ms = state_.timestamps.HeldBackMs()};
  const uint64_t pd_ms = state_.timestamps.NowMs();
  MutexLock lock(state_.mutex);
  const uint64_t now_ms = state_.NowMs();
  stats.regions = state_.cluster.regions().size();
  for (const auto& [id, store] : state_.cluster.stores()) {
    ++stats.stores[state_.cluster.StateOf(store, now_ms)];
  }
  stats.store_heartbeats = store_heartbeats_;
  stats.region_reports = region_reports_;
  stats.region_reports_refused = region_reports_refused_;
  stats.operators_running = state_.operators.running().size();
  stats.operators_done = state_.operators.done_count();
  stats.operators_failed = state_.operators.failed_count();
  stats.regions_in_repair = regions_in_repair_;
  stats.replicas_to_replace = state_.replicas_to_replace;
  stats.replicas_replaced = state_.operators.replaced_count();
  stats.version = state_.VersionLocked();
  stats.gc = state_.gc.StatusAt(pd_ms);
  stats.scheduling = growth_.SchedulingLocked();
  stats.growth = growth_.StatusLocked();
  stats.done = state_.operators.done();
  stats.regions_asleep = state_.cluster.index().asleep();
  stats.kept_boundaries = state_.cluster.boundaries().kept().size();
  stats.restore = backups_.RestoreLocked();
  stats.last_backup = backups_.LastLocked();
  stats.tolerance = tolerance_.latest();
  return stats;
}

Health PlacementDriver::GetHealth() {
  MutexLock lock(state_.mutex);
  // Before the first tick, the health would show a cluster without stores and problems.
  if (health_.latest().at_ms == 0) health_.Observe(state_.cluster, state_.NowMs());
  return health_.latest();
}

bool PlacementDriver::GivesTimestamps() {
  const uint64_t begun_ms = state_.save_begun_ms.load();
  if (begun_ms != 0 && state_.NowMs() - begun_ms >= kSaveHangsMs) return false;
  return state_.timestamps.LeadMs() <= state_.options.timestamps.lead_ms_max;
}

absl::Status PlacementDriver::health() { return state_.storage->health(); }

}  // namespace nokv::pd
