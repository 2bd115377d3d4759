// The cache of a RankIndex. It keeps the levels that are searched often, and the changes that the
// stored counts don't include. When a batch ends, it stores either the counts or these changes.
//
// A change passes three steps: it is added to the journal, then counted in the levels, and then the
// counts are stored and the journal is cleared. If all levels are in memory, each step may wait, so
// that it serves many changes.
//
// Invariant: counts are unstored only while all levels are in memory. So no search reads outdated
// records.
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
  // A larger level is not read into the cache. One that grows to twice this size is dropped.
  static constexpr size_t kLevelBytesMax = 4 << 20;

  struct Level {
    RankLevel segments = {};  // Complete or empty.
    uint64_t searches = 0;    // So far. After enough of them, the complete level is read.
    bool is_too_large = false;

    bool has_outgrown() const { return segments.bytes() > 2 * kLevelBytesMax; }
  };

  Level& level(unsigned number) { return levels_[number]; }

  RankJournal& journal() { return journal_; }

  // Call this after each change of the index. Finish() needs the latest shape.
  void set_index(const backend::Collection& collection, const RankIndex::Shape& shape) {
    collection_ = collection;
    shape_ = shape;
  }

  absl::Status Finish(backend::Keyspace& keyspace) override;

  size_t bytes() const override;

  // True if the counts of an index with this shape may stay unstored.
  bool MayKeepCounts(const backend::Keyspace& keyspace, const RankIndex::Shape& shape) const;

  // True in an embedded database. On a cluster a cache may last for one transaction, so each
  // would have to read the journal. A database with a cluster's limit on payloads passes its
  // records on to a cluster, so it has no journals either.
  static bool HasJournals(const backend::Keyspace& keyspace) {
    return keyspace.changes_max() == SIZE_MAX && keyspace.payload_bytes_max() == SIZE_MAX;
  }

 private:
  std::array<Level, RankIndex::kLevelsMax + 1> levels_;
  RankJournal journal_;
  backend::Collection collection_;
  RankIndex::Shape shape_;
};

}  // namespace nokv::types
