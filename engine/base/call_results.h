// Passes the results of asynchronous calls to the one thread that waits for them.
//
// Copies share their results, so a callback may run after the waiting thread has given up. The
// caller bounds the memory, by the number of calls that it starts.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"

#include <absl/time/time.h>

#include <memory>
#include <utility>
#include <vector>

namespace nokv {

template <typename T>
class CallResults {
 public:
  void Put(T result) const {
    State& state = *state_;
    MutexLock lock(state.mutex);
    state.results.push_back(std::move(result));
    state.arrived.SignalOne();
  }

  auto callback() const {
    return [copy = *this](T result) { copy.Put(std::move(result)); };
  }

  // Removes and returns the results, after waiting up to `timeout` of real time for the first. If
  // `executor` has no threads, as in simulations, runs one of its tasks instead of waiting.
  std::vector<T> Take(absl::Duration timeout = {}, Executor* executor = nullptr) const {
    if (executor != nullptr && IsEmpty() && executor->HelpOnce()) timeout = {};
    State& state = *state_;
    MutexLock lock(state.mutex);
    while (state.results.empty() && timeout > absl::ZeroDuration()) {
      if (timeout == absl::InfiniteDuration()) {
        state.arrived.Wait(state.mutex);
      } else if (!state.arrived.WaitFor(state.mutex, absl::ToChronoNanoseconds(timeout))) {
        break;
      }
    }
    return std::exchange(state.results, {});
  }

  // Waits for the result of the only call that is in flight.
  T Await(Executor* executor = nullptr) const {
    std::vector<T> results;
    while (results.empty()) results = Take(absl::InfiniteDuration(), executor);
    return std::move(results.front());
  }

 private:
  struct State {
    Mutex mutex;
    CondVar arrived;
    std::vector<T> results ABSL_GUARDED_BY(mutex);
  };

  bool IsEmpty() const {
    State& state = *state_;
    MutexLock lock(state.mutex);
    return state.results.empty();
  }

  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace nokv
