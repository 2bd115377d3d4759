// Sorts any number of rows in a fixed amount of memory, with scratch files.
//
// 1. The caller fills one buffer while the executor sorts the other and writes it as a run.
// 2. If there are too many runs for one merge, the oldest are merged into longer ones.
// 3. The executor merges all runs block by block, while the caller's thread visits the rows.
//
// Thread-safety: none. After an error, only destroy the object. It may leave files behind.
#pragma once

#include "ops/backup/rows/background_job.h"
#include "ops/backup/rows/progress.h"
#include "ops/backup/rows/row.h"
#include "ops/import/rdb/run_buffer.h"
#include "ops/import/rdb/run_files.h"

#include <absl/functional/function_ref.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::backup {

class RowSorter {
 public:
  // Beyond `memory_bytes`, the sorter needs about 2 MiB, and twice the size of the longest row.
  RowSorter(vfs::FileSystem& files, std::string directory, Executor& executor, size_t memory_bytes);

  absl::Status Add(const Row& row) {
    return filling_->Add(row) ? absl::OkStatus() : AddToNextRun(row);
  }

  // Visits all rows in key order, in a step of `progress` with this name. Rows with equal keys come
  // in any order.
  absl::Status Finish(std::string_view step, Progress& progress,
                      absl::FunctionRef<absl::Status(const Row& row)> visit);

 private:
  absl::Status AddToNextRun(const Row& row);
  absl::Status StartRun();
  absl::Status KeepRun(RunWriter& writer);
  absl::Status MergeOldest(size_t count, Progress& progress);
  absl::Status Merge(std::span<const Run> runs, Progress& progress,
                     absl::FunctionRef<absl::Status(std::string_view rows)> take);

  const RunPlace place_;
  Executor& executor_;
  const size_t memory_bytes_;
  std::unique_ptr<RunBuffer> filling_;
  // While a step runs, only it uses these three.
  std::unique_ptr<RunBuffer> sorting_;
  std::vector<Run> runs_;
  uint64_t next_run_ = 0;
  BackgroundJob background_;
};

}  // namespace nokv::backup
