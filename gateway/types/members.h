// Stores the members of large collections as records that are found by name: the fields of a hash,
// and the members of a set or a sorted set.
//
//   key of the record = 'm' hash:u64 member          the hash is big-endian
//
// So the members are ordered by their hashes. A cursor of HSCAN, SSCAN or ZSCAN is a hash, and the
// server keeps no state for a scan. Hashes are distributed evenly, so a random member is found
// without counting.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/key_encoding.h"
#include "gateway/backend/keyspace.h"

#include <absl/container/fixed_array.h>
#include <absl/container/inlined_vector.h>

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::types {

using backend::kMemberPrefixBytes;
using backend::kMemberSpace;

// Returns the length of the longest member that can be stored without chunks (long_records.h).
size_t MemberBytesMax();

// Returns false if the member needs chunks. Members of up to 65,000 bytes fit.
bool MemberFits(std::string_view member);

// A list with one item for each member that a command names. Most commands name one or a few, and
// these need no allocation.
template <typename Item>
using PerMember = absl::InlinedVector<Item, 4>;

// Builds the record keys of several members, with at most one allocation.
class MemberKeys {
 public:
  // `members_bytes` must be at least the total size of the members.
  MemberKeys(size_t members, size_t members_bytes)
      : bytes_(members * kMemberPrefixBytes + members_bytes) {}

  MemberKeys(const MemberKeys&) = delete;
  MemberKeys& operator=(const MemberKeys&) = delete;

  // The returned key is valid as long as this object.
  std::string_view Add(std::string_view member);

 private:
  absl::FixedArray<char> bytes_;
  size_t used_bytes_ = 0;
};

inline std::string_view MemberOf(std::string_view record_key) {
  return record_key.substr(kMemberPrefixBytes);
}

size_t TotalBytes(std::span<const std::string_view> texts);

// Looks up which of the members exist. The result has one item for each member, in order. It refers
// to `keys`, which must have room for them.
absl::StatusOr<PerMember<backend::RecordRead>> LookUpMembers(
    backend::Keyspace& keyspace, const backend::Object& object,
    std::span<const std::string_view> members, MemberKeys* keys);

// Counts the different members that exist, or those that don't exist if `is_found` is false.
uint64_t CountMembers(std::span<const backend::RecordRead> reads, bool is_found);

// Commands that need many elements at once keep them in memory, up to this limit. CheckKeptBytes()
// returns ResourceExhausted above it. With enough memory, one element of the largest size fits.
size_t KeptBytesMax(const backend::Keyspace& keyspace);

absl::Status CheckKeptBytes(const backend::Keyspace& keyspace, size_t bytes);

// Returns the range of all members, in the order of their hashes.
backend::RecordRange AllMembers(const backend::Collection& collection);

// A page of HSCAN, SSCAN or ZSCAN.
struct MemberPage {
  struct Row {
    std::string member;
    std::string value;
  };

  std::vector<Row> rows;
  uint64_t next_cursor = 0;  // 0 after the last page.
};

// Reads the members from `cursor` on. A cursor is the first 52 bits of a hash. Members with equal
// cursors are always on one page, so a page can have more than `members_max` rows. It has fewer if
// they are large: it ends after about 16 MiB.
absl::StatusOr<MemberPage> ScanMembers(backend::Keyspace& keyspace, const backend::Object& object,
                                       uint64_t cursor, size_t members_max);

// Calls `take` with random members of the object until it returns false. Every member has the
// same chance each time. `size` is the number of members and must not be 0. The same `seed` gives
// the same members, so that a command can run again. `count` is how many members the caller will
// probably take: on a cluster, they are read together.
absl::Status SampleMembers(backend::Keyspace& keyspace, const backend::Object& object,
                           uint64_t size, uint64_t seed, size_t count,
                           absl::FunctionRef<bool(const backend::Record&)> take);

}  // namespace nokv::types
