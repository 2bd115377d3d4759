#include "engine/base/task_group.h"

#include "engine/base/wait.h"

#include <utility>

namespace nokv {

void TaskGroup::Submit(Priority priority, Executor::Task task) {
  {
    MutexLock lock(state_->mutex);
    ++state_->unfinished;
  }
  executor_.Submit(priority, [state = state_, task = std::move(task)] {
    {
      MutexLock lock(state->mutex);
      if (state->is_closed) return;
      ++state->running;
    }
    task();
    MutexLock lock(state->mutex);
    --state->unfinished;
    if (--state->running == 0) state->done.SignalAll();
  });
}

void TaskGroup::Wait() {
  State& state = *state_;
  MutexLock lock(state.mutex);
  WaitUntil(executor_, state.mutex, state.done,
            [&]() ABSL_NO_THREAD_SAFETY_ANALYSIS { return state.unfinished == 0; });
}

void TaskGroup::Close() {
  MutexLock lock(state_->mutex);
  state_->is_closed = true;
  while (state_->running > 0) state_->done.Wait(state_->mutex);
}

}  // namespace nokv
