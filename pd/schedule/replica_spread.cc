#include "pd/schedule/replica_spread.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv::pd {
namespace {

// A region may cost a comparison with each store.
constexpr size_t kSpreadChecksMax = 128;

struct BetterPlace {
  const Peer* from = nullptr;
  const WeighedStore* to = nullptr;
};

// Returns the spread of a store in a region that has no other replica.
Spread BestSpreadOf(const StoreLocation& location) { return SpreadOf(location, {}); }

// Finds a replica that shares its zone, rack or host, and the lightest of the best stores for it.
// Compares only stores that name the same parts of their locations. Otherwise all replicas would
// leave the stores that have no names yet.
std::optional<BetterPlace> FindBetterPlace(const Cluster& cluster, const StoreWeights& weights,
                                           const KnownRegion& known) {
  for (const Peer& peer : known.region.peers) {
    const WeighedStore* const from = weights.Find(peer.store);
    if (from == nullptr || peer.role != PeerRole::kVoter) continue;
    const Locations others = LocationsWithout(cluster, known.region, peer.id);
    const Spread named = BestSpreadOf(from->store->location);
    Spread best = SpreadOf(from->store->location, others);
    if (best == named) continue;
    const WeighedStore* to = nullptr;
    for (const auto& [id, store] : weights.stores()) {
      const StoreLocation& location = store.store->location;
      if (!store.HasRoomFor(known.stats.size_bytes) || known.region.PeerOn(id) != nullptr) continue;
      if (BestSpreadOf(location) != named) continue;
      const Spread spread = SpreadOf(location, others);
      if (spread > best || (spread == best && to != nullptr && store.weight < to->weight)) {
        best = spread;
        to = &store;
      }
    }
    if (to != nullptr) return BetterPlace{.from = &peer, .to = to};
  }
  return std::nullopt;
}

}  // namespace

void ReplicaSpread::ObserveStores(const StoreWeights& weights) {
  std::map<StoreId, StoreLocation> locations;
  for (const auto& [id, store] : weights.stores()) {
    if (store.HasRoomFor(0)) locations.emplace(id, store.store->location);
  }
  if (locations == locations_) return;
  locations_ = std::move(locations);
  needs_check_ = std::any_of(locations_.begin(), locations_.end(), [this](const auto& entry) {
    return entry.second != locations_.begin()->second;
  });
}

void ReplicaSpread::Plan(Agenda& agenda, StoreWeights& weights,
                         const std::set<RegionId>& reserved) {
  ObserveStores(weights);
  if (!next_key_.has_value()) {
    if (!std::exchange(needs_check_, false)) return;
    next_key_.emplace();
  }
  const Cluster& cluster = agenda.cluster();
  const std::vector<const KnownRegion*> regions =
      cluster.regions().Scan(*next_key_, "", kSpreadChecksMax);
  for (const KnownRegion* const known : regions) {
    const std::optional<BetterPlace> better = FindBetterPlace(cluster, weights, *known);
    if (!better.has_value()) continue;
    needs_check_ = true;  // The move may fail, or the region may need another one.
    if (reserved.contains(known->region.id) || !weights.IsMovable(*known)) continue;
    if (weights.CanMove(*known, *better->from, *better->to)) {
      weights.BeginMove(*known, *better->from, better->to->id());
    }
  }
  if (regions.size() < kSpreadChecksMax || regions.back()->region.end_key.empty()) {
    next_key_.reset();
  } else {
    next_key_ = regions.back()->region.end_key;
  }
}

}  // namespace nokv::pd
