// Point reads. A key is searched in the point table, then in the memtables, then in the tables from
// the newest level down. Then its value is read.
#include "engine/base/epoch.h"
#include "engine/base/key_compare.h"
#include "engine/db/db_impl.h"
#include "engine/db/point_reads.h"
#include "engine/db/scan/prefix_bounds.h"
#include "engine/db/scan/user_iterator.h"
#include "engine/db/snapshot_impl.h"
#include "engine/db/state/stored_value.h"

#include <algorithm>
#include <utility>

namespace nokv {
namespace {

// The search for one key. `covering` is the newest range tombstone found so far that covers it.
struct Search {
  std::string_view key;
  uint64_t hash;
  Sequence bound;
  Sequence covering = 0;
  BottomPlace bottom = {};

  void Meet(const lsm::RangeTombstones* tombstones) {
    if (tombstones == nullptr) return;
    covering = std::max(covering, tombstones->NewestCovering(key, bound));
  }
};

// Searches one table. Returns true if older tables need no search.
absl::StatusOr<bool> SearchTable(const lsm::TableFile& file, Search& search, table::Entry* entry,
                                 bool* found) {
  search.Meet(file.range_tombstones.get());
  if (search.bottom.file == &file) {
    *found = search.bottom.block != nullptr &&
             file.table->GetFrom(*search.bottom.block, search.key, search.bound, entry);
  } else {
    ASSIGN_OR_RETURN(*found, file.table->Get(search.key, search.hash, search.bound, entry));
  }
  // Older tables have only older entries, which the tombstone deletes.
  return *found || search.covering != 0;
}

bool MayHold(const lsm::TableFile& file, std::string_view key) {
  return CompareKeys(file.summary.smallest_key, key) <= 0 &&
         CompareKeys(file.summary.largest_key, key) >= 0;
}

absl::StatusOr<bool> SearchTables(const lsm::Family& family, Search& search, table::Entry* entry) {
  // Each filter is a cache miss, and level 0 may have dozens of tables while merges are behind.
  for (const lsm::TableRef& file : family.levels[0]) file->table->PrefetchFilter(search.hash);
  bool found = false;
  for (const lsm::TableRef& file : family.levels[0]) {
    if (!MayHold(*file, search.key)) continue;
    ASSIGN_OR_RETURN(const bool over, SearchTable(*file, search, entry, &found));
    if (over) return found;
  }
  for (uint32_t number = 1; number < lsm::kLevels; ++number) {
    const lsm::TableList& level = family.levels[number];
    if (level.empty()) continue;
    bool over = false;
    for (size_t i = lsm::FirstTableFor(level, search.key);
         i < level.size() && level[i]->summary.smallest_key <= search.key && !found; ++i) {
      ASSIGN_OR_RETURN(const bool table_over, SearchTable(*level[i], search, entry, &found));
      over |= table_over;
    }
    if (over) return found;
  }
  return found;
}

}  // namespace

absl::Status DBImpl::FindVersion(const ReadState& state, uint16_t family, std::string_view key,
                                 Sequence bound, FoundVersion* version,
                                 const BottomPlace& bottom) const {
  Search search{.key = key, .hash = table::Table::HashKey(key), .bound = bound, .bottom = bottom};
  for (const std::shared_ptr<MemtableSet>& memtables : state.memtable_sets()) {
    const lsm::MemTable* memtable = memtables->table(family);
    if (memtable == nullptr) continue;
    search.Meet(memtable->range_tombstones());
    const lsm::MemVersion* const newest = memtable->Find(key, search.hash, bound);
    if (newest == nullptr) {
      if (search.covering != 0) return absl::OkStatus();
      continue;
    }
    if (newest->is_delete || newest->sequence < search.covering) return absl::OkStatus();
    version->memtables = memtables.get();
    version->version = newest;
    return absl::OkStatus();
  }

  const lsm::Family* tables = state.version().family(family);
  if (tables == nullptr) return InvalidArgumentError("no column family {}", family);
  table::Entry& entry = version->entry;
  ASSIGN_OR_RETURN(const bool is_found, SearchTables(*tables, search, &entry));
  version->is_in_table =
      is_found && entry.sequence >= search.covering && entry.kind != table::EntryKind::kDelete;
  if (version->has_handle()) version->reader = state.version().reader(entry.handle.segment);
  return absl::OkStatus();
}

absl::Status DBImpl::ReadVersion(const FoundVersion& version, std::string* scratch,
                                 FoundValue* found) {
  if (version.version != nullptr) {
    if (!found->wants_value && !version.version->has_expiry) {
      found->exists = true;  // This is known without reading the log.
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(const log::Record record,
                     version.memtables->ReadRecord(*version.version, scratch, value_checks()));
    if (version.version->has_expiry && record.expiry_ms <= clock_.WallMillis()) {
      return absl::OkStatus();
    }
    found->exists = true;
    found->expiry_ms = record.expiry_ms;
    found->value = record.value;
    return absl::OkStatus();
  }
  if (!version.is_in_table) return absl::OkStatus();
  const table::Entry& entry = version.entry;
  if (entry.expiry_ms != 0 && entry.expiry_ms <= clock_.WallMillis()) return absl::OkStatus();
  found->exists = true;
  found->expiry_ms = entry.expiry_ms;
  if (!found->wants_value) return absl::OkStatus();
  if (!version.has_handle()) {
    found->value = entry.value;
    found->in_block = true;
    return absl::OkStatus();
  }
  if (version.reader == nullptr) {
    return DataLossError("{}: a key refers to segment {}, which is missing", options_.directory,
                         entry.handle.segment);
  }
  ASSIGN_OR_RETURN(found->value,
                   ReadStored(*version.reader, StoredValue::Of(entry), value_checks(), scratch));
  return absl::OkStatus();
}

bool FoundVersion::StartRead() const {
  if (version != nullptr) return memtables->StartRead(*version);
  return reader != nullptr && StartReadStored(*reader, StoredValue::Of(entry));
}

void DBImpl::StartRead(const FoundVersion& version, bool is_only_one) {
  const uint64_t bytes = version.stored_bytes();
  if (bytes == 0) return;
  // Parts of long records are read from the mapping, one page fault after the other.
  const bool is_mapped = version.version != nullptr
                             ? version.version->is_part
                             : version.entry.kind == table::EntryKind::kPart &&
                                   version.entry.handle.record_bytes > log::kWholeBytesMax;
  if (is_only_one && !is_mapped) {
    if (read_ahead_.ShouldAskAboutOne(bytes)) read_ahead_.NoteSample(version.StartRead());
  } else if (read_ahead_.ShouldAsk(bytes)) {
    read_ahead_.Note(version.StartRead());
  }
}

[[gnu::flatten]] absl::Status DBImpl::Find(const ReadState& state, const PointTable::Wanted& point,
                                           std::string* scratch, FoundValue* found) {
  PointTable::Place place;
  const bool has_place = MayUsePlaces(state) &&
                         PointTable::Search(*points_, state, point.family, point.bound)
                             .Find(point.key, point.hash, &place) &&
                         MayUsePlaces(state);
  if (!has_place) return FindSlowly(state, point, nullptr, scratch, found);
  if (!read_ahead_.is_active()) PrefetchBytes(place.bytes().data(), place.bytes().size());
  if (!ReadPlaceInMemory(point, place, found)) {
    return FindSlowly(state, point, &place, scratch, found);
  }
  counters_.Add(Counter::kPointReads);
  return absl::OkStatus();
}

[[gnu::noinline]] absl::Status DBImpl::FindSlowly(const ReadState& state,
                                                  const PointTable::Wanted& point,
                                                  PointTable::Place* place, std::string* scratch,
                                                  FoundValue* found) {
  // Without the value, a table block is enough, and it is more likely to be in memory.
  if (place != nullptr && found->wants_value && WantsCopy(point, *place) &&
      CopyAlone(*place, scratch) && ReadPlace(point, *place, found)) {
    counters_.Add(Counter::kPointReads);
    return absl::OkStatus();
  }
  FoundVersion version;
  RETURN_IF_ERROR(
      damage_.Noted(FindVersion(state, point.family, point.key, point.bound, &version)));
  if (found->wants_value) StartRead(version, /*is_only_one=*/true);
  RETURN_IF_ERROR(damage_.Noted(ReadVersion(version, scratch, found)));
  RememberPoint(state, point, version, *found);
  return absl::OkStatus();
}

Sequence DBImpl::BoundOf(const Snapshot* snapshot) const {
  return snapshot == nullptr ? state_.visible()
                             : static_cast<const SnapshotImpl*>(snapshot)->sequence();
}

CurrentState::Reading DBImpl::ReadingOf(const Snapshot* snapshot) const {
  return snapshot == nullptr ? state_.reading()
                             : CurrentState::Reading{state_.read_state(), BoundOf(snapshot)};
}

absl::StatusOr<bool> DBImpl::Get(const ReadOptions& options, std::string_view key,
                                 std::string* value) {
  RETURN_IF_ERROR(CheckKey(key));
  const uint16_t family = options.column_family.id;
  const uint64_t hash = HashAndPrefetch(family, key);
  FoundValue found;
  std::string scratch;
  {
    const EpochGuard guard;
    // Load the state before the bound. Writes between the two are visible at the bound, but they
    // may be in a newer memtable that this state lacks. So the reader always sees a prefix of the
    // writes.
    const ReadState& state = *state_.read_state();
    RETURN_IF_ERROR(
        Find(state, PointOf(family, key, hash, BoundOf(options.snapshot)), &scratch, &found));
    if (found.exists) value->assign(found.value);
  }
  counters_.Add(Counter::kReads);
  hot_keys_.NoteRead(family, key);
  if (found.exists) counters_.Add(Counter::kReadsFound);
  return found.exists;
}

absl::StatusOr<bool> DBImpl::Get(const ReadOptions& options, std::string_view key,
                                 PinnedValue* value) {
  RETURN_IF_ERROR(CheckKey(key));
  const uint16_t family = options.column_family.id;
  const uint64_t hash = HashAndPrefetch(family, key);

  struct Pin {
    explicit Pin(const ReadState* state) : reference(state) {}

    ReadStateRef reference;
    std::string bytes;
  };

  FoundValue found;
  const EpochGuard guard;
  const ReadState* const state = state_.read_state();
  auto pin = std::make_shared<Pin>(state);
  RETURN_IF_ERROR(
      Find(*state, PointOf(family, key, hash, BoundOf(options.snapshot)), &pin->bytes, &found));
  counters_.Add(Counter::kReads);
  hot_keys_.NoteRead(family, key);
  if (!found.exists) return false;
  counters_.Add(Counter::kReadsFound);
  if (found.in_block) {
    pin->bytes.assign(found.value);
    found.value = pin->bytes;
  }
  value->value_ = found.value;
  value->pin_ = std::move(pin);
  return true;
}

absl::StatusOr<bool> DBImpl::GetExpiry(const ReadOptions& options, std::string_view key,
                                       uint64_t* expiry_ms) {
  RETURN_IF_ERROR(CheckKey(key));
  const uint16_t family = options.column_family.id;
  const uint64_t hash = HashAndPrefetch(family, key);
  FoundValue found;
  found.wants_value = false;
  std::string scratch;
  const EpochGuard guard;
  const ReadState& state = *state_.read_state();  // Before the bound, as in Get().
  RETURN_IF_ERROR(
      Find(state, PointOf(family, key, hash, BoundOf(options.snapshot)), &scratch, &found));
  *expiry_ms = found.expiry_ms;
  return found.exists;
}

std::unique_ptr<Iterator> DBImpl::NewIterator(const IteratorOptions& options) {
  if (!options.prefix.empty()) return NewIterator(WithPrefixAsBounds(options));
  counters_.Add(Counter::kIterators);
  const EpochGuard guard;
  const auto [state, bound] = ReadingOf(options.snapshot);
  const UserIterator::Context context{&clock_,  value_checks(),   &read_ahead_,
                                      &bypass_, &repeated_scans_, &damage_};
  return std::make_unique<UserIterator>(*state, context, options, bound);
}

std::unique_ptr<Snapshot> DBImpl::NewSnapshot() {
  return std::make_unique<SnapshotImpl>(*this, SnapshotUse::kReads);
}

void DBImpl::ReleaseSnapshot(Sequence sequence, SnapshotUse use) {
  // Compactions may now drop the versions that only this snapshot could see.
  if (state_.RemoveSnapshot(sequence, use)) background_->Schedule({.compaction = true});
  if (damage_.AwaitsSnapshot(sequence)) WakeRepair();
}

}  // namespace nokv
