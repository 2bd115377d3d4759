// A group of tasks that can fail. The first error ends the job.
//
// Thread-safety: safe. The destructor waits for running tasks, so declare the job after everything
// that they use.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "engine/base/task_group.h"

#include <cstddef>
#include <cstdint>
#include <functional>

namespace nokv::backup {

class BackgroundJob {
 public:
  using Task = std::function<absl::Status()>;

  explicit BackgroundJob(Executor& executor) : group_(executor) {}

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

  mutable Mutex mutex_;
  size_t tasks_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t held_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
  TaskGroup group_;  // Last, because its tasks use the other members.
};

}  // namespace nokv::backup
