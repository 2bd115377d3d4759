#include "pd/model/cluster.h"

#include "engine/base/check.h"
#include "pd/model/lost_regions.h"
#include "pd/model/replacement.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace nokv::pd {
namespace {

Refused Contradiction(const Region& region, const Region& known) {
  return {FailedPreconditionError(
      "{}: contradicts {}: PD knows the same version with another range or other peers",
      ToString(region), ToString(known))};
}

absl::Status CheckBoundary(const std::string& key) {
  if (!key.empty() && key.size() <= kBoundaryBytesMax) return absl::OkStatus();
  return InvalidArgumentError("a boundary of {} bytes; 1 to {} are allowed", key.size(),
                              kBoundaryBytesMax);
}

}  // namespace

RegionOutcome Cluster::Apply(RegionReport report) {
  report.region = WithSortedPeers(std::move(report.region));
  for (Region& child : report.children) child = WithSortedPeers(std::move(child));
  absl::Status status = CheckRegionReport(report);
  if (status.ok()) status = CheckReportedRecovery(*this, report.region, report.received_ms);
  if (!status.ok()) return Refused{std::move(status)};
  const KnownRegion* const known = regions_.Find(report.region.id);
  const bool is_new = known == nullptr;
  const RegionStats before = is_new ? RegionStats() : known->stats;
  Applied implied;
  // This frees exactly the keys of the reported region, so its report can't fail afterwards.
  if (const std::optional<RegionReport> parent = ImpliedParent(report, regions_)) {
    PlaceRelative(*parent, 0, implied);
  }
  RegionOutcome outcome = Place(report, is_new ? InheritedReplicas(report.region) : 0);
  auto* const applied = std::get_if<Applied>(&outcome);
  if (applied == nullptr) return outcome;
  applied->dirty.insert(applied->dirty.end(), implied.dirty.begin(), implied.dirty.end());
  applied->gc_limit_ts = report.told_gc_limit_ts;
  PlaceChildren(report, before, *applied);
  if (is_new && IsOfTopology(report.region)) KeepBoundaries(report.region, *applied);
  return outcome;
}

// A region that was never split comes from a topology. So do all regions before kSplitsVersion,
// unless the version is low only because PD's directory was lost.
bool Cluster::IsOfTopology(const Region& region) const {
  return region.epoch.version == 1 ||
         (version_ < kSplitsVersion && !has_predecessor_ && !has_loaded_host_);
}

RegionOutcome Cluster::Load(Region region, size_t replicas_wanted) {
  region = WithSortedPeers(std::move(region));
  if (absl::Status status = CheckRegion(region); !status.ok()) return Refused{std::move(status)};
  const RegionId id = region.id;
  RegionOutcome outcome = Place({.region = std::move(region), .has_stats = false}, replicas_wanted);
  auto* const applied = std::get_if<Applied>(&outcome);
  if (applied == nullptr) return outcome;
  KnownRegion& known = *regions_.Find(id);
  if (replicas_wanted < known.replicas_wanted) known.replicas_after_removal = replicas_wanted;
  if (version_ < kSplitsVersion && IsOfTopology(known.region))
    KeepBoundaries(known.region, *applied);
  return outcome;
}

// 1. Compare with the known region of the same ID: an older epoch is stale, and an equal epoch
//    changes only what the leader reports about the region, not the region itself.
// 2. Compare with every other region that shares keys: all must have an older version.
// 3. Only then replace all of these regions.
RegionOutcome Cluster::Place(const RegionReport& report, size_t replicas_wanted) {
  const Region& region = report.region;
  KnownRegion* const known = regions_.Find(region.id);
  if (known != nullptr) {
    if (IsOlder(region.epoch, known->region.epoch)) return Stale{{known->region}};
    if (region.epoch == known->region.epoch) {
      if (region != known->region) return Contradiction(region, known->region);
      if (std::pair(report.term, report.sequence) < std::pair(known->term, known->sequence)) {
        return Stale{{known->region}};
      }
      index_.RemoveState(*known);
      TakeState(report, *known);
      index_.AddState(*known);
      spare_voters_.Update(*known);
      uncreated_.erase(region.id);
      return Applied{};
    }
  }

  const std::vector<const KnownRegion*> overlaps = regions_.Overlaps(region);
  Stale stale;
  for (const KnownRegion* other : overlaps) {
    // After a split or merge, the new region of a key always has a larger version. So a region with
    // a larger version is newer.
    if (other->region.epoch.version <= region.epoch.version) continue;
    stale.current.push_back(other->region);
    if (stale.current.size() == kCurrentRegionsMax) break;
  }
  if (!stale.current.empty()) return stale;
  for (const KnownRegion* other : overlaps) {
    if (other->region.epoch.version == region.epoch.version) {
      return Contradiction(region, other->region);
    }
  }

  KnownRegion next = Successor(report, known, overlaps, replicas_wanted);
  if (replicas_ != 0) next.replicas_wanted = std::min(next.replicas_wanted, replicas_);
  Applied applied{.dirty = {region.id}};
  if (known != nullptr) Erase(region.id);
  for (const KnownRegion* other : overlaps) {  // The region was split or merged.
    applied.dirty.push_back(other->region.id);
    Erase(applied.dirty.back());
  }
  const KnownRegion& placed = regions_.Insert(std::move(next));
  index_.Add(placed);
  spare_voters_.Add(*regions_.Find(region.id));
  boundaries_.Observe(placed.region);
  NoteRepair(placed);
  if (AwaitsCreation(placed)) uncreated_.insert(region.id);
  return applied;
}

// Places a region of which PD knows only through another one's report, unless it knows better.
void Cluster::PlaceRelative(const RegionReport& report, size_t replicas_wanted, Applied& applied) {
  const RegionOutcome outcome = Place(report, replicas_wanted);
  if (const auto* const placed = std::get_if<Applied>(&outcome)) {
    applied.dirty.insert(applied.dirty.end(), placed->dirty.begin(), placed->dirty.end());
  }
}

// Adds the children that have not reported yet, without leaders. `before` are the statistics of the
// parent before this report.
void Cluster::PlaceChildren(const RegionReport& report, const RegionStats& before,
                            Applied& applied) {
  if (report.children.empty()) return;
  const KnownRegion& parent = *regions_.Find(report.region.id);
  const size_t replicas_wanted = parent.replicas_wanted;
  RegionStats stats = PartOf(before, report.children.size() + 1);
  const uint64_t lost_bytes =
      before.size_bytes - std::min(before.size_bytes, parent.stats.size_bytes);
  stats.size_bytes = lost_bytes / report.children.size();
  for (const Region& child : report.children) {
    if (regions_.Find(child.id) != nullptr) continue;
    PlaceRelative(
        {.region = child, .stats = stats, .has_stats = false, .received_ms = report.received_ms},
        replicas_wanted, applied);
  }
}

// Returns the number of voters for a region that PD does not know yet, or 0 for those that it has.
// The region from which it was split may have been replaced by the other half already.
size_t Cluster::InheritedReplicas(const Region& region) const {
  for (const KnownRegion* const other :
       {regions_.FindByKey(region.start_key), regions_.FindBefore(region.start_key),
        regions_.FindByKey(region.end_key)}) {
    if (other != nullptr && AreRelated(other->region, region)) return other->replicas_wanted;
  }
  if (replicas_ != 0) return replicas_;
  return founder_ != StoreId{} || IsRecovered(region) ? kReplicasUsual : 0;
}

void Cluster::KeepBoundaries(const Region& region, Applied& applied) {
  for (const std::string* const key : {&region.start_key, &region.end_key}) {
    if (boundaries_.Keep(*key, regions_)) applied.kept_boundaries.push_back(*key);
  }
}

// Updates the lists of regions that need a repair.
void Cluster::NoteRepair(const KnownRegion& known) {
  const RegionId id = known.region.id;
  const std::vector<Peer>& peers = known.region.peers;
  const size_t voters = CountVoters(known.region);
  with_many_voters_.erase(id);
  if (replicas_ != 0 && voters > replicas_) with_many_voters_.insert(id);
  if (voters < std::min(known.replicas_wanted, std::max(voters_possible_, replicas_))) {
    with_few_voters_.insert(id);
  } else {
    with_few_voters_.erase(id);
  }
  const bool has_leaving = std::any_of(peers.begin(), peers.end(), [this](const Peer& peer) {
    return leaving_.contains(peer.store);
  });
  const bool is_changing = index_.with_changes().contains(id) && !moves_.contains(id);
  if (has_leaving || is_changing || with_few_voters_.contains(id)) {
    in_repair_.insert(id);
  } else {
    in_repair_.erase(id);
  }
}

void Cluster::Erase(RegionId id) {
  const KnownRegion* const known = regions_.Find(id);
  NOKV_CHECK(known != nullptr);
  index_.Remove(*known);
  spare_voters_.Remove(*known);
  with_few_voters_.erase(id);
  in_repair_.erase(id);
  with_many_voters_.erase(id);
  uncreated_.erase(id);
  regions_.Erase(id);
}

absl::StatusOr<StoreOutcome> Cluster::Apply(const StoreReport& report, uint64_t now_ms) {
  RETURN_IF_ERROR(CheckReport(report));
  const Store* const known = FindStore(report.id);
  if (known == nullptr || IsOnlyHost(*known)) {
    has_predecessor_ |= report.incarnation > kIncarnationFirst;
    if (index_.loads().contains(report.id)) NoteHost(report.id, now_ms);
  }
  if (auto refused = RefusalOf(report, stores_, version_, now_ms)) return *std::move(refused);
  Store& store = stores_[report.id];
  const StoreRecord before = store.record;
  store.record.id = report.id;
  store.record.identity = report.identity;
  store.record.address = report.address;
  store.record.incarnation = std::max(store.record.incarnation, report.incarnation);
  store.process = ProcessOf(report, store.process, now_ms);
  store.stats = report.stats;
  store.last_report_ms = now_ms;
  store.heard_ms = now_ms;
  store.cluster_version_max = SupportedBy(report);
  store.leaderless = report.leaderless;
  store.location = report.location;
  store.has_regions = report.has_regions;
  store.hot_keys = report.hot_keys;
  for (const StoreId id : report.heard) {
    if (const auto other = stores_.find(id); other != stores_.end())
      other->second.witnessed_ms = now_ms;
  }
  for (const auto& [id, faults] : report.relayed) {
    const auto other = stores_.find(id);
    if (other == stores_.end() || IsReporting(other->second, now_ms)) continue;
    other->second.stats.health = {.faults = faults};
    other->second.stats.is_busy = true;  // It hands its leaders over, and can't tell PD so.
  }
  // Its replacement may have vanished with some replicas, also from another address.
  store.stats.awaits_redundancy |= IsReplaced(store);
  store.replaced_by = {};
  for (auto& [id, other] : stores_) {
    if (Replaces(*this, store, other, now_ms)) other.replaced_by = report.id;
  }
  // With this store, regions may want more voters. Its answer depends on that.
  if (report.stats.awaits_redundancy) FindLeavingStores(now_ms);
  return StoreAdmitted{.is_changed = store.record != before};
}

absl::StatusOr<bool> Cluster::SetIntent(StoreId id, StoreIntent intent, uint64_t now_ms) {
  if (index_.loads().contains(id)) NoteHost(id, now_ms);
  const auto found = stores_.find(id);
  if (found == stores_.end()) return NotFoundError("there is no store {}", id);
  Store& store = found->second;
  StoreRecord& record = store.record;
  if (record.intent == intent) return false;
  if (record.intent == StoreIntent::kTombstone) {
    return FailedPreconditionError("store {} was removed for good", id);
  }
  if (intent == StoreIntent::kTombstone) {
    const bool is_down = IsDown(store, liveness_, now_ms);
    if (record.intent != StoreIntent::kDraining && !is_down) {
      return FailedPreconditionError(
          "store {} is {}; drain it (`nokv store decommission {}`) before you remove it", id,
          IsSilent(store, liveness_, now_ms) ? "silent, but may return" : "serving", id);
    }
    if (const size_t peers = LoadOf(id).regions.size(); peers > 0) {
      return FailedPreconditionError(
          "store {} still hosts {} peers; wait until PD has replaced them", id, peers);
    }
  }
  if (IsOnlyHost(store)) {
    if (intent == StoreIntent::kDraining && !IsSilent(store, liveness_, now_ms)) {
      return FailedPreconditionError(
          "store {} has not reported to this PD yet; if it is lost, try again in {} seconds", id,
          liveness_.disconnected_after_ms / 1'000);
    }
    store.may_have_voted = true;
  }
  record.intent = intent;
  return true;
}

// Doesn't raise the version before PD knows a region. PD's directory may have been lost, and then
// stores with older programs may not have reported yet.
bool Cluster::RaiseVersion(uint64_t now_ms) {
  const uint32_t before = version_;
  while (version_ < kClusterVersionMax && regions_.size() > 0 && VersionHolders(now_ms).empty()) {
    ++version_;
  }
  return version_ != before;
}

std::vector<VersionHolder> Cluster::VersionHolders(uint64_t now_ms) const {
  std::vector<VersionHolder> holders;
  if (version_ >= kClusterVersionMax) return holders;
  const uint64_t gone_after_ms = std::min(liveness_.gone_after_ms, liveness_.down_after_ms);
  for (const auto& [id, store] : stores_) {
    const bool is_gone =
        !IsMember(store) || (store.record.intent == StoreIntent::kDraining &&
                             (IsOnlyHost(store) || now_ms - store.last_report_ms >= gone_after_ms));
    if (!is_gone && store.cluster_version_max <= version_) {
      holders.push_back({.store = id, .supports = store.cluster_version_max});
    }
  }
  for (const auto& [id, load] : index_.loads()) {
    if (!stores_.contains(id)) holders.push_back({.store = id});
  }
  return holders;
}

bool Cluster::RemoveRegion(RegionId id) {
  if (regions_.Find(id) == nullptr) return false;
  Erase(id);
  return true;
}

Applied Cluster::Replace(const Region& region, size_t replicas_wanted) {
  Applied applied;
  for (const KnownRegion* const lost : regions_.Scan(region.start_key, region.end_key, SIZE_MAX)) {
    applied.dirty.push_back(lost->region.id);
    Erase(applied.dirty.back());
  }
  PlaceRelative({.region = region, .has_stats = false}, replicas_wanted, applied);
  return applied;
}

std::vector<Region> Cluster::EmptyRegionsFor(StoreId store) const {
  std::vector<Region> regions;
  for (const RegionId id : uncreated_) {
    const Region& region = regions_.Find(id)->region;
    if (region.PeerOn(store) != nullptr) regions.push_back(region);
    if (regions.size() == kCurrentRegionsMax) break;
  }
  return regions;
}

Applied Cluster::SetReplicas(size_t replicas) {
  replicas_ = replicas;
  Applied applied;
  for (const KnownRegion* const each : regions_.Scan("", "", SIZE_MAX)) {
    KnownRegion& known = *regions_.Find(each->region.id);
    if (replicas != 0) {
      known.replicas_wanted = replicas;
      known.replicas_after_removal = 0;
      applied.dirty.push_back(known.region.id);
    }
    NoteRepair(known);
  }
  return applied;
}

void Cluster::AwaitRemoval(RegionId id, size_t voters) {
  KnownRegion* const known = regions_.Find(id);
  NOKV_CHECK(known != nullptr);
  known->replicas_after_removal = voters;
}

absl::Status Cluster::KeepBoundary(const std::string& key) {
  RETURN_IF_ERROR(CheckBoundary(key));
  const KnownRegion* const known = regions_.FindByKey(key);
  if (known == nullptr) {
    return FailedPreconditionError(
        "no region has this key; `nokv region list` shows the keys of all regions");
  }
  if (boundaries_.IsKept(key)) {
    return FailedPreconditionError(
        "this key of region {} is a pinned boundary already; choose another key", known->region.id);
  }
  if (boundaries_.kept().size() >= kBoundariesMax) {
    return FailedPreconditionError(
        "{} boundaries are pinned, and no more are allowed; release some",
        boundaries_.kept().size());
  }
  if (boundaries_.unmet().size() >= kUnmetBoundariesMax) {
    return ResourceExhaustedError("{} boundaries wait for their splits; try again in a few seconds",
                                  boundaries_.unmet().size());
  }
  boundaries_.Keep(key, regions_);
  return absl::OkStatus();
}

absl::Status Cluster::ReleaseBoundary(const std::string& key) {
  RETURN_IF_ERROR(CheckBoundary(key));
  if (boundaries_.Release(key)) return absl::OkStatus();
  return FailedPreconditionError(
      "this key is no pinned boundary; `nokv region list` shows the boundaries");
}

void Cluster::SetFounder(StoreId id) {
  founder_ = id;
  version_ = std::max(version_, kSplitsVersion);
}

void Cluster::BeginMove(RegionId id, const ReplicaMove& move) {
  moves_[id] = move;
  if (const KnownRegion* const known = regions_.Find(id); known != nullptr) NoteRepair(*known);
}

void Cluster::EndMove(RegionId id) {
  moves_.erase(id);
  if (const KnownRegion* const known = regions_.Find(id); known != nullptr) NoteRepair(*known);
}

const ReplicaMove* Cluster::FindMove(RegionId id) const {
  const auto found = moves_.find(id);
  return found == moves_.end() ? nullptr : &found->second;
}

void Cluster::ExcuseSilence(uint64_t missed_ms, uint64_t now_ms) {
  for (auto& [id, store] : stores_) {
    store.last_report_ms = std::min(store.last_report_ms + missed_ms, now_ms);
  }
}

// A replaced store is not expected back once its replicas are restored.
bool Cluster::IsMember(const Store& store) const {
  return store.record.intent != StoreIntent::kTombstone && !IsJoining(store) &&
         !(IsReplaced(store) && LoadOf(store.record.id).regions.empty());
}

void Cluster::NoteHost(StoreId id, uint64_t now_ms) {
  const auto [found, is_new] = stores_.try_emplace(id);
  Store& store = found->second;
  if (is_new) store = {.record = {.id = id}, .last_report_ms = now_ms};
  if (IsOnlyHost(store) && has_predecessor_ && !store.may_have_voted) {
    store.may_have_voted = true;
    unsaved_hosts_.push_back(id);
  }
}

std::vector<StoreId> Cluster::FindHosts(uint64_t now_ms) {
  for (const auto& [id, load] : index_.loads()) NoteHost(id, now_ms);
  std::erase_if(stores_, [this](const auto& entry) {
    return IsOnlyHost(entry.second) && entry.second.record.intent == StoreIntent::kServing &&
           !index_.loads().contains(entry.first);
  });
  return std::exchange(unsaved_hosts_, {});
}

void Cluster::FindLeavingStores(uint64_t now_ms) {
  std::set<StoreId> leaving;
  size_t members = 0;
  for (const auto& [id, store] : stores_) {
    if (store.record.intent != StoreIntent::kServing || IsDown(store, liveness_, now_ms)) {
      leaving.insert(id);
    }
    if (IsMember(store)) ++members;
  }
  std::vector<StoreId> changed;
  std::set_symmetric_difference(leaving.begin(), leaving.end(), leaving_.begin(), leaving_.end(),
                                std::back_inserter(changed));
  leaving_ = std::move(leaving);
  const size_t possible = founder_ != StoreId{} && members < kReplicasUsual ? members : kPeersMax;
  if (std::exchange(voters_possible_, possible) != possible) {  // At most two stores have peers.
    for (const auto& [id, load] : index_.loads()) changed.push_back(id);
  }
  for (const StoreId store : changed) {
    for (const RegionId region : LoadOf(store).regions) NoteRepair(*regions_.Find(region));
  }
}

bool Cluster::RecountVoters(std::set<StoreId> absent, size_t limit, uint64_t now_ms) {
  spare_voters_.SetAbsent(std::move(absent));
  return spare_voters_.Recount(regions_, index_.loads(), limit, now_ms);
}

void Cluster::Load(StoreRecord record, uint64_t now_ms) {
  Store& store = stores_[record.id];
  store.record = std::move(record);
  store.last_report_ms = now_ms;
  store.may_have_voted = IsOnlyHost(store);
  has_loaded_host_ |= IsOnlyHost(store) && store.record.intent == StoreIntent::kServing;
}

const Store* Cluster::FindStore(StoreId id) const {
  const auto found = stores_.find(id);
  return found == stores_.end() ? nullptr : &found->second;
}

const StoreLoad& Cluster::LoadOf(StoreId id) const {
  static const StoreLoad kNothing;
  const auto found = index_.loads().find(id);
  return found == index_.loads().end() ? kNothing : found->second;
}

}  // namespace nokv::pd
