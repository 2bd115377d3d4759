// An in-memory index of all locked keys of a store.
//
// A lock lives for milliseconds, but its deletion leaves a tombstone in the engine until the next
// compaction. With this index, a read of an unlocked key needs no engine read for the lock, and a
// scan doesn't have to skip tombstones.
//
// Invariant: between two writes of the loop, the index contains exactly the keys of the lock
// family, except in regions that are being copied to this store, and in ranges that were damaged
// when the store was opened.
//
// Thread-safety: used only by the loop.
#pragma once

#include "engine/base/status.h"
#include "engine/db.h"
#include "raftstore/store/storage/region_ranges.h"

#include <absl/container/btree_map.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::store {

class LockIndex {
 public:
  // Filled in when a watch needs it, and cleared when the lock changes.
  struct Floor {
    uint64_t ts = 0;   // The lock makes no version below this. 0 if unknown.
    uint64_t tag = 0;  // Names its transaction.
    uint64_t start_ts = 0;

    bool operator==(const Floor&) const = default;
  };

  using Keys = absl::btree_map<std::string, Floor, std::less<>>;

  // Loads the keys of the lock family. Called once, when the store is opened. Damage is no error,
  // but leaves the index incomplete for some of the `regions`.
  absl::Status Load(DB& db, ColumnFamilyHandle locks, const RegionRanges& regions);

  // Tries again to load what was damaged.
  void LoadMissing(DB& db, ColumnFamilyHandle locks);

  // Returns the error because of which the index may lack locks of the region, or OK.
  absl::Status CheckComplete(const Region& region) const;

  // Removes the keys in [start, end). An empty `end` means no upper bound.
  void DeleteRange(std::string_view start, std::string_view end);

  // Call these functions after a lock was written to the lock family or deleted from it.
  void Set(std::string_view key);
  void Delete(std::string_view key);

  bool Contains(std::string_view key) const { return keys_.contains(key); }

  const Keys& keys() const { return keys_; }

  Keys::iterator From(std::string_view key) { return keys_.lower_bound(key); }

  // Approximate memory of the keys.
  size_t size_bytes() const { return bytes_; }

 private:
  struct Missing {
    KeySpan span = {};
    absl::Status why = {};
  };

  absl::Status LoadSpan(DB& db, ColumnFamilyHandle locks, const KeySpan& span);

  std::vector<Missing> missing_;
  Keys keys_;  // Encoded as in the lock family.
  size_t bytes_ = 0;
};

}  // namespace nokv::store
