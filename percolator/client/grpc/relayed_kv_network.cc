#include "percolator/client/grpc/relayed_kv_network.h"

#include "engine/base/mutex.h"
#include "lib/auth/users/refusal.h"
#include "lib/net/grpc/channel.h"
#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/dialer.h"
#include "lib/net/grpc/refusals.h"
#include "percolator/client/routing/commands.h"
#include "proto/relay.grpc.pb.h"

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace nokv::client {
namespace {

constexpr uint64_t kTestEveryNanos = 1'000'000'000;
constexpr absl::Duration kTestTime = absl::Seconds(5);
constexpr size_t kRelayCallsMax = 4'096;
constexpr size_t kKnownStoresMax = 4'096;

// A command that shows whether the store of `context` is there. No store has its region. It names
// no key, so that each user may send it.
kv::v1::Command TestOf(const kv::v1::Context& context) {
  kv::v1::Command test;
  *test.mutable_batch_get()->mutable_context() = context;
  test.mutable_batch_get()->mutable_context()->set_region_id(0);
  return test;
}

// The same address may belong to another store where this client runs.
bool IsFromRightStore(const absl::StatusOr<kv::v1::CommandResult>& result) {
  if (!result.ok()) return false;
  const errors::v1::RegionError* const error = RegionErrorOf(*result);
  return error == nullptr || (!error->has_cluster_id_mismatch() && !error->has_store_not_match());
}

}  // namespace

class RelayedKvNetwork::Core final : public std::enable_shared_from_this<Core> {
 public:
  Core(std::function<std::string()> pd_address, const Dependencies& dependencies,
       std::shared_ptr<net::Poller> poller)
      : pd_address_(std::move(pd_address)),
        dependencies_(dependencies),
        loop_(std::make_shared<net::CompletionLoop>(std::move(poller))) {}

  void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
            Done done) {
    const Way way = WayTo(address);
    if (way == Way::kRelayed) {
      if (TakeTestTurn(address)) {
        CallDirectly(address, TestOf(ContextOf(command)), kTestTime, [](const auto&) {});
      }
      return CallThroughPd(address, std::move(command), timeout, std::move(done));
    }
    if (way == Way::kUnknown) {
      return CallDirectly(address, std::move(command), timeout, std::move(done));
    }
    dependencies_.direct.Call(address, std::move(command), timeout, std::move(done));
  }

  void Close() {
    {
      MutexLock lock(mutex_);
      is_closed_ = true;
      dialer_.reset();
      for (PdCall* const call : calls_) call->context.TryCancel();
    }
    loop_->Close();
    loop_->Stop();
  }

 private:
  enum class Way : uint8_t { kUnknown, kDirect, kRelayed };

  struct Store {
    Way way = Way::kUnknown;
    uint64_t next_test_nanos = 0;
  };

  struct PdCall {
    void OnFinished(bool) { core->Finish(*this); }

    std::shared_ptr<Core> core;
    std::string address;
    Done done;
    relay::v1::RelayRequest request;  // Until it is sent.
    grpc::ClientContext context;
    std::unique_ptr<grpc::ClientAsyncResponseReader<relay::v1::RelayResponse>> reader;
    relay::v1::RelayResponse response;
    grpc::Status status;
    net::Step<PdCall> finish{&PdCall::OnFinished};
  };

  Way WayTo(const std::string& address) {
    MutexLock lock(mutex_);
    if (stores_.size() > kKnownStoresMax) stores_.clear();
    return stores_[address].way;
  }

  bool TakeTestTurn(const std::string& address) {
    const uint64_t now_nanos = dependencies_.clock.MonotonicNanos();
    MutexLock lock(mutex_);
    Store& store = stores_[address];
    if (store.way == Way::kDirect || now_nanos < store.next_test_nanos) return false;
    store.next_test_nanos = now_nanos + kTestEveryNanos;
    return true;
  }

  void CallDirectly(const std::string& address, kv::v1::Command command, absl::Duration timeout,
                    Done done) {
    const kv::v1::Context context = ContextOf(command);
    dependencies_.direct.Call(
        address, std::move(command), timeout,
        [self = shared_from_this(), address, context,
         done = std::move(done)](absl::StatusOr<kv::v1::CommandResult> result) {
          if (IsFromRightStore(result)) {
            MutexLock lock(self->mutex_);
            self->stores_[address].way = Way::kDirect;
          } else if (self->WayTo(address) == Way::kUnknown && self->TakeTestTurn(address)) {
            self->CallThroughPd(address, TestOf(context), kTestTime, [](const auto&) {});
          }
          done(std::move(result));
        });
  }

  void CallThroughPd(const std::string& address, kv::v1::Command command, absl::Duration timeout,
                     Done done) {
    const auto call = std::make_shared<PdCall>();
    relay::v1::RelayRequest& request = call->request;
    request.set_address(address);
    *request.mutable_command() = std::move(command);
    request.set_timeout_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(timeout)));
    call->core = shared_from_this();
    call->address = address;
    call->done = std::move(done);
    call->context.set_deadline(
        gpr_time_from_micros(absl::ToInt64Microseconds(timeout), GPR_TIMESPAN));
    MutexLock lock(mutex_);
    if (is_closed_) return;
    if (calls_.size() >= kRelayCallsMax) {
      return Answer(*call,
                    NotSent(UnavailableError("{} calls already go through PD", calls_.size())));
    }
    if (std::string member = pd_address_(); !dialer_ || member != dialer_->address()) {
      // The old member may be silent. Its calls count as open attempts, and are sent again.
      for (PdCall* const old : calls_) old->context.TryCancel();
      dialer_.emplace(std::move(member),
                      net::ChannelOptions{.credentials = dependencies_.credentials}, loop_);
    }
    calls_.insert(call.get());
    if (const auto channel = dialer_->channel()) return SendLocked(call, channel);
    dialer_->Dial(timeout,
                  [this, call](const net::Connected& channel) { OnDialed(call, channel); });
  }

  void OnDialed(const std::shared_ptr<PdCall>& call, const net::Connected& channel) {
    MutexLock lock(mutex_);
    if (channel.ok() && !is_closed_) return SendLocked(call, *channel);
    calls_.erase(call.get());
    if (is_closed_) return;
    Answer(*call, NotSent(UnavailableError("through PD: {}", StdView(channel.status().message()))));
  }

  // The loop is open as long as `is_closed_` is false, so the step can begin.
  void SendLocked(const std::shared_ptr<PdCall>& call,
                  const std::shared_ptr<grpc::Channel>& channel)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    void* const tag = call->finish.Begin(loop_, call);
    const relay::v1::RelayRequest request = std::move(call->request);
    call->reader =
        relay::v1::Relay::Stub(channel).AsyncCall(&call->context, request, loop_->queue());
    call->reader->Finish(&call->response, &call->status, tag);
  }

  void Finish(PdCall& call) {
    MutexLock lock(mutex_);
    calls_.erase(&call);
    if (is_closed_) return;
    const bool is_answered = call.status.ok() && call.response.has_result();
    Store& store = stores_[call.address];
    if (is_answered && store.way == Way::kUnknown) store.way = Way::kRelayed;
    if (is_answered) return Answer(call, std::move(*call.response.mutable_result()));
    const std::string why =
        fmt::format("through PD: {}",
                    call.status.ok() ? call.response.not_sent() : call.status.error_message());
    if (call.status.ok()) return Answer(call, NotSent(UnavailableError("{}", why)));
    // Another member may still take plain text.
    const absl::Status status = net::FromGrpc(call.status);
    if (users::IsRefusal(status) && net::UsesTls(dependencies_.credentials)) {
      return Answer(call, absl::Status(status.code(), why));
    }
    const bool is_late = call.status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED;
    Answer(call, is_late ? absl::DeadlineExceededError(why) : absl::UnavailableError(why));
  }

  void Answer(PdCall& call, absl::StatusOr<kv::v1::CommandResult> result) {
    dependencies_.executor.Submit(
        Priority::kHigh, [done = std::move(call.done), result = std::move(result)]() mutable {
          done(std::move(result));
        });
  }

  const std::function<std::string()> pd_address_;
  const Dependencies dependencies_;
  const std::shared_ptr<net::CompletionLoop> loop_;

  Mutex mutex_;
  std::map<std::string, Store> stores_ ABSL_GUARDED_BY(mutex_);
  std::optional<net::Dialer> dialer_ ABSL_GUARDED_BY(mutex_);  // Most clients need none.
  std::set<PdCall*> calls_ ABSL_GUARDED_BY(mutex_);
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
};

RelayedKvNetwork::RelayedKvNetwork(std::function<std::string()> pd_address,
                                   const Dependencies& dependencies,
                                   std::shared_ptr<net::Poller> poller)
    : core_(std::make_shared<Core>(std::move(pd_address), dependencies, std::move(poller))) {}

RelayedKvNetwork::~RelayedKvNetwork() { core_->Close(); }

void RelayedKvNetwork::Call(const std::string& address, kv::v1::Command command,
                            absl::Duration timeout, Done done) {
  core_->Call(address, std::move(command), timeout, std::move(done));
}

}  // namespace nokv::client
