// Value types for the records of large collections.
//
// A small list, set, hash, sorted set or stream is the payload of its object. A large one has
// records: chunks of data with keys of their own, ordered by these keys. Then the payload is only a
// header, and Object::collection identifies the records. A long string has records too
// (string_chunks.h).
//
// Thread-safety: values.
#pragma once

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <utility>

namespace nokv::backend {

// Identifies the records of one object. Create it with Keyspace::NewCollection().
struct Collection {
  uint64_t id = 0;    // 0: there are no records. An ID is never used again.
  uint32_t part = 0;  // Tells apart the collections that one transaction of a cluster creates.
  uint16_t slot = 0;  // Slot and database of the key that the collection was created for.
  uint8_t database = 0;

  explicit operator bool() const { return id != 0; }

  friend bool operator==(const Collection&, const Collection&) = default;

  template <typename Hash>
  friend Hash AbslHashValue(Hash hash, const Collection& c) {
    return Hash::combine(std::move(hash), c.id, c.part, c.slot, c.database);
  }
};

struct Record {
  std::string_view key;
  std::string_view value;
};

// A request to read one record.
struct RecordRead {
  Collection collection;
  std::string_view key;
  bool wants_value = true;  // False: only looks up whether the record exists, which is cheaper.

  // The result.
  bool is_found = false;
  std::string_view value = {};  // Valid until the batch ends.
};

// A request to visit the records with keys in [start, end).
struct RecordRange {
  Collection collection;
  std::string_view start = {};
  std::string_view end = {};  // Empty: the range has no end.
  bool is_reverse = false;    // Begins with the last record.
  size_t records_max = SIZE_MAX;
  bool wants_values = true;     // False: the values are empty.
  size_t bytes_max = SIZE_MAX;  // The visit of the range ends after about this many bytes.
};

// Receives the records of ranges, one range after the other. `range` is the index of the record's
// range. The bytes of the record are valid only during the call, and the visitor must not use the
// keyspace. It returns false to end the visit.
using RecordVisitor = absl::FunctionRef<bool(size_t range, const Record& record)>;

}  // namespace nokv::backend
