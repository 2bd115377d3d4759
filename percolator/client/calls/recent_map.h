// A map that keeps only the newest entries, up to a limit.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <deque>
#include <unordered_map>
#include <utility>

namespace nokv::client {

template <typename Key, typename Value, typename Hash = std::hash<Key>>
class RecentMap {
 public:
  explicit RecentMap(size_t entries_max) : entries_max_(entries_max) {}

  // Returns null if the key is absent. The pointer is valid until the next Set().
  const Value* Find(const Key& key) const {
    const auto found = entries_.find(key);
    return found == entries_.end() ? nullptr : &found->second;
  }

  // Adds or replaces an entry. A replaced entry keeps its age.
  void Set(const Key& key, Value value) {
    const auto [entry, is_new] = entries_.insert_or_assign(key, std::move(value));
    if (!is_new) return;
    order_.push_back(key);
    if (order_.size() <= entries_max_) return;
    entries_.erase(order_.front());
    order_.pop_front();
  }

 private:
  const size_t entries_max_;
  std::unordered_map<Key, Value, Hash> entries_;
  std::deque<Key> order_;  // Oldest first.
};

}  // namespace nokv::client
