#include "engine/log/spares.h"

#include <algorithm>

namespace nokv::log {

bool Spares::Want() {
  MutexLock lock(mutex_);
  const size_t needed = burst_segments_ > 0 ? kSparesMax : 1;
  if (is_wanted_ || preparing_ + ready_.size() >= needed) return false;
  is_wanted_ = true;
  return true;
}

bool Spares::is_late() {
  MutexLock lock(mutex_);
  return IsLate();
}

std::string Spares::Begin() {
  is_wanted_ = false;
  ++preparing_;
  return vfs::JoinPath(directory_, fmt::format("{:06}.spare", ended_ + preparing_));
}

std::optional<std::string> Spares::BeginIfWanted() {
  MutexLock lock(mutex_);
  if (!is_wanted_) return std::nullopt;
  return Begin();
}

std::unique_ptr<vfs::SegmentFile> Spares::Reuse(const std::string& old_path,
                                                const std::string& path,
                                                const vfs::SegmentOptions& options) {
  const absl::StatusOr<uint64_t> size = files_.FileSize(old_path);
  const bool is_renamed = size.ok() && files_.Rename(old_path, path).ok();
  if (is_renamed) {
    auto opened = files_.OpenSegment(path, options);
    // Old pages would have to be read from the disk, and new ones don't.
    if (opened.ok() && (*opened)->IsInMemory(0, *size)) return *std::move(opened);
  }
  // If this fails, the next open removes the file.
  files_.Remove(is_renamed ? path : old_path).IgnoreError();
  return nullptr;
}

void Spares::Make(const std::string& path, uint64_t capacity_bytes) {
  std::optional<std::string> old_path;
  {
    MutexLock lock(mutex_);
    old_path = dead_.TakeForSpare();
  }
  MakeFrom(old_path, path, capacity_bytes);
}

void Spares::MakeFrom(const std::optional<std::string>& old_path, const std::string& path,
                      uint64_t capacity_bytes) {
  vfs::SegmentOptions options = options_;
  options.capacity_bytes = capacity_bytes;
  std::unique_ptr<vfs::SegmentFile> file = old_path ? Reuse(*old_path, path, options) : nullptr;
  if (file == nullptr) file = files_.CreateSegment(path, options).value_or(nullptr);
  if (file != nullptr) {
    file->Prepare(0, file->capacity_bytes());
    // Ignore an error: if this sync fails, the next sync of the segment fails too.
    if (options.pages == vfs::SegmentPages::kWritten) file->Sync().IgnoreError();
  }
  MutexLock lock(mutex_);
  --preparing_;
  ++ended_;
  if (file != nullptr) ready_.push_back({std::move(file), path});
  has_ended_.SignalAll();
}

void Spares::Prepare(uint64_t capacity_bytes) {
  if (const std::optional<std::string> path = BeginIfWanted()) Make(*path, capacity_bytes);
}

void Spares::Await(uint64_t capacity_bytes) {
  std::string path;
  {
    MutexLock lock(mutex_);
    if (!IsLate()) return;
    if (preparing_ > 0) burst_segments_ = kBurstSegments;
    if (preparing_ == kSparesMax) {
      for (const uint64_t before = ended_; ended_ == before;) has_ended_.Wait(mutex_);
      return;
    }
    path = Begin();
  }
  Make(path, capacity_bytes);
}

Spares::Spare Spares::Take(uint64_t room_bytes) {
  const uint64_t now_nanos = clock_.MonotonicNanos();
  MutexLock lock(mutex_);
  dead_.NoteSegment(now_nanos);
  if (burst_segments_ > 0) --burst_segments_;
  const auto found = std::find_if(ready_.begin(), ready_.end(), [&](const Spare& spare) {
    return spare.file->capacity_bytes() >= room_bytes;
  });
  if (found == ready_.end()) return {};
  Spare spare = std::move(*found);
  ready_.erase(found);
  return spare;
}

absl::Status Spares::RecycleOrRemove(const std::string& old_path, uint64_t capacity_bytes) {
  // Don't reuse a file that was made for a huge value, because it would stay huge.
  const absl::StatusOr<uint64_t> size = files_.FileSize(old_path);
  if (!size.ok() || *size > 2 * capacity_bytes) return files_.Remove(old_path);
  Want();  // A spare that was wanted before is taken over, too.
  if (const std::optional<std::string> path = BeginIfWanted()) {
    MakeFrom(old_path, *path, capacity_bytes);
    return absl::OkStatus();
  }
  if (*size >= capacity_bytes / 2) {  // A smaller file would save little.
    MutexLock lock(mutex_);
    if (dead_.Add(old_path, clock_.MonotonicNanos())) return absl::OkStatus();
  }
  return files_.Remove(old_path);
}

bool Spares::has_stale_files() {
  MutexLock lock(mutex_);
  return dead_.are_stale(clock_.MonotonicNanos());
}

void Spares::RemoveDeadFiles() {
  std::vector<std::string> paths;
  {
    MutexLock lock(mutex_);
    paths = dead_.TakeAll();
  }
  for (const std::string& path : paths) files_.Remove(path).IgnoreError();
}

void Spares::Drop() {
  RemoveDeadFiles();
  std::vector<Spare> spares;
  {
    MutexLock lock(mutex_);
    spares.swap(ready_);
  }
  for (Spare& spare : spares) {
    spare.file.reset();
    files_.Remove(spare.path).IgnoreError();
  }
}

}  // namespace nokv::log
