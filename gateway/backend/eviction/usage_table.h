// Remembers when and how often keys were used, in a fixed amount of memory.
//
// A key takes 7 bytes in a bucket of one cache line. A full bucket forgets the key that the policy
// would evict first. A key that the table doesn't know counts as unused since the table was made.
// The table has 16 bits of each key's hash, so at most one key in 7,000 shares another's entry.
//
// Thread-safety: none.
#pragma once

#include "engine/base/random.h"
#include "gateway/backend/eviction/size_limit.h"
#include "gateway/backend/keyspace.h"

#include <array>
#include <cstdint>
#include <string_view>
#include <vector>

namespace nokv::backend {

// All keys are encoded keys of objects. Times are monotonic.
class UsageTable {
 public:
  // `settings` and `random` must outlive the table.
  UsageTable(uint64_t size_bytes, const LimitSettings& settings, Random& random, uint64_t now_ms);

  void set_now_ms(uint64_t now_ms) { now_ticks_ = (now_ms - started_ms_) / kTickMs; }

  void Touch(std::string_view key);
  void AddIfUnknown(std::string_view key);

  void Set(std::string_view key, const KeyUsage& usage) { Store(Find(key), usage); }

  void Forget(std::string_view key);

  // Forgets the keys of a database. Their entries age until others replace them.
  void Clear(int database) { salts_[static_cast<size_t>(database)] = random_.Next(); }

  KeyUsage Get(std::string_view key) { return UsageAt(Find(key)); }

  // Keys with a lower rank are evicted first. Only a use raises a rank. Unknown keys have rank 0.
  uint64_t RankOf(std::string_view key) { return RankAt(Find(key)); }

 private:
  static constexpr size_t kWays = 9;
  static constexpr uint64_t kTickMs = 10;  // Idle times wrap around after 497 days.

  struct alignas(64) Bucket {
    std::array<uint32_t, kWays> used_ticks;
    std::array<uint16_t, kWays> tags;  // 0: the entry is free.
    std::array<uint8_t, kWays> frequencies;
  };

  struct Place {
    Bucket& bucket;
    uint16_t tag;
    size_t way;  // kWays if the key is unknown.
  };

  Place Find(std::string_view key);
  KeyUsage UsageAt(const Place& place) const;
  uint64_t RankAt(const Place& place) const;
  size_t WayToReplace(Bucket& bucket) const;
  void Store(const Place& place, const KeyUsage& usage);

  const LimitSettings& settings_;
  Random& random_;
  const uint64_t started_ms_;
  uint64_t now_ticks_ = 0;
  std::array<uint64_t, kDatabases> salts_{};
  std::vector<Bucket> buckets_;
};

}  // namespace nokv::backend
