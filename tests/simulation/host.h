// The clock and the executor of a simulated process.
//
// Thread-safety: none; a world has one thread.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "tests/simulation/event_queue.h"

#include <absl/time/time.h>

#include <algorithm>
#include <cstdint>
#include <deque>
#include <utility>

namespace nokv::simulation {

// The clock of one host. It may run at a wrong rate, start at a wrong date, jump, and stand still.
class SimClock final : public Clock {
 public:
  explicit SimClock(EventQueue& queue, uint64_t wall_millis = 1'700'000'000'000)
      : queue_(queue), since_(queue.now_nanos()), wall_millis_(wall_millis) {}

  uint64_t WallMillis() override { return wall_millis_ + MonotonicNanos() / 1'000'000; }

  uint64_t MonotonicNanos() override {
    const uint64_t passed = queue_.now_nanos() - std::min(since_, queue_.now_nanos());
    return counted_ + passed +
           static_cast<uint64_t>(static_cast<int64_t>(passed / 1000) * rate_ppm_ / 1000);
  }

  // Delays the whole world, which has only one thread.
  void SleepFor(absl::Duration duration) override { queue_.Pass(duration); }

  // From now on the clock gains `rate_ppm` microseconds per second. A negative rate makes it lose
  // time.
  void set_rate_ppm(int64_t rate_ppm) {
    counted_ = MonotonicNanos();
    since_ = std::max(since_, queue_.now_nanos());
    rate_ppm_ = rate_ppm;
  }

  // Moves the monotonic clock forwards, and leaves the date as it is.
  void JumpMonotonic(uint64_t millis) {
    counted_ += millis * 1'000'000;
    wall_millis_ -= millis;
  }

  void JumpWall(int64_t millis) { wall_millis_ += static_cast<uint64_t>(millis); }

  // Pauses the host of this clock as a hypervisor does: the clock stands still too. The date is
  // corrected within a second after the pause, but the monotonic clock stays behind.
  void PauseMachine(HostId host, absl::Duration duration) {
    if (since_ > queue_.now_nanos()) return;
    queue_.Pause(host, duration);
    counted_ = MonotonicNanos();
    since_ = queue_.now_nanos() + static_cast<uint64_t>(absl::ToInt64Nanoseconds(duration));
    queue_.After(host, queue_.Between(duration, duration + absl::Seconds(1)),
                 [this, duration] { JumpWall(absl::ToInt64Milliseconds(duration)); });
  }

 private:
  EventQueue& queue_;
  uint64_t since_;        // Virtual time when the rate was set, or when a pause ends.
  uint64_t counted_ = 0;  // This clock's count at that time.
  int64_t rate_ppm_ = 0;
  uint64_t wall_millis_;  // The date when the clock counts 0.
};

// Runs each task as an event of its own, a little later. Tasks of one priority start in order, as
// Executor promises. With `is_shuffled`, any waiting task may be next, as in ManualExecutor.
class SimExecutor final : public Executor {
 public:
  struct Options {
    absl::Duration delay_max = absl::Microseconds(50);
    bool is_shuffled = false;
  };

  SimExecutor(EventQueue& queue, HostId host, const Options& options)
      : queue_(queue), host_(host), options_(options) {}

  void Submit(Priority priority, Task task) override {
    (priority == Priority::kHigh ? high_ : low_).push_back(std::move(task));
    queue_.After(host_, queue_.Between(absl::ZeroDuration(), options_.delay_max),
                 [this] { HelpOnce(); });
  }

  // Runs a task now. The event that was scheduled for it will find one task fewer, or none.
  bool HelpOnce() override {
    std::deque<Task>& tasks = high_.empty() ? low_ : high_;
    if (tasks.empty()) return false;
    const size_t pick = options_.is_shuffled ? queue_.random().Uniform(tasks.size()) : 0;
    const Task task = std::move(tasks[pick]);
    tasks.erase(tasks.begin() + static_cast<std::ptrdiff_t>(pick));
    task();
    return true;
  }

  size_t waiting() const { return high_.size() + low_.size(); }

 private:
  EventQueue& queue_;
  const HostId host_;
  const Options options_;
  std::deque<Task> high_;
  std::deque<Task> low_;
};

}  // namespace nokv::simulation
