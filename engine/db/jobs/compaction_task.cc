#include "engine/db/jobs/compaction_task.h"

#include "engine/base/injected_fault.h"
#include "engine/db/state/failures.h"
#include "engine/lsm/level_iterator.h"
#include "engine/lsm/small_files.h"

#include <algorithm>
#include <utility>

namespace nokv {
namespace {

// Merge when there is a deletion for every 50 entries of the bottom level.
constexpr double kDeletionShareMaxForSpace = 0.02;

// Returns how many entries may be above the bottom level for each entry in it, if all replace old
// ones. Data that consists of tables needs no garbage collection, so it gets the share of dead
// values too. It also gets the size of one segment, which matters in a small database.
double UpperShareMax(const JobContext& context, const lsm::Version& version) {
  const SpaceBudget& budget = context.space.budget();
  if (context.host.WantsSpace() || context.has_groups) return budget.upper_share_max;
  const auto tables = static_cast<double>(version.table_bytes());
  const double all = tables + static_cast<double>(version.live_value_bytes()) + 1;
  const double overshoot = static_cast<double>(context.options.segment_bytes_max) / all;
  return budget.upper_share_max + tables / all * (budget.dead_share_known + overshoot);
}

// Copying a value takes longer than merging its entry. SortingPace expects steps of this size.
size_t ValuesPerStep(const lsm::TableFile& table, const ValueStaging* staging) {
  const bool is_staged = staging != nullptr && staging->is_ready();
  const uint64_t bytes_max = is_staged ? ValueStaging::kBytesPerStep : 1 << 20;
  const uint64_t values = bytes_max * table.summary.entries / (table.value_bytes() + 1);
  return std::clamp<uint64_t>(values, 1, bytes_max >> 10);
}

std::vector<std::unique_ptr<table::TableIterator>> InputsOf(const lsm::Compaction& compaction) {
  std::vector<std::unique_ptr<table::TableIterator>> inputs;
  if (compaction.level == 0) {
    for (const lsm::TableRef& file : compaction.inputs) {
      inputs.push_back(file->table->NewIterator(/*fill_cache=*/false));
    }
  } else {
    inputs.push_back(lsm::NewLevelIterator(compaction.inputs, false));
  }
  if (!compaction.overlapping.empty()) {
    inputs.push_back(lsm::NewLevelIterator(compaction.overlapping, false));
  }
  return inputs;
}

std::vector<table::RangeTombstone> TombstonesOf(const lsm::Compaction& compaction) {
  std::vector<table::RangeTombstone> tombstones;
  for (const lsm::TableList* list : {&compaction.inputs, &compaction.overlapping}) {
    for (const lsm::TableRef& file : *list) {
      const auto& own = file->table->range_tombstones();
      tombstones.insert(tombstones.end(), own.begin(), own.end());
    }
  }
  return tombstones;
}

// Divides TableFile::deleted_value_bytes of the inputs among the outputs, by their deletions. A
// table without any may still have small values that replace large ones.
void InheritDeletedBytes(const lsm::TableList& inputs, std::vector<lsm::NewTable>& outputs) {
  uint64_t bytes = 0;
  uint64_t deletions = 0;
  for (const lsm::TableRef& table : inputs) bytes += table->deleted_value_bytes;
  for (const lsm::NewTable& table : outputs) deletions += table.summary.tombstones + 1;
  for (lsm::NewTable& table : outputs) {
    table.deleted_value_bytes = bytes / deletions * (table.summary.tombstones + 1);
  }
}

// True if the compaction must wait for the repair of a table. Only a store can get lost rows from
// elsewhere. Other databases refuse writes before these get slower and slower.
absl::StatusOr<bool> AwaitsRepair(const JobContext& context, const lsm::Compaction& compaction) {
  if (!context.damage.needs_repair() || compaction.IsMove() || compaction.IsDrop()) return false;
  for (const lsm::TableList* list : {&compaction.inputs, &compaction.overlapping}) {
    for (const lsm::TableRef& table : *list) {
      const std::string name = lsm::TableFileName(table->number);
      if (!context.damage.NeedsRepair(name)) continue;
      if (context.has_groups || !context.host.IsUrgent() || !context.damage.AwaitsDiscard(name)) {
        return true;
      }
      return FailedPreconditionError(
          "table {} has lost keys, so compactions can't go on; restore a backup", name);
    }
  }
  return false;
}

}  // namespace

lsm::PickerOptions CompactionTask::PickerOptionsFor(const CurrentState::Tables& tables) const {
  lsm::PickerOptions picker;
  picker.level_base_bytes = context_.options.level_base_bytes;
  // If few new entries replace old ones, early merges free little space. Under a store they free
  // even less, because every entry is a new version.
  const double replaced_share_min = context_.has_groups ? 0.1 : 0.4;
  picker.upper_share_max = UpperShareMax(context_, *tables.version) /
                           std::max(replaced_share_min, tables.replaced_share);
  if (context_.host.WantsSpace()) picker.deletion_share_max = kDeletionShareMaxForSpace;
  // Each read of a store is a scan, which searches all tables of level 0.
  picker.saves_merges = !context_.host.WantsSpace() && !context_.has_groups;
  picker.snapshots = tables.snapshots;
  picker.now_ms = context_.clock.WallMillis();
  picker.seek_merge_bytes_max = context_.space.OptionalMergeBytesMax();
  if (context_.damage.needs_repair()) return picker;  // Sorting would fail at a damaged value.
  if (!context_.space.is_full() && context_.damage.is_empty()) {
    picker.small_table_bytes = lsm::SmallTableBytes(context_.options.table_bytes_target);
  }
  // Sorting leaves dead values behind. If there are too many, garbage collection goes first.
  if (tables.version->dead_value_share() <= context_.space.DeadShareWhileSorting(*tables.version)) {
    picker.sorted_after_scans = context_.space.ScansBeforeSorting(*tables.version);
    picker.sorted_bytes_max = MovedBytesMax(tables.version->live_value_bytes());
  }
  return picker;
}

absl::StatusOr<bool> CompactionTask::Begin() {
  CurrentState::Tables tables = context_.state.tables();
  auto picked = lsm::PickCompaction(*tables.version, PickerOptionsFor(tables));
  if (picked.has_value()) {
    ASSIGN_OR_RETURN(const bool must_wait, AwaitsRepair(context_, *picked));
    if (must_wait) return false;
  }
  if (staging_ != nullptr && staging_->ComesBefore(picked, *tables.version)) {
    compaction_ = *std::move(picked);
    has_begun_ = is_staging_ = true;
    return true;
  }
  if (!picked.has_value() && sparse_ != nullptr && !context_.damage.needs_repair()) {
    ASSIGN_OR_RETURN(SparseFiles::Choice choice, sparse_->Choose(tables.version));
    is_counting_ = choice.is_counting;
    picked = std::move(choice.compaction);
    sparse_segments_ = std::move(choice.segments);
  }
  return BeginPicked(std::move(picked), std::move(tables));
}

absl::StatusOr<bool> CompactionTask::BeginInRange(uint16_t column_family, std::string_view start,
                                                  std::string_view end) {
  CurrentState::Tables tables = context_.state.tables();
  const lsm::PickerOptions options = PickerOptionsFor(tables);
  auto picked = lsm::PickCompaction(*tables.version, options);
  if (!picked.has_value() || !picked->IsDrop()) {
    picked = lsm::PickManual(*tables.version, column_family, start, end, options);
  }
  return BeginPicked(std::move(picked), std::move(tables));
}

absl::StatusOr<bool> CompactionTask::BeginWithSmallTables() {
  CurrentState::Tables tables = context_.state.tables();
  auto picked = lsm::PickSmallTables(*tables.version, PickerOptionsFor(tables));
  return BeginPicked(std::move(picked), std::move(tables));
}

absl::StatusOr<bool> CompactionTask::BeginPicked(std::optional<lsm::Compaction> picked,
                                                 CurrentState::Tables tables) {
  if (!picked.has_value()) return false;
  compaction_ = *std::move(picked);
  has_begun_ = true;
  if (compaction_.IsMove() || compaction_.IsDrop()) return true;
  const lsm::Family* const found = tables.version->family(compaction_.column_family);
  if (found == nullptr) return absl::CancelledError("the column family was dropped");
  // Don't keep the version: it would hold every value file that is collected in the meantime.
  const auto family = std::make_shared<const lsm::Family>(*found);
  const uint32_t output_level = compaction_.output_level;
  const auto is_bottom = [family, output_level](std::string_view start, std::string_view end) {
    return lsm::IsBottomFor(*family, output_level, start, end);
  };
  lsm::OutputOptions outputs = OutputFor(context_, compaction_.column_family, output_level);
  if (compaction_.sorted_bytes > 0) {
    outputs.table_bytes_target += outputs.table_bytes_target / 4;  // The new handles are longer.
    sorter_ = std::make_unique<ValueSorter>(context_, compaction_.column_family, *tables.version,
                                            *compaction_.inputs.front(), staging_);
    if (sparse_segments_.empty()) {
      // Only the values of the first new table are sorted. The other new tables get the same size,
      // so that one later compaction can sort each of them.
      outputs.value_bytes_target = compaction_.sorted_bytes;
    } else {
      sorter_->LimitTo(sparse_segments_, compaction_.sorted_bytes);
    }
    if (Injected(Fault::kSortForgetsSnapshots)) tables.snapshots.clear();
  }
  job_ = std::make_unique<lsm::CompactionJob>(
      outputs, InputsOf(compaction_), TombstonesOf(compaction_),
      lsm::VersionFilterOptions{
          .snapshots = std::move(tables.snapshots),
          .oldest_transaction = tables.oldest_transaction,
          .now_ms = context_.clock.WallMillis(),
          .is_bottom = [is_bottom](std::string_view key) { return is_bottom(key, key); },
          .range_tombstones = nullptr},
      is_bottom);
  if (sorter_ != nullptr) {
    job_->MoveFirstValues([this](table::Entry& entry) { return sorter_->Move(entry); });
  }
  return true;
}

absl::StatusOr<bool> CompactionTask::StepJob() {
  if (context_.host.IsClosing()) return absl::CancelledError("closing");
  const size_t entries =
      sorter_ == nullptr ? kEntriesPerStep : ValuesPerStep(*compaction_.inputs.front(), staging_);
  ASSIGN_OR_RETURN(const bool finished, job_->Step(entries));
  if (finished && sorter_ != nullptr) RETURN_IF_ERROR(sorter_->files().Finish());
  return finished;
}

// Ends after a few steps, so that more urgent compactions don't wait long.
absl::StatusOr<bool> CompactionTask::StepStaging() {
  constexpr size_t kStepsMax = 16;
  if (context_.host.IsClosing()) return absl::CancelledError("closing");
  return !staging_->Step() || ++staging_steps_ == kStepsMax;
}

absl::StatusOr<bool> CompactionTask::Step() {
  if (is_staging_) return StepStaging();
  if (job_ != nullptr) {
    absl::StatusOr<bool> finished = StepJob();
    if (!finished.ok()) {
      Discard();
      return std::move(finished).status();
    }
    if (!*finished) return false;
  }
  RETURN_IF_ERROR(Install());
  return true;
}

lsm::MergeOutput CompactionTask::output() const {
  lsm::MergeOutput output{.column_family = compaction_.column_family,
                          .level = compaction_.output_level,
                          .smallest_key = compaction_.inputs.front()->summary.smallest_key,
                          .largest_key = compaction_.inputs.front()->summary.largest_key};
  for (const lsm::TableList* list : {&compaction_.inputs, &compaction_.overlapping}) {
    for (const lsm::TableRef& file : *list) {
      output.smallest_key = std::min(output.smallest_key, file->summary.smallest_key);
      output.largest_key = std::max(output.largest_key, file->summary.largest_key);
    }
  }
  return output;
}

// The average replaced_share of the inputs, weighted by value bytes. Outputs above the bottom level
// inherit it.
double CompactionTask::ReplacedShare() const {
  double replaced = 0;
  uint64_t all = 0;
  for (const lsm::TableRef& table : compaction_.inputs) {
    replaced += table->replaced_share * static_cast<double>(table->value_bytes());
    all += table->value_bytes();
  }
  return all == 0 ? 0 : replaced / static_cast<double>(all);
}

// A new table inherits the average number of scattered reads per entry from the inputs in its
// range. Entries from higher levels, which have no such count, lower the average: a range must be
// scanned more often than it is written.
uint64_t CompactionTask::ScatteredReads(const table::TableSummary& summary) const {
  uint64_t reads = 0;
  uint64_t entries = 0;
  for (const lsm::TableList* list : {&compaction_.inputs, &compaction_.overlapping}) {
    for (const lsm::TableRef& file : *list) {
      if (!file->Overlaps(summary.smallest_key, summary.largest_key)) continue;
      reads += file->scattered_reads.load(std::memory_order_relaxed);
      entries += file->summary.entries;
    }
  }
  return entries == 0 ? 0 : reads * summary.entries / entries;
}

lsm::VersionEdit CompactionTask::MakeEdit() const {
  lsm::VersionEdit edit;
  edit.deleted_tables = compaction_.dropped;
  for (const lsm::TableRef& table : compaction_.inputs) {
    edit.deleted_tables.push_back({compaction_.column_family, compaction_.level, table->number});
    if (compaction_.IsMove()) {
      edit.new_tables.push_back({.column_family = compaction_.column_family,
                                 .level = compaction_.output_level,
                                 .number = table->number,
                                 .summary = table->summary,
                                 .replaced_share = table->replaced_share,
                                 .deleted_value_bytes = table->deleted_value_bytes});
    }
  }
  for (const lsm::TableRef& table : compaction_.overlapping) {
    edit.deleted_tables.push_back(
        {compaction_.column_family, compaction_.output_level, table->number});
  }
  if (job_ == nullptr) return edit;
  edit.new_tables = job_->outputs().tables();
  if (compaction_.output_level < lsm::kBottomLevel) {
    const double replaced_share = ReplacedShare();
    for (lsm::NewTable& table : edit.new_tables) table.replaced_share = replaced_share;
    InheritDeletedBytes(compaction_.inputs, edit.new_tables);
  }
  for (lsm::NewTable& table : edit.new_tables) {
    table.scattered_reads = ScatteredReads(table.summary);
  }
  if (sorter_ == nullptr) return edit;
  sorter_->files().AddTo(&edit);
  const bool is_sorted = sparse_segments_.empty() && !edit.new_tables.empty();
  if (is_sorted) edit.new_tables.front().scattered_reads = 0;
  return edit;
}

void CompactionTask::Discard() {
  if (job_ != nullptr) job_->outputs().Discard();
  if (sorter_ != nullptr) sorter_->files().Discard();
}

absl::Status CompactionTask::Install() {
  if (job_ != nullptr) {
    context_.counters.Add(Counter::kTableBytes, job_->outputs().bytes_written());
  }
  std::vector<MovedValues> moved;
  if (sorter_ != nullptr) moved = sorter_->TakeMoved();
  if (!sparse_segments_.empty()) {
    context_.counters.Add(Counter::kCollectedBytes, sorter_->files().size_bytes());
  } else if (sorter_ != nullptr) {
    context_.counters.Add(Counter::kSortedBytes, sorter_->files().size_bytes());
    context_.space.NoteSorted(sorter_->files().size_bytes());
  }
  if (absl::Status status = context_.host.InstallMoved(MakeEdit(), moved); !status.ok()) {
    if (IsShortage(status)) Discard();
    return status;
  }
  context_.counters.Add(Counter::kCompactions);
  // Close the iterators and value files before the purge: they keep the old files open.
  job_.reset();
  sorter_.reset();
  compaction_ = {};
  context_.host.PurgeSoon();
  return absl::OkStatus();
}

}  // namespace nokv
