// The executor for the disk work of a simulated process. Each task takes a while, and a stalled
// disk delays them all. A disk can also be slow, or hang until it is repaired.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "engine/base/executor.h"
#include "tests/simulation/event_queue.h"

#include <absl/time/time.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>

namespace nokv::simulation {

class DiskExecutor final : public Executor {
 public:
  struct Options {
    absl::Duration delay_min = absl::Microseconds(50);
    absl::Duration delay_max = absl::Milliseconds(2);
    std::function<void()> before_task = {};
  };

  DiskExecutor(EventQueue& queue, HostId host, const Options& options)
      : queue_(queue), host_(host), options_(options) {}

  void Submit(Priority priority, Task task) override {
    (priority == Priority::kHigh ? high_ : low_).push_back(std::move(task));
    Arm(queue_.Between(options_.delay_min, options_.delay_max) + slowness_);
  }

  // For callers that block. Runs a task even if the disk is stalled: waiting would stop the whole
  // world, which has only one thread.
  bool HelpOnce() override {
    std::deque<Task>& tasks = high_.empty() ? low_ : high_;
    if (tasks.empty()) return false;
    const Task task = std::move(tasks.front());
    tasks.pop_front();
    const bool was_running = std::exchange(is_running_, true);
    if (options_.before_task) options_.before_task();
    task();
    is_running_ = was_running;
    return true;
  }

  // True inside a task.
  bool is_running() const { return is_running_; }

  void Stall(absl::Duration duration) {
    stalled_until_ =
        std::max(stalled_until_,
                 queue_.now_nanos() + static_cast<uint64_t>(absl::ToInt64Nanoseconds(duration)));
  }

  // Each task takes this much longer from now on. With an infinite time no task runs, until the
  // next call.
  void SetSlowness(absl::Duration slowness) {
    is_hanging_ = slowness == absl::InfiniteDuration();
    slowness_ = is_hanging_ ? absl::ZeroDuration() : slowness;
    for (; !is_hanging_ && missed_ > 0; --missed_) Arm(slowness_);
  }

 private:
  void Arm(absl::Duration delay) {
    queue_.After(host_, delay, [this] {
      if (is_hanging_) {
        ++missed_;
      } else if (queue_.now_nanos() < stalled_until_) {
        Arm(absl::Nanoseconds(stalled_until_ - queue_.now_nanos()));
      } else {
        HelpOnce();
      }
    });
  }

  EventQueue& queue_;
  const HostId host_;
  const Options options_;
  uint64_t stalled_until_ = 0;
  absl::Duration slowness_;
  bool is_hanging_ = false;
  uint64_t missed_ = 0;  // Tasks whose time has come while the disk was hanging.
  bool is_running_ = false;
  std::deque<Task> high_;
  std::deque<Task> low_;
};

}  // namespace nokv::simulation
