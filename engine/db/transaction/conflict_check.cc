#include "engine/db/transaction/conflict_check.h"

#include "engine/base/epoch.h"
#include "engine/table/table.h"

#include <algorithm>
#include <memory>
#include <span>

namespace nokv {
namespace {

// Number of keys whose memory is prefetched at a time.
constexpr size_t kCheckedTogether = 32;

// A range with this many keys, which may all be deleted, is compared with the recent changes.
constexpr size_t kLongRangeKeys = 16;

absl::Status ConflictError(std::string_view what) {
  return absl::AbortedError(
      AbslView(fmt::format("{} since the transaction began; begin it again", what)));
}

bool CoversNewer(const lsm::RangeTombstones* tombstones, std::string_view key, Sequence since) {
  return tombstones != nullptr && tombstones->NewestCovering(key, kSequenceMax) > since;
}

bool CoversNewer(const lsm::RangeTombstones* tombstones, const CheckedRange& range,
                 Sequence since) {
  if (tombstones == nullptr) return false;
  const auto& fragments = tombstones->fragments();
  return std::any_of(fragments.begin(), fragments.end(), [&](const auto& fragment) {
    return fragment.end > range.start && (range.end.empty() || fragment.start < range.end) &&
           fragment.sequences.front() > since;
  });
}

bool HoldsNewer(const MemtableSet& memtables, const CheckedRange& range, Sequence since) {
  const lsm::MemTable* const memtable = memtables.table(range.family);
  if (memtable == nullptr) return false;
  if (CoversNewer(memtable->range_tombstones(), range, since)) return true;
  bool has_changed = false;
  const auto check = [&](const RecentChanges::Entry& entry) {
    has_changed |= entry.memtable == memtable && range.Contains(entry.node->key());
  };
  size_t walked = 0;
  lsm::KeyTree::Cursor keys = memtable->NewCursor();
  for (keys.Seek(range.start); keys.Valid() && range.Contains(keys.node().key()); keys.Next()) {
    if (keys.node().newest.load(std::memory_order_acquire)->sequence > since) return true;
    if (++walked == kLongRangeKeys && memtables.changes().VisitAfter(since, check)) break;
  }
  return has_changed;
}

// Returns the oldest segment of the memtables. All rows in earlier segments are in tables.
uint32_t TablesEndOf(const ReadState& state) {
  return state.memtable_sets().back()->first_segment();
}

absl::Status CheckFamily(const ReadState& state, uint16_t family) {
  if (state.version().family(family) != nullptr) return absl::OkStatus();
  return InvalidArgumentError("no column family {}", family);
}

}  // namespace

void ConflictCheck::AddKey(uint16_t family, std::string_view key) {
  keys_.push_back({family, key, table::Table::HashKey(key)});
}

bool ConflictCheck::HasNewTables(const ReadState& state) const {
  return TablesEndOf(state) > tables_end_ || state.newest_load() > newest_load_;
}

void ConflictCheck::SkipTables(const ReadState& state) {
  tables_end_ = std::max(tables_end_, TablesEndOf(state));
  newest_load_ = std::max(newest_load_, state.newest_load());
  searched_below_ = std::max(searched_below_, log::MakePosition(tables_end_, 0));
}

absl::Status ConflictCheck::SearchTables(const ReadState& state) {
  if (!HasNewTables(state)) return absl::OkStatus();
  const auto search = [&](const auto& read) -> absl::Status {
    RETURN_IF_ERROR(CheckFamily(state, read.family));
    ASSIGN_OR_RETURN(const bool has_changed,
                     HasChanged(*state.version().family(read.family), read));
    return has_changed ? ConflictError("a key has changed") : absl::OkStatus();
  };
  for (const Key& key : keys_) RETURN_IF_ERROR(search(key));
  for (const CheckedRange& range : ranges_) RETURN_IF_ERROR(search(range));
  SkipTables(state);
  return absl::OkStatus();
}

absl::StatusOr<bool> ConflictCheck::HasChanged(const lsm::Family& family, const Key& key) const {
  for (uint32_t number = 0; number < lsm::kLevels; ++number) {
    const lsm::TableList& level = family.levels[number];
    // The tables of level 0 are not in key order, so look at all of them.
    for (size_t i = number == 0 ? 0 : lsm::FirstTableFor(level, key.key); i < level.size(); ++i) {
      const lsm::TableFile& file = *level[i];
      if (number > 0 && file.summary.smallest_key > key.key) break;
      if (file.summary.sequence_max < searched_below_ || !file.Overlaps(key.key, key.key)) continue;
      if (CoversNewer(file.range_tombstones.get(), key.key, since_)) return true;
      const EpochGuard guard;
      table::Entry entry;
      ASSIGN_OR_RETURN(const bool is_found,
                       file.table->Get(key.key, key.hash, kSequenceMax, &entry));
      if (is_found && entry.sequence > since_) return true;
    }
  }
  return false;
}

absl::StatusOr<bool> ConflictCheck::HasChanged(const lsm::Family& family,
                                               const CheckedRange& range) const {
  for (const lsm::TableList& level : family.levels) {
    for (const lsm::TableRef& file : level) {
      const table::TableSummary& summary = file->summary;
      if (summary.sequence_max < searched_below_ || summary.largest_key < range.start ||
          (!range.end.empty() && summary.smallest_key >= range.end)) {
        continue;
      }
      if (CoversNewer(file->range_tombstones.get(), range, since_)) return true;
      const std::unique_ptr<table::TableIterator> versions = file->table->NewIterator();
      for (versions->Seek(range.start, kSequenceMax);
           versions->Valid() && range.Contains(versions->entry().key); versions->Next()) {
        if (versions->entry().sequence > since_) return true;
      }
      RETURN_IF_ERROR(versions->status());
    }
  }
  return false;
}

bool ConflictCheck::HasChanged(const MemtableSet& memtables) const {
  for (size_t begin = 0; begin < keys_.size(); begin += kCheckedTogether) {
    const std::span<const Key> keys =
        std::span(keys_).subspan(begin, std::min(kCheckedTogether, keys_.size() - begin));
    for (const Key& key : keys) {
      const lsm::MemTable* const memtable = memtables.table(key.family);
      if (memtable != nullptr) memtable->PrefetchSlot(key.hash);
    }
    for (const Key& key : keys) {
      const lsm::MemTable* const memtable = memtables.table(key.family);
      if (memtable != nullptr) memtable->PrefetchNode(key.hash);
    }
    for (const Key& key : keys) {
      const lsm::MemTable* const memtable = memtables.table(key.family);
      if (memtable == nullptr) continue;
      if (CoversNewer(memtable->range_tombstones(), key.key, since_)) return true;
      const lsm::MemVersion* const newest = memtable->Find(key.key, key.hash, kSequenceMax);
      if (newest != nullptr && newest->sequence > since_) return true;
    }
  }
  return std::any_of(ranges_.begin(), ranges_.end(), [&](const CheckedRange& range) {
    return HoldsNewer(memtables, range, since_);
  });
}

absl::Status ConflictCheck::Check(const ReadState& state) {
  has_new_tables_ = HasNewTables(state);
  // The drop of a family changes all its keys, but leaves no trace in the memtables.
  for (const Key& key : keys_) RETURN_IF_ERROR(CheckFamily(state, key.family));
  for (const CheckedRange& range : ranges_) RETURN_IF_ERROR(CheckFamily(state, range.family));
  if (has_new_tables_) return ConflictError("memtables were flushed");
  for (const std::shared_ptr<MemtableSet>& memtables : state.memtable_sets()) {
    if (HasChanged(*memtables)) return ConflictError("a key has changed");
    // If this set began before `since_`, older sets have no newer changes.
    if (memtables->first_segment() <= log::SegmentOf(since_)) break;
  }
  return absl::OkStatus();
}

}  // namespace nokv
