// A Redis hash. It has two storage formats:
//
//   small: packed.h, with each field before its value, in the order in which they were added
//   large: payload = flags:u8 fields:u64, and a record for each field (members.h) with its value
//
// Flag 1 is set when Redis would have changed the encoding from `listpack` to `hashtable`, and flag
// 2 with the first expiry of a field. A small hash becomes large above 512 fields or
// kPackedBytesMax bytes. It stays large until it is deleted.
//
// While a field has an expiry (Object::fields), a small hash has a third entry for each field: the
// expiry as a varint, 0 for never. A large one then has the records of field_expiries.h.
//
// An expired field is invisible at once, but stays stored until RemoveExpired().
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"
#include "gateway/types/field_expiries.h"
#include "gateway/types/long_records.h"
#include "gateway/types/members.h"

#include <absl/functional/function_ref.h>

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::types {

struct FieldRead {
  std::string_view name;
  bool wants_value = true;  // False: only looks up whether the field exists.

  // The result.
  bool is_found = false;
  std::string_view value = {};  // Valid until the hash changes or the batch ends.
  uint64_t expiry_ms = 0;       // Unix milliseconds after which the field is gone; 0 for never.
};

// A field in Hash::Edit(). To remove it, clear `is_found`.
struct FieldEdit : FieldRead {
  // `text` must stay valid until the batch ends. Keeps the expiry.
  void SetValue(std::string_view text) {
    value = text;
    is_found = has_new_value = true;
  }

  bool has_new_value = false;
  bool is_changed = false;  // Set by Hash.
};

class Hash {
 public:
  // `object` is the hash at the key, or null if the key is absent.
  Hash(backend::Keyspace& keyspace, int database, std::string_view key,
       const backend::Object* object);

  // The number of stored fields, including expired ones.
  uint64_t size() const { return size_; }

  // The number of fields that have not expired.
  absl::StatusOr<uint64_t> Count() const;

  bool is_hashtable() const { return (flags_ & kHashtable) != 0; }

  // True if a field has ever had an expiry.
  bool had_expiry() const { return (flags_ & kHadExpiry) != 0; }

  // True if a field that has not expired yet has an expiry.
  bool has_expiring_fields() const { return object_.fields && !IsPast(object_.fields.last_ms); }

  bool has_expired_fields() const { return IsPast(object_.fields.first_ms); }

  // Has a collection only if the hash is large.
  const backend::Object& object() const { return object_; }

  absl::Status Read(std::span<FieldRead> fields) const;

  // These visit every field until `visit` returns false. The views are valid only during the call.
  using Visitor = absl::FunctionRef<bool(std::string_view name, std::string_view value)>;
  using ExpiryVisitor =
      absl::FunctionRef<bool(std::string_view name, std::string_view value, uint64_t expiry_ms)>;
  absl::Status VisitAll(Visitor visit) const;
  absl::Status VisitWithExpiries(ExpiryVisitor visit) const;

  // Drops the expired fields from a page of ScanMembers().
  absl::Status DropExpired(MemberPage* page) const;

  // `words` has a name and a value for each field. They must stay valid until the batch ends.
  // `expiries_ms` is empty, or has an expiry for each field, with 0 for never. Returns the number
  // of new fields. Fails as Edit().
  absl::StatusOr<uint64_t> Set(std::span<const std::string_view> words,
                               std::span<const uint64_t> expiries_ms = {});

  // Returns the number of fields that existed. If no field is left, removes the key.
  absl::StatusOr<uint64_t> Remove(std::span<const std::string_view> names);

  // Reads the fields, passes each to `edit` with its index, and stores those for which it returns
  // true. A repeated name sees the earlier change. If no field is left, removes the key.
  // InvalidArgument, without a change, for an expiry above kFieldExpiryMsMax or if
  // CheckMayExpire() fails.
  using Editor = absl::FunctionRef<bool(size_t index, FieldEdit& field)>;
  absl::Status Edit(std::span<const FieldRead> fields, Editor edit);

  // InvalidArgument if older gateways could not read the hash after it has got an expiry.
  absl::Status CheckMayExpire() const;

  // Removes expired fields, and returns their number. `fields_max` limits only a large hash.
  absl::StatusOr<uint64_t> RemoveExpired(size_t fields_max);

 private:
  static constexpr uint8_t kHashtable = 1;
  static constexpr uint8_t kHadExpiry = 2;

  // Asks for the time only if there is an expiry, because that can cost a round trip.
  bool IsPast(uint64_t expiry_ms) const { return expiry_ms != 0 && expiry_ms < keyspace_.now_ms(); }

  void HideIfExpired(FieldRead& field) const;
  absl::Status ReadStored(std::span<FieldRead> fields) const;
  absl::StatusOr<uint64_t> SetPacked(std::span<const std::string_view> words);
  absl::StatusOr<uint64_t> SetRecords(std::span<const std::string_view> words);
  absl::StatusOr<uint64_t> RemovePacked(std::span<const std::string_view> names);
  absl::StatusOr<uint64_t> RemoveRecords(std::span<const std::string_view> names);
  absl::Status StoreSmall(std::span<const FieldRead> before, std::span<const FieldEdit> after);
  absl::Status StoreAll(std::vector<FieldEdit> fields);
  absl::Status StoreRecords(std::span<const FieldRead> before, std::span<const FieldEdit> after);
  void SetExpiring(const backend::ExpiringFields& fields);

  bool is_empty() const {
    return size_ == 0 || (object_.fields.are_all && IsPast(object_.fields.last_ms));
  }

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
  FieldExpiries expiries_;  // Of a large hash.
};

}  // namespace nokv::types
