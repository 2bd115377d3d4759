#include "pd/model/store_links.h"

#include "engine/base/health_text.h"

#include <algorithm>
#include <iterator>
#include <map>

namespace nokv::pd {
namespace {

// Callers need this time to connect to a store that has restarted, and to report it.
constexpr uint64_t kReconnectMs = 5'000;

// The result is sorted.
std::vector<StoreId> ReportingStores(const Cluster& cluster, uint64_t now_ms) {
  std::vector<StoreId> ids;
  for (const auto& [id, store] : cluster.stores()) {
    if (store.record.intent != StoreIntent::kTombstone && IsReporting(store, now_ms))
      ids.push_back(id);
  }
  return ids;
}

std::vector<StoreId> MissedBy(const ReportedHealth& caller, const std::vector<StoreId>& stores) {
  std::vector<StoreId> missed;
  std::set_intersection(caller.unreachable.begin(), caller.unreachable.end(), stores.begin(),
                        stores.end(), std::back_inserter(missed));
  return missed;
}

}  // namespace

std::vector<StoreId> StoresToWatch(const Cluster& cluster, StoreId id, uint64_t now_ms) {
  std::vector<StoreId> others = ReportingStores(cluster, now_ms);
  std::erase(others, id);
  if (others.size() <= kWatchedStoresMax) return others;
  std::vector<StoreId> watched = MissedBy(cluster.FindStore(id)->stats.health, others);
  watched.resize(std::min(watched.size(), kWatchedStoresMax));
  // Each store begins after itself, so that all stores are watched at all times.
  std::rotate(others.begin(), std::upper_bound(others.begin(), others.end(), id), others.end());
  const uint64_t first = now_ms / kWatchTurnMs * kWatchedStoresMax;
  for (size_t i = 0; i < kWatchedStoresMax; ++i) {
    watched.push_back(others[(first + i) % others.size()]);
  }
  return watched;
}

std::set<StoreId> FindCutOffStores(const Cluster& cluster,
                                   const std::vector<ReportedHealth>& gateways, uint64_t now_ms) {
  const std::vector<StoreId> stores = ReportingStores(cluster, now_ms);
  std::vector<std::vector<StoreId>> reports;
  reports.reserve(stores.size() + gateways.size());
  for (const StoreId id : stores) {
    const ReportedHealth& health = cluster.FindStore(id)->stats.health;
    if (!HasFault(health.faults, HealthCause::kNoPeers))
      reports.push_back(MissedBy(health, stores));
  }
  for (const ReportedHealth& gateway : gateways) reports.push_back(MissedBy(gateway, stores));
  std::erase_if(reports, [&](const auto& missed) { return 2 * missed.size() > stores.size(); });
  std::map<StoreId, size_t> callers;
  for (const std::vector<StoreId>& missed : reports) {
    for (const StoreId id : missed) ++callers[id];
  }
  std::set<StoreId> cut_off;
  for (const std::vector<StoreId>& missed : reports) {
    for (const StoreId id : missed) {
      const bool is_new = now_ms < cluster.FindStore(id)->process.accepted_ms + kReconnectMs;
      if (!is_new && missed.size() <= 2 * callers[id]) cut_off.insert(id);
    }
  }
  return cut_off;
}

}  // namespace nokv::pd
