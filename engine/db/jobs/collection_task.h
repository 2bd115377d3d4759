// Garbage collection of values. Frees files without a live value. Moves the live values of the
// files with the most dead bytes together into a new file, or else those of small files.
//
// The tables say exactly which values are live: each lists the ordinals that it refers to. No key
// is looked up. The manifest records where each segment's values are now, and a reader of an older
// version keeps the old file until it is done. A segment is collected only if it is below the log
// boundary and not held for groups, so no memtable refers to it or will.
//
// Thread-safety: none; a task belongs to the step that runs.
#pragma once

#include "engine/db/jobs/background_job.h"
#include "engine/log/value_file.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace nokv {

// For each value file that a collection of this process wrote: its live bytes when it was new.
using CollectedFiles = std::map<uint32_t, uint64_t>;

class CollectionTask {
 public:
  // `collected` belongs to the running task and must outlive it. If `dead_ratio_min` is set, the
  // task collects files of which a larger part is dead, even if few values are dead altogether.
  CollectionTask(const JobContext& context, CollectedFiles& collected,
                 std::optional<double> dead_ratio_min = {})
      : context_(context), dead_ratio_min_(dead_ratio_min), collected_(collected) {}

  // Makes the task collect this file, however little of it is dead. Call it before the first step.
  void LimitTo(const std::string& file) { only_file_ = file; }

  // Makes the task copy only small files. Call it before the first step.
  void LimitToSmallFiles() { only_small_files_ = true; }

  // Does a bounded part of the work. True at its end: the values are moved, or nothing was found.
  // After a failure the new file is removed, unless the manifest may refer to it.
  absl::StatusOr<bool> Step();

  // After the end: whether there were values to move.
  bool has_moved_values() const { return !victims_.empty(); }

 private:
  // Frees the segments without a live value, by an edit alone. False if there are none.
  absl::StatusOr<bool> FreeDeadSegments();
  // Whether the dead values of `version` take more space than the space target allows.
  bool HasTooMuchDead(const lsm::Version& version) const;
  void PickVictims();
  void PickDeadFiles();
  void Take(const std::vector<uint32_t>& segments, uint32_t value_file);
  absl::Status CreateFile();
  absl::Status CopyLiveValues();
  absl::Status Install();
  void Discard();

  const JobContext context_;
  const std::optional<double> dead_ratio_min_;
  CollectedFiles& collected_;
  std::string only_file_;
  bool only_small_files_ = false;

  bool has_freed_ = false;  // All files that an edit alone can free.
  bool has_begun_ = false;
  std::shared_ptr<const lsm::Version> version_;  // Keeps the victims' files open.
  // Ascending by segment. Filled with the live values when the segment is copied.
  std::vector<MovedValues> victims_;
  std::vector<uint32_t> value_files_;  // Emptied by this collection.
  size_t next_victim_ = 0;
  size_t next_ordinal_ = 0;
  bool victim_loaded_ = false;
  uint32_t number_ = 0;
  std::unique_ptr<vfs::WritableFile> file_;
  std::unique_ptr<log::ValueFileBuilder> builder_;
};

}  // namespace nokv
