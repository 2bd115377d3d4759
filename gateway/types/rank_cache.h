// The cache of a RankIndex. It keeps the levels that are searched often, and the changes that are
// not counted yet. When a batch ends, it decides whether they are counted or stay in the journal.
//
// Thread-safety: as Keyspace.
#pragma once

#include "gateway/backend/keyspace.h"
#include "gateway/types/rank_index.h"
#include "gateway/types/rank_journal.h"
#include "gateway/types/rank_level.h"

#include <array>
#include <cstddef>
#include <cstdint>

namespace nokv::types {

class RankCache final : public backend::CollectionCache {
 public:
  struct Level {
    RankLevel segments = {};  // Complete or empty.
    uint64_t searches = 0;    // So far. After enough of them, the complete level is read.
    bool is_too_large = false;
  };

  Level& level(unsigned number) { return levels_[number]; }

  RankJournal& journal() { return journal_; }

  // Call this when a command needs the counts.
  void NoteSearch() { batches_without_search_ = 0; }

  // Call this after each change of the index. Finish() needs the latest shape.
  void set_index(const backend::Collection& collection, const RankIndex::Shape& shape) {
    collection_ = collection;
    shape_ = shape;
  }

  absl::Status Finish(backend::Keyspace& keyspace) override {
    if (journal_.new_changes() == 0) return absl::OkStatus();
    ++batches_without_search_;
    if (!MayCountLater(keyspace)) return RankIndex(keyspace, collection_, shape_).Settle();
    journal_.Store(keyspace, collection_);
    return absl::OkStatus();
  }

  size_t bytes() const override {
    size_t bytes = sizeof(*this) + journal_.bytes();
    for (const Level& level : levels_) bytes += level.segments.bytes();
    return bytes;
  }

  // True in an embedded database. On a cluster a cache lasts only for one transaction, so each
  // would have to read the journal.
  static bool HasJournals(const backend::Keyspace& keyspace) {
    return keyspace.changes_max() == SIZE_MAX;
  }

 private:
  // A journal gains nothing if counts are needed often, or if batches are small: then the server
  // has time to spare, and one long pause would cost more than many short ones. And counting a long
  // journal would be slow if each segment had to be searched in the engine.
  bool MayCountLater(const backend::Keyspace& keyspace) const {
    constexpr uint64_t kBatchesMin = 16;
    constexpr size_t kChangesMin = 64;
    if (!HasJournals(keyspace) || batches_without_search_ < kBatchesMin ||
        journal_.new_changes() < kChangesMin) {
      return false;
    }
    for (unsigned level = 1; level <= shape_.levels(); ++level) {
      if (!levels_[level].segments.is_complete()) return false;
    }
    return !journal_.IsFull(shape_.size);
  }

  std::array<Level, RankIndex::kLevelsMax + 1> levels_;
  RankJournal journal_;
  uint64_t batches_without_search_ = 0;  // Only those that have changed the set.
  backend::Collection collection_;
  RankIndex::Shape shape_;
};

}  // namespace nokv::types
