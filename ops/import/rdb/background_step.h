// Runs one step at a time on an executor, while the owner does other work.
//
// Thread-safety: only the owner calls the functions.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "engine/base/status.h"

#include <functional>
#include <utility>

namespace nokv::backup {

class BackgroundStep {
 public:
  explicit BackgroundStep(Executor& executor) : executor_(executor) {}

  // Waits for the step. So declare this object after everything that the step uses.
  ~BackgroundStep() { Wait().IgnoreError(); }

  // Call Wait() before the next Start().
  void Start(std::function<absl::Status()> step) {
    {
      MutexLock lock(mutex_);
      is_running_ = true;
    }
    executor_.Submit(Priority::kLow, [this, step = std::move(step)] {
      const absl::Status status = step();
      MutexLock lock(mutex_);
      status_.Update(status);
      is_running_ = false;
      ended_.SignalAll();
    });
  }

  // Returns the first error of all steps so far.
  absl::Status Wait() {
    while (executor_.HelpOnce()) {
    }
    MutexLock lock(mutex_);
    while (is_running_) ended_.Wait(mutex_);
    return status_;
  }

 private:
  Executor& executor_;
  Mutex mutex_;
  CondVar ended_;
  bool is_running_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::backup
