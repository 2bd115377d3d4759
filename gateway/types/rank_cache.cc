#include "gateway/types/rank_cache.h"

namespace nokv::types {
namespace {

// With fewer changes in a batch, a journal would have about as many records as it saves.
constexpr size_t kFirstChangesMin = 8;

// Counting changes together needs fewer cache misses. Many more would keep clients waiting.
constexpr size_t kCountedTogether = 256;

// Limits the work of the batch that stores the counts to a few milliseconds.
constexpr size_t kUnstoredCountsMax = 8192;

}  // namespace

absl::Status RankCache::Finish(backend::Keyspace& keyspace) {
  if (journal_.unstored() == 0) return absl::OkStatus();
  const RankIndex index(keyspace, collection_, shape_);
  const bool is_busy = journal_.has_records() || journal_.unstored() >= kFirstChangesMin;
  if (!is_busy || !MayKeepCounts(keyspace, shape_)) return index.Settle();
  if (journal_.uncounted() >= kCountedTogether) RETURN_IF_ERROR(index.CountJournal());
  if (journal_.unstored() > 0) journal_.Store(keyspace, collection_);
  return absl::OkStatus();
}

size_t RankCache::bytes() const {
  size_t bytes = sizeof(*this) + journal_.bytes();
  for (const Level& level : levels_) bytes += level.segments.bytes();
  return bytes;
}

// A loaded journal is not continued. Otherwise it would be read again each time the cache is lost.
bool RankCache::MayKeepCounts(const backend::Keyspace& keyspace,
                              const RankIndex::Shape& shape) const {
  if (!HasJournals(keyspace) || journal_.was_loaded() || journal_.IsFull(shape.size)) return false;
  size_t unstored = 0;
  for (unsigned number = 1; number <= shape.levels(); ++number) {
    const Level& level = levels_[number];
    if (!level.segments.is_complete() || level.has_outgrown()) return false;
    unstored += level.segments.unstored();
  }
  return unstored <= kUnstoredCountsMax;
}

}  // namespace nokv::types
