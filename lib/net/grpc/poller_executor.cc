#include "lib/net/grpc/poller_executor.h"

#include "engine/base/check.h"
#include "engine/base/mutex.h"

#include <utility>
#include <vector>

namespace nokv::net {
namespace {

class PollerExecutor final : public Executor {
 public:
  explicit PollerExecutor(std::shared_ptr<Poller> poller) : poller_(std::move(poller)) {}

  ~PollerExecutor() override {
    NOKV_CHECK(!poller_->IsThisThread());
    MutexLock lock(mutex_);
    while (is_posted_ || posting_ > 0) idle_.Wait(mutex_);
  }

  void Submit(Priority /*priority*/, Task task) override {
    {
      MutexLock lock(mutex_);
      waiting_.push_back(std::move(task));
      if (std::exchange(is_posted_, true)) return;
      ++posting_;
    }
    poller_->Post([this] { Run(); });  // Without the lock, because the woken thread needs it.
    MutexLock lock(mutex_);
    if (--posting_ == 0) idle_.SignalAll();
  }

 private:
  void Run() {
    {
      MutexLock lock(mutex_);
      running_.swap(waiting_);
    }
    for (Task& task : running_) std::exchange(task, nullptr)();
    running_.clear();
    MutexLock lock(mutex_);
    is_posted_ = !waiting_.empty();
    if (is_posted_) return poller_->Post([this] { Run(); });
    idle_.SignalAll();
  }

  const std::shared_ptr<Poller> poller_;
  std::vector<Task> running_;  // Used only by the poller's thread.

  Mutex mutex_;
  CondVar idle_;
  std::vector<Task> waiting_ ABSL_GUARDED_BY(mutex_);
  bool is_posted_ ABSL_GUARDED_BY(mutex_) = false;  // Run() waits or runs.
  int posting_ ABSL_GUARDED_BY(mutex_) = 0;         // Calls of Submit() that still use `poller_`.
};

}  // namespace

std::unique_ptr<Executor> NewPollerExecutor(std::shared_ptr<Poller> poller) {
  return std::make_unique<PollerExecutor>(std::move(poller));
}

}  // namespace nokv::net
