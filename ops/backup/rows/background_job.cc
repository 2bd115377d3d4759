#include "ops/backup/rows/background_job.h"

#include <utility>

namespace nokv::backup {
namespace {

constexpr size_t kGroupTasksMax = 32;
constexpr uint64_t kGroupBytesMax = 16 << 20;

}  // namespace

void BackgroundJob::Submit(Task task) {
  {
    MutexLock lock(mutex_);
    ++tasks_;
  }
  Start(0, std::move(task));
}

void BackgroundJob::SubmitOrRun(uint64_t size_bytes, Task task) {
  bool has_room = false;
  {
    MutexLock lock(mutex_);
    if (!status_.ok()) return;
    has_room = tasks_ < kGroupTasksMax && held_bytes_ + size_bytes <= kGroupBytesMax;
    if (has_room) {
      ++tasks_;
      held_bytes_ += size_bytes;
    }
  }
  if (has_room) {
    Start(size_bytes, std::move(task));
  } else {
    Note(task());
  }
}

void BackgroundJob::Start(uint64_t size_bytes, Task task) {
  group_.Submit(Priority::kLow, [this, size_bytes, task = std::move(task)] {
    if (status().ok()) Note(task());
    MutexLock lock(mutex_);
    held_bytes_ -= size_bytes;
    --tasks_;
  });
}

void BackgroundJob::Note(const absl::Status& status) {
  MutexLock lock(mutex_);
  status_.Update(status);
}

absl::Status BackgroundJob::status() const {
  MutexLock lock(mutex_);
  return status_;
}

absl::Status BackgroundJob::Wait() {
  group_.Wait();
  return status();
}

}  // namespace nokv::backup
