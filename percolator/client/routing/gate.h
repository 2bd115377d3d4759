// The lock of a client, and how callbacks acquire and release it.
//
// All state of a client changes in steps, which run one at a time under the lock. A step never
// calls the user's code. It queues the call with Leave(), and the gate makes the call after it has
// released the lock. After Close() no step runs any more. So the objects that steps use can be
// destroyed while callbacks are still in flight.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"

#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace nokv::client {

class Gate : public std::enable_shared_from_this<Gate> {
 public:
  using Call = std::function<void()>;

  explicit Gate(Executor& executor) : executor_(executor) {}

  // Runs `step` under the lock, then makes the queued calls. For callbacks of the client's
  // dependencies.
  template <typename Step>
  void Enter(Step&& step) {
    for (const Call& call : Run(std::forward<Step>(step))) call();
  }

  // Like Enter(), for calls by the client's user. The queued calls are made on the executor,
  // because the user must not be called back inside its own call.
  template <typename Step>
  void EnterFromUser(Step&& step) {
    for (Call& call : Run(std::forward<Step>(step))) {
      executor_.Submit(Priority::kHigh, [gate = shared_from_this(), call = std::move(call)] {
        gate->Enter([&] { gate->Leave(call); });
      });
    }
  }

  // Queues a call until the lock is released. Only steps may use this: they hold the lock, which
  // the compiler cannot see.
  void Leave(Call call) ABSL_NO_THREAD_SAFETY_ANALYSIS { left_.push_back(std::move(call)); }

  // Returns a callback that passes `step` to Enter(). So `step` runs under the client's lock, and
  // does not run after Close().
  template <typename... Arguments, typename Step>
  std::function<void(Arguments...)> Wrap(Step step) {
    return [gate = shared_from_this(), step = std::move(step)](Arguments... arguments) {
      gate->Enter([&] { step(std::move(arguments)...); });
    };
  }

  void Close() {
    MutexLock lock(mutex_);
    is_closed_ = true;
  }

 private:
  template <typename Step>
  std::vector<Call> Run(Step&& step) {
    std::vector<Call> left;
    MutexLock lock(mutex_);
    if (is_closed_) return left;
    step();
    left.swap(left_);
    return left;
  }

  Executor& executor_;
  Mutex mutex_;
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Call> left_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::client
