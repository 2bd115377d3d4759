// Iterates over the entries of one block.
//
// Thread-safety: none.
#pragma once

#include "engine/base/key_buffer.h"
#include "engine/table/block.h"
#include "engine/table/entry.h"
#include "engine/table/entry_codec.h"

#include <string_view>

namespace nokv::table {

class BlockCursor {
 public:
  // `sequence` is that of all versions if the table was built without sequences, otherwise 0.
  explicit BlockCursor(Sequence sequence = 0) : sequence_(sequence) {}

  // Switches to `block` and keeps it alive. `block` may be empty. Seek before you call entry().
  void Reset(BlockRef block);

  bool valid() const { return valid_; }

  // Views in the entry stay valid until the next call that is not const.
  const Entry& entry() const { return entry_; }

  void SeekToFirst();
  void SeekToLast();

  // Finds the first version at or after (key, sequence). valid() is false if there is none.
  void Seek(std::string_view key, Sequence sequence);

  // Require valid(). Moving beyond either end makes the cursor invalid.
  void Next();
  void Prev();

  // Like Next(), without a call. At the last entry it stays there and returns false.
  [[gnu::always_inline]] bool TryNext() {
    if (next_offset_ >= entries_.size()) return false;
    Decode(next_offset_);
    return true;
  }

  // False if the next entry of the block has another key. True if it may have the same key, and at
  // the last entry. Needs no comparison of keys, except of one byte.
  [[gnu::always_inline]] bool MayRepeatKey() const {
    EntryHead head;
    const char* const suffix =
        DecodeEntryHead(entries_.data() + next_offset_, entries_.data() + entries_.size(), &head);
    if (suffix == nullptr) return true;
    const std::string_view key = key_.view();
    if (size_t{head.shared} + head.unshared != key.size()) return false;
    return head.unshared == 0 || suffix[0] == key[head.shared];
  }

 private:
  // Like Decode(), but the end of the entries makes the cursor invalid.
  void ReadFrom(uint32_t offset);

  // Reads the entry at `offset`, which must be a restart or follow the entry whose key is in key_.
  [[gnu::always_inline]] void Decode(uint32_t offset) {
    EntryHead head;
    const char* const suffix =
        DecodeEntryHead(entries_.data() + offset, entries_.data() + entries_.size(), &head);
    const char* const body = suffix + head.unshared;
    offset_ = offset;
    next_offset_ = static_cast<uint32_t>(body + head.body_bytes - entries_.data());
    key_.ReplaceAfter(head.shared, {suffix, head.unshared});
    DecodeCheckedEntryBody({body, head.body_bytes}, &entry_);
    entry_.sequence |= sequence_;  // One of them is 0.
    entry_.key = key_.view();
  }

  const Sequence sequence_;
  BlockRef block_;
  std::string_view entries_;  // Of `block_`.
  bool valid_ = false;
  uint32_t offset_ = 0;       // Offset of the current entry.
  uint32_t next_offset_ = 0;  // Offset of the entry after it.
  KeyBuffer key_;             // The current entry's whole key: blocks hold only suffixes.
  Entry entry_;
};

}  // namespace nokv::table
