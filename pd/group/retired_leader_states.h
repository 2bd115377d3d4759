// Leader states of past terms. Destroying one waits for its tasks and may take long, so the
// thread that drops the last reference must not do it.
//
// Thread-safety: safe, but only one thread at a time may call DestroyAll().
#pragma once

#include "engine/base/mutex.h"
#include "pd/group/leader_state.h"

#include <cstddef>
#include <memory>
#include <vector>

namespace nokv::pd {

class RetiredLeaderStates {
 public:
  // The state retires when the last copy of the result is gone. That must happen before this object
  // is destroyed.
  std::shared_ptr<LeaderState> Share(std::unique_ptr<LeaderState> state) {
    MutexLock lock(mutex_);
    ++in_use_;
    return {state.release(), [this](LeaderState* unused) { Retire(unused); }};
  }

  bool HasAny() {
    MutexLock lock(mutex_);
    return !states_.empty();
  }

  // Returns true if no state exists any more.
  bool DestroyAll() {
    std::vector<std::unique_ptr<LeaderState>> states;  // Destroyed after the lock is released.
    MutexLock lock(mutex_);
    states.swap(states_);
    return in_use_ == 0;
  }

 private:
  void Retire(LeaderState* state) {
    MutexLock lock(mutex_);
    --in_use_;
    states_.emplace_back(state);
  }

  Mutex mutex_;
  std::vector<std::unique_ptr<LeaderState>> states_ ABSL_GUARDED_BY(mutex_);
  size_t in_use_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace nokv::pd
