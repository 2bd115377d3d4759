// A Timer for real processes, which must call Tick() every few milliseconds.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "percolator/client/routing/timer.h"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace nokv::client {

class TickTimer final : public Timer {
 public:
  // `clock` and `executor` must outlive the timer.
  TickTimer(Clock& clock, Executor& executor) : clock_(clock), executor_(executor) {}

  void After(absl::Duration delay, Task task) override;

  // Hands every due task to the executor, the earliest first.
  void Tick();

  size_t waiting() const;

 private:
  struct Entry {
    uint64_t due_nanos;
    uint64_t order;  // Keeps tasks with equal `due_nanos` in order.
    Task task;
  };

  // Keeps the earliest task at the front of the heap.
  static bool IsLater(const Entry& a, const Entry& b) {
    return a.due_nanos != b.due_nanos ? a.due_nanos > b.due_nanos : a.order > b.order;
  }

  Clock& clock_;
  Executor& executor_;
  mutable Mutex mutex_;
  std::vector<Entry> heap_ ABSL_GUARDED_BY(mutex_);
  uint64_t next_order_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace nokv::client
