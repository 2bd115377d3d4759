// The steps of a read through the point table, if its value is in memory. They are inline, because
// a read takes only a few hundred nanoseconds, and calls would add to that.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/memory_reads.h"
#include "engine/db/db_impl.h"

namespace nokv {

inline PointTable::Wanted DBImpl::PointOf(uint16_t family, std::string_view key, uint64_t key_hash,
                                          Sequence bound) const {
  return {.key = key,
          .family = family,
          .hash = PointTable::HashOf(key_hash, family),
          .bound = bound,
          .verify = options_.verify_reads,
          .again = options_.paranoid_reads};
}

// Returns false in these cases:
// - `state` is no longer the current one. It may lack a memtable in which a range with the key is
//   deleted. If a value has moved during the search, it doesn't keep the new file open.
// - The thread's MemoryReads object forbids reads from the log.
inline bool DBImpl::MayUsePlaces(const ReadState& state) const {
  return &state == state_.read_state() && MemoryReads::AllowsLogValue();
}

[[gnu::always_inline]] inline bool DBImpl::ReadPlace(const PointTable::Wanted& wanted,
                                                     PointTable::Place& place, FoundValue* found) {
  log::Record record;
  if (!place.Read(wanted, &record)) return false;
  read_ahead_.Count(record.length);
  if (record.expiry_ms != 0 && record.expiry_ms <= clock_.WallMillis()) return true;
  found->exists = true;
  found->expiry_ms = record.expiry_ms;
  found->value = record.value;
  return true;
}

[[gnu::always_inline]] inline bool DBImpl::ReadPlaceInMemory(const PointTable::Wanted& wanted,
                                                             PointTable::Place& place,
                                                             FoundValue* found) {
  if (read_ahead_.is_active()) return false;
  if (read_ahead_.TakeQuestion()) {
    const bool was_on_disk = place.StartRead();
    read_ahead_.Note(was_on_disk);
    if (was_on_disk) return false;
  }
  return ReadPlace(wanted, place, found);
}

}  // namespace nokv
