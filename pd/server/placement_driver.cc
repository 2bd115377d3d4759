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

// Returns the first millisecond for which no timestamp below `timestamp` was issued.
uint64_t FirstMillisecond(uint64_t timestamp) {
  return PhysicalMs(timestamp) + (CounterOf(timestamp) > 0 ? 1 : 0);
}

constexpr size_t kHoldersShownMax = 8;
// This is longer than one saved window of timestamps lasts.
constexpr uint64_t kSaveHangsMs = 5'000;

GrowthOptions GrowthOptionsOf(const PlacementOptions& options) {
  GrowthOptions growth{.region_bytes = options.region_bytes,
                       .merge_after_ms = std::nullopt,
                       .balances_replicas = options.balances_replicas,
                       .load = options.load};
  if (options.merge_after != absl::InfiniteDuration()) {
    growth.merge_after_ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(options.merge_after));
  }
  return growth;
}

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
    : options_(options),
      env_(env),
      storage_(std::move(storage)),
      cluster_id_(saved.cluster_id),
      process_(process),
      started_ms_(NowMs()),
      timestamps_(
          options.timestamps,
          std::max(saved.time_mark_ms, FirstMillisecond(options.timestamp_start)),
          [this](uint64_t high_water_ms) {
            save_begun_ms_.store(NowMs());
            const absl::Status status = storage_->SaveTimeMark(high_water_ms);
            save_begun_ms_.store(0);
            return status;
          },
          env.clock),
      ids_(saved.id_mark, options.id_start,
           [this](uint64_t high_water_mark) { return storage_->SaveIdMark(high_water_mark); }),
      user_registry_(saved.user_records, *storage_),
      cluster_(options.liveness),
      health_(options.health),
      operators_(options.operators),
      growth_(GrowthOptionsOf(options), started_ms_),
      scheduling_(saved.scheduling),
      backups_(saved),
      last_tick_ms_(started_ms_),
      saved_version_(saved.cluster_version),
      gc_(options.gc),
      saved_gc_limits_(saved.gc_limits),
      tasks_(env.executor) {}

PlacementDriver::~PlacementDriver() {
  tasks_.Close();
  SaveNow().IgnoreError();
}

void PlacementDriver::Load(const SavedState& saved) {
  const uint64_t now_ms = NowMs();
  MutexLock lock(mutex_);
  cluster_.LoadVersion(saved.cluster_version);
  cluster_.SetReplicas(saved.scheduling.replicas);
  if (saved.founder != StoreId{}) cluster_.SetFounder(saved.founder);
  for (const std::string& key : saved.boundaries) cluster_.LoadBoundary(key);
  for (const auto& [id, move] : saved.moves) {
    cluster_.BeginMove(id, {.from = move.from, .to = move.to, .begun_ms = now_ms});
  }
  gc_.Load(saved.gc_limits, saved.gc_holds, now_ms);
  for (const StoreRecord& store : saved.stores) cluster_.Load(store, now_ms);
  for (const Region& region : saved.regions) {
    const auto wanted = saved.replicas_wanted.find(region.id);
    const RegionOutcome outcome =
        cluster_.Load(region, wanted == saved.replicas_wanted.end() ? 0 : wanted->second);
    if (const auto* applied = std::get_if<Applied>(&outcome)) {
      // After a crash, the directory may contain both an old region and its successor. The next
      // save removes the old one.
      for (const RegionId id : applied->dirty) {
        if (id != region.id) dirty_regions_.insert(id);
      }
      for (const std::string& key : applied->kept_boundaries) unsaved_plans_.NoteBoundary(key);
    } else {
      dirty_regions_.insert(region.id);
    }
  }
  for (const auto& [region, replicas] : saved.replicas_wanted) {
    const KnownRegion* const known = cluster_.regions().Find(region);
    if (known == nullptr || known->replicas_after_removal == 0) continue;
    removals_[region] = now_ms + kRemovalMsMax;
  }
  CompareClocksLocked(now_ms);
}

void PlacementDriver::CompareClocksLocked(uint64_t now_ms) {
  const StoreClocks clocks = CompareClocks(cluster_, now_ms);
  timestamps_.SetWitnesses({.are_awaited = clocks.are_awaited, .wall_ms = clocks.wall_ms});
}

uint64_t PlacementDriver::NowMs() const { return env_.clock.MonotonicNanos() / 1'000'000; }

absl::Status PlacementDriver::CheckClusterId(uint64_t cluster_id) const {
  if (cluster_id == cluster_id_) return absl::OkStatus();
  return FailedPreconditionError("this is cluster {:016x}, not cluster {:016x}", cluster_id_,
                                 cluster_id);
}

void PlacementDriver::CountTimestamps(const TimestampRange& range) {
  timestamps_given_.fetch_add(range.count, std::memory_order_relaxed);
  if (timestamps_.TakeExtendRequest()) {
    tasks_.Submit(Priority::kHigh, [this] { timestamps_.Extend(); });
  }
}

absl::StatusOr<TimestampRange> PlacementDriver::GetTimestamps(uint64_t count) {
  ASSIGN_OR_RETURN(const TimestampRange range, timestamps_.Take(count));
  CountTimestamps(range);
  return range;
}

absl::StatusOr<std::optional<TimestampRange>> PlacementDriver::TryGetTimestamps(uint64_t count) {
  ASSIGN_OR_RETURN(const std::optional<TimestampRange> range, timestamps_.TryTake(count));
  if (range.has_value()) CountTimestamps(*range);
  return range;
}

absl::StatusOr<uint64_t> PlacementDriver::AllocateIds(uint64_t count) {
  ASSIGN_OR_RETURN(const uint64_t first, ids_.Take(count));
  ids_given_.fetch_add(count, std::memory_order_relaxed);
  return first;
}

absl::StatusOr<StoreHeartbeatReply> PlacementDriver::HandleStoreHeartbeat(
    const StoreHeartbeat& heartbeat) {
  if (heartbeat.cluster_id != 0) RETURN_IF_ERROR(CheckClusterId(heartbeat.cluster_id));
  const StoreId id = heartbeat.report.id;
  if (id <= kIdMax) RETURN_IF_ERROR(ids_.Observe(id));
  // No report names a region that was merged away. Larger IDs need `id_start` after a loss of PD.
  if (heartbeat.highest_region_id != 0 && heartbeat.highest_region_id <= kChosenIdMax) {
    RETURN_IF_ERROR(ids_.Observe(heartbeat.highest_region_id));
  }
  StoreHeartbeatReply reply{.cluster_id = cluster_id_, .process = process_};
  {
    MutexLock lock(mutex_);
    ++store_heartbeats_;
    reply.refusal = backups_.RefusalOf(id, heartbeat.restore);
    if (reply.refusal.has_value()) return reply;
    const uint64_t now_ms = NowMs();
    if (!options_.creates_first_region) {
      const bool is_recovery = options_.id_start > 1 && options_.timestamp_start > 1;
      RETURN_IF_ERROR(CheckUnknownHost(cluster_, heartbeat.report, is_recovery));
      RETURN_IF_ERROR(first_starts_.Check(cluster_, heartbeat.report));
    }
    ASSIGN_OR_RETURN(StoreOutcome outcome, cluster_.Apply(heartbeat.report, now_ms));
    if (auto* const refused = std::get_if<StoreRefused>(&outcome)) {
      reply.refusal = std::move(*refused);
      return reply;
    }
    if (std::get<StoreAdmitted>(outcome).is_changed) dirty_stores_.insert(id);
    reply.state = cluster_.StateOf(*cluster_.FindStore(id), now_ms);
    reply.orders = operators_.OrdersFor(id, now_ms);
    if (cluster_.RaiseVersion(now_ms)) {
      // Save all stores again, because from some versions on their records have more fields.
      for (const auto& [store, state] : cluster_.stores()) dirty_stores_.insert(store);
    }
    reply.first_regions = FirstRegionsForLocked(id);
    reply.empty_regions = cluster_.EmptyRegionsFor(id);
    reply.cluster_version = cluster_.version();
    if (reply.cluster_version >= kSplitsVersion) reply.region_bytes = options_.region_bytes;
    reply.scheduling = scheduling_;
    reply.restore = backups_.Answer(id, heartbeat.restore);
    reply.missing_redundancy = MissingRedundancy(cluster_, heartbeat.report, now_ms);
    reply.gc_limits = saved_gc_limits_;
    reply.is_disk_slow = IsMuchSlower(cluster_, id, now_ms);
    reply.is_cut_off = cut_off_.contains(id);
    reply.watched = StoresToWatch(cluster_, id, now_ms);
    reply.wants_oldest_commit = gc_.is_lag_short();
    if (!timestamps_.has_begun()) CompareClocksLocked(now_ms);  // Later each Tick() is enough.
  }
  // Save the store before the reply, after which the store may vote. From then on, PD must refuse
  // other stores with the same ID and older copies of the directory, even after a restart. It must
  // also not forget a cluster version that a store uses.
  RETURN_IF_ERROR(SaveStore(id));
  return reply;
}

void PlacementDriver::NoteChangesLocked(const Applied& applied) {
  dirty_regions_.insert(applied.dirty.begin(), applied.dirty.end());
  for (const std::string& key : applied.kept_boundaries) unsaved_plans_.NoteBoundary(key);
}

// Call this before the regions are applied, so that PD never allocates IDs that are in use.
absl::Status PlacementDriver::ObserveIds(std::span<const Region* const> regions) {
  uint64_t largest = 0;
  const auto note = [&largest](uint64_t id) {
    if (id <= kIdMax) largest = std::max(largest, id);  // Regions with larger IDs are refused.
  };
  for (const Region* const region : regions) {
    note(region->id);
    for (const Peer& peer : region->peers) {
      note(peer.id);
      note(peer.store);
    }
  }
  return largest == 0 ? absl::OkStatus() : ids_.Observe(largest);
}

absl::StatusOr<bool> PlacementDriver::Bootstrap(const std::vector<Region>& regions) {
  if (regions.empty()) return false;
  // First add all regions to a separate `Cluster`. If one of them is invalid, none may be added.
  Cluster trial(options_.liveness);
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
  RETURN_IF_ERROR(ObserveIds(pointers));
  {
    MutexLock lock(mutex_);
    if (cluster_.regions().size() > 0 || cluster_.founder() != StoreId{}) return false;
    for (const Region& region : regions) {
      NoteChangesLocked(std::get<Applied>(cluster_.Load(region)));
    }
  }
  RETURN_IF_ERROR(SaveNow());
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
  report.told_gc_limit_ts = saved_gc_limits_.limit_ts;
  RegionOutcome outcome = cluster_.Apply(std::move(report));
  if (const auto* applied = std::get_if<Applied>(&outcome)) {
    NoteChangesLocked(*applied);
    for (const RegionId changed : applied->dirty) {
      operators_.Observe(changed, cluster_.regions().Find(changed), now_ms);
    }
    operators_.Observe(id, cluster_.regions().Find(id), now_ms);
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
  RETURN_IF_ERROR(ObserveIds(regions));
  std::vector<RegionOutcome> outcomes;
  outcomes.reserve(reports.size());
  bool wants_save = false;
  {
    MutexLock lock(mutex_);
    const Store* const store = cluster_.FindStore(sender);
    if (store != nullptr && store->record.intent == StoreIntent::kTombstone) {
      return FailedPreconditionError("store {} reports regions, but was removed", sender);
    }
    if (store == nullptr || IsOnlyHost(*store) || IsJoining(*store)) {
      return FailedPreconditionError("store {} reports regions, but has not reported itself",
                                     sender);
    }
    const uint64_t now_ms = NowMs();
    for (RegionReport& report : reports) {
      outcomes.push_back(ApplyLocked(sender, std::move(report), now_ms));
      if (std::holds_alternative<Refused>(outcomes.back())) ++region_reports_refused_;
    }
    region_reports_ += reports.size();
    // If a save is running, it will request the next one.
    wants_save = HasDirtyLocked() && !is_saving_;
  }
  if (wants_save) RequestSave();
  return outcomes;
}

Route PlacementDriver::RouteOfLocked(const KnownRegion& known, uint64_t now_ms) {
  Route route{.region = known.region,
              .leader = known.leader,
              .peers = {},
              .pending_peers = known.pending_peers,
              .down_peers = known.down_peers,
              .left_behind_peers = known.left_behind_peers,
              .quarantined_peers = known.quarantined_peers,
              .size_bytes = known.stats.size_bytes,
              .replicas_wanted = known.replicas_wanted,
              .is_start_kept = cluster_.boundaries().IsKept(known.region.start_key),
              .reads_per_second = known.stats.reads_per_second,
              .writes_per_second = known.stats.writes_per_second};
  for (const Peer& peer : known.region.peers) {
    PeerAddress address{.peer = peer};
    if (const Store* store = cluster_.FindStore(peer.store); store != nullptr) {
      address.address = ConfirmedAddress(*store);
      address.state = cluster_.StateOf(*store, now_ms);
    }
    route.peers.push_back(std::move(address));
  }
  return route;
}

std::optional<Route> PlacementDriver::GetRegionByKey(std::string_view key) {
  MutexLock lock(mutex_);
  const KnownRegion* const known = cluster_.regions().FindByKey(key);
  if (known == nullptr) return std::nullopt;
  return RouteOfLocked(*known, NowMs());
}

std::vector<Route> PlacementDriver::ScanRegions(std::string_view start, std::string_view end,
                                                size_t limit) {
  MutexLock lock(mutex_);
  const uint64_t now_ms = NowMs();
  std::vector<Route> routes;
  for (const KnownRegion* known :
       cluster_.regions().Scan(start, end, std::min(limit, kRoutesPerCallMax))) {
    routes.push_back(RouteOfLocked(*known, now_ms));
  }
  return routes;
}

bool PlacementDriver::HasStoreAt(const std::string& address) {
  MutexLock lock(mutex_);
  return std::any_of(cluster_.stores().begin(), cluster_.stores().end(), [&](const auto& item) {
    const StoreRecord& record = item.second.record;
    return !address.empty() && ConfirmedAddress(item.second) == address &&
           record.intent != StoreIntent::kTombstone;
  });
}

absl::Status PlacementDriver::SetStoreIntent(StoreId id, StoreIntent intent) {
  {
    MutexLock lock(mutex_);
    const uint64_t now_ms = NowMs();
    const Store* const store = cluster_.FindStore(id);
    const bool is_drained = store != nullptr && store->record.intent == StoreIntent::kServing &&
                            intent == StoreIntent::kDraining;
    if (is_drained) RETURN_IF_ERROR(CheckCanDrain(cluster_, id, now_ms));
    if (intent == StoreIntent::kTombstone) RETURN_IF_ERROR(CheckNoWorkOn(cluster_, operators_, id));
    ASSIGN_OR_RETURN(const bool is_changed, cluster_.SetIntent(id, intent, now_ms));
    if (is_changed) dirty_stores_.insert(id);
    // Update the health, so that the next GetHealth() shows the new intent.
    health_.Observe(cluster_, now_ms);
  }
  return SaveStore(id);
}

PlacementStats PlacementDriver::GetStats() {
  PlacementStats stats{.uptime_ms = NowMs() - started_ms_,
                       .timestamps = timestamps_given_.load(std::memory_order_relaxed),
                       .ids = ids_given_.load(std::memory_order_relaxed),
                       .timestamp_lead_ms = timestamps_.LeadMs() + timestamps_.AheadMs(),
                       .clock_held_back_ms = timestamps_.HeldBackMs()};
  const uint64_t pd_ms = timestamps_.NowMs();
  MutexLock lock(mutex_);
  const uint64_t now_ms = NowMs();
  stats.regions = cluster_.regions().size();
  for (const auto& [id, store] : cluster_.stores()) {
    ++stats.stores[cluster_.StateOf(store, now_ms)];
  }
  stats.store_heartbeats = store_heartbeats_;
  stats.region_reports = region_reports_;
  stats.region_reports_refused = region_reports_refused_;
  stats.operators_running = operators_.running().size();
  stats.operators_done = operators_.done_count();
  stats.operators_failed = operators_.failed_count();
  stats.regions_in_repair = regions_in_repair_;
  stats.replicas_to_replace = replicas_to_replace_;
  stats.replicas_replaced = operators_.replaced_count();
  stats.version = VersionLocked();
  stats.gc = gc_.StatusAt(pd_ms);
  stats.scheduling = SchedulingLocked();
  stats.growth = growth_.status();
  stats.done = operators_.done();
  stats.regions_asleep = cluster_.index().asleep();
  stats.kept_boundaries = cluster_.boundaries().kept().size();
  stats.restore = backups_.restore().running();
  stats.last_backup = backups_.last_backup();
  stats.tolerance = overview_.tolerance.latest();
  return stats;
}

bool PlacementDriver::GivesTimestamps() {
  const uint64_t begun_ms = save_begun_ms_.load();
  if (begun_ms != 0 && NowMs() - begun_ms >= kSaveHangsMs) return false;
  return timestamps_.LeadMs() <= options_.timestamps.lead_ms_max;
}

VersionStatus PlacementDriver::VersionLocked() const {
  return {.version = saved_version_, .holders = cluster_.VersionHolders(NowMs())};
}

absl::Status PlacementDriver::health() { return storage_->health(); }

}  // namespace nokv::pd
