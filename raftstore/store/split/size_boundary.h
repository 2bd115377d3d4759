// Measures the rows of a range of keys, and chooses the boundary of a split by their size.
//
// Thread-safety: safe. The functions read a few blocks for each step, so they may wait for the
// disk.
#pragma once

#include "engine/base/status.h"
#include "engine/db.h"
#include "raftstore/store/storage/engine_snapshot.h"
#include "raftstore/store/storage/region_ranges.h"

#include <cstdint>
#include <optional>
#include <string>

namespace nokv::store {

// See DB::ApproximateSize().
absl::StatusOr<uint64_t> ApproximateBytes(DB& db, const Families& families, const KeySpan& span);

// True if at most one user key has versions.
absl::StatusOr<bool> HasOneKey(DB& db, const Families& families, const KeySpan& span);

struct SizeGoal {
  KeySpan span = {};
  uint64_t split_bytes = 0;                      // The size at which regions split. 0 if not known.
  std::optional<std::string> ascending_at = {};  // A latest key, if the written keys ascend.
};

// Returns a key with data on both sides, or nullopt if HasOneKey().
//
// The key is in the middle of the data. If the written keys ascend, the keys before them get no
// more data, so that half is made nine tenths full. In Redis data the key is the nearest boundary
// of a slot, unless the slot is larger than `split_bytes` or has all the data.
absl::StatusOr<std::optional<std::string>> BoundaryBySize(DB& db, const Families& families,
                                                          const SizeGoal& goal);

}  // namespace nokv::store
