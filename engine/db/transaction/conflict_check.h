// Checks whether keys, or ranges of keys, have changed since a given sequence.
//
// Repeat these steps until the write succeeds, or fails although has_new_tables() is false:
//   SearchTables(state)   searches tables, without locks; may read the disk
//   DBImpl::WriteIf()     calls Check() under the lock of WriteBuffer; searches memtables
//
// Flushes and bulk loads can add tables at any time. If tables were added since SearchTables(),
// Check() fails, and both steps must be repeated. The repeated search reads only the new tables.
//
// The caller must hold a snapshot at the sequence. Otherwise a compaction could drop a deletion
// together with the deleted value, and the key would look unchanged. Merge() holds no snapshot, but
// reads the key again whenever tables were added.
//
// Thread-safety: none.
#pragma once

#include "engine/db/state/read_state.h"
#include "engine/db/write_condition.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv {

// The keys in [start, end). An empty `end` means no upper bound.
struct CheckedRange {
  uint16_t family = 0;
  std::string start;
  std::string end;

  bool Contains(std::string_view key) const { return key >= start && (end.empty() || key < end); }
};

class ConflictCheck final : public WriteCondition {
 public:
  explicit ConflictCheck(Sequence since)
      : since_(since),
        searched_below_(since + 1),
        tables_end_(log::SegmentOf(since)),
        newest_load_(since) {}

  // Adds a key to check. The bytes of `key` must stay valid.
  void AddKey(uint16_t family, std::string_view key);

  void AddRange(CheckedRange range) { ranges_.push_back(std::move(range)); }

  // Returns Aborted if a key or range has changed.
  absl::Status SearchTables(const ReadState& state);

  // Marks all tables of `state` as searched. Call this instead of SearchTables() if the caller has
  // read the keys in `state`.
  void SkipTables(const ReadState& state);

  absl::Status Check(const ReadState& state) override;

  // True if the last Check() failed only because tables were added.
  bool has_new_tables() const { return has_new_tables_; }

 private:
  struct Key {
    uint16_t family;
    std::string_view key;
    uint64_t hash;
  };

  // True if `state` has tables that may contain changes and were not searched.
  bool HasNewTables(const ReadState& state) const;
  absl::StatusOr<bool> HasChanged(const lsm::Family& family, const Key& key) const;
  absl::StatusOr<bool> HasChanged(const lsm::Family& family, const CheckedRange& range) const;
  bool HasChanged(const MemtableSet& memtables) const;

  const Sequence since_;
  std::vector<Key> keys_;
  std::vector<CheckedRange> ranges_;
  Sequence searched_below_;  // Tables in which all changes are older than this need no search.
  uint32_t tables_end_;      // Rows in segments before this one are in tables that were searched.
  Sequence newest_load_;     // Bulk loads up to this sequence were searched.
  bool has_new_tables_ = false;
};

}  // namespace nokv
