#include "engine/db/files/disk_space.h"

#include "engine/db/files/file_names.h"
#include "engine/lsm/value_order.h"

#include <algorithm>
#include <bit>

namespace nokv {
namespace {

constexpr uint64_t kSegmentBytesMin = 64 << 10;
constexpr uint64_t kSegmentsAimedAt = 1024;
constexpr uint64_t kFreeSegmentsMin = 16;  // With less free space, no file is recycled.
constexpr uint64_t kLogDistanceMin = 32 << 20;

}  // namespace

DiskSpace::DiskSpace(const Options& options, vfs::FileSystem& files, Clock& clock)
    : options_(options),
      files_(files),
      clock_(clock),
      budget_(DivideSpace(options.space_target)),
      reserve_path_(vfs::JoinPath(options.directory, kReserveFileName)) {}

// Segments have 1/64 of the size of the data, so that the active and the spare segment use a small
// part of the disk. Their pages are dirty before they are used. With little memory, the system
// would write these pages to the disk in vain. So segments have at most an eighth of the memory
// budget, unless they would be very small or very many.
uint64_t DiskSpace::NextSegmentBytes() const {
  const uint64_t max = options_.segment_bytes_max;
  const uint64_t min = std::max(kSegmentBytesMin, max / 16);
  if (is_full()) return std::min<uint64_t>(min, 1 << 20);
  const uint64_t live = live_bytes_.load();
  const uint64_t by_memory =
      options_.groups ? max : std::max(options_.memory_bytes / 8, live / kSegmentsAimedAt);
  return std::clamp(std::bit_floor(std::min(live / 64 + 1, by_memory)), min, max);
}

uint64_t DiskSpace::SpareBytes() const {
  if (is_full() || live_bytes_.load() > memory_bytes_ / 2) return 0;
  const uint64_t bytes = NextSegmentBytes();
  const bool has_room =
      files_.FreeBytes(options_.directory).value_or(0) >= kFreeSegmentsMin * bytes;
  return has_room ? bytes : 0;
}

uint64_t DiskSpace::LogDistanceMax() const {
  const uint64_t max = options_.log_distance_bytes_max;
  const uint64_t min = std::min({kLogDistanceMin, 2 * options_.segment_bytes_max, max});
  const auto share =
      static_cast<uint64_t>(budget_.log_share * static_cast<double>(live_bytes_.load()));
  return std::clamp(share, min, max);
}

uint32_t DiskSpace::ScansBeforeSorting(const lsm::Version& version) const {
  if (is_full() || options_.sorted_after_scans == lsm::kNeverSorted) return lsm::kNeverSorted;
  const uint64_t wanted = 4 * MovedBytesMax(version.live_value_bytes()) + 2 * NextSegmentBytes();
  const absl::StatusOr<uint64_t> free = files_.FreeBytes(options_.directory);
  return free.ok() && *free >= wanted ? options_.sorted_after_scans : lsm::kNeverSorted;
}

uint64_t DiskSpace::OptionalMergeBytesMax() const {
  if (is_full()) return 0;
  const uint64_t free = files_.FreeBytes(options_.directory).value_or(0);
  return (free - std::min(free, 2 * NextSegmentBytes())) / 4;
}

void DiskSpace::UpdateSorting(const lsm::Version& version) {
  const uint64_t live = version.live_value_bytes();
  SortingSpace::Sizes sizes{.live_bytes = live};
  // If values are sorted without scans, some always wait, so there the usual space must do.
  if (options_.sorted_after_scans > 0 && options_.sorted_after_scans != lsm::kNeverSorted) {
    sizes.dead_bytes = version.segment_bytes() - std::min(live, version.segment_bytes());
    sizes.dead_bytes_max =
        static_cast<uint64_t>(budget_.dead_share_sorting * static_cast<double>(live));
    const absl::StatusOr<uint64_t> free = files_.FreeBytes(options_.directory);
    // The dead bytes are old copies, or will be free before these need the space.
    // Staged files count as free space, because they are removed while the sorted files grow.
    const uint64_t staged = static_cast<uint64_t>(staged_bytes_.load());
    const bool has_room = free.ok() && *free + sizes.dead_bytes + staged >= 2 * live;
    if (has_room) sizes.waiting_bytes = lsm::BytesToSort(version, ScansBeforeSorting(version));
  }
  sorting_.Update(sizes);
}

double DiskSpace::DeadShareWhileSorting(const lsm::Version& version) const {
  const auto live = static_cast<double>(std::max<uint64_t>(version.live_value_bytes(), 1));
  return budget_.dead_share_sorting + static_cast<double>(sorting_.allowed_bytes()) / live;
}

void DiskSpace::NoteFull(log::Writer& log) {
  MutexLock lock(mutex_);
  // Every delete that fails on a full disk calls this function again. Only the first call starts
  // the pause, so that repeated calls don't postpone the next retry.
  if (!is_full_.exchange(true)) retry_.Restart(clock_.MonotonicNanos());
  log.spares().Drop();
  if (files_.Exists(reserve_path_)) files_.Remove(reserve_path_).IgnoreError();
}

bool DiskSpace::TryToLeaveFull() {
  const absl::StatusOr<uint64_t> free = files_.FreeBytes(options_.directory);
  const uint64_t wanted = options_.reserve_bytes + 2 * NextSegmentBytes();
  if (free.ok() && *free < wanted) files_.RecountFreeBytes(options_.directory);
  MutexLock lock(mutex_);
  if (free.ok() && *free >= wanted && MakeReserve().ok()) is_full_.store(false);
  return !is_full();
}

absl::Status DiskSpace::MakeReserve() {
  if (options_.reserve_bytes == 0) return absl::OkStatus();
  if (files_.Exists(reserve_path_)) {
    // Replace a reserve that is too short, for example after a crash during its creation.
    ASSIGN_OR_RETURN(const uint64_t size, files_.FileSize(reserve_path_));
    if (size >= options_.reserve_bytes) return absl::OkStatus();
    RETURN_IF_ERROR(files_.Remove(reserve_path_));
  }
  return files_
      .CreateSegment(reserve_path_, {.capacity_bytes = options_.reserve_bytes,
                                     .read_only = false,
                                     .map = options_.prefer_mapping})
      .status();
}

}  // namespace nokv
