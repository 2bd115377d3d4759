#include "engine/db/jobs/flush_task.h"

#include "engine/base/injected_fault.h"
#include "engine/base/prefetch.h"
#include "engine/db/state/failures.h"
#include "engine/lsm/level_iterator.h"
#include "engine/lsm/memtable_source.h"
#include "engine/lsm/small_files.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <utility>

namespace nokv {
namespace {

// Returns VersionFilterOptions::is_bottom for a flush. The memtables are the oldest ones, so only
// `tables` can have older versions. Most deletions in a queue, and those of locks, hide nothing
// there.
std::function<bool(std::string_view)> IsInNoTable(const lsm::Family* tables) {
  if (tables == nullptr) return nullptr;
  // Don't keep the version: it would hold every value file that is collected in the meantime.
  return [family = std::make_shared<const lsm::Family>(*tables)](std::string_view key) {
    return !lsm::MayContain(*family, key, table::Table::HashKey(key));
  };
}

bool HasNoTables(const lsm::Family& family) {
  return std::all_of(family.levels.begin(), family.levels.end(),
                     [](const lsm::TableList& level) { return level.empty(); });
}

std::unique_ptr<table::TableIterator> NewFlushSource(const JobContext& context,
                                                     const MemtableSet& memtables,
                                                     const lsm::MemTable& memtable,
                                                     const std::vector<Sequence>& snapshots) {
  // Small values and expiries are copied to the table. Their records are checked first, because the
  // new checksum of the copy would hide damage.
  const auto read = [&](const lsm::MemVersion& entry, std::string* scratch) {
    return memtables.ReadCheckedRecord(entry, scratch);
  };
  const auto find_part = [&](const log::PartReference& reference) {
    return memtables.FindReferred(reference);
  };
  const auto prefetch = [&](const lsm::MemVersion& entry) {
    const char* const record = memtables.Locate(entry).bytes;
    if (record != nullptr) PrefetchBytes(record, std::min<uint32_t>(entry.record_bytes, 1024));
  };
  const auto tolerate = [&](const lsm::MemVersion& entry, const absl::Status& error) {
    if (!context.options.repair_damage || !absl::IsDataLoss(error)) return false;
    context.damage.Note(error);
    // The table will refer to the version's own segment, even if the error is in another one.
    const log::Segment& own = *memtables.FindSegment(log::SegmentOf(entry.sequence));
    return context.damage.Note(DataLossError("{}: a flush has lost a value", own.file_name()));
  };
  return lsm::NewMemTableSource(memtable, snapshots, read, {find_part, prefetch, tolerate});
}

}  // namespace

absl::Status FlushTask::Begin() {
  CurrentState::OldestMemtables oldest = context_.state.oldest_memtables();
  memtables_ = std::move(oldest.memtables);
  boundary_ = oldest.boundary;
  snapshots_ = std::move(oldest.snapshots);
  oldest_transaction_ = oldest.oldest_transaction;
  // Make the log records durable before the tables that will refer to them.
  if (!Injected(Fault::kInstallBeforeSegmentSync)) {
    RETURN_IF_ERROR(context_.log.SyncTo(log::MakePosition(boundary_, 0)));
  }
  RETURN_IF_ERROR(context_.host.HoldForGroups(memtables_->first_segment(), boundary_, &held_));
  for (const auto& [id, memtable] : memtables_->tables()) {
    if (!memtable->empty()) families_.push_back(id);
  }
  return absl::OkStatus();
}

bool FlushTask::IsSmall(uint16_t family) const {
  return memtables_->table(family)->used_bytes() <
         lsm::SmallTableBytes(context_.options.table_bytes_target);
}

bool FlushTask::WantsToAbsorb() const {
  if (!context_.options.background_work || context_.space.is_full() ||
      !context_.damage.is_empty()) {
    return false;
  }
  const auto small = std::count_if(families_.begin(), families_.end(),
                                   [this](uint16_t family) { return IsSmall(family); });
  return static_cast<size_t>(small) >= lsm::kSmallFilesToMerge;
}

lsm::TableList FlushTask::TakeSmallTables(uint16_t family, lsm::Family& tables) {
  uint64_t room_bytes = lsm::SmallTableBytes(context_.options.table_bytes_target);
  uint64_t all_bytes = 0;
  for (const lsm::TableList& level : tables.levels) {
    all_bytes += lsm::BytesOf(level);
    for (const lsm::TableRef& table : level) {
      // With the rows of a later bulk load, the new table would seem newer than the next flush's.
      if (log::SegmentOf(table->summary.sequence_max) >= memtables_->first_segment()) return {};
    }
  }
  const uint32_t levels = all_bytes <= room_bytes ? lsm::kLevels : 1;
  lsm::TableList taken;
  for (uint32_t number = 0; number < levels; ++number) {
    lsm::TableList& level = tables.levels[number];
    while (!level.empty() && level.front()->summary.size_bytes <= room_bytes) {
      room_bytes -= level.front()->summary.size_bytes;
      absorbed_.push_back({family, number, level.front()->number});
      taken.push_back(level.front());
      level.erase(level.begin());
    }
  }
  return taken;
}

absl::StatusOr<bool> FlushTask::Step() {
  if (job_ == nullptr) {
    if (next_family_ == families_.size()) {
      RETURN_IF_ERROR(Install());
      return true;
    }
    StartFamily(families_[next_family_]);
  }
  absl::StatusOr<bool> finished = job_->Step(kEntriesPerStep);
  if (!finished.ok()) {
    Discard();
    return std::move(finished).status();
  }
  if (*finished) FinishFamily();
  return false;
}

void FlushTask::StartFamily(uint16_t family) {
  const lsm::MemTable& memtable = *memtables_->table(family);
  const std::shared_ptr<const lsm::Version> version = context_.state.version();
  const lsm::Family* const tables = version->family(family);
  family_replaced_share_ = tables == nullptr ? 0 : lsm::ReplacedShare(memtable, *tables);
  const bool is_full = context_.space.is_full();
  const bool may_free_values = tables != nullptr && version->live_value_bytes() > 0;
  family_deleted_bytes_ = may_free_values ? lsm::DeletedValueBytes(memtable, *tables, is_full) : 0;
  keys_ += memtable.keys();
  replaced_keys_ += family_replaced_share_ * static_cast<double>(memtable.keys());
  std::vector<std::unique_ptr<table::TableIterator>> inputs;
  inputs.push_back(NewFlushSource(context_, *memtables_, memtable, snapshots_));
  std::vector<table::RangeTombstone> tombstones = memtable.range_tombstone_list();
  std::optional<lsm::Family> rest;
  if (absorbs_ && tables != nullptr && IsSmall(family)) {
    for (const lsm::TableRef& file : TakeSmallTables(family, rest.emplace(*tables))) {
      inputs.push_back(lsm::NewLevelIterator({file}, /*fill_cache=*/false));
      const auto& own = file->table->range_tombstones();
      tombstones.insert(tombstones.end(), own.begin(), own.end());
      family_deleted_bytes_ += file->deleted_value_bytes;
    }
  }
  const bool is_bottom = rest.has_value() && HasNoTables(*rest);
  lsm::OutputOptions output = OutputFor(context_, family, is_bottom ? lsm::kBottomLevel : 0);
  output.table_bytes_target = UINT64_MAX;  // Level 0 is limited by its number of tables.
  job_ = std::make_unique<lsm::CompactionJob>(
      output, std::move(inputs), tombstones,
      lsm::VersionFilterOptions{.snapshots = snapshots_,
                                .oldest_transaction = oldest_transaction_,
                                .now_ms = context_.clock.WallMillis(),
                                .is_bottom = IsInNoTable(rest.has_value() ? &*rest : tables),
                                .range_tombstones = nullptr},
      [is_bottom](std::string_view, std::string_view) { return is_bottom; });
}

void FlushTask::FinishFamily() {
  for (const lsm::NewTable& table : job_->outputs().tables()) {
    tables_.push_back(table);
    tables_.back().replaced_share = family_replaced_share_;
    tables_.back().deleted_value_bytes = family_deleted_bytes_;
  }
  context_.counters.Add(Counter::kTableBytes, job_->outputs().bytes_written());
  job_.reset();
  ++next_family_;
}

absl::Status FlushTask::Install() {
  lsm::VersionEdit edit = held_;
  edit.log_boundary = boundary_;
  for (const auto& [group, index] : memtables_->marks()) {
    edit.marks.push_back(
        {group, Injected(Fault::kMarkAheadOfData) ? context_.groups.MarkOf(group) : index});
  }
  edit.new_tables = tables_;
  edit.deleted_tables = absorbed_;
  const std::vector<uint32_t> unneeded = DivideSegments(&edit);
  if (Injected(Fault::kRecycleBeforeEditDurable)) {
    for (const uint32_t number : unneeded) {
      context_.files.Remove(vfs::JoinPath(context_.options.directory, log::SegmentFileName(number)))
          .IgnoreError();
    }
  }
  if (absl::Status status = context_.host.Install(edit, memtables_.get()); !status.ok()) {
    // After a shortage the edit isn't in the manifest, so remove its tables. After any other
    // failure it may be there, and needs them.
    if (IsShortage(status)) Discard();
    return status;
  }
  memtables_.reset();
  context_.counters.Add(Counter::kFlushes);
  for (const uint32_t number : unneeded) context_.live_files.RetireSegment(number);
  if (keys_ > 0) context_.state.SetReplacedShare(replaced_keys_ / static_cast<double>(keys_));
  context_.host.PurgeSoon();
  return absl::OkStatus();
}

std::vector<uint32_t> FlushTask::DivideSegments(lsm::VersionEdit* edit) const {
  std::set<uint32_t> referenced;
  for (const lsm::NewTable& table : tables_) {
    for (const table::SegmentReference& reference : table.summary.segments) {
      referenced.insert(reference.segment);
    }
  }
  std::set<uint32_t> held;
  for (const lsm::HeldSegment& segment : edit->held_segments) held.insert(segment.number);
  // Neither tables nor groups need these segments. All live data in them was copied to the tables.
  std::vector<uint32_t> unneeded;
  for (const std::shared_ptr<const log::Segment>& segment : memtables_->segments()) {
    if (segment->number() >= boundary_) continue;
    if (referenced.contains(segment->number())) {
      edit->segments.push_back({segment->number(), segment->size_bytes(), 0});
    } else if (!held.contains(segment->number())) {
      unneeded.push_back(segment->number());
    }
  }
  AddOlderSegments(referenced, edit);
  return unneeded;
}

// The new tables may refer to group entries in older segments, which so far were kept only for
// groups. Registers these segments as containing values, too.
void FlushTask::AddOlderSegments(const std::set<uint32_t>& referenced,
                                 lsm::VersionEdit* edit) const {
  const std::shared_ptr<const lsm::Version> version = context_.state.version();
  for (const uint32_t number : referenced) {
    if (number >= memtables_->first_segment() || version->segments().contains(number)) continue;
    const auto held = version->held_segments().find(number);
    if (held != version->held_segments().end()) {
      edit->segments.push_back({number, held->second, 0});
    }
  }
}

// Removes the tables that this flush has written.
void FlushTask::Discard() {
  if (job_ != nullptr) job_->outputs().Discard();
  for (const lsm::NewTable& table : tables_) {
    const std::string name = lsm::TableFileName(table.number);
    context_.files.Remove(vfs::JoinPath(context_.options.directory, name)).IgnoreError();
  }
}

}  // namespace nokv
