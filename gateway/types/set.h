// A Redis set. It has two storage formats:
//
//   small: packed.h, with the members in the order in which they were added
//   large: payload = flags:u8 members:u64, and a record without a value for each member (members.h)
//
// Flag 1 is set when Redis would have changed the encoding from `intset` to `hashtable`. A small
// set becomes large above 512 members or kPackedBytesMax bytes. It stays large until it is deleted.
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
#include <vector>

namespace nokv::types {

class Set {
 public:
  // `object` is the set at the key, or null if the key is absent.
  Set(backend::Keyspace& keyspace, int database, std::string_view key,
      const backend::Object* object);

  // The number of members.
  uint64_t size() const { return size_; }

  bool is_hashtable() const { return (flags_ & kHashtable) != 0; }

  // Has a collection only if the set is large.
  const backend::Object& object() const { return object_; }

  // Returns for each name whether it is a member.
  absl::StatusOr<std::vector<bool>> Contains(std::span<const std::string_view> names) const;

  // Visits every member until `visit` returns false. The views are valid only during the call.
  using Visitor = absl::FunctionRef<bool(std::string_view member)>;
  absl::Status VisitAll(Visitor visit) const;

  // Returns all members. The views are valid until the batch ends. ResourceExhausted if the members
  // have more than KeptBytesMax() bytes.
  absl::StatusOr<std::vector<std::string_view>> ReadAll() const;

  // The members must stay valid until the call ends. Returns the number of new members.
  absl::StatusOr<uint64_t> Add(std::span<const std::string_view> members);

  // Returns the number of members that existed. If no member is left, removes the key.
  absl::StatusOr<uint64_t> Remove(std::span<const std::string_view> members);

 private:
  static constexpr uint8_t kHashtable = 1;

  absl::StatusOr<uint64_t> AddPacked(std::span<const std::string_view> members);
  absl::StatusOr<uint64_t> AddRecords(std::span<const std::string_view> members);
  absl::StatusOr<uint64_t> RemovePacked(std::span<const std::string_view> members);
  absl::StatusOr<uint64_t> RemoveRecords(std::span<const std::string_view> members);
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
