// An internal iterator over one source: a memtable, a table or a level. For each key it shows the
// newest version at or below a sequence bound, also if that is a deletion. It moves in key order,
// in both directions. Range tombstones are not applied here.
//
// Thread-safety: none.
#pragma once

#include "engine/base/key_compare.h"
#include "engine/lsm/memtable.h"
#include "engine/table/block_cursor.h"
#include "engine/table/table.h"

#include <memory>
#include <string_view>

namespace nokv::lsm {

class InternalIterator {
 public:
  virtual ~InternalIterator() = default;

  bool Valid() const { return entry_ != nullptr || version_ != nullptr; }

  virtual void SeekToFirst() = 0;
  virtual void SeekToLast() = 0;
  virtual void Seek(std::string_view target) = 0;        // First key >= target.
  virtual void SeekBefore(std::string_view target) = 0;  // Last key < target.
  virtual void Prev() = 0;

  // Moves to the next key. `key` must equal key() and be in memory that this call doesn't change.
  // Mostly that is the next entry of the same table block, which needs no call.
  [[gnu::always_inline]] void NextAfter(std::string_view key) {
    if (cursor_ != nullptr) {
      const bool may_repeat = cursor_->MayRepeatKey();
      const table::Entry& next = cursor_->entry();
      const bool has_arrived = cursor_->TryNext() && next.sequence <= bound_ &&
                               !(may_repeat && AreEqualKeys(next.key, key));
      if (has_arrived) return StandAt(next, cursor_);
    }
    MovePast(key);
  }

  std::string_view key() const { return key_; }

  Sequence sequence() const { return sequence_; }

  // The current version: exactly one of the two is not null.
  const table::Entry* table_entry() const { return entry_; }

  const MemVersion* mem_version() const { return version_; }

  virtual absl::Status status() const = 0;

 protected:
  explicit InternalIterator(Sequence bound) : bound_(bound) {}

  Sequence bound() const { return bound_; }

  // Moves to the first visible version of a key after `key`. The source is at a version of `key`,
  // or at one that is not visible.
  virtual void MovePast(std::string_view key) = 0;

  // Each move stores the new position here, so that reading it needs no virtual call. That pays
  // because a merge mostly compares positions.
  void StandNowhere() {
    entry_ = nullptr;
    version_ = nullptr;
    cursor_ = nullptr;
  }

  // `cursor` is that of table::TableIterator.
  void StandAt(const table::Entry& entry, table::BlockCursor* cursor) {
    cursor_ = cursor;
    entry_ = &entry;
    key_ = entry.key;
    sequence_ = entry.sequence;
  }

  void StandAt(std::string_view key, const MemVersion& version) {
    version_ = &version;
    key_ = key;
    sequence_ = version.sequence;
  }

 private:
  const Sequence bound_;
  table::BlockCursor* cursor_ = nullptr;
  const table::Entry* entry_ = nullptr;
  const MemVersion* version_ = nullptr;
  std::string_view key_;
  Sequence sequence_ = 0;
};

// `memtable` must outlive the iterator.
std::unique_ptr<InternalIterator> NewMemtableSource(const MemTable& memtable, Sequence bound);

std::unique_ptr<InternalIterator> NewTableSource(std::unique_ptr<table::TableIterator> iterator,
                                                 Sequence bound);

}  // namespace nokv::lsm
