// Runs one compaction: merges its tables into new ones, or moves or drops them by an edit alone.
//
// Readers see nothing of it before its edit is installed.
//
// Thread-safety: none; a task belongs to the step that runs.
#pragma once

#include "engine/db/jobs/background_job.h"
#include "engine/db/jobs/sparse_files.h"
#include "engine/db/jobs/value_sorter.h"
#include "engine/lsm/compaction_picker.h"
#include "engine/lsm/placement.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string_view>

namespace nokv {

class CompactionTask {
 public:
  // `staging` may be null. With it, the task may stage some values instead of sorting them.
  // `sparse` may be null. With it, the task may copy values out of sparse files.
  explicit CompactionTask(const JobContext& context, ValueStaging* staging = nullptr,
                          SparseFiles* sparse = nullptr)
      : context_(context), staging_(staging), sparse_(sparse) {}

  bool has_begun() const { return has_begun_; }

  // Whether the running compaction puts values into key order, or prepares that.
  bool is_sorting() const { return sorter_ != nullptr || is_staging_; }

  // If true, the task installs no edit, and the next task must follow.
  bool is_preparing() const { return is_staging_ || is_counting_; }

  // Begins the next compaction. False if none is due, or if that is not known yet.
  absl::StatusOr<bool> Begin();

  // Begins the next compaction that moves the range [start, end) towards the last level. False if
  // none is left.
  absl::StatusOr<bool> BeginInRange(uint16_t column_family, std::string_view start,
                                    std::string_view end);

  // Like Begin(), but only merges small tables.
  absl::StatusOr<bool> BeginWithSmallTables();

  // After one of them returned true: does a bounded part of the work. True once the edit is
  // installed. After a failure the new tables are removed, unless the manifest may refer to them.
  absl::StatusOr<bool> Step();

  // Between two steps: where the next ones may write tables.
  lsm::MergeOutput output() const;

 private:
  lsm::PickerOptions PickerOptionsFor(const CurrentState::Tables& tables) const;
  // Begins what was picked from `tables`, if anything.
  absl::StatusOr<bool> BeginPicked(std::optional<lsm::Compaction> picked,
                                   CurrentState::Tables tables);
  absl::StatusOr<bool> StepJob();
  absl::StatusOr<bool> StepStaging();
  absl::Status Install();
  lsm::VersionEdit MakeEdit() const;
  // Removes the new files.
  void Discard();
  double ReplacedShare() const;
  uint64_t ScatteredReads(const table::TableSummary& summary) const;

  const JobContext context_;
  ValueStaging* const staging_;
  SparseFiles* const sparse_;
  bool has_begun_ = false;
  bool is_staging_ = false;
  bool is_counting_ = false;
  size_t staging_steps_ = 0;
  std::set<uint32_t> sparse_segments_;  // If there are any, only their values are copied.
  lsm::Compaction compaction_;
  std::unique_ptr<lsm::CompactionJob> job_;  // Null for a move or a drop.
  std::unique_ptr<ValueSorter> sorter_;      // Null if all values stay where they are.
};

}  // namespace nokv
