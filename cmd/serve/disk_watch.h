// Checks the free space of the disk, and stores the latest result.
//
// A check may take a long time, or never end if the disk has stalled. The store's loop must not
// wait for it. So another thread makes the checks, and callers get the latest result.
//
// Thread-safety: safe. Before this object is destroyed, the executor must have run or dropped all
// of its tasks.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "raftstore/store/runtime/dependencies.h"

#include <absl/time/time.h>

#include <cstdint>
#include <functional>
#include <utility>

namespace nokv::serve {

class DiskWatch {
 public:
  using Look = std::function<absl::StatusOr<store::DiskSpace>()>;

  DiskWatch(Look look, Executor& executor) : look_(std::move(look)), executor_(executor) {}

  // Starts a check, unless one is still running.
  void Start();

  // Returns the result of the latest successful check. Before the first one, the free space counts
  // as unlimited.
  store::DiskSpace latest();

  // Returns the status of the latest check.
  absl::Status status();

  // Waits for the running check. Returns false if it takes longer than `time`. Then the disk has
  // stalled, and stopping the executor would never return.
  bool EndsWithin(absl::Duration time, Clock& clock);

 private:
  bool is_looking();

  const Look look_;
  Executor& executor_;

  Mutex mutex_;
  bool is_looking_ ABSL_GUARDED_BY(mutex_) = false;
  store::DiskSpace latest_ ABSL_GUARDED_BY(mutex_) = {.capacity_bytes = UINT64_MAX,
                                                      .available_bytes = UINT64_MAX};
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::serve
