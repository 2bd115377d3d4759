// A Redis hash. It has two storage formats:
//
//   small: packed.h, with each field before its value, in the order in which they were added
//   large: payload = flags:u8 fields:u64, and a record for each field (members.h) with its value
//
// Flag 1 is set when Redis would have changed the encoding from `listpack` to `hashtable`. A small
// hash becomes large above 512 fields or kPackedBytesMax bytes. It stays large until it is deleted.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"
#include "gateway/types/long_records.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace nokv::types {

struct FieldRead {
  std::string_view name;
  bool wants_value = true;  // False: only looks up whether the field exists.

  // The result.
  bool is_found = false;
  std::string_view value = {};  // Valid until the hash changes or the batch ends.
};

class Hash {
 public:
  // `object` is the hash at the key, or null if the key is absent.
  Hash(backend::Keyspace& keyspace, int database, std::string_view key,
       const backend::Object* object);

  // The number of fields.
  uint64_t size() const { return size_; }

  bool is_hashtable() const { return (flags_ & kHashtable) != 0; }

  // Has a collection only if the hash is large.
  const backend::Object& object() const { return object_; }

  absl::Status Read(std::span<FieldRead> fields) const;

  // Visits every field until `visit` returns false. The views are valid only during the call.
  using Visitor = absl::FunctionRef<bool(std::string_view name, std::string_view value)>;
  absl::Status VisitAll(Visitor visit) const;

  // `words` has a name and a value for each field. They must stay valid until the batch ends.
  // Returns the number of new fields.
  absl::StatusOr<uint64_t> Set(std::span<const std::string_view> words);

  // Returns the number of fields that existed. If no field is left, removes the key.
  absl::StatusOr<uint64_t> Remove(std::span<const std::string_view> names);

 private:
  static constexpr uint8_t kHashtable = 1;

  absl::StatusOr<uint64_t> SetPacked(std::span<const std::string_view> words);
  absl::StatusOr<uint64_t> SetRecords(std::span<const std::string_view> words);
  absl::StatusOr<uint64_t> RemovePacked(std::span<const std::string_view> names);
  absl::StatusOr<uint64_t> RemoveRecords(std::span<const std::string_view> names);
  absl::Status MakeLarge();
  absl::Status Store(std::string payload);
  absl::Status StoreHeader();

  backend::Keyspace& keyspace_;
  const int database_;
  const std::string_view key_;
  backend::Object object_;
  RecordWriter writer_;
  uint8_t flags_ = 0;
  uint64_t size_ = 0;
};

}  // namespace nokv::types
