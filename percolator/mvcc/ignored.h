// The list `ignored_start_ts` of a read. Besides start timestamps it has two kinds of entries that
// match no lock, so older stores pass over them.
//
//   list = [0] (start [hash])*
//
// Thread-safety: pure functions.
#pragma once

#include "percolator/mvcc/record.h"

#include <cstddef>
#include <cstdint>
#include <span>

namespace nokv::mvcc {

inline constexpr size_t kIgnoredEntriesMax = 1024;

// Asks the store to refuse a scan unless its region has the whole range. A user's routes may show
// wider borders than the real ones, so after a new grant a scan would miss keys without this.
inline constexpr uint64_t kWholeRangeEntry = 0;

// No timestamp has this bit before the year 3000.
inline constexpr uint64_t kHashEntryBit = uint64_t{1} << 63;

// Limits the start before it to one transaction. Anybody can lock its own keys with the start of
// another transaction, and that must not make readers skip the other one's locks.
constexpr uint64_t HashEntry(uint64_t mutations_hash) { return mutations_hash | kHashEntryBit; }

inline bool IsIgnored(const LockRecord& lock, std::span<const uint64_t> entries) {
  for (size_t i = 0; i < entries.size(); ++i) {
    if (entries[i] != lock.start.bits()) continue;
    const bool has_hash = i + 1 < entries.size() && (entries[i + 1] & kHashEntryBit) != 0;
    if (!has_hash || entries[i + 1] == HashEntry(lock.mutations_hash)) return true;
  }
  return false;
}

}  // namespace nokv::mvcc
