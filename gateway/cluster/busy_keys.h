// Remembers the keys on which commands of this gateway have lately had conflicts. Other gateways
// probably change them too.
//
// Thread-safety: none.
#pragma once

#include <algorithm>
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

  bool HasAny(std::span<const std::string> keys, uint64_t now_nanos) const {
    return now_nanos < last_end_nanos_ && std::ranges::any_of(keys, [&](const std::string& key) {
             const auto found = end_nanos_.find(key);
             return found != end_nanos_.end() && now_nanos < found->second;
           });
  }

 private:
  std::unordered_map<std::string, uint64_t> end_nanos_;
  uint64_t last_end_nanos_ = 0;
};

}  // namespace nokv::cluster
