#include "ops/backup/archive/task_group.h"

#include <utility>

namespace nokv::backup {
namespace {

constexpr size_t kGroupTasksMax = 32;
constexpr uint64_t kGroupBytesMax = 16 << 20;

}  // namespace

void TaskGroup::Submit(Task task) {
  {
    MutexLock lock(mutex_);
    ++tasks_;
  }
  Start(0, std::move(task));
}

void TaskGroup::SubmitOrRun(uint64_t size_bytes, Task task) {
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

void TaskGroup::Start(uint64_t size_bytes, Task task) {
  executor_.Submit(Priority::kLow, [this, size_bytes, task = std::move(task)] {
    if (status().ok()) Note(task());
    MutexLock lock(mutex_);
    held_bytes_ -= size_bytes;
    if (--tasks_ == 0) ended_.SignalAll();
  });
}

void TaskGroup::Note(const absl::Status& status) {
  MutexLock lock(mutex_);
  status_.Update(status);
}

absl::Status TaskGroup::status() const {
  MutexLock lock(mutex_);
  return status_;
}

absl::Status TaskGroup::Wait() {
  while (executor_.HelpOnce()) {
  }
  MutexLock lock(mutex_);
  while (tasks_ > 0) ended_.Wait(mutex_);
  return status_;
}

}  // namespace nokv::backup
