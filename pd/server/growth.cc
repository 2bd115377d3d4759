#include "pd/server/growth.h"

#include <algorithm>
#include <utility>

namespace nokv::pd {
namespace {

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

ClusterGrowth::ClusterGrowth(SharedState& state)
    : state_(state), growth_(GrowthOptionsOf(state.options), state.started_ms) {}

// A cluster without a topology numbers its stores 1, 2, 3. A topology may name stores that PD has
// not heard of yet, so there the IDs come from the allocator, above those of the regions and peers.
// They are also above those of its stores, which it may list without any region.
absl::StatusOr<StoreId> ClusterGrowth::JoinStore(const JoinRequest& request) {
  StoreId id;
  for (uint64_t allocated = 0;;) {
    {
      MutexLock lock(state_.mutex);
      const uint64_t now_ms = state_.NowMs();
      ASSIGN_OR_RETURN(const std::optional<StoreId> known,
                       CheckJoin(state_.cluster, request, now_ms));
      if (known.has_value()) {
        id = *known;
        break;
      }
      const bool has_regions = state_.cluster.regions().size() > 0;
      // The new store might get the ID of a store that an earlier PD knew.
      if (!has_regions && !IsNewClusterLocked())
        return UnavailableError("{}", ExplainGrowthLocked());
      if (allocated != 0 || !has_regions || state_.cluster.founder() != StoreId{}) {
        id = std::max<uint64_t>({allocated, NextStoreId(state_.cluster), state_.options.id_start,
                                 state_.options.highest_store_id + 1});
        state_.cluster.Load(StoreRecord{.id = id, .identity = request.identity}, now_ms);
        state_.dirty_stores.insert(id);
        break;
      }
    }
    ASSIGN_OR_RETURN(allocated, state_.TakeIds(1));
  }
  RETURN_IF_ERROR(state_.SaveStore(id));
  return id;
}

bool ClusterGrowth::IsNewClusterLocked() const {
  return !state_.cluster.has_predecessor() &&
         (state_.options.creates_first_region || state_.cluster.founder() != StoreId{});
}

// The records of the stores are marked as changed, because the version may rise. So the reply waits
// for the next batch, which has the founder too.
std::vector<Region> ClusterGrowth::FirstRegionsForLocked(StoreId id) {
  if (state_.cluster.regions().size() > 0) return {};
  if (IsNewClusterLocked() && MayFound(state_.cluster, id)) {
    state_.cluster.SetFounder(id);
    state_.unsaved_plans.NoteFounder();
    for (const auto& [store, state] : state_.cluster.stores()) state_.dirty_stores.insert(store);
  }
  if (state_.cluster.founder() != id) return {};
  return {FirstRegionOn(id)};
}

absl::Status ClusterGrowth::KeepBoundary(const std::string& key) {
  {
    MutexLock lock(state_.mutex);
    RETURN_IF_ERROR(state_.CheckMayGrowLocked("regions can't be split"));
    RETURN_IF_ERROR(state_.cluster.KeepBoundary(key));
    state_.unsaved_plans.NoteBoundary(key);
    const Region& region = state_.cluster.regions().FindByKey(key)->region;
    state_.operators.Withdraw(region.id, state_.NowMs());
    // If the move can't be given up, the split follows it.
    if (region.start_key != key) MakeWayLocked(region.id).IgnoreError();
  }
  return state_.SaveNextBatch();
}

absl::Status ClusterGrowth::ReleaseBoundary(const std::string& key) {
  {
    MutexLock lock(state_.mutex);
    RETURN_IF_ERROR(state_.CheckMayGrowLocked("regions can't be merged"));
    RETURN_IF_ERROR(state_.cluster.ReleaseBoundary(key));
    state_.unsaved_plans.NoteBoundary(key);
  }
  return state_.SaveNextBatch();
}

// Gives up the region's move, if it has one, because an administrator's command comes first.
absl::Status ClusterGrowth::MakeWayLocked(RegionId id) {
  if (state_.cluster.FindMove(id) == nullptr) return absl::OkStatus();
  if (!CanGiveUpMove(state_.cluster, state_.operators, id)) {
    return ResourceExhaustedError("region {} is moving a replica; try again in a few seconds", id);
  }
  state_.cluster.EndMove(id);
  state_.unsaved_plans.NoteMove(id);
  return absl::OkStatus();
}

SchedulingStatus ClusterGrowth::SchedulingLocked() const {
  return {.settings = state_.scheduling,
          .region_bytes = growth_.options().region_bytes,
          .merge_after_ms = growth_.options().merge_after_ms,
          .regions_with_too_few = state_.cluster.regions_with_few_voters().size(),
          .regions_with_too_many = state_.cluster.regions_with_many_voters().size()};
}

absl::StatusOr<SchedulingStatus> ClusterGrowth::SetScheduling(const SchedulingChange& change) {
  SchedulingStatus status;
  {
    MutexLock lock(state_.mutex);
    if (change == SchedulingChange()) return SchedulingLocked();
    const SchedulingSettings next{
        .is_paused = change.is_paused.value_or(state_.scheduling.is_paused),
        .copy_bytes_per_second =
            change.copy_bytes_per_second.value_or(state_.scheduling.copy_bytes_per_second),
        .copies_max = change.copies_max.value_or(state_.scheduling.copies_max),
        .replicas = change.replicas.value_or(state_.scheduling.replicas)};
    RETURN_IF_ERROR(CheckScheduling(next));
    RETURN_IF_ERROR(state_.CheckMayGrowLocked("the balance has no settings"));
    state_.scheduling = next;
    if (change.replicas.has_value())
      state_.NoteChangesLocked(state_.cluster.SetReplicas(next.replicas));
    state_.unsaved_plans.NoteScheduling();
    if (next.is_paused) state_.operators.EndBalancing(state_.NowMs());
    status = SchedulingLocked();
  }
  RETURN_IF_ERROR(change.replicas.has_value() ? state_.SaveNow() : state_.SaveNextBatch());
  return status;
}

std::string ClusterGrowth::ExplainGrowthLocked() const {
  if (state_.cluster.regions().size() == 0) {
    if (IsNewClusterLocked()) return ExplainNoRegions(state_.cluster);
    return "PD waits until the stores of an existing cluster report their regions; to begin a new "
           "cluster, start PD with an empty directory and without --cluster-id";
  }
  const absl::Status status = state_.CheckMayGrowLocked("no region is split, moved or merged");
  return status.ok() ? growth_.status().Explain() : std::string(StdView(status.message()));
}

std::vector<Operator> ClusterGrowth::PlanLocked(bool is_repairing, uint64_t now_ms) {
  GrowthDecision decision =
      growth_.Plan(state_.cluster, state_.operators, state_.scheduling, is_repairing, now_ms);
  for (const RegionId id : decision.changed_moves) state_.unsaved_plans.NoteMove(id);
  return std::move(decision.steps);
}

}  // namespace nokv::pd
