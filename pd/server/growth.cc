// Lets the cluster grow: new stores, splits, moves and merges, and an administrator's settings for
// them. pd/model and pd/schedule make the decisions. This file allocates IDs and saves.
#include "pd/model/hot_keys.h"
#include "pd/schedule/load.h"
#include "pd/server/placement_driver.h"

#include <algorithm>
#include <utility>

namespace nokv::pd {

absl::Status PlacementDriver::CheckMayGrowLocked(std::string_view what) const {
  if (saved_version_ >= kSplitsVersion) return absl::OkStatus();
  return FailedPreconditionError(
      "{} before cluster version {}; this is {}; start and upgrade all stores first", what,
      kSplitsVersion, VersionLocked().Explain());
}

// A cluster without a topology numbers its stores 1, 2, 3. A topology may name stores that PD has
// not heard of yet, so there the IDs come from the allocator, above those of the regions and peers.
// They are also above those of its stores, which it may list without any region.
absl::StatusOr<StoreId> PlacementDriver::JoinStore(const JoinRequest& request) {
  StoreId id;
  for (uint64_t allocated = 0;;) {
    {
      MutexLock lock(mutex_);
      const uint64_t now_ms = NowMs();
      ASSIGN_OR_RETURN(const std::optional<StoreId> known, CheckJoin(cluster_, request, now_ms));
      if (known.has_value()) {
        id = *known;
        break;
      }
      const bool has_regions = cluster_.regions().size() > 0;
      // The new store might get the ID of a store that an earlier PD knew.
      if (!has_regions && !IsNewClusterLocked())
        return UnavailableError("{}", ExplainGrowthLocked());
      if (allocated != 0 || !has_regions || cluster_.founder() != StoreId{}) {
        id = std::max<uint64_t>(
            {allocated, NextStoreId(cluster_), options_.id_start, options_.highest_store_id + 1});
        cluster_.Load(StoreRecord{.id = id, .identity = request.identity}, now_ms);
        dirty_stores_.insert(id);
        break;
      }
    }
    ASSIGN_OR_RETURN(allocated, AllocateIds(1));
  }
  RETURN_IF_ERROR(SaveStore(id));
  return id;
}

bool PlacementDriver::IsNewClusterLocked() const {
  return !cluster_.has_predecessor() &&
         (options_.creates_first_region || cluster_.founder() != StoreId{});
}

// The records of the stores are marked as changed, because the version may rise. So the reply waits
// for the next batch, which has the founder too.
std::vector<Region> PlacementDriver::FirstRegionsForLocked(StoreId id) {
  if (cluster_.regions().size() > 0) return {};
  if (IsNewClusterLocked() && MayFound(cluster_, id)) {
    cluster_.SetFounder(id);
    unsaved_plans_.NoteFounder();
    for (const auto& [store, state] : cluster_.stores()) dirty_stores_.insert(store);
  }
  if (cluster_.founder() != id) return {};
  return {FirstRegionOn(id)};
}

absl::Status PlacementDriver::KeepBoundary(const std::string& key) {
  {
    MutexLock lock(mutex_);
    RETURN_IF_ERROR(CheckMayGrowLocked("regions can't be split"));
    RETURN_IF_ERROR(cluster_.KeepBoundary(key));
    unsaved_plans_.NoteBoundary(key);
    const Region& region = cluster_.regions().FindByKey(key)->region;
    operators_.Withdraw(region.id, NowMs());
    // If the move can't be given up, the split follows it.
    if (region.start_key != key) MakeWayLocked(region.id).IgnoreError();
  }
  return SaveNextBatch();
}

absl::Status PlacementDriver::ReleaseBoundary(const std::string& key) {
  {
    MutexLock lock(mutex_);
    RETURN_IF_ERROR(CheckMayGrowLocked("regions can't be merged"));
    RETURN_IF_ERROR(cluster_.ReleaseBoundary(key));
    unsaved_plans_.NoteBoundary(key);
  }
  return SaveNextBatch();
}

// Gives up the region's move, if it has one, because an administrator's command comes first.
absl::Status PlacementDriver::MakeWayLocked(RegionId id) {
  if (cluster_.FindMove(id) == nullptr) return absl::OkStatus();
  if (!CanGiveUpMove(cluster_, operators_, id)) {
    return ResourceExhaustedError("region {} is moving a replica; try again in a few seconds", id);
  }
  cluster_.EndMove(id);
  unsaved_plans_.NoteMove(id);
  return absl::OkStatus();
}

SchedulingStatus PlacementDriver::SchedulingLocked() const {
  return {.settings = scheduling_,
          .region_bytes = growth_.options().region_bytes,
          .merge_after_ms = growth_.options().merge_after_ms,
          .regions_with_too_few = cluster_.regions_with_few_voters().size(),
          .regions_with_too_many = cluster_.regions_with_many_voters().size()};
}

absl::StatusOr<SchedulingStatus> PlacementDriver::SetScheduling(const SchedulingChange& change) {
  SchedulingStatus status;
  {
    MutexLock lock(mutex_);
    if (change == SchedulingChange()) return SchedulingLocked();
    const SchedulingSettings next{.is_paused = change.is_paused.value_or(scheduling_.is_paused),
                                  .copy_bytes_per_second = change.copy_bytes_per_second.value_or(
                                      scheduling_.copy_bytes_per_second),
                                  .copies_max = change.copies_max.value_or(scheduling_.copies_max),
                                  .replicas = change.replicas.value_or(scheduling_.replicas)};
    RETURN_IF_ERROR(CheckScheduling(next));
    RETURN_IF_ERROR(CheckMayGrowLocked("the balance has no settings"));
    scheduling_ = next;
    if (change.replicas.has_value()) NoteChangesLocked(cluster_.SetReplicas(next.replicas));
    unsaved_plans_.NoteScheduling();
    if (next.is_paused) operators_.EndBalancing(NowMs());
    status = SchedulingLocked();
  }
  RETURN_IF_ERROR(change.replicas.has_value() ? SaveNow() : SaveNextBatch());
  return status;
}

HotSpots PlacementDriver::GetHot(size_t limit) {
  limit = std::min(limit, kHotSpotsMax);
  MutexLock lock(mutex_);
  const uint64_t now_ms = NowMs();
  HotSpots hot{.most_read = HottestKeys(cluster_, &HotKey::reads_per_second, limit, now_ms),
               .most_written = HottestKeys(cluster_, &HotKey::writes_per_second, limit, now_ms)};
  for (const KnownRegion* const known : BusiestRegions(cluster_, limit)) {
    hot.busiest_regions.push_back(RouteOfLocked(*known, now_ms));
  }
  return hot;
}

// The orders need not wait until their moves are saved. If a crash loses a move, its learner is
// removed again.
void PlacementDriver::GrowRegions() {
  std::vector<Operator> without_ids;
  {
    MutexLock lock(mutex_);
    if (saved_version_ < kSplitsVersion) return;
    const uint64_t now_ms = NowMs();
    GrowthDecision decision =
        growth_.Plan(cluster_, operators_, scheduling_, is_repairing_, now_ms);
    for (const RegionId id : decision.changed_moves) unsaved_plans_.NoteMove(id);
    without_ids = AddCompleteLocked(std::move(decision.steps), now_ms);
  }
  RequestSaveOfRest();
  AddWithNewIds(std::move(without_ids));
}

std::string PlacementDriver::ExplainGrowthLocked() const {
  if (cluster_.regions().size() == 0) {
    if (IsNewClusterLocked()) return ExplainNoRegions(cluster_);
    return "PD waits until the stores of an existing cluster report their regions; to begin a new "
           "cluster, start PD with an empty directory and without --cluster-id";
  }
  const absl::Status status = CheckMayGrowLocked("no region is split, moved or merged");
  return status.ok() ? growth_.status().Explain() : std::string(StdView(status.message()));
}

}  // namespace nokv::pd
