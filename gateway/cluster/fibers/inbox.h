// Passes the answers of the cluster to the thread that runs the commands.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"

#include <functional>
#include <utility>
#include <vector>

namespace nokv::cluster {

class Inbox {
 public:
  using Answer = std::function<void()>;

  // `wake` is called when the inbox stops being empty.
  void SetWaker(std::function<void()> wake) {
    MutexLock lock(mutex_);
    wake_ = std::move(wake);
  }

  void Post(Answer answer) {
    MutexLock lock(mutex_);
    answers_.push_back(std::move(answer));
    if (answers_.size() > 1) return;
    has_answers_.SignalOne();
    if (wake_) wake_();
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
  Mutex mutex_;
  CondVar has_answers_;
  std::vector<Answer> answers_ ABSL_GUARDED_BY(mutex_);
  std::function<void()> wake_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace nokv::cluster
