// Runs tasks on an executor, waits for them, and keeps their first error.
//
// Thread-safety: safe. Call Wait() before the destructor.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "engine/base/status.h"

#include <cstddef>
#include <cstdint>
#include <functional>

namespace nokv::backup {

class TaskGroup {
 public:
  using Task = std::function<absl::Status()>;

  explicit TaskGroup(Executor& executor) : executor_(executor) {}

  // Runs `task` later. After an error, tasks that have not begun are dropped.
  void Submit(Task task);

  // Like Submit(), for a task that holds `size_bytes` of memory. If too many of these wait already,
  // the caller runs the task itself. That bounds the memory, and can't deadlock.
  void SubmitOrRun(uint64_t size_bytes, Task task);

  // Keeps `status` if it is the first error.
  void Note(const absl::Status& status);

  absl::Status status() const;

  // Returns the first error, after all tasks have ended. A task must not call this.
  absl::Status Wait();

 private:
  void Start(uint64_t size_bytes, Task task);

  Executor& executor_;
  mutable Mutex mutex_;
  CondVar ended_;
  size_t tasks_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t held_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::backup
