// Timers: the next tick at which each region has something to do.
//
// A region has at most one valid time. Setting an earlier time takes effect at once. Setting a
// later one does not: the region wakes at the old time and then sets the next one. This is cheap if
// deadlines move with every message, as election timeouts do.
//
// Thread-safety: none.
#pragma once

#include "raftstore/transport/envelope.h"

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <functional>
#include <queue>
#include <utility>
#include <vector>

namespace nokv::store {

class Timers {
 public:
  // Wakes `region` at `tick` or before.
  void Set(RegionId region, uint64_t tick) {
    const auto [at, is_new] = due_.try_emplace(region, tick);
    if (!is_new && at->second <= tick) return;
    at->second = tick;
    queue_.emplace(tick, region);
  }

  // Adds all regions that are due at tick `now` to `due`, without duplicates, and clears their
  // times.
  void TakeDue(uint64_t now, std::vector<RegionId>& due) {
    while (!queue_.empty() && queue_.top().first <= now) {
      const auto [tick, region] = queue_.top();
      queue_.pop();
      const auto at = due_.find(region);
      if (at == due_.end() || at->second != tick) continue;  // Replaced by an earlier time.
      due_.erase(at);
      due.push_back(region);
    }
  }

 private:
  using Due = std::pair<uint64_t, RegionId>;

  std::priority_queue<Due, std::vector<Due>, std::greater<>> queue_;
  absl::flat_hash_map<uint64_t, uint64_t> due_;
};

}  // namespace nokv::store
