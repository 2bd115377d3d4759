// A batch of changes, applied atomically and in the order in which they were added.
//
// Thread-safety: none; a batch may be written to several databases, one after the other.
#pragma once

#include "engine/groups.h"
#include "engine/options.h"

#include <absl/time/time.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace nokv {

enum class ChangeKind : uint8_t { kSet = 1, kDelete = 2, kDeleteRange = 3 };

struct Change {
  ChangeKind kind;
  ColumnFamilyHandle column_family;
  uint64_t expiry_ms;      // Unix milliseconds at which the key expires; 0 for never.
  std::string_view key;    // For kDeleteRange: the first key of the range.
  std::string_view value;  // For kDeleteRange: the end of the range, not included.
  EntryPart part = {};     // Only for a store: see WriteBatch::SetFromEntry().
  // If finite, the key expires this long after the write, and `expiry_ms` isn't used.
  absl::Duration ttl = absl::InfiniteDuration();
};

class WriteBatch {
 public:
  void Set(std::string_view key, std::string_view value,
           ColumnFamilyHandle column_family = kDefaultColumnFamily) {
    Add({ChangeKind::kSet, column_family, 0, key, value});
  }

  // The key expires at `expiry_ms`, in Unix milliseconds. DB::Write() returns InvalidArgument for a
  // past date before September 2001 (10^12), because that is probably a duration.
  void SetWithExpiry(std::string_view key, std::string_view value, uint64_t expiry_ms,
                     ColumnFamilyHandle column_family = kDefaultColumnFamily) {
    Add({ChangeKind::kSet, column_family, expiry_ms, key, value});
  }

  // The key expires `ttl` after the batch is written. DB::Write() returns InvalidArgument unless
  // `ttl` is at least a millisecond.
  void SetWithTTL(std::string_view key, std::string_view value, absl::Duration ttl,
                  ColumnFamilyHandle column_family = kDefaultColumnFamily) {
    Add({ChangeKind::kSet, column_family, 0, key, value, {}, ttl});
  }

  void Delete(std::string_view key, ColumnFamilyHandle column_family = kDefaultColumnFamily) {
    Add({ChangeKind::kDelete, column_family, 0, key, {}});
  }

  // Another name of Delete(), as in DB.
  void Del(std::string_view key, ColumnFamilyHandle column_family = kDefaultColumnFamily) {
    Delete(key, column_family);
  }

  // Deletes every key in [start, end).
  void DeleteRange(std::string_view start, std::string_view end,
                   ColumnFamilyHandle column_family = kDefaultColumnFamily) {
    Add({ChangeKind::kDeleteRange, column_family, 0, start, end});
  }

  void Add(const Change& change);

  void Clear();

  size_t count() const { return count_; }

  bool empty() const { return count_ == 0; }

  size_t size_bytes() const { return bytes_.size(); }

  // Calls visit(const Change&) for each change in order.
  template <typename Visitor>
  void ForEach(Visitor&& visit) const {
    std::string_view rest = bytes_;
    while (!rest.empty()) visit(TakeFirst(rest));
  }

  // --- Only for a store that replicates key ranges (groups.h).

  // Like Set(), for a value that is already in the log as part of a group's entry. While that entry
  // exists, a large value is stored as a reference to it and not written again. InvalidArgument if
  // the entry has other bytes at this position.
  void SetFromEntry(std::string_view key, std::string_view value, const EntryPart& part,
                    ColumnFamilyHandle column_family = kDefaultColumnFamily) {
    Add({ChangeKind::kSet, column_family, 0, key, value, part});
  }

 private:
  static Change TakeFirst(std::string_view& rest);

  std::string bytes_;
  size_t count_ = 0;
};

}  // namespace nokv
