// Iterates over the records of a range that are stored in the engine.
//
// Thread-safety: none.
#pragma once

#include "engine/iterator.h"
#include "gateway/backend/record_changes.h"

#include <string_view>

namespace nokv::backend {

class EngineRecords final : public StoredRecords {
 public:
  EngineRecords(Iterator& iterator, const EncodedRange& bounds, bool is_reverse)
      : iterator_(iterator), bounds_(bounds), is_reverse_(is_reverse) {
    if (is_reverse) {
      iterator_.SeekForPrev(bounds.end);
      if (iterator_.Valid() && iterator_.key() == bounds.end) iterator_.Prev();
    } else {
      iterator_.Seek(bounds.start);
    }
  }

  bool Valid() const override {
    if (!iterator_.Valid()) return false;
    return is_reverse_ ? iterator_.key() >= bounds_.start : iterator_.key() < bounds_.end;
  }

  std::string_view key() const override { return iterator_.key(); }

  std::string_view value() override { return iterator_.value(); }

  void Next() override {
    if (!iterator_.Valid()) return;  // The value could not be read.
    is_reverse_ ? iterator_.Prev() : iterator_.Next();
  }

 private:
  Iterator& iterator_;
  const EncodedRange& bounds_;
  const bool is_reverse_;
};

}  // namespace nokv::backend
