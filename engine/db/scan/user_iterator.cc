#include "engine/db/scan/user_iterator.h"

#include "engine/base/key_compare.h"
#include "engine/base/memory_reads.h"
#include "engine/base/prefetch.h"
#include "engine/db/state/stored_value.h"
#include "engine/log/record_view.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace nokv {

UserIterator::UserIterator(const ReadState& state, const Context& context,
                           const IteratorOptions& options, Sequence bound)
    : state_(&state), context_(context), options_(options), bound_(bound) {
  AddSources(state, options.column_family.id);
}

void UserIterator::AddSources(const ReadState& state, uint16_t family) {
  sources_.reserve(8);
  for (const std::shared_ptr<MemtableSet>& memtables : state.memtable_sets()) {
    const lsm::MemTable* memtable = memtables->table(family);
    if (memtable == nullptr) continue;
    if (const lsm::RangeTombstones* tombstones = memtable->range_tombstones()) {
      range_tombstones_.push_back(tombstones);
    }
    if (memtable->keys() > 0) {
      sources_.push_back({lsm::NewMemtableSource(*memtable, bound_), memtables.get()});
    }
  }
  const lsm::Family* tables = state.version().family(family);
  if (tables == nullptr) {
    status_ = unusable_ = InvalidArgumentError("no column family {}", family);
    return;
  }
  // A seek reads a block even of a table outside the bounds. Its damage must not fail this scan.
  const bool has_damage = context_.damage->needs_repair();
  const auto is_left_out = [&](const lsm::TableRef& file) {
    return has_damage &&
           (IsBelowLower(file->summary.largest_key) || IsAtUpper(file->summary.smallest_key));
  };
  for (uint32_t number = 0; number < lsm::kLevels; ++number) {
    const lsm::TableList& level = tables->levels[number];
    has_upper_tables_ |= number < lsm::kBottomLevel && !level.empty();
    for (const lsm::TableRef& file : level) {
      if (file->range_tombstones != nullptr) {
        range_tombstones_.push_back(file->range_tombstones.get());
      }
      if (number == 0 && !is_left_out(file)) {
        sources_.push_back({lsm::NewTableSource(file->table->NewIterator(), bound_), nullptr});
      }
    }
    if (number > 0 && !level.empty()) {
      lsm::TableList inside = has_damage ? level : lsm::TableList();
      std::erase_if(inside, is_left_out);
      auto entries = has_damage ? lsm::NewLevelIterator(std::move(inside), /*fill_cache=*/true)
                                : lsm::NewBorrowingLevelIterator(level);
      sources_.push_back({lsm::NewTableSource(std::move(entries), bound_), nullptr, number});
    }
  }
}

void UserIterator::Reset(Direction direction) {
  direction_ = direction;
  status_ = unusable_;
  is_lost_ = false;
  first_ = 0;
  count_ = 0;
  fetched_ = 0;
  ahead_ = direction == Direction::kForward ? kRowsFirst : 1;
  passed_ = 0;
  loaded_values_ = 0;
  is_direct_ = false;
  at_end_ = false;
  leader_ = nullptr;
  reads_ = {};
  last_read_ = {};
}

void UserIterator::EndSeek(std::string_view key) {
  // Later seeks are noted in groups, because all threads share the counter.
  constexpr uint32_t kGroup = 16;
  if (has_upper_tables_ && (++seeks_ < kGroup || seeks_ % kGroup == 0)) {
    state_->NoteSeeks(options_.column_family.id,
                      {.count = seeks_ <= kGroup ? 1 : kGroup,
                       .key = key,
                       .is_backward = direction_ == Direction::kBackward});
  }
  if (CheckAll()) Fill();
}

void UserIterator::SeekToFirst() {
  if (!options_.lower_bound.empty()) return Seek(options_.lower_bound);
  Reset(Direction::kForward);
  for (Source& source : sources_) source.iterator->SeekToFirst();
  EndSeek({});
}

void UserIterator::Seek(std::string_view target) {
  here_.assign(IsBelowLower(target) ? std::string_view(options_.lower_bound) : target);
  Reset(Direction::kForward);
  for (Source& source : sources_) source.iterator->Seek(here_);
  EndSeek(here_);
}

void UserIterator::SeekToLast() {
  Reset(Direction::kBackward);
  for (Source& source : sources_) {
    if (options_.upper_bound.empty()) {
      source.iterator->SeekToLast();
    } else {
      source.iterator->SeekBefore(options_.upper_bound);
    }
  }
  EndSeek(options_.upper_bound);
}

void UserIterator::SeekForPrev(std::string_view target) {
  if (IsAtUpper(target)) return SeekToLast();
  // The smallest key above `target`.
  here_.assign(target);
  here_.push_back('\0');
  Reset(Direction::kBackward);
  for (Source& source : sources_) source.iterator->SeekBefore(here_);
  EndSeek(here_);
}

void UserIterator::Next() {
  if (direction_ == Direction::kForward) return Advance();
  here_.assign(key());
  here_.push_back('\0');
  Reset(Direction::kForward);
  for (Source& source : sources_) source.iterator->Seek(here_);
  EndSeek(here_);
}

void UserIterator::Prev() {
  if (direction_ == Direction::kBackward) return Advance();
  here_.assign(key());
  Reset(Direction::kBackward);
  for (Source& source : sources_) source.iterator->SeekBefore(here_);
  EndSeek(here_);
}

[[gnu::always_inline]] inline void UserIterator::Advance() {
  // Otherwise each slot of the ring would keep the memory of its largest value.
  if (rows_[first_].bytes.capacity() > kKeptBytesMax) std::string().swap(rows_[first_].bytes);
  ++passed_;
  first_ = (first_ + 1) & (row_slots_ - 1);
  --count_;
  if (fetched_ > 0) --fetched_;
  ++ahead_;
  Fill();
}

[[gnu::always_inline]] inline bool UserIterator::Check(const Source& source) {
  if (source.iterator->Valid()) return true;
  // Keep an earlier failure: without it, the failed source would look like one without more keys.
  if (absl::Status status = source.iterator->status(); !status.ok()) {
    status_ = context_.damage->Noted(std::move(status));
  }
  return status_.ok();
}

bool UserIterator::CheckAll() {
  for (const Source& source : sources_) {
    if (!Check(source)) return false;
  }
  return true;
}

[[gnu::always_inline]] inline UserIterator::Source* UserIterator::PickSource(Direction direction) {
  const bool is_forward = direction == Direction::kForward;
  const auto precedes = [&](const Source& a, const Source& b) {
    const int order = CompareKeys(a.iterator->key(), b.iterator->key());
    return is_forward ? order < 0 : order > 0;
  };
  // Consecutive keys are mostly in the same source, so check first whether it still comes first.
  if (leader_ != nullptr && leader_->iterator->Valid() &&
      (second_ == nullptr || precedes(*leader_, *second_))) {
    return leader_;
  }
  Source* picked = nullptr;
  second_ = nullptr;
  tied_.clear();
  for (Source& source : sources_) {
    if (!source.iterator->Valid()) continue;
    if (picked == nullptr) {
      picked = &source;
      continue;
    }
    const int order = CompareKeys(source.iterator->key(), picked->iterator->key());
    if (order == 0) {
      const bool is_newer = source.iterator->sequence() > picked->iterator->sequence();
      tied_.push_back(is_newer ? picked : &source);
      if (is_newer) picked = &source;
    } else if ((order < 0) == is_forward) {
      second_ = picked;
      picked = &source;
      tied_.clear();
    } else if (second_ == nullptr || precedes(source, *second_)) {
      second_ = &source;
    }
  }
  // Tied sources move too, and then `second_` may no longer be the next one.
  leader_ = tied_.empty() ? picked : nullptr;
  return picked;
}

[[gnu::always_inline]] inline void UserIterator::MovePast(const Row& row, Source* picked,
                                                          Direction direction) {
  Source* source = picked;
  for (size_t tied = 0;; source = tied_[tied++]) {
    if (direction == Direction::kForward) {
      source->iterator->NextAfter(row.key.view());
    } else {
      source->iterator->Prev();
    }
    Check(*source);
    if (tied == tied_.size()) return;
  }
}

template <UserIterator::Direction direction>
bool UserIterator::PrepareRowTowards() {
  const uint32_t skipped_before = skipped_;
  while (!at_end_ && status_.ok()) {
    Source* const picked = PickSource(direction);
    if (picked == nullptr || IsOutside(picked->iterator->key(), direction)) {
      at_end_ = true;
      break;
    }
    Row& row = RowAt(count_);
    row.key.Assign(picked->iterator->key());
    const bool is_visible = MakeRow(*picked, &row);
    MovePast(row, picked, direction);
    if (is_visible) {
      ++count_;
      return true;
    }
    if (++skipped_ % SkippedRows::kCount == 0) NoteSkipped(*picked, row);
    const uint32_t run = skipped_ - skipped_before;
    if (count_ > 0 && run >= kSkippedAheadMax) break;
    if (count_ == 0 && run % DeadRun::kRowsPerLookup == 0) JumpOverGap(row.key.view(), run);
  }
  return false;
}

[[gnu::noinline]] void UserIterator::NoteSkipped(const Source& source, const Row& row) const {
  state_->NoteSkipped(
      options_.column_family.id, bound_,
      {.memtables = source.memtables, .level = source.level, .key = row.key.view()});
}

[[gnu::noinline]] void UserIterator::JumpOverGap(std::string_view key, uint32_t rows) {
  if (!status_.ok()) return;
  if (rows == DeadRun::kRowsPerLookup) here_.assign(key);
  const DeadRun run{.first = here_, .last = key, .rows = rows, .bound = bound_};
  const auto gap = state_->PassDeadRun(options_.column_family.id, run, *context_.clock);
  if (!gap.has_value()) return;
  const bool is_forward = direction_ == Direction::kForward;
  at_end_ = IsOutside(is_forward ? gap->end : gap->start, direction_);
  if (at_end_) return;
  leader_ = nullptr;
  for (Source& source : sources_) {
    is_forward ? source.iterator->Seek(gap->end) : source.iterator->SeekBefore(gap->start);
  }
  CheckAll();
}

template bool UserIterator::PrepareRowTowards<UserIterator::Direction::kForward>();
template bool UserIterator::PrepareRowTowards<UserIterator::Direction::kBackward>();

[[gnu::always_inline]] inline void UserIterator::Fill() {
  if (!options_.keys_only && context_.read_ahead->is_active()) return FillFromDisk();
  if (count_ == 0) PrepareBatch();
  if (options_.keys_only) return;
  // Prefetch only a few values, because a processor handles few cache misses at a time.
  for (; fetched_ < std::min(count_, kPrefetchRows); ++fetched_) Prefetch(RowAt(fetched_));
}

void UserIterator::ReserveRows(size_t rows) {
  first_ = 0;
  if (rows <= row_slots_) return;
  row_slots_ = std::bit_ceil(std::max(rows, kMemoryRowsMax));
  many_rows_ = std::make_unique_for_overwrite<Row[]>(row_slots_);
  rows_ = many_rows_.get();
}

void UserIterator::PrepareBatch() {
  // Only large values gain enough from a large batch to risk rows that nobody reads.
  const bool reads_large_values = last_read_.record_bytes > 0;
  ahead_ = std::min(ahead_, reads_large_values ? kGuessedRowsMax : kFewRows);
  const size_t rows = ExpectedRows() > 0 ? std::min(ExpectedRows(), kMemoryRowsMax) : ahead_;
  ReserveRows(rows);
  for (uint64_t bytes = 0; count_ < rows && bytes < kBatchBytesMax && PrepareRow();) {
    bytes += rows_[count_ - 1].stored_bytes();
  }
  if (!options_.keys_only) LocateValues();
}

// Each loop misses the cache once or twice for each row. The loops are short and separate, so that
// the processor works on many rows at a time.
void UserIterator::LocateValues() {
  const std::span<Row> rows(rows_, count_);
  for (const Row& row : rows) {
    if (row.reader != nullptr && NeedsRecord(row)) row.reader->PrefetchPlace(row.handle.ordinal);
  }
  std::array<const log::ValueOffset*, kMemoryRowsMax> places;
  for (size_t i = 0; i < rows.size(); ++i) {
    if (rows[i].reader == nullptr || !NeedsRecord(rows[i])) continue;
    places[i] = rows[i].reader->FindPlace(rows[i].handle.ordinal);
    PrefetchLine(places[i]);
  }
  for (size_t i = 0; i < rows.size(); ++i) {
    Row& row = rows[i];
    if (!NeedsRecord(row)) continue;
    if (row.reader == nullptr) {
      row.Locate();
    } else {
      row.record = row.reader->RecordAt(places[i], row.handle.record_bytes);
    }
  }
  for (const Row& row : rows) {
    if (row.record.bytes != nullptr) PrefetchPages(row.record.bytes, row.record_bytes());
  }
}

[[gnu::always_inline]] inline bool UserIterator::MakeRow(const Source& source, Row* row) {
  const lsm::InternalIterator& iterator = *source.iterator;
  for (const lsm::RangeTombstones* tombstones : range_tombstones_) {
    if (tombstones->NewestCovering(iterator.key(), bound_) > iterator.sequence()) return false;
  }
  row->expiry_ms = 0;
  row->memtables = nullptr;
  row->version = nullptr;
  row->reader = nullptr;
  row->record = {};
  row->loaded = Loaded::kNothing;
  row->direct = Direct::kNo;
  return source.memtables != nullptr ? MakeMemRow(source, row) : MakeTableRow(source, row);
}

bool UserIterator::MakeMemRow(const Source& source, Row* row) {
  const lsm::MemVersion& version = *source.iterator->mem_version();
  if (version.is_delete) return false;
  row->memtables = source.memtables;
  row->version = &version;
  row->is_part = version.is_part;
  if (!version.has_expiry) return true;
  const absl::Status loaded = LoadValue(row);
  if (!loaded.ok()) {
    status_ = context_.damage->Noted(loaded);
    return false;
  }
  return row->expiry_ms > context_.clock->WallMillis();
}

[[gnu::always_inline]] inline bool UserIterator::MakeTableRow(const Source& source, Row* row) {
  const table::Entry& entry = *source.iterator->table_entry();
  if (entry.kind == table::EntryKind::kDelete) return false;
  if (entry.expiry_ms != 0 && entry.expiry_ms <= context_.clock->WallMillis()) return false;
  row->expiry_ms = entry.expiry_ms;
  if (entry.kind == table::EntryKind::kInline) {
    if (!options_.keys_only) row->bytes.assign(entry.value);
    row->value = row->bytes;
    row->loaded = Loaded::kAll;
    return true;
  }
  row->handle = entry.handle;
  row->part = entry.part;
  row->is_part = entry.kind == table::EntryKind::kPart;
  if (row->is_part && !entry.value.empty() && !options_.keys_only) {
    row->bytes.assign(entry.value);
    row->value = row->bytes;
    row->loaded = Loaded::kHead;
  }
  row->reader = state_->version().reader(entry.handle.segment);
  if (row->reader == nullptr) {
    status_ = DataLossError("a key refers to segment {}, which is missing", entry.handle.segment);
    return false;
  }
  PrefetchLine(row->reader);
  return true;
}

void UserIterator::Prefetch(Row& row) {
  if (!NeedsRecord(row)) return;
  if (context_.read_ahead->ShouldAsk(row.stored_bytes()) && AskAbout(row)) return;
  if (row.record.bytes == nullptr) row.Locate();
  if (row.record.bytes != nullptr) PrefetchBytesForLater(row.record.bytes, row.record_bytes());
}

[[gnu::always_inline]] inline bool UserIterator::PeekValue(Row* row) {
  const bool must_check = context_.checks.verify && context_.checks.again;
  const bool may_peek = row->record.bytes != nullptr && (must_check || row->record.is_checked) &&
                        !row->is_part && !context_.read_ahead->is_active() &&
                        MemoryReads::AllowsLogValue();
  if (!may_peek ||
      !log::PeekPlainValue(row->record.bytes, row->record_bytes(), row->key.view(), &row->value)) {
    return false;
  }
  if (must_check && !row->IsIntact()) return false;  // LoadValue() reports the damage.
  if (row->reader != nullptr) NotePlace(*row);
  row->loaded = Loaded::kAll;
  return true;
}

log::ReadChecks UserIterator::CurrentChecks() const {
  log::ReadChecks checks = context_.checks;
  checks.copy = context_.read_ahead->is_active();
  return checks;
}

absl::Status UserIterator::LoadValue(Row* row) {
  row->loaded = Loaded::kNothing;  // A head may be in the memory that is read into.
  ++loaded_values_;
  log::ReadChecks checks = CurrentChecks();
  if (row->reader != nullptr) {
    if (row->direct == Direct::kWanted && MemoryReads::AllowsLogValue()) ReadWantedRows();
    if (checks.copy && row->direct == Direct::kNo) CopyNeighbours();
    checks.is_in_scratch = std::exchange(row->direct, Direct::kNo) == Direct::kDone;
    const StoredValue stored{row->key.view(), row->is_part, row->handle, row->part};
    ASSIGN_OR_RETURN(row->value, ReadStored(*row->reader, stored, checks, &row->bytes));
    NotePlace(*row);
  } else {
    ASSIGN_OR_RETURN(const log::Record record,
                     row->memtables->ReadRecord(*row->version, &row->bytes, checks));
    row->expiry_ms = record.expiry_ms;
    row->value = record.value;
  }
  row->loaded = Loaded::kAll;
  return absl::OkStatus();
}

[[gnu::always_inline]] inline void UserIterator::NotePlace(const Row& row) {
  const table::ValueHandle last = std::exchange(last_read_, row.handle);
  const uint32_t ahead = row.handle.ordinal - last.ordinal;  // Wraps if it is behind.
  const bool is_near =
      last.segment == row.handle.segment && ahead + kNearOrdinals <= 2 * kNearOrdinals;
  if (is_near || last.record_bytes == 0) return;
  if (!context_.read_ahead->is_active()) {
    ++scattered_reads_;
  } else {
    const bool is_repeated =
        passed_ < kExportRows && context_.repeated_scans->Note(row.key.view(), row.stored_bytes());
    scattered_reads_ += is_repeated ? kRepeatedReadsOnDisk : kScatteredReadsOnDisk;
  }
  if (scattered_reads_ < kScatteredReadsPerNote) return;
  const uint32_t reads = std::exchange(scattered_reads_, 0);
  state_->owner().OnScatteredReads(state_->version(), options_.column_family.id, row.key.view(),
                                   reads);
}

absl::Status UserIterator::LoadHead(Row* row) {
  if (row->version != nullptr && row->version->is_part) {
    ASSIGN_OR_RETURN(row->value,
                     row->memtables->ReadHead(*row->version, &row->bytes, CurrentChecks()));
    if (!row->value.empty()) {
      row->loaded = Loaded::kHead;
      return absl::OkStatus();
    }
  }
  return LoadValue(row);
}

std::string_view UserIterator::Lose(absl::Status status) {
  status_ = context_.damage->Noted(std::move(status));
  is_lost_ = true;
  return {};
}

std::string_view UserIterator::value() {
  if (options_.keys_only) return {};
  wants_values_ = true;
  Row& row = rows_[first_];
  if (row.loaded != Loaded::kAll && !PeekValue(&row)) {
    if (absl::Status status = LoadValue(&row); !status.ok()) return Lose(std::move(status));
  }
  return row.value;
}

std::string_view UserIterator::value_head() {
  if (options_.keys_only) return {};
  wants_values_ = false;
  Row& row = rows_[first_];
  if (row.loaded == Loaded::kNothing) {
    if (absl::Status status = LoadHead(&row); !status.ok()) return Lose(std::move(status));
  }
  return row.value;
}

}  // namespace nokv
