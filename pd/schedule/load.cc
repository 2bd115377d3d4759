#include "pd/schedule/load.h"

#include <algorithm>

namespace nokv::pd {
namespace {

constexpr uint64_t kBusyRequestsMin = 50;

}  // namespace

uint64_t MeanRequests(const Cluster& cluster, uint64_t now_ms) {
  uint64_t serving = 0;
  for (const auto& [id, store] : cluster.stores()) {
    if (store.record.intent != StoreIntent::kServing) continue;
    if (IsAlive(store, cluster.liveness(), now_ms)) ++serving;
  }
  return cluster.index().requests() / std::max<uint64_t>(serving, 1);
}

std::vector<const KnownRegion*> BusiestRegions(const Cluster& cluster, size_t limit) {
  const RegionRanking& ranking = cluster.index().by_requests();
  std::vector<const KnownRegion*> regions;
  for (auto it = ranking.rbegin(); it != ranking.rend() && regions.size() < limit; ++it) {
    regions.push_back(cluster.regions().Find(it->second));
  }
  return regions;
}

bool IsBusy(const KnownRegion& known, uint64_t mean_requests) {
  return known.stats.requests() >= std::max(kBusyRequestsMin, mean_requests / 10);
}

bool IsRelief(const KnownRegion& known, const StoreRequests& stores) {
  const uint64_t moved = known.stats.requests();
  const uint64_t margin = std::max(moved / 2, stores.from / 10);
  return stores.from > OverloadAbove(stores.mean) && stores.to + moved + margin <= stores.from;
}

}  // namespace nokv::pd
