// Remembers the keys at which this client's commits have lately met other transactions.
//
// This is only a hint for the order of prewrites and for waiting. So hashes stand for the keys.
//
// Thread-safety: none; used only under the client's lock (gate.h).
#pragma once

#include "percolator/client/calls/recent_map.h"
#include "percolator/client/routing/environment.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

namespace nokv::client {

// The Context.waits_for_locks_after of a caller that has no locks, and so may wait for anybody.
inline constexpr uint64_t kWaitsForAllLocks = 1;

class ContendedKeys {
 public:
  explicit ContendedKeys(const Environment& environment) : environment_(environment) {}

  void Note(std::string_view key) {
    last_nanos_ = environment_.now_nanos();
    keys_.Set(hash_(key), {.conflicts = ConflictsOf(key) + 1, .last_nanos = last_nanos_});
  }

  // Returns the number of conflicts since the key last had none for a second.
  uint64_t ConflictsOf(std::string_view key) const {
    const Entry* const entry = last_nanos_ == 0 ? nullptr : keys_.Find(hash_(key));
    if (entry == nullptr || environment_.now_nanos() - entry->last_nanos > kLifeNanos) return 0;
    return entry->conflicts;
  }

 private:
  struct Entry {
    uint64_t conflicts = 0;
    uint64_t last_nanos = 0;
  };

  static constexpr size_t kKeysMax = 4096;
  static constexpr uint64_t kLifeNanos = 1'000'000'000;

  const Environment& environment_;
  std::hash<std::string_view> hash_;
  RecentMap<size_t, Entry> keys_{kKeysMax};
  uint64_t last_nanos_ = 0;  // 0 until the first conflict.
};

}  // namespace nokv::client
