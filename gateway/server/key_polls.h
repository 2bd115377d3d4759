// Plans the reads of keys that clients wait for, because another gateway may have changed them.
//
// The stores tell when a key changes, and the key is then read at once. Such a hint can be lost, so
// a slow poll remains. A key that no store watches is read in each period.
//
// The slots are divided into groups, and each group is read by a batch of its own. So a region
// without a leader delays only its group.
//
// Thread-safety: none.
#pragma once

#include "gateway/backend/backend.h"
#include "gateway/clients/waiters.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

namespace nokv::server {

class KeyPolls {
 public:
  static constexpr uint64_t kPeriodMs = 100;
  static constexpr uint64_t kWatchedPeriodMs = 10'000;

  struct Poll {
    size_t group = 0;
    std::vector<command::WaitedKey> keys = {};
  };

  // Asks for hints, for as long as clients wait for the key.
  void Watch(backend::Backend& backend, const command::WaitedKey& key);

  // Plans a read for the next period.
  void ReadAgain(const command::WaitedKey& key);

  // True if TakeDue() has work before the next period.
  bool HasHints(const command::Waiters& waiters) const;

  // Returns the polls to begin now. A group gets no further poll until End() is called for it.
  std::vector<Poll> TakeDue(command::Waiters& waiters, uint64_t now_ms);

  void End(size_t group) { groups_[group].is_open = false; }

 private:
  static constexpr size_t kGroups = 8;
  static constexpr size_t kKeysMax = 20'000;  // For the polls of one period, and for hints.

  struct Watched {
    std::shared_ptr<backend::KeyHint> hint = {};
    bool gets_hints = false;
    uint64_t due_ms = 0;
  };

  struct Group {
    bool is_open = false;  // A batch reads its keys.
    std::set<command::WaitedKey> hinted = {};
  };

  static size_t GroupOf(const command::WaitedKey& key);
  bool TakeIfDue(const command::WaitedKey& key, uint64_t now_ms);
  void DropUnused(const command::Waiters& waiters);

  uint64_t last_ms_ = 0;  // When the last period began.
  std::array<Group, kGroups> groups_;
  std::map<command::WaitedKey, Watched> watched_;
};

}  // namespace nokv::server
