// The changes of a sorted set that the counts of its RankIndex (rank_index.h) don't include yet.
//
// Usually the counts are updated when the batch ends. But in a busy set that is a quarter of all
// records that are written. So an embedded database may store the changes themselves, in one record
// for each batch, and count those of many batches together:
//
//   record = 'j' number:u16 -> change...       number: big-endian, from 0, without gaps
//   change = kind:varint score:u64 member      kind: twice the member's length, plus 1 if added
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"
#include "gateway/types/rank_index.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::types {

class RankJournal {
 public:
  // Reads the stored changes. Call this before the other functions.
  absl::Status Load(backend::Keyspace& keyspace, const backend::Collection& collection);

  // `score` is from NumberOfScore().
  void Add(uint64_t score, std::string_view member, bool is_added);

  size_t changes() const { return changes_; }

  // The number of changes that are not stored.
  size_t new_changes() const { return changes_ - stored_changes_; }

  // Returns true if the journal is too long to be stored, for a set with so many elements.
  bool IsFull(uint64_t elements) const;

  // Stores the new changes.
  void Store(backend::Keyspace& keyspace, const backend::Collection& collection);

  // Returns all changes in the order of the elements, and removes them, also from the records. An
  // element that was added and removed again is not among them.
  std::vector<RankIndex::Change> Take(backend::Keyspace& keyspace,
                                      const backend::Collection& collection);

  // The size in memory.
  size_t bytes() const { return encoded_.capacity(); }

 private:
  std::string encoded_;
  size_t changes_ = 0;
  size_t stored_changes_ = 0;
  size_t stored_bytes_ = 0;  // Of `encoded_`.
  size_t records_ = 0;
};

}  // namespace nokv::types
