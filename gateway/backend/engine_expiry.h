// Computes the expiry that the engine gets for an object of an embedded database.
//
// The engine drops expired objects too, but 60 s later than the gateway removes them. So a clock
// that is set back by less than that can't make the two disagree.
//
// The engine must not drop an object that owns records, because nobody would remove the records
// then. So such an object gets an expiry that is never reached. This expiry has a mark,
// kRecordsExpiryMark, so a lookup without the value shows that there are records. A hash with
// expiring fields always has one, in the index of due_hashes.h.
//
// Thread-safety: pure functions.
#pragma once

#include "gateway/backend/keyspace.h"

#include <algorithm>
#include <cstdint>

namespace nokv::backend {

inline constexpr uint64_t kEngineExpiryDelayMs = 60'000;

// Greater than every expiry that Redis allows (at most 63 bits) plus the delay.
inline constexpr uint64_t kRecordsExpiryMark = uint64_t{3} << 62;

inline uint64_t EngineExpiryOf(const Object& object) {
  if (object.collection || object.fields) {
    return kRecordsExpiryMark | std::min(object.expiry_ms, ~kRecordsExpiryMark);
  }
  return object.expiry_ms == 0 ? 0 : object.expiry_ms + kEngineExpiryDelayMs;
}

// True if the object with this expiry in the engine owns records.
inline bool HasRecords(uint64_t engine_expiry_ms) { return engine_expiry_ms >= kRecordsExpiryMark; }

// Returns the object's own expiry; 0 for never. If the object owns records, an expiry more than a
// hundred million years away becomes an earlier one.
inline uint64_t ObjectExpiryOf(uint64_t engine_expiry_ms) {
  if (HasRecords(engine_expiry_ms)) return engine_expiry_ms & ~kRecordsExpiryMark;
  return engine_expiry_ms == 0 ? 0 : engine_expiry_ms - kEngineExpiryDelayMs;
}

}  // namespace nokv::backend
