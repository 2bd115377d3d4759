#include "lib/net/grpc/dialer.h"

#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/reconnect_backoff.h"
#include "lib/net/socket/detached_thread.h"

#include <grpc/support/time.h>

#include <grpcpp/alarm.h>
#include <grpcpp/channel.h>
#include <map>
#include <utility>

namespace nokv::net {
namespace {

// A refused socket costs microseconds, so a restarted peer can be found soon.
constexpr ReconnectBackoff kUnreachableBackoff{.first = absl::Milliseconds(20),
                                               .longest = absl::Milliseconds(100)};
constexpr ReconnectBackoff kHandshakeBackoff{.first = absl::Milliseconds(40),
                                             .longest = absl::Seconds(1)};

absl::Duration DialerTime() { return absl::Nanoseconds(SystemClock().MonotonicNanos()); }

}  // namespace

// An alarm that is cancelled ends its step at once. That is how results reach the loop's thread.
class Dialer::Core : public std::enable_shared_from_this<Core> {
 public:
  Core(std::string address, ChannelOptions options, std::shared_ptr<CompletionLoop> loop)
      : address_(std::move(address)), options_(std::move(options)), loop_(std::move(loop)) {}

  const std::string& address() const { return address_; }

  std::shared_ptr<grpc::Channel> channel() {
    MutexLock lock(mutex_);
    return IsConnectedLocked() ? channel_ : nullptr;
  }

  bool Dial(absl::Duration timeout, Done done) {
    const auto waiter = std::make_shared<Waiter>();
    waiter->core = shared_from_this();
    waiter->done = std::move(done);
    void* const tag = waiter->end.Begin(loop_, waiter);
    if (tag == nullptr) return false;
    MutexLock lock(mutex_);
    waiter->id = ++last_waiter_;
    waiters_[waiter->id] = waiter.get();
    waiter->alarm.Set(loop_->queue(),
                      gpr_time_from_micros(absl::ToInt64Microseconds(timeout), GPR_TIMESPAN), tag);
    ServeLocked();
    return true;
  }

  void Disconnect() {
    MutexLock lock(mutex_);
    channel_ = nullptr;
  }

  void Close() {
    MutexLock lock(mutex_);
    is_closed_ = true;
    channel_ = nullptr;
    ServeLocked();
  }

 private:
  struct Waiter {
    void OnEnded(bool /*ok*/) {
      core->Remove(*this);
      done(result);
    }

    std::shared_ptr<Core> core;
    uint64_t id = 0;
    Done done;
    Connected result = absl::DeadlineExceededError("no connection in time");
    grpc::Alarm alarm;
    Step<Waiter> end{&Waiter::OnEnded};
  };

  void Remove(const Waiter& waiter) {
    MutexLock lock(mutex_);
    waiters_.erase(waiter.id);
  }

  bool IsConnectedLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (channel_ != nullptr && channel_->GetState(false) != GRPC_CHANNEL_READY) channel_ = nullptr;
    return channel_ != nullptr;
  }

  void ServeLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    if (waiters_.empty()) return;
    if (is_closed_)
      return AnswerLocked(UnavailableError("the caller has cancelled the connection attempt"));
    if (is_attempting_) return;
    if (IsConnectedLocked()) return AnswerLocked(channel_);
    if (DialerTime() < paused_until_) return AnswerLocked(outcome_);
    BeginAttemptLocked();
  }

  void AnswerLocked(const Connected& result) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    for (const auto& [id, waiter] : std::exchange(waiters_, {})) {
      waiter->result = result;
      waiter->alarm.Cancel();
    }
  }

  // The step keeps this object alive for the thread, and makes the loop's Stop() wait for it.
  void BeginAttemptLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    void* const tag = attempt_.Begin(loop_, shared_from_this());
    if (tag == nullptr) return;
    is_attempting_ = true;
    attempt_alarm_.Set(loop_->queue(), gpr_inf_future(GPR_CLOCK_MONOTONIC), tag);
    const absl::Status started = RunDetached([this] {
      Connected outcome = Connect(address_, options_, kConnectTimeMax, &is_closed_);
      MutexLock lock(mutex_);
      EndAttemptLocked(std::move(outcome));
    });
    if (!started.ok()) EndAttemptLocked(started);
  }

  void EndAttemptLocked(Connected outcome) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    outcome_ = outcome.status();
    if (outcome.ok()) channel_ = *std::move(outcome);
    attempt_alarm_.Cancel();
  }

  void OnAttemptEnded(bool /*ok*/) {
    MutexLock lock(mutex_);
    is_attempting_ = false;
    if (is_closed_) channel_ = nullptr;
    if (outcome_.ok() && IsConnectedLocked()) {
      unreachable_count_ = handshake_count_ = 0;
    } else if (IsUnreachable(outcome_)) {
      handshake_count_ = 0;
      paused_until_ = DialerTime() + kUnreachableBackoff.PauseAfter(++unreachable_count_, random_);
    } else if (!absl::IsDeadlineExceeded(outcome_)) {  // A timeout was a pause by itself.
      outcome_.Update(UnavailableError("the server has closed the connection"));
      paused_until_ = DialerTime() + kHandshakeBackoff.PauseAfter(++handshake_count_, random_);
    }
    if (absl::IsUnavailable(outcome_)) AnswerLocked(outcome_);
    ServeLocked();
  }

  const std::string address_;
  const ChannelOptions options_;
  const std::shared_ptr<CompletionLoop> loop_;
  std::atomic<bool> is_closed_ = false;

  Mutex mutex_;
  std::shared_ptr<grpc::Channel> channel_ ABSL_GUARDED_BY(mutex_);
  std::map<uint64_t, Waiter*> waiters_ ABSL_GUARDED_BY(mutex_);  // Oldest first.
  uint64_t last_waiter_ ABSL_GUARDED_BY(mutex_) = 0;
  bool is_attempting_ ABSL_GUARDED_BY(mutex_) = false;
  absl::Status outcome_ ABSL_GUARDED_BY(mutex_);            // An error during a pause.
  uint32_t unreachable_count_ ABSL_GUARDED_BY(mutex_) = 0;  // Consecutive failures of each kind.
  uint32_t handshake_count_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Duration paused_until_ ABSL_GUARDED_BY(mutex_);
  Random random_ ABSL_GUARDED_BY(mutex_){SystemClock().MonotonicNanos()};
  grpc::Alarm attempt_alarm_ ABSL_GUARDED_BY(mutex_);
  Step<Core> attempt_{&Core::OnAttemptEnded};
};

Dialer::Dialer(std::string address, ChannelOptions options, std::shared_ptr<CompletionLoop> loop)
    : core_(std::make_shared<Core>(std::move(address), std::move(options), std::move(loop))) {}

Dialer::~Dialer() { core_->Close(); }

const std::string& Dialer::address() const { return core_->address(); }

std::shared_ptr<grpc::Channel> Dialer::channel() { return core_->channel(); }

bool Dialer::Dial(absl::Duration timeout, Done done) {
  return core_->Dial(timeout, std::move(done));
}

void Dialer::Disconnect() { core_->Disconnect(); }

void Dialer::Close() { core_->Close(); }

}  // namespace nokv::net
