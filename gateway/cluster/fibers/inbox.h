// Passes the answers of the cluster to the thread that runs the commands.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/executor.h"
#include "engine/base/mutex.h"

#include <functional>
#include <memory>
#include <utility>
#include <vector>

namespace nokv::cluster {

class Inbox : public std::enable_shared_from_this<Inbox> {
 public:
  using Answer = std::function<void()>;

  // `executor` runs the callbacks that post answers. It must exist while there is a waker.
  explicit Inbox(Executor& executor) : executor_(executor) {}

  // `wake` is called after the inbox has stopped being empty.
  void SetWaker(std::function<void()> wake) {
    MutexLock lock(wake_mutex_);
    wake_ = std::move(wake);
  }

  void Post(Answer answer) {
    {
      MutexLock lock(mutex_);
      answers_.push_back(std::move(answer));
      if (answers_.size() > 1) return;
      has_answers_.SignalOne();
    }
    // A message has many answers. The executor posts all of them before it runs the next task, so
    // one wake-up serves them all.
    MutexLock lock(wake_mutex_);
    if (wake_) executor_.Submit(Priority::kHigh, [inbox = shared_from_this()] { inbox->Wake(); });
  }

  std::vector<Answer> Take() {
    MutexLock lock(mutex_);
    return std::exchange(answers_, {});
  }

  bool empty() {
    MutexLock lock(mutex_);
    return answers_.empty();
  }

  void AwaitAnswer() {
    MutexLock lock(mutex_);
    while (answers_.empty()) has_answers_.Wait(mutex_);
  }

 private:
  void Wake() {
    MutexLock lock(wake_mutex_);
    if (wake_) wake_();
  }

  Executor& executor_;
  Mutex mutex_;
  CondVar has_answers_;
  std::vector<Answer> answers_ ABSL_GUARDED_BY(mutex_);
  Mutex wake_mutex_;  // The woken thread needs `mutex_` at once.
  std::function<void()> wake_ ABSL_GUARDED_BY(wake_mutex_);
};

}  // namespace nokv::cluster
