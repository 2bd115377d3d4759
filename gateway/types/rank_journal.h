// The changes of a sorted set that the stored counts of its RankIndex (rank_index.h) don't include.
//
// Usually the counts are stored when the batch ends. But in a busy set that is half of all records
// that are written. So an embedded database may keep the counts in memory for many batches. It then
// stores the changes themselves, in one record for each batch:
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

// Returns the key of the journal's record with this number.
std::string JournalKey(size_t number);

class RankJournal {
 public:
  // Reads the stored changes. Call this before the other functions.
  absl::Status Load(backend::Keyspace& keyspace, const backend::Collection& collection);

  // `score` is from NumberOfScore().
  void Add(uint64_t score, std::string_view member, bool is_added);

  bool empty() const { return all_.changes == 0; }

  // The number of changes that are not stored.
  size_t unstored() const { return all_.changes - stored_.changes; }

  // The number of changes that TakeUncounted() has not returned.
  size_t uncounted() const { return all_.changes - counted_.changes; }

  bool has_records() const { return records_ > 0; }

  // True if Load() has found changes, until Clear().
  bool was_loaded() const { return was_loaded_; }

  // Returns true if the journal is too long to be stored, for a set with so many elements.
  bool IsFull(uint64_t elements) const;

  // Stores the new changes.
  void Store(backend::Keyspace& keyspace, const backend::Collection& collection);

  // Returns the uncounted changes in the order of the elements. An element that was added and
  // removed again is not among them. The members are valid until the journal changes.
  std::vector<RankIndex::Change> TakeUncounted();

  // Removes all changes, also from the records. Call this when the counts are stored.
  void Clear(backend::Keyspace& keyspace, const backend::Collection& collection);

  // The size in memory.
  size_t bytes() const { return encoded_.capacity(); }

 private:
  // The first changes of the journal, and their encoded size.
  struct Part {
    size_t changes = 0;
    size_t bytes = 0;
  };

  // Returns the changes after `part`.
  std::string_view After(const Part& part) const {
    return std::string_view(encoded_).substr(encoded_.size() - (all_.bytes - part.bytes));
  }

  std::string encoded_;  // The last changes: at least those that are not stored or not counted.
  Part all_;
  Part stored_;
  Part counted_;
  size_t records_ = 0;
  bool was_loaded_ = false;
};

}  // namespace nokv::types
