// Waits for background work. If the executor has no threads, the waiting thread runs the work
// itself.
//
// Thread-safety: pure function.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"

namespace nokv {

// Waits until `done()` is true. Releases `mutex` while waiting, and holds it while calling
// `done()`. Code that may change the result must signal `signal`.
template <typename Condition>
void WaitUntil(Executor& executor, Mutex& mutex, CondVar& signal, Condition done)
    ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex) {
  while (!done()) {
    mutex.Unlock();
    const bool helped = executor.HelpOnce();
    mutex.Lock();
    if (!helped && !done()) signal.Wait(mutex);
  }
}

}  // namespace nokv
