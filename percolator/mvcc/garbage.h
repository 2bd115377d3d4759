// Finds records that garbage collection can delete. These are versions that no snapshot at or above
// a limit can read, rollback records below the limit, and lock-only records at or below the limit.
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/status.h"
#include "percolator/mvcc/change.h"
#include "percolator/mvcc/snapshot.h"
#include "percolator/mvcc/timestamp.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace nokv::mvcc {

// User keys [start, end); an empty end has no bound.
struct GarbageSearch {
  std::string start = {};
  std::string end = {};
  // The caller guarantees that no snapshot below `limit` is read, and that no transaction that
  // started below `limit` has locks.
  Timestamp limit = {};
  size_t changes_max = 1024;
  size_t bytes_max = 1 << 20;       // Approximate size of the changes.
  uint64_t records_max = 64 << 10;  // Approximate limit of records to read.
};

struct Garbage {
  std::vector<Change> changes;  // Deletions, to be applied atomically.
  uint64_t keys = 0;            // Number of keys searched.
  // Set if there may be more garbage: `start` of the next search.
  std::optional<std::string> resume;
  // After the deletions, the searched keys have no garbage for any limit below this one, unless
  // they are written again.
  Timestamp next_limit = Timestamp::Max();
};

absl::StatusOr<Garbage> FindGarbage(const Snapshot& snapshot, const GarbageSearch& search);

}  // namespace nokv::mvcc
