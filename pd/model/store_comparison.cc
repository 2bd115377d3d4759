#include "pd/model/store_comparison.h"

#include <algorithm>
#include <vector>

namespace nokv::pd {
namespace {

constexpr uint64_t kSlowSyncMs = 100;
constexpr uint64_t kSlowerFactor = 10;
constexpr uint64_t kClocksAgreeMs = 10'000;

}  // namespace

bool IsMuchSlower(const Cluster& cluster, StoreId id, uint64_t now_ms) {
  const uint64_t own_ms = cluster.FindStore(id)->stats.sync_ms;
  if (own_ms < kSlowSyncMs) return false;
  int balance = 0;  // Much faster stores minus the others.
  for (const auto& [other, store] : cluster.stores()) {
    if (other == id || !IsAlive(store, cluster.liveness(), now_ms)) continue;
    // An old program reports neither its clock nor its syncs.
    const bool is_faster =
        store.stats.clock_ms != 0 && store.stats.sync_ms <= own_ms / kSlowerFactor;
    balance += is_faster ? 1 : -1;
  }
  return balance > 0;
}

bool HasFullDisk(const Cluster& cluster, uint64_t now_ms) {
  return std::any_of(cluster.stores().begin(), cluster.stores().end(), [&](const auto& item) {
    return item.second.stats.is_disk_full && IsAlive(item.second, cluster.liveness(), now_ms);
  });
}

// The locks on a silent store are also on the other replicas.
uint64_t OldestCommit(const Cluster& cluster, uint64_t now_ms) {
  std::optional<uint64_t> oldest;
  for (const auto& [id, store] : cluster.stores()) {
    if (store.record.intent == StoreIntent::kTombstone || IsJoining(store)) continue;
    if (IsSilent(store, cluster.liveness(), now_ms)) continue;
    oldest = std::min(oldest.value_or(UINT64_MAX), store.stats.oldest_commit_ts);
  }
  return oldest.value_or(0);
}

StoreClocks CompareClocks(const Cluster& cluster, uint64_t now_ms) {
  size_t known = 0;
  size_t alive = 0;
  std::vector<uint64_t> times;
  for (const auto& [id, store] : cluster.stores()) {
    if (store.record.intent == StoreIntent::kTombstone || IsOnlyHost(store)) continue;
    if (IsJoining(store)) continue;
    ++known;
    if (!IsAlive(store, cluster.liveness(), now_ms)) continue;
    ++alive;
    if (store.stats.clock_ms == 0) continue;
    times.push_back(store.stats.clock_ms + (now_ms - store.last_report_ms));
  }
  std::sort(times.begin(), times.end());
  const size_t majority = known / 2 + 1;
  for (size_t end = times.size(); end >= majority; --end) {
    if (times[end - 1] - times[end - majority] <= kClocksAgreeMs) {
      return {.wall_ms = times[end - 1]};
    }
  }
  return {.are_awaited = alive < known};
}

}  // namespace nokv::pd
