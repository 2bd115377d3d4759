#include "ops/import/rdb/row_sorter.h"

#include "ops/import/rdb/packed_rows.h"
#include "ops/import/rdb/run_merge.h"

#include <algorithm>
#include <utility>

namespace nokv::backup {
namespace {

// Shorter reads would slow a disk down. With 64 MiB, one merge takes 512 runs, or about 12 GB.
constexpr size_t kRunReadBytesMin = 128 << 10;
constexpr size_t kMergedRunsMin = 4;
constexpr size_t kMergeBlockBytes = 512 << 10;
constexpr size_t kFilesPerRun = 8;

uint64_t SizeOfRuns(std::span<const Run> runs) {
  uint64_t bytes = 0;
  for (const Run& run : runs) bytes += run.size_bytes;
  return bytes;
}

}  // namespace

RowSorter::RowSorter(vfs::FileSystem& files, std::string directory, Executor& executor,
                     size_t memory_bytes)
    : place_{.files = files,
             .directory = std::move(directory),
             .file_bytes = memory_bytes / 2 / kFilesPerRun},
      executor_(executor),
      memory_bytes_(memory_bytes),
      filling_(std::make_unique<RunBuffer>(memory_bytes / 2)),
      sorting_(std::make_unique<RunBuffer>(memory_bytes / 2)),
      background_(executor) {}

absl::Status RowSorter::AddToNextRun(const Row& row) {
  RETURN_IF_ERROR(StartRun());
  if (filling_->Add(row)) return absl::OkStatus();
  // The row is larger than a buffer, so it gets a run of its own.
  RETURN_IF_ERROR(background_.Wait());
  RunWriter writer(place_, next_run_++);
  char header[kRowHeaderBytesMax];
  RETURN_IF_ERROR(writer.Append({header, EncodeRowHeader(row, header)}));
  RETURN_IF_ERROR(writer.Append(row.key));
  RETURN_IF_ERROR(writer.Append(row.value));
  return KeepRun(writer);
}

absl::Status RowSorter::StartRun() {
  RETURN_IF_ERROR(background_.Wait());
  if (filling_->empty()) return absl::OkStatus();
  std::swap(filling_, sorting_);
  background_.Submit([this] {
    RunWriter writer(place_, next_run_++);
    RETURN_IF_ERROR(sorting_->WriteSorted(writer));
    return KeepRun(writer);
  });
  return absl::OkStatus();
}

absl::Status RowSorter::KeepRun(RunWriter& writer) {
  ASSIGN_OR_RETURN(const Run run, writer.Finish());
  runs_.push_back(run);
  return absl::OkStatus();
}

absl::Status RowSorter::Finish(std::string_view step, Progress& progress,
                               absl::FunctionRef<absl::Status(const Row& row)> visit) {
  RETURN_IF_ERROR(StartRun());
  RETURN_IF_ERROR(background_.Wait());
  filling_.reset();
  sorting_.reset();
  if (runs_.empty()) return absl::OkStatus();
  const size_t runs_max = std::max(memory_bytes_ / kRunReadBytesMin, kMergedRunsMin);
  while (runs_.size() > runs_max) {
    RETURN_IF_ERROR(MergeOldest(std::min(runs_max, runs_.size() - runs_max + 1), progress));
  }
  progress.BeginStep(step, SizeOfRuns(runs_));
  return Merge(runs_, progress, [&](std::string_view rows) {
    while (!rows.empty()) RETURN_IF_ERROR(visit(TakePackedRow(&rows)));
    return absl::OkStatus();
  });
}

absl::Status RowSorter::MergeOldest(size_t count, Progress& progress) {
  const std::span<const Run> oldest(runs_.data(), count);
  progress.BeginStep("sorting the keys", SizeOfRuns(oldest));
  RunWriter writer(place_, next_run_++);
  RETURN_IF_ERROR(
      Merge(oldest, progress, [&](std::string_view rows) { return writer.Append(rows); }));
  runs_.erase(runs_.begin(), runs_.begin() + static_cast<ptrdiff_t>(count));
  return KeepRun(writer);
}

absl::Status RowSorter::Merge(std::span<const Run> runs, Progress& progress,
                              absl::FunctionRef<absl::Status(std::string_view rows)> take) {
  RunMerge merge(place_, runs, memory_bytes_);
  std::string taken;
  std::string merged;
  BackgroundJob reader(executor_);
  while (true) {
    reader.Submit([&] { return merge.Read(kMergeBlockBytes, &merged); });
    RETURN_IF_ERROR(take(taken));
    RETURN_IF_ERROR(progress.Advance(taken.size()));
    RETURN_IF_ERROR(reader.Wait());
    if (merged.empty()) return absl::OkStatus();
    std::swap(taken, merged);
  }
}

}  // namespace nokv::backup
