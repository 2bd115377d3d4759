#include "engine/lsm/level_iterator.h"

#include "engine/base/key_compare.h"
#include "engine/table/block_cursor.h"

#include <algorithm>
#include <utility>

namespace nokv::lsm {
namespace {

class LevelIterator final : public table::TableIterator {
 public:
  LevelIterator(TableList tables, bool fill_cache)
      : owned_(std::move(tables)), tables_(owned_), fill_cache_(fill_cache) {}

  explicit LevelIterator(const TableList* tables) : tables_(*tables), fill_cache_(true) {}

  void SeekToFirst() override {
    Open(0);
    if (current_ != nullptr) current_->SeekToFirst();
    SkipEmptyForward();
  }

  void SeekToLast() override {
    Open(tables_.size() - 1);
    if (current_ != nullptr) current_->SeekToLast();
    SkipEmptyBackward();
  }

  void Seek(std::string_view key, Sequence sequence) override {
    Open(FirstTableFor(tables_, key));
    if (current_ != nullptr) current_->Seek(key, sequence);
    // The largest key of this table may be the end of a range tombstone. Then the versions of that
    // key are in the next table.
    while (AtEndOfTable()) {
      Open(index_ + 1);
      if (current_ != nullptr) current_->Seek(key, sequence);
    }
    Note();
  }

  void Next() override {
    current_->Next();
    if (!current_->Valid()) SkipEmptyForward();
  }

  void Prev() override {
    current_->Prev();
    if (!current_->Valid()) SkipEmptyBackward();
  }

  absl::Status status() const override {
    return current_ == nullptr ? absl::OkStatus() : current_->status();
  }

 private:
  void Open(size_t index) {
    if (index < tables_.size() && current_ != nullptr && index == index_) return;
    index_ = index;
    current_ = index < tables_.size() ? tables_[index]->table->NewIterator(fill_cache_) : nullptr;
  }

  // A failed table ends the iteration, so that its status is seen.
  bool AtEndOfTable() const {
    return current_ != nullptr && !current_->Valid() && current_->status().ok();
  }

  void SkipEmptyForward() {
    while (AtEndOfTable()) {
      Open(index_ + 1);
      if (current_ != nullptr) current_->SeekToFirst();
    }
    Note();
  }

  void SkipEmptyBackward() {
    while (AtEndOfTable()) {
      Open(index_ - 1);  // Wraps before the first table; Open() then finds none.
      if (current_ != nullptr) current_->SeekToLast();
    }
    Note();
  }

  // StandAt() keeps a pointer: a table iterator's entry stays at one address while it is valid.
  void Note() {
    if (current_ == nullptr || !current_->Valid()) return StandAt(nullptr);
    StandAt(&current_->entry(), current_->cursor());
  }

  const TableList owned_;  // Empty if the caller keeps the tables open.
  const TableList& tables_;
  const bool fill_cache_;
  size_t index_ = 0;
  std::unique_ptr<table::TableIterator> current_;
};

bool IsAfter(const table::TableIterator* a, const table::TableIterator* b) {
  const table::Entry& x = a->entry();
  const table::Entry& y = b->entry();
  const int order = CompareKeys(x.key, y.key);
  return order != 0 ? order > 0 : x.sequence < y.sequence;
}

}  // namespace

std::unique_ptr<table::TableIterator> NewLevelIterator(TableList tables, bool fill_cache) {
  return std::make_unique<LevelIterator>(std::move(tables), fill_cache);
}

std::unique_ptr<table::TableIterator> NewBorrowingLevelIterator(const TableList& tables) {
  return std::make_unique<LevelIterator>(&tables);
}

MergingIterator::MergingIterator(std::vector<std::unique_ptr<table::TableIterator>> sources)
    : sources_(std::move(sources)) {}

void MergingIterator::SeekToFirst() {
  for (const auto& source : sources_) source->SeekToFirst();
  Rebuild();
}

void MergingIterator::Rebuild() {
  heap_.clear();
  for (const auto& source : sources_) {
    if (source->Valid()) heap_.push_back(source.get());
  }
  std::make_heap(heap_.begin(), heap_.end(), IsAfter);
}

void MergingIterator::Next() {
  table::BlockCursor* const cursor = heap_.front()->cursor();
  if (cursor == nullptr || !cursor->TryNext()) heap_.front()->Next();
  if (!heap_.front()->Valid()) {
    heap_.front() = heap_.back();
    heap_.pop_back();
  }
  // Only the first iterator is out of order. It mostly stays first, because one source has most of
  // the versions.
  for (size_t at = 0, child = 1; child < heap_.size(); at = child, child = 2 * at + 1) {
    if (child + 1 < heap_.size() && IsAfter(heap_[child], heap_[child + 1])) ++child;
    if (!IsAfter(heap_[at], heap_[child])) return;
    std::swap(heap_[at], heap_[child]);
  }
}

absl::Status MergingIterator::status() const {
  for (const auto& source : sources_) RETURN_IF_ERROR(source->status());
  return absl::OkStatus();
}

}  // namespace nokv::lsm
