// Plans the reads of keys that clients wait for, because another gateway may have changed them.
//
// The slots are divided into groups, and each group is read by a batch of its own. So a region
// without a leader delays only its group.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/key_encoding.h"
#include "gateway/clients/waiters.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

namespace nokv::server {

class KeyPolls {
 public:
  static constexpr uint64_t kPeriodMs = 100;

  struct Poll {
    size_t group = 0;
    std::vector<command::WaitedKey> keys = {};
  };

  // Returns the polls to begin now. A group gets no further poll until End() is called for it.
  std::vector<Poll> TakeDue(command::Waiters& waiters, uint64_t now_ms) {
    std::vector<Poll> polls;
    if (now_ms < last_ms_ + kPeriodMs) return polls;
    last_ms_ = now_ms;
    std::array<std::vector<command::WaitedKey>, kGroups> groups;
    for (command::WaitedKey& key : waiters.NextKeys(kKeysMax)) {
      groups[backend::SlotOf(key.key) * kGroups / backend::kSlots].push_back(std::move(key));
    }
    for (size_t i = 0; i < kGroups; ++i) {
      if (groups[i].empty() || is_open_[i]) continue;
      is_open_[i] = true;
      polls.push_back({.group = i, .keys = std::move(groups[i])});
    }
    return polls;
  }

  void End(size_t group) { is_open_[group] = false; }

 private:
  static constexpr size_t kGroups = 8;
  static constexpr size_t kKeysMax = 20'000;  // Of all polls of one period.

  uint64_t last_ms_ = 0;                 // When polls were last due.
  std::array<bool, kGroups> is_open_{};  // A batch reads the keys of this group.
};

}  // namespace nokv::server
