// Passes the results of asynchronous calls to the one thread that waits for them.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"

#include <chrono>
#include <utility>
#include <vector>

namespace nokv::backup {

template <typename T>
class Mailbox {
 public:
  void Put(T result) {
    const MutexLock lock(mutex_);
    results_.push_back(std::move(result));
    has_results_.SignalOne();
  }

  std::vector<T> Take() {
    const MutexLock lock(mutex_);
    return std::exchange(results_, {});
  }

  // Like Take(), but first waits a short time for a result. `executor` runs the callbacks.
  std::vector<T> Await(Executor& executor) {
    std::vector<T> results = Take();
    if (!results.empty()) return results;
    if (executor.HelpOnce()) return Take();
    const MutexLock lock(mutex_);
    if (results_.empty()) has_results_.WaitFor(mutex_, std::chrono::milliseconds(200));
    return std::exchange(results_, {});
  }

 private:
  Mutex mutex_;
  CondVar has_results_;
  std::vector<T> results_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::backup
