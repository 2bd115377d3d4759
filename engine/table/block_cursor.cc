#include "engine/table/block_cursor.h"

#include "engine/base/check.h"

#include <utility>

namespace nokv::table {

void BlockCursor::Reset(BlockRef block) {
  valid_ = false;
  block_ = std::move(block);
  entries_ = block_ ? block_->entries() : std::string_view();
}

void BlockCursor::ReadFrom(uint32_t offset) {
  valid_ = offset < entries_.size();
  if (valid_) Decode(offset);
}

void BlockCursor::SeekToFirst() {
  PrefetchBytesForLater(entries_.data(), entries_.size() / 4);
  ReadFrom(0);
}

void BlockCursor::SeekToLast() {
  ReadFrom(block_->restart_offset(block_->restarts() - 1));
  while (next_offset_ < entries_.size()) ReadFrom(next_offset_);
}

void BlockCursor::Seek(std::string_view key, Sequence sequence) {
  const Block::Place place = block_->Seek(key, sequence);
  key_.Assign(key.substr(0, place.shared));  // The prefix shared with the key before the entry.
  ReadFrom(place.offset);
}

void BlockCursor::Next() {
  NOKV_DCHECK(valid_);
  ReadFrom(next_offset_);
}

void BlockCursor::Prev() {
  NOKV_DCHECK(valid_);
  if (offset_ == 0) {
    valid_ = false;
    return;
  }
  const uint32_t here = offset_;
  ReadFrom(block_->restart_offset(block_->RestartBefore(here - 1)));
  while (next_offset_ < here) ReadFrom(next_offset_);
}

}  // namespace nokv::table
