// The rows of a region, as one store copies them from another: read, hashed and compared in chunks.
//
// A chunk is a range of keys of one column family. Its hash depends only on its rows, so two stores
// find out whether their chunks are equal without sending them.
//
// Thread-safety: pure functions; the database is safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/db.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::store {

// The rows of one family from `start` (included) to `end` (not included; empty for no end).
struct RowRange {
  ColumnFamilyHandle family = kDefaultColumnFamily;
  std::string start = {};
  std::string end = {};
};

// A bound of a region as it is stored, in all families. Empty bounds stay empty.
std::string EncodedBound(std::string_view user_key);

// Returns the user key of an encoded key that may be cut or changed anywhere. No row of another
// user key lies between the two.
std::string UserKeyNear(std::string_view encoded);

// Limits the time that a slow disk can take from a thread. Each call reads at least one row.
struct TimeLimit {
  Clock* clock = nullptr;  // Null: no limit.
  uint64_t end_nanos = 0;

  bool is_over() const { return clock != nullptr && clock->MonotonicNanos() >= end_nanos; }
};

struct RowChunk {
  std::string rows = {};  // (key size varint, key, value size varint, value)*
  uint64_t hash = 0;      // XXH3 of each key and each value, with the hash before it as the seed.
  uint64_t size_bytes = 0;
  std::string next = {};  // The first key after the chunk; empty at the end of the range.
};

// Reads rows in order, until they have at least `bytes_max` bytes or the time is over. `snapshot`
// may be null.
absl::StatusOr<RowChunk> ReadRows(DB& db, const Snapshot* snapshot, const RowRange& range,
                                  uint64_t bytes_max, const TimeLimit& time = {});

// Like ReadRows(), but leaves `rows` empty and needs no memory for them.
absl::StatusOr<RowChunk> HashRows(DB& db, const Snapshot* snapshot, const RowRange& range,
                                  uint64_t bytes_max, const TimeLimit& time = {});

// Continues a HashRows() without a snapshot that ended early: adds the rows from `chunk.next` on.
// `bytes_max` limits all rows of the chunk together.
absl::Status HashMore(DB& db, RowRange range, uint64_t bytes_max, const TimeLimit& time,
                      RowChunk& chunk);

absl::StatusOr<bool> HasRows(DB& db, const RowRange& range);

// The keys of a range, which must be few.
absl::StatusOr<std::vector<std::string>> ReadKeys(DB& db, const RowRange& range);

struct RowChanges {
  WriteBatch changes = {};
  // If there are too many changes for one write, or the time is over: the first key that is left,
  // and the size of the rows before it. Otherwise empty.
  std::string next = {};
  size_t done_bytes = 0;
};

// The changes that make the rows of `range` equal to `rows`. DataLoss if `rows` is malformed, out
// of order or has keys outside the range.
absl::StatusOr<RowChanges> Difference(DB& db, const RowRange& range, std::string_view rows,
                                      const TimeLimit& time = {});

// Like Difference(), but without reading the old rows. Neither bound of `range` may be empty.
absl::StatusOr<WriteBatch> Replacement(const RowRange& range, std::string_view rows);

}  // namespace nokv::store
