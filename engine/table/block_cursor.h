// Iterates over the entries of one block.
//
// Thread-safety: none.
#pragma once

#include "engine/base/key_buffer.h"
#include "engine/table/block.h"
#include "engine/table/entry.h"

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

 private:
  void ReadFrom(uint32_t offset);

  const Sequence sequence_;
  BlockRef block_;
  bool valid_ = false;
  uint32_t offset_ = 0;       // Offset of the current entry.
  uint32_t next_offset_ = 0;  // Offset of the entry after it.
  KeyBuffer key_;             // The current entry's whole key: blocks hold only suffixes.
  Entry entry_;
};

}  // namespace nokv::table
