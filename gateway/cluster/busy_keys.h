// Remembers the keys on which commands of this gateway have lately had conflicts. Other gateways
// probably change them too.
//
// Thread-safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <unordered_map>

namespace nokv::cluster {

class BusyKeys {
 public:
  static constexpr uint64_t kBusyNanos = 5'000'000'000;  // From the last conflict on.
  static constexpr size_t kKeysMax = 1024;

  void NoteConflict(const std::string& key, uint64_t now_nanos) {
    if (end_nanos_.size() >= kKeysMax) end_nanos_.clear();  // Busy keys soon conflict again.
    end_nanos_[key] = now_nanos + kBusyNanos;
    last_end_nanos_ = now_nanos + kBusyNanos;
  }

  // Returns the smallest of `keys` that is busy, so that all gateways choose the same. Null if none
  // is.
  const std::string* FindAny(std::span<const std::string> keys, uint64_t now_nanos) const {
    if (now_nanos >= last_end_nanos_) return nullptr;
    const std::string* smallest = nullptr;
    for (const std::string& key : keys) {
      const auto found = end_nanos_.find(key);
      if (found == end_nanos_.end() || now_nanos >= found->second) continue;
      if (smallest == nullptr || key < *smallest) smallest = &key;
    }
    return smallest;
  }

 private:
  std::unordered_map<std::string, uint64_t> end_nanos_;
  uint64_t last_end_nanos_ = 0;
};

}  // namespace nokv::cluster
