#include "pd/model/joining.h"

#include <algorithm>

namespace nokv::pd {
namespace {

// Returns the founder, or null if there is none or if it was removed.
const Store* PresentFounder(const Cluster& cluster) {
  const Store* const founder = cluster.FindStore(cluster.founder());
  return founder != nullptr && founder->record.intent != StoreIntent::kTombstone ? founder
                                                                                 : nullptr;
}

// Returns a store that may have regions, or null if there is none. A store can't deny this before
// it has reported, or if its program is too old.
const Store* FindPossibleHost(const Cluster& cluster) {
  for (const auto& [id, store] : cluster.stores()) {
    if (store.record.intent == StoreIntent::kTombstone || IsJoining(store)) continue;
    if (store.has_regions || store.cluster_version_max < kSplitsVersion) return &store;
  }
  return nullptr;
}

}  // namespace

absl::StatusOr<std::optional<StoreId>> CheckJoin(const Cluster& cluster, const JoinRequest& request,
                                                 uint64_t now_ms) {
  if (request.identity == 0) return InvalidArgumentError("the new store has no identity");
  RETURN_IF_ERROR(CheckAddress("the new store", request.address));
  std::optional<StoreId> known;
  size_t joining = 0;
  for (const auto& [id, store] : cluster.stores()) {
    const bool is_removed = store.record.intent == StoreIntent::kTombstone;
    if (store.record.identity == request.identity) {
      if (is_removed) {
        return FailedPreconditionError(
            "this directory belongs to store {}, which was removed; use an empty directory", id);
      }
      known = id;
    } else if (HasAddress(store, request.address, now_ms)) {
      return FailedPreconditionError(
          "the address {} belongs to store {}, which is alive; choose another address",
          request.address, id);
    }
    if (IsJoining(store) && !is_removed) ++joining;
  }
  if (!known.has_value() && joining >= kJoiningStoresMax) {
    return FailedPreconditionError(
        "{} stores have got an ID and have never reported; remove them with `nokv store "
        "decommission` and `nokv store forget`",
        joining);
  }
  return known;
}

StoreId NextStoreId(const Cluster& cluster) {
  uint64_t highest = 0;
  if (!cluster.stores().empty()) highest = cluster.stores().rbegin()->first;
  const auto& loads = cluster.index().loads();
  if (!loads.empty()) highest = std::max<uint64_t>(highest, loads.rbegin()->first);
  return StoreId{highest + 1};
}

bool MayFound(const Cluster& cluster, StoreId id) {
  return cluster.regions().size() == 0 && !cluster.has_predecessor() &&
         PresentFounder(cluster) == nullptr &&
         cluster.FindStore(id)->record.intent == StoreIntent::kServing &&
         FindPossibleHost(cluster) == nullptr;
}

// PD never allocates the ID 1 afterwards, because it has seen the ID of the founder.
Region FirstRegionOn(StoreId founder) {
  return {.id = RegionId{1}, .peers = {{PeerId{1}, founder}}};
}

std::string ExplainNoRegions(const Cluster& cluster) {
  if (const Store* const founder = PresentFounder(cluster); founder != nullptr) {
    return fmt::format(
        "the cluster waits until store {0} has created the first region; if this store is lost, "
        "remove it with `nokv store decommission {0}` and `nokv store forget {0}`",
        founder->record.id);
  }
  if (const Store* const host = FindPossibleHost(cluster); host != nullptr) {
    return fmt::format("the cluster waits for the regions that store {} may have", host->record.id);
  }
  if (cluster.has_predecessor()) return "the cluster waits for the regions of its earlier stores";
  return "the cluster waits for its first store";
}

}  // namespace nokv::pd
