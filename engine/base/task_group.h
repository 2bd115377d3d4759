// Background tasks that use their owner. After Close(), none of them runs or begins.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"

#include <memory>

namespace nokv {

class TaskGroup {
 public:
  explicit TaskGroup(Executor& executor) : executor_(executor) {}

  ~TaskGroup() { Close(); }

  TaskGroup(const TaskGroup&) = delete;
  TaskGroup& operator=(const TaskGroup&) = delete;

  // Runs `task` on the executor, unless Close() is called first.
  void Submit(Priority priority, Executor::Task task);

  // Waits until all submitted tasks have run. Must not be called by a task, or after Close().
  void Wait();

  // Waits for running tasks. Must not be called by a task.
  void Close();

 private:
  // Shared with tasks that are still in the executor's queue when the group is destroyed.
  struct State {
    Mutex mutex;
    CondVar done;
    int unfinished ABSL_GUARDED_BY(mutex) = 0;  // Queued or running.
    int running ABSL_GUARDED_BY(mutex) = 0;
    bool is_closed ABSL_GUARDED_BY(mutex) = false;
  };

  Executor& executor_;
  const std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace nokv
