// Runs a step again and again on an executor, until it returns false or the repeater is destroyed.
//
// Thread-safety: none; the step runs concurrently with the owner.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/task_group.h"

#include <atomic>
#include <functional>
#include <utility>

namespace nokv::backup {

class Repeater {
 public:
  explicit Repeater(Executor& executor) : steps_(executor) {}

  // Waits for a running step.
  ~Repeater() {
    is_stopped_.store(true);
    steps_.Wait();
  }

  void Start(std::function<bool()> step) {
    step_ = std::move(step);
    Submit();
  }

  // A step that waits for long should end when this is set.
  const std::atomic<bool>& is_stopped() const { return is_stopped_; }

 private:
  void Submit() {
    steps_.Submit(Priority::kLow, [this] {
      if (!is_stopped_.load() && step_()) Submit();
    });
  }

  std::function<bool()> step_;
  std::atomic<bool> is_stopped_ = false;
  TaskGroup steps_;
};

}  // namespace nokv::backup
