#include "pd/monitor/tolerance_watch.h"

#include <algorithm>
#include <set>

namespace nokv::pd {
namespace {

// True if each store and each region has reported, or has had the time for it.
bool HasHeardAll(const Cluster& cluster, const Health& health) {
  if (health.regions == 0 || health.regions_not_heard > 0) return false;
  std::set<StoreId> settled;
  for (const StoreHealth& store : health.stores) {
    if (store.has_reported || store.is_silent) settled.insert(store.record.id);
  }
  const auto& loads = cluster.index().loads();
  return std::all_of(loads.begin(), loads.end(), [&](const auto& load) {
    const Store* const store = cluster.FindStore(load.first);
    return settled.contains(load.first) ||
           (store != nullptr && store->record.intent == StoreIntent::kTombstone);
  });
}

std::set<StoreId> AbsentStores(const Cluster& cluster, const Health& health) {
  std::set<StoreId> absent;
  for (const auto& [id, load] : cluster.index().loads()) absent.insert(absent.end(), id);
  for (const StoreHealth& row : health.stores) {
    const Store* const store = cluster.FindStore(row.record.id);
    if (store != nullptr && row.has_reported && !row.is_silent && !store->process.is_leaving) {
      absent.erase(row.record.id);
    }
  }
  return absent;
}

}  // namespace

void ToleranceWatch::Observe(Cluster& cluster, const Health& health, uint64_t now_ms) {
  tolerance_.reset();
  if (!all_heard_ms_.has_value()) {
    if (!HasHeardAll(cluster, health)) return;
    all_heard_ms_ = now_ms;
  }
  const bool is_exact =
      cluster.RecountVoters(AbsentStores(cluster, health), recounted_max_, now_ms);
  // A voter that the first reports call down may have been down for hours.
  has_begun_ |= !cluster.spare_voters().has_doubts() || now_ms >= *all_heard_ms_ + kDownDoubtedMs;
  if (!is_exact || !has_begun_ || cluster.MayLackRegions()) return;
  tolerance_ = cluster.spare_voters().Weakest();
  // Only a leader can say which voters are missing.
  if (tolerance_.has_value() && tolerance_->spare_stores > 0 && health.regions_without_leader > 0) {
    tolerance_.reset();
  }
}

}  // namespace nokv::pd
