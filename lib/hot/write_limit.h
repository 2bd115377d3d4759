// Limits the writes a second of each key, in a table of 1 MiB.
//
// Each write costs its key 1/limit of a second. A key may be up to a second ahead of the clock. So
// after a pause it can have `limit` writes at once, and from then on `limit` a second.
//
// A key that keeps to the limit is never refused. If the table has no room, it forgets the key that
// is least ahead. So a key can exceed the limit only if tens of thousands of other keys are written
// between two of its writes.
//
// The caller passes the time, in monotonic nanoseconds.
//
// Thread-safety: none.
#pragma once

#include "lib/hot/key.h"

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace nokv::hot {

class WriteLimit {
 public:
  static constexpr uint64_t kWritesPerSecondMax = 10'000'000;

  // `writes_per_second` must be from 1 to kWritesPerSecondMax.
  explicit WriteLimit(uint64_t writes_per_second);

  uint64_t writes_per_second() const { return writes_per_second_; }

  // Whether the key may have another write. Ask for all keys of a request before counting any.
  bool Allows(const Key& key, uint64_t now_nanos) const;

  // Counts a write. Writes beyond the limit delay later ones, by at most a second.
  void Count(const Key& key, uint64_t now_nanos);

 private:
  struct Entry {
    uint64_t hash = 0;
    uint64_t paid_nanos = 0;  // At this time, the key's writes are paid for.
  };

  // A key can be in one set, which fills a cache line.
  struct alignas(64) Set {
    std::array<Entry, 4> entries = {};
  };

  static constexpr size_t kSets = 16 << 10;

  const uint64_t writes_per_second_;
  const uint64_t nanos_per_write_;
  const uint64_t ahead_nanos_max_;  // A second, rounded down to whole writes.
  std::vector<Set> sets_;
};

}  // namespace nokv::hot
