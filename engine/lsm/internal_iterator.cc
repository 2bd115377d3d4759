#include "engine/lsm/internal_iterator.h"

#include <string>
#include <utility>

namespace nokv::lsm {
namespace {

class MemtableSource final : public InternalIterator {
 public:
  MemtableSource(const MemTable& memtable, Sequence bound)
      : InternalIterator(bound), cursor_(memtable.NewCursor()) {}

  void SeekToFirst() override {
    cursor_.SeekToFirst();
    SettleForward();
  }

  void SeekToLast() override {
    cursor_.SeekToLast();
    SettleBackward();
  }

  void Seek(std::string_view target) override {
    cursor_.Seek(target);
    SettleForward();
  }

  void SeekBefore(std::string_view target) override {
    cursor_.SeekForPrev(target);
    if (cursor_.Valid() && cursor_.node().key() == target) cursor_.Prev();
    SettleBackward();
  }

  void Prev() override {
    cursor_.Prev();
    SettleBackward();
  }

  absl::Status status() const override { return absl::OkStatus(); }

 private:
  void MovePast(std::string_view) override {
    cursor_.Next();
    SettleForward();
  }

  // If the cursor's key has a visible version, makes that the iterator's position.
  bool Settle() {
    const MemNode& node = cursor_.node();
    const MemVersion* const version =
        MemVersion::AtOrBelow(node.newest.load(std::memory_order_acquire), bound());
    if (version == nullptr) return false;
    StandAt(node.key(), *version);
    return true;
  }

  void SettleForward() {
    for (; cursor_.Valid(); cursor_.Next()) {
      if (Settle()) return;
    }
    StandNowhere();
  }

  void SettleBackward() {
    for (; cursor_.Valid(); cursor_.Prev()) {
      if (Settle()) return;
    }
    StandNowhere();
  }

  KeyTree::Cursor cursor_;
};

class TableSource final : public InternalIterator {
 public:
  TableSource(std::unique_ptr<table::TableIterator> iterator, Sequence bound)
      : InternalIterator(bound), iterator_(std::move(iterator)) {}

  void SeekToFirst() override {
    iterator_->SeekToFirst();
    SettleForward();
  }

  void SeekToLast() override {
    iterator_->SeekToLast();
    SettleBackward();
  }

  void Seek(std::string_view target) override {
    iterator_->Seek(target, bound());
    SettleForward();
  }

  void SeekBefore(std::string_view target) override {
    iterator_->Seek(target, kSequenceMax);  // The newest version of the first key >= target.
    if (iterator_->Valid()) {
      iterator_->Prev();
    } else if (iterator_->status().ok()) {
      iterator_->SeekToLast();
    }
    SettleBackward();
  }

  void Prev() override {
    seen_.assign(iterator_->entry().key);
    do {
      iterator_->Prev();
    } while (iterator_->Valid() && iterator_->entry().key == seen_);
    SettleBackward();
  }

  absl::Status status() const override { return iterator_->status(); }

 private:
  void MovePast(std::string_view key) override {
    do {
      iterator_->Next();
    } while (iterator_->Valid() && AreEqualKeys(iterator_->entry().key, key));
    SettleForward();
  }

  // Moves forward to the first visible version, which may be the current one.
  void SettleForward() {
    while (iterator_->Valid() && iterator_->entry().sequence > bound()) iterator_->Next();
    Note();
  }

  // Called at the oldest version of a key. Moves to the newest visible version of this key. If the
  // key has no visible version, moves to the nearest smaller key with a visible version.
  void SettleBackward() {
    while (iterator_->Valid()) {
      if (iterator_->entry().sequence <= bound()) {
        seen_.assign(iterator_->entry().key);
        iterator_->Seek(seen_, bound());
        break;
      }
      seen_.assign(iterator_->entry().key);
      do {
        iterator_->Prev();
      } while (iterator_->Valid() && iterator_->entry().key == seen_);
    }
    Note();
  }

  void Note() {
    if (iterator_->Valid()) {
      StandAt(iterator_->entry(), iterator_->cursor());
    } else {
      StandNowhere();
    }
  }

  const std::unique_ptr<table::TableIterator> iterator_;
  std::string seen_;
};

}  // namespace

std::unique_ptr<InternalIterator> NewMemtableSource(const MemTable& memtable, Sequence bound) {
  return std::make_unique<MemtableSource>(memtable, bound);
}

std::unique_ptr<InternalIterator> NewTableSource(std::unique_ptr<table::TableIterator> iterator,
                                                 Sequence bound) {
  return std::make_unique<TableSource>(std::move(iterator), bound);
}

}  // namespace nokv::lsm
