// Loads what many point lookups will read into the CPU cache, before the first of them begins. One
// lookup waits for memory three to six times in a row. Together, they wait at the same time.
//
// Thread-safety: pure functions; call them inside the EpochGuard of the lookups.
#pragma once

#include "engine/db.h"
#include "engine/db/point/point_table.h"
#include "engine/db/state/read_state.h"
#include "engine/lsm/version.h"

#include <cstddef>
#include <optional>
#include <span>

namespace nokv {

// More than the cache misses that a processor handles in parallel, and few enough for its
// first-level cache.
inline constexpr size_t kLookupsTogether = 32;

// Where a key can be in the bottom level, if that is known already.
struct BottomPlace {
  const lsm::TableFile* file = nullptr;  // Null: unknown.
  const table::Block* block = nullptr;   // Null: the table doesn't have the key.
};

// The results of the prefetch that a lookup can use again.
struct LookupHint {
  uint64_t key_hash = 0;
  BottomPlace bottom;
  std::optional<PointTable::Place> place;  // If the point table has the key.
};

// Takes at most kLookupsTogether lookups. `hints` has one element for each of them, with its hash
// and place set.
void PrefetchLookups(const ReadState& state, uint16_t family, Sequence bound,
                     std::span<const Lookup> lookups, std::span<LookupHint> hints);

}  // namespace nokv
