#include "cmd/pd/health_text.h"

#include <fmt/format.h>

namespace nokv::placement {
namespace {

absl::Duration Millis(uint64_t ms) { return absl::Milliseconds(static_cast<int64_t>(ms)); }

}  // namespace

// Returns the problems of the cluster. The texts must not contain numbers that change, because
// daemon::Problems identifies a problem by its text.
std::vector<daemon::Problem> ProblemsOf(const pd::Health& health) {
  std::vector<daemon::Problem> problems;
  for (const pd::StoreHealth& store : health.stores) {
    // The cluster doesn't need a store without replicas.
    if (!store.is_silent || store.peers == 0) continue;
    const std::string& address = store.record.address;  // Empty if it has never reported.
    problems.push_back({.text = fmt::format("store {}{}{} is silent", store.record.id,
                                            address.empty() ? "" : " at ", address),
                        .age = Millis(store.silent_ms)});
  }
  for (const pd::RegionWithoutLeader& region : health.without_leader) {
    problems.push_back({.text = fmt::format("region {} has no leader", region.id),
                        .age = Millis(health.at_ms - region.since_ms)});
  }
  for (const pd::StoreHealth& store : health.stores) {
    if (store.stats.is_disk_full && !store.is_silent) {
      problems.push_back(
          {.text = fmt::format("store {} refuses writes: its disk is full", store.record.id)});
    }
    if (store.stats.is_disk_slow && !store.is_silent) {
      problems.push_back(
          {.text = fmt::format("store {} has a disk that hangs or is slow", store.record.id)});
    }
    if (store.peers_left_behind > 0) {
      problems.push_back(
          {.text = fmt::format("store {} has replicas that need a new copy", store.record.id)});
    }
  }
  return problems;
}

}  // namespace nokv::placement
