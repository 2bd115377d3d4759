#include "pd/schedule/replica_placement.h"

#include "pd/schedule/region_state.h"
#include "pd/schedule/replica_repair.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace nokv::pd {
namespace {

constexpr size_t kStoresShownMax = 8;

}  // namespace

Locations LocationsWithout(const Cluster& cluster, const Region& region, PeerId replaced) {
  Locations locations;
  for (const Peer& peer : region.peers) {
    const Store* const store = cluster.FindStore(peer.store);
    const bool is_late_copy = peer.role == PeerRole::kLearner && IsForRepair(peer.id);
    if (peer.id == replaced || is_late_copy || store == nullptr) continue;
    locations.push_back(&store->location);
  }
  return locations;
}

// A zone, rack or host that the store doesn't report never counts as new. Racks in different zones
// are different, even if they have the same name. The same is true for hosts.
Spread SpreadOf(const StoreLocation& location, const Locations& others) {
  Spread spread{.has_new_zone = !location.zone.empty(),
                .has_new_rack = !location.rack.empty(),
                .has_new_host = !location.host.empty()};
  for (const StoreLocation* const other : others) {
    if (other->zone != location.zone) continue;
    spread.has_new_zone = false;
    if (other->rack != location.rack) continue;
    spread.has_new_rack = false;
    if (other->host == location.host) spread.has_new_host = false;
  }
  return spread;
}

std::string_view ToString(StoreFit fit) {
  switch (fit) {
    case StoreFit::kFits:
      return "may take a replica";
    case StoreFit::kHasReplica:
      return "has a replica";
    case StoreFit::kLeaves:
      return "is draining or removed";
    case StoreFit::kSilent:
      return "is silent";
    case StoreFit::kDiskFull:
      return "has a full disk";
    case StoreFit::kUnhealthy:
      return "is unhealthy";
    case StoreFit::kNoSpace:
      return "has not enough free space";
    case StoreFit::kHasCopies:
      return "is busy with other copies";
  }
  return "";
}

uint64_t SpaceOn(const Store& store) {
  const StoreStats& stats = store.stats;
  if (stats.capacity_bytes == 0) return std::numeric_limits<uint64_t>::max();
  return stats.available_bytes - std::min(stats.available_bytes, stats.disk_reserve_bytes);
}

StoreFit ReplicaPlacement::FitOf(const Store& store, const KnownRegion& known) const {
  const StoreId id = store.record.id;
  if (known.region.PeerOn(id) != nullptr) return StoreFit::kHasReplica;
  if (store.record.intent != StoreIntent::kServing) return StoreFit::kLeaves;
  const bool is_alive = IsAlive(store, cluster_.liveness(), now_ms_);
  if (!is_alive || now_ms_ - store.last_report_ms >= kFreshMsMax) return StoreFit::kSilent;
  if (store.stats.is_disk_full) return StoreFit::kDiskFull;
  if (IsUnhealthy(store)) return StoreFit::kUnhealthy;
  const auto load = loads_.find(id);
  const CopyLoad copying = load == loads_.end() ? CopyLoad() : load->second;
  const uint64_t space_bytes = SpaceOn(store);
  if (space_bytes - std::min(space_bytes, copying.incoming_bytes) <= known.stats.size_bytes) {
    return StoreFit::kNoSpace;
  }
  return copying.copies < copies_max_ ? StoreFit::kFits : StoreFit::kHasCopies;
}

std::optional<StoreId> ReplicaPlacement::FindStore(const KnownRegion& known,
                                                   PeerId replaced) const {
  const Locations others = LocationsWithout(cluster_, known.region, replaced);
  std::optional<StoreId> best;
  std::pair<bool, Spread> best_merit;
  size_t best_regions = 0;
  for (const auto& [id, store] : cluster_.stores()) {
    if (FitOf(store, known) != StoreFit::kFits) continue;
    const bool is_slow = store.stats.is_busy && !store.stats.health.faults.empty();
    const std::pair merit(!is_slow, SpreadOf(store.location, others));
    const size_t regions = cluster_.LoadOf(id).regions.size();
    const bool is_better = merit > best_merit || (merit == best_merit && regions < best_regions);
    if (best.has_value() && !is_better) continue;
    best = id;
    best_merit = merit;
    best_regions = regions;
  }
  return best;
}

std::string ReplicaPlacement::WhyNone(const KnownRegion& known) const {
  std::string text;
  size_t shown = 0;
  for (const auto& [id, store] : cluster_.stores()) {
    if (store.record.intent == StoreIntent::kTombstone) continue;
    if (shown == kStoresShownMax) return text + ", and so on";
    text +=
        fmt::format("{}store {} {}", shown++ == 0 ? "" : ", ", id, ToString(FitOf(store, known)));
  }
  return text;
}

}  // namespace nokv::pd
