// Tells which transaction of this gateway may change a key. Others that want to write wait for its
// end. Otherwise all but one would conflict, and meanwhile they would lock each other's keys.
//
// Thread-safety: none.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstdint>
#include <string>
#include <vector>

namespace nokv::cluster {

class KeyOwners {
 public:
  // Returns 0 if the key has no owner.
  uint64_t OwnerOf(const std::string& key) const {
    const auto found = owners_.find(key);
    return found == owners_.end() ? 0 : found->second;
  }

  // Returns false if the key has another owner.
  bool Take(uint64_t owner, const std::string& key) {
    const auto [item, is_new] = owners_.try_emplace(key, owner);
    if (is_new) keys_[owner].push_back(key);
    return item->second == owner;
  }

  void Release(uint64_t owner) {
    const auto keys = keys_.extract(owner);
    if (keys.empty()) return;
    for (const std::string& key : keys.mapped()) owners_.erase(key);
  }

 private:
  absl::flat_hash_map<std::string, uint64_t> owners_;
  absl::flat_hash_map<uint64_t, std::vector<std::string>> keys_;
};

}  // namespace nokv::cluster
