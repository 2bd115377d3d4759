#include "cmd/serve/local_network.h"

#include "lib/net/grpc/memory_queue.h"

#include <algorithm>
#include <cstdint>
#include <unordered_map>
#include <utility>
#include <vector>

namespace nokv::serve {

// The unanswered calls. The store's limit for commands bounds their number.
class LocalNetwork::Calls {
 public:
  explicit Calls(Executor& executor) : executor_(executor) {}

  uint64_t Add(absl::Duration deadline, Done done) {
    MutexLock lock(mutex_);
    waiting_[++last_id_] = {.deadline = deadline, .done = std::move(done)};
    earliest_ = std::min(earliest_, deadline);
    return last_id_;
  }

  void Answer(uint64_t id, absl::StatusOr<kv::v1::CommandResult> answer) {
    MutexLock lock(mutex_);  // Keeps Drop(), and so the end of the executor, waiting.
    const auto found = waiting_.find(id);
    if (found == waiting_.end()) return;
    executor_.Submit(Priority::kHigh,
                     [done = std::move(found->second.done), answer = std::move(answer)]() mutable {
                       done(std::move(answer));
                     });
    waiting_.erase(found);
  }

  std::vector<uint64_t> Late(absl::Duration now) {
    std::vector<uint64_t> late;
    MutexLock lock(mutex_);
    if (now < earliest_) return late;  // Thousands of watches may wait.
    earliest_ = absl::InfiniteDuration();
    for (const auto& [id, call] : waiting_) {
      earliest_ = std::min(earliest_, call.deadline);
      if (call.deadline <= now) late.push_back(id);
    }
    return late;
  }

  void Drop() {
    std::unordered_map<uint64_t, Waiting> dropped;
    MutexLock lock(mutex_);
    dropped.swap(waiting_);
  }

 private:
  struct Waiting {
    absl::Duration deadline;  // On the monotonic clock.
    Done done;
  };

  Executor& executor_;
  Mutex mutex_;
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Duration earliest_ ABSL_GUARDED_BY(mutex_);  // No deadline lies before it.
  std::unordered_map<uint64_t, Waiting> waiting_ ABSL_GUARDED_BY(mutex_);
};

LocalNetwork::LocalNetwork(std::string address, client::KvNetwork& remote, Executor& executor,
                           Clock& clock)
    : address_(std::move(address)),
      remote_(remote),
      clock_(clock),
      calls_(std::make_shared<Calls>(executor)) {}

LocalNetwork::~LocalNetwork() { calls_->Drop(); }

void LocalNetwork::SetHandler(rpc::KvHandler* handler) {
  MutexLock lock(mutex_);
  handler_ = handler;
}

void LocalNetwork::Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
                        Done done) {
  // The handler settles a lock with a client, whose lock the caller may hold.
  const bool is_local = address == address_ && !command.has_settle_lock() &&
                        command.ByteSizeLong() <= net::kSmallMessageBytes;
  MutexLock lock(mutex_);
  if (!is_local || handler_ == nullptr) {
    return remote_.Call(address, std::move(command), timeout, std::move(done));
  }
  const uint64_t id =
      calls_->Add(absl::Nanoseconds(clock_.MonotonicNanos()) + timeout, std::move(done));
  command.set_id(id);
  handler_->Submit(std::move(command),
                   [calls = calls_, id](absl::StatusOr<kv::v1::CommandResult> answer) {
                     // Each failure of the handler leaves the outcome unknown, whatever its code.
                     if (!answer.ok()) {
                       answer = absl::UnavailableError(answer.status().message());
                     } else if (answer->has_unknown()) {
                       answer = UnavailableError("{}", answer->unknown().message());
                     }
                     calls->Answer(id, std::move(answer));
                   });
}

void LocalNetwork::Tick() {
  for (const uint64_t id : calls_->Late(absl::Nanoseconds(clock_.MonotonicNanos()))) {
    calls_->Answer(id, absl::DeadlineExceededError(address_ + " did not answer in time"));
  }
}

}  // namespace nokv::serve
