// The expiries of the fields of a large hash. They have records of their own, so that a new expiry
// rewrites neither the value nor other fields.
//
//   expiry = 't' hash:u64 name              -> expiry_ms:u64     the hash is that of members.h
//   order  = 'x' expiry_ms:u64 hash:u64 name -> nothing
//   node   = 'c' prefix:u64                 -> (digit:u8 fields:varint)...
//   prefix = a bit 1, then the first 0 to 7 digits of an expiry
//   header = swept:u64, little-endian, after the header of the hash
//
// Other numbers are big-endian. The nodes are a radix tree over the 8 digits of an expiry, each of
// 6 bits. A node counts the fields whose expiry begins with its prefix, for each next digit. So 8
// reads give the number of expired fields, or the first or last expiry, for any number of fields.
//
// No order record is before the first expiry and the hash `swept`. Without this bound, each step
// of a removal would have to skip the tombstones of all earlier fields with the same expiry.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"
#include "gateway/types/long_records.h"
#include "gateway/types/members.h"

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::types {

inline constexpr uint64_t kFieldExpiryMsMax = (uint64_t{1} << 48) - 1;
inline constexpr char kExpiryNodeSpace = 'c';

// An expiry of 0 stands for none.
struct ExpiryChange {
  std::string_view name;
  uint64_t before_ms = 0;
  uint64_t after_ms = 0;
};

class FieldExpiries {
 public:
  explicit FieldExpiries(backend::Keyspace& keyspace) : keyspace_(keyspace) {}

  void DecodeHeader(std::string_view header);
  void AppendHeader(std::string& header) const;

  // The key of a field's expiry record, and the expiry in its value.
  static std::string KeyOf(std::string_view name);
  static uint64_t ExpiryIn(std::string_view value);

  // Returns the expiry of each row.
  absl::StatusOr<std::vector<uint64_t>> ReadPage(const backend::Object& hash,
                                                 const MemberPage& page) const;

  absl::StatusOr<uint64_t> CountExpired(const backend::Object& hash) const;

  // Returns the changes that remove the first expired fields. The caller must apply them.
  absl::StatusOr<std::vector<ExpiryChange>> TakeExpired(const backend::Object& hash,
                                                        size_t fields_max);

  // Changes the records, and returns the new count and bounds. The names must differ.
  absl::StatusOr<backend::ExpiringFields> Apply(backend::Object* hash, RecordWriter& writer,
                                                std::span<const ExpiryChange> changes);

 private:
  backend::Keyspace& keyspace_;
  uint64_t swept_ = 0;
};

}  // namespace nokv::types
