// A reference names one change, without its value. The byte order of references is the order in
// which changes are delivered.
//
//   reference := commit u64 big-endian | start u64 big-endian | mvcc::KeyPrefix()
//   block     := (size varint | reference)*
//
// A position is a reference, or the result of PositionAfter().
//
// Thread-safety: pure functions and values.
#pragma once

#include "engine/base/codec.h"
#include "engine/base/status.h"
#include "raftstore/store/storage/rows.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::store {

inline constexpr size_t kReferenceHeadBytes = 16;

void SetReference(std::string& out, uint64_t commit_ts, uint64_t start_ts, std::string_view prefix);

// Makes the reference to a row of the write family. Returns false if the row is no put or delete.
// `record` may lack its value.
absl::StatusOr<bool> ReferToRow(std::string& out, std::string_view key, std::string_view record);

// The position after all changes at `commit_ts`.
std::string PositionAfter(uint64_t commit_ts);

inline uint64_t CommitTsOf(std::string_view position) {
  return __builtin_bswap64(LoadFixed<uint64_t>(position.data()));
}

inline uint64_t StartTsOf(std::string_view position) { return CommitTsOf(position.substr(8)); }

inline std::string_view PrefixOf(std::string_view position) {
  return position.substr(kReferenceHeadBytes);
}

// The highest timestamp with no change after `position`.
inline uint64_t PassedTsOf(std::string_view position) {
  return CommitTsOf(position) - (PrefixOf(position).empty() ? 0 : 1);
}

template <typename Visit>
void ForEachReference(std::string_view block, Visit&& visit) {
  Decoder decoder(block);
  for (std::string_view reference; decoder.LengthPrefixed(&reference);) visit(reference);
}

// Sorted, disjoint ranges of encoded keys.
class RowSet {
 public:
  // Adds a range after all others. Joins it with the last one if they touch.
  void Append(RowRange range);

  bool Contains(std::string_view prefix) const { return Find(prefix) != nullptr; }

  bool Contains(const RowRange& range) const;

  const std::vector<RowRange>& ranges() const { return ranges_; }

 private:
  const RowRange* Find(std::string_view prefix) const;

  std::vector<RowRange> ranges_;
};

// Sorts the references between two positions, in bounded memory.
class ReferenceSorter {
 public:
  ReferenceSorter(std::string after, std::string through, size_t bytes_max);

  bool Wants(std::string_view reference) const {
    return reference > after_ && reference <= through_;
  }

  // Requires Wants(). Returns true if the sorter is full: call Halve() or Clear() then.
  bool Add(std::string_view reference);

  // Drops the later half of the references, and lowers through() to the last one that stays.
  void Halve();

  void Clear();

  // Without duplicates. Valid until the sorter changes.
  std::vector<std::string_view> Sorted() const;

  const std::string& after() const { return after_; }

  const std::string& through() const { return through_; }

  size_t size_bytes() const { return block_.size() + count_ * sizeof(std::string_view); }

 private:
  std::vector<std::string_view> All() const;

  std::string after_;
  std::string through_;
  size_t bytes_max_;
  std::string block_;
  size_t count_ = 0;
};

}  // namespace nokv::store
