// Finds out how much of a region's disk space belongs to deleted rows.
//
// The engine counts them until a compaction drops them, which may take long in a large and busy
// store. The region would not merge meanwhile, and might even split. So after many deletions the
// remaining rows are counted. A count is given up after four rows for each deleted one, unless
// dead bytes are known or likely, and always at two thirds of the engine's estimate.
//
// Thread-safety: safe. It may wait for the disk.
#pragma once

#include "engine/base/status.h"
#include "engine/db.h"
#include "raftstore/store/peer/region_size.h"
#include "raftstore/store/storage/engine_snapshot.h"
#include "raftstore/store/storage/region_ranges.h"

#include <cstdint>

namespace nokv::store {

struct DeadSearch {
  KeySpan span = {};
  uint64_t disk_bytes = 0;    // The engine's estimate now.
  uint64_t deleted_rows = 0;  // Since a count last found few dead bytes.
  DeadBytes before = {};
  bool must_count = false;  // Count all rows, because a restart may have hidden deletions.
};

// True if there are enough new deletions for another count.
bool HasNewDeletions(const DeadBytes& before, uint64_t deleted_rows);

// The result has at most `disk_bytes`. Its `deleted_rows` is 0 if a count has found few dead bytes.
absl::StatusOr<DeadBytes> FindDeadBytes(DB& db, const Families& families, const DeadSearch& search);

}  // namespace nokv::store
