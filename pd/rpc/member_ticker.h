// A thread that runs the timers of a member, and nothing else.
//
// Thread-safety: safe. The destructor joins the thread.
#pragma once

#include "engine/base/mutex.h"

#include <thread>

namespace nokv::pd {

class Member;

class MemberTicker {
 public:
  // `member` must outlive the ticker.
  explicit MemberTicker(Member& member) : thread_([this, &member] { Run(member); }) {}

  ~MemberTicker();

 private:
  void Run(Member& member);

  Mutex mutex_;
  CondVar stopped_;
  bool is_stopped_ ABSL_GUARDED_BY(mutex_) = false;

  std::thread thread_;  // Last, because it uses the others.
};

}  // namespace nokv::pd
