// Runs a step again and again on an executor, until it returns false or the repeater is destroyed.
//
// Thread-safety: none; the step runs concurrently with the owner.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"

#include <atomic>
#include <functional>
#include <utility>

namespace nokv::backup {

class Repeater {
 public:
  explicit Repeater(Executor& executor) : executor_(executor) {}

  // Waits for a running step.
  ~Repeater() {
    is_stopped_.store(true);
    while (is_running() && executor_.HelpOnce()) {
    }
    MutexLock lock(mutex_);
    while (is_running_) ended_.Wait(mutex_);
  }

  void Start(std::function<bool()> step) {
    step_ = std::move(step);
    {
      MutexLock lock(mutex_);
      is_running_ = true;
    }
    Submit();
  }

  // A step that waits for long should end when this is set.
  const std::atomic<bool>& is_stopped() const { return is_stopped_; }

 private:
  bool is_running() {
    MutexLock lock(mutex_);
    return is_running_;
  }

  void Submit() {
    executor_.Submit(Priority::kLow, [this] {
      if (!is_stopped_.load() && step_()) return Submit();
      MutexLock lock(mutex_);
      is_running_ = false;
      ended_.SignalAll();
    });
  }

  Executor& executor_;
  std::function<bool()> step_;
  std::atomic<bool> is_stopped_ = false;
  Mutex mutex_;
  CondVar ended_;
  bool is_running_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace nokv::backup
