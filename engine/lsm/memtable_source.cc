#include "engine/lsm/memtable_source.h"

#include "engine/base/check.h"
#include "engine/base/prefetch.h"
#include "engine/log/segment.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace nokv::lsm {
namespace {

class MemTableSource final : public table::TableIterator {
 public:
  MemTableSource(const MemTable& memtable, std::vector<Sequence> snapshots, RecordReader reader,
                 SourceHooks hooks)
      : cursor_(memtable.NewCursor()),
        snapshots_(std::move(snapshots)),
        reader_(std::move(reader)),
        hooks_(std::move(hooks)) {}

  void SeekToFirst() override {
    cursor_.SeekToFirst();
    taken_ = entered_ = 0;
    while (taken_ < kKeysAhead - 1 && cursor_.Valid()) TakeKey();
    EnterKey();
  }

  void Next() override {
    const Sequence newer = version_->sequence;
    // Don't visit old versions that nobody needs: each of them costs a cache miss.
    const bool is_only_one = snapshots_.empty() && !node_->has_ordinals;
    do {
      version_ = is_only_one ? nullptr : version_->older;
    } while (version_ != nullptr && version_->ordinal == kNoOrdinal && IsShadowed(newer));
    if (version_ != nullptr) {
      Load();
      return;
    }
    EnterKey();
  }

  absl::Status status() const override { return status_; }

  void SeekToLast() override { NOKV_CHECK(false); }

  void Seek(std::string_view, Sequence) override { NOKV_CHECK(false); }

  void Prev() override { NOKV_CHECK(false); }

 private:
  // Nodes, versions and records are in the order of the writes, so each is a cache miss. They are
  // prefetched one after the other, while earlier keys are flushed.
  static constexpr size_t kKeysAhead = 32;

  const MemNode& NodeAt(size_t number) const { return *ahead_[number % kKeysAhead]; }

  const MemVersion& NewestAt(size_t number) const {
    return *NodeAt(number).newest.load(std::memory_order_acquire);
  }

  void TakeKey() {
    ahead_[taken_++ % kKeysAhead] = &cursor_.node();
    cursor_.Next();
  }

  void EnterKey() {
    if (cursor_.Valid()) TakeKey();
    if (entered_ == taken_) return StandAt(nullptr);
    if (entered_ + kKeysAhead / 2 < taken_) PrefetchLine(&NewestAt(entered_ + kKeysAhead / 2));
    if (entered_ + kKeysAhead / 4 < taken_ && hooks_.prefetch != nullptr) {
      const MemVersion& soon = NewestAt(entered_ + kKeysAhead / 4);
      if (!soon.is_delete && (soon.ordinal == kNoOrdinal || soon.has_expiry)) hooks_.prefetch(soon);
    }
    node_ = &NodeAt(entered_);
    version_ = &NewestAt(entered_++);
    Load();
  }

  // Whether every snapshot that sees version_ also sees the version with the sequence `newer`.
  bool IsShadowed(Sequence newer) const {
    const auto first = std::lower_bound(snapshots_.begin(), snapshots_.end(), version_->sequence);
    return first == snapshots_.end() || *first >= newer;
  }

  void Load() {
    entry_ = {};
    entry_.key = node_->key();
    entry_.sequence = version_->sequence;
    StandAt(&entry_);
    if (version_->is_delete) return;
    const bool is_large = version_->ordinal != kNoOrdinal;
    entry_.kind = is_large ? table::EntryKind::kHandle : table::EntryKind::kInline;
    if (is_large) {
      entry_.handle = {log::SegmentOf(version_->sequence), version_->ordinal,
                       version_->record_bytes};
      if (!version_->has_expiry) return;
    }
    const absl::Status loaded = LoadRecord(is_large);
    if (loaded.ok()) return;
    if (hooks_.tolerate != nullptr && hooks_.tolerate(*version_, loaded)) {
      entry_.kind = table::EntryKind::kHandle;
      entry_.value = {};
      entry_.handle = {log::SegmentOf(version_->sequence), log::kLostOrdinal,
                       log::kRecordHeaderBytes};
      return;
    }
    status_ = loaded;
    StandAt(nullptr);
  }

  absl::Status LoadRecord(bool is_large) {
    ASSIGN_OR_RETURN(const log::Record record, reader_(*version_, &scratch_));
    entry_.expiry_ms = record.expiry_ms;
    if (is_large) return absl::OkStatus();
    if (!version_->is_part) {
      entry_.value = record.value;
      return absl::OkStatus();
    }
    const std::optional<log::PartReference> reference =
        log::DecodePartReference(record.value, version_->sequence);
    if (!reference.has_value()) {
      return DataLossError("segment {} at {}: a malformed reference to a value",
                           log::SegmentOf(version_->sequence), log::OffsetOf(version_->sequence));
    }
    entry_.kind = table::EntryKind::kPart;
    entry_.part = reference->part;
    entry_.value = reference->head;
    ASSIGN_OR_RETURN(entry_.handle, hooks_.find_part(*reference));
    return absl::OkStatus();
  }

  KeyTree::Cursor cursor_;
  const std::vector<Sequence> snapshots_;
  const RecordReader reader_;
  const SourceHooks hooks_;
  // A ring buffer with the nodes from number entered_ to taken_, where `cursor_` is.
  std::array<const MemNode*, kKeysAhead> ahead_{};
  size_t entered_ = 0;
  size_t taken_ = 0;
  const MemNode* node_ = nullptr;
  const MemVersion* version_ = nullptr;
  table::Entry entry_;
  std::string scratch_;
  absl::Status status_;
};

}  // namespace

std::unique_ptr<table::TableIterator> NewMemTableSource(const MemTable& memtable,
                                                        std::vector<Sequence> snapshots,
                                                        RecordReader reader, SourceHooks hooks) {
  return std::make_unique<MemTableSource>(memtable, std::move(snapshots), std::move(reader),
                                          std::move(hooks));
}

}  // namespace nokv::lsm
