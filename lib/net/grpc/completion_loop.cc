#include "lib/net/grpc/completion_loop.h"

#include "engine/base/check.h"

namespace nokv::net {

void CompletionLoop::Stop() {
  NOKV_CHECK(!poller_->IsThisThread());
  Close();
  {
    MutexLock lock(mutex_);
    while (under_way_ > 0) idle_.Wait(mutex_);
  }
  // Release the poller here: the last owner of this loop may be on the poller's thread, which can't
  // join itself.
  poller_.reset();
}

void CompletionLoop::Close() {
  MutexLock lock(mutex_);
  is_closed_ = true;
}

void CompletionLoop::Run(std::function<void()> task) {
  if (!Begin()) return;
  const auto self = shared_from_this();  // The task may drop the last other reference.
  poller_->IsThisThread() ? std::exchange(task, nullptr)() : Post(std::move(task));
  self->End();
}

void CompletionLoop::Post(std::function<void()> task) {
  if (!Begin()) return;
  auto step = [self = shared_from_this(), task = std::move(task)]() mutable {
    std::exchange(task, nullptr)();  // Its captures must be gone before Stop() returns.
    self->End();
  };
  poller_->Post(std::move(step));
}

bool CompletionLoop::Begin() {
  MutexLock lock(mutex_);
  if (is_closed_) return false;
  ++under_way_;
  return true;
}

void CompletionLoop::End() {
  MutexLock lock(mutex_);
  if (--under_way_ == 0 && is_closed_) idle_.SignalAll();
}

}  // namespace nokv::net
