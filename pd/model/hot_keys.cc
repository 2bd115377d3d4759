#include "pd/model/hot_keys.h"

#include <algorithm>
#include <set>
#include <string_view>

namespace nokv::pd {

std::vector<HotKey> HottestKeys(const Cluster& cluster, double HotKey::*rate, size_t limit,
                                uint64_t now_ms) {
  std::vector<const HotKey*> heap;
  for (const auto& [id, store] : cluster.stores()) {
    if (!IsAlive(store, cluster.liveness(), now_ms)) continue;
    for (const HotKey& key : store.hot_keys) {
      if (key.*rate > 0) heap.push_back(&key);
    }
  }
  const auto is_colder = [rate](const HotKey* a, const HotKey* b) { return a->*rate < b->*rate; };
  std::make_heap(heap.begin(), heap.end(), is_colder);
  std::vector<HotKey> hottest;
  std::set<std::string_view> seen;
  while (!heap.empty() && hottest.size() < limit) {
    std::pop_heap(heap.begin(), heap.end(), is_colder);
    if (seen.insert(heap.back()->key).second) hottest.push_back(*heap.back());
    heap.pop_back();
  }
  return hottest;
}

}  // namespace nokv::pd
