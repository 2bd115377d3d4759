#include "raftstore/rpc/copy_client.h"

#include "lib/auth/users/refusal.h"
#include "proto/raft.grpc.pb.h"
#include "raftstore/rpc/copy_message.h"

#include <algorithm>
#include <grpcpp/alarm.h>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/support/async_unary_call.h>
#include <utility>

namespace nokv::rpc {
namespace {

gpr_timespec DeadlineAfter(absl::Duration duration) {
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_micros(absl::ToInt64Microseconds(duration), GPR_TIMESPAN));
}

}  // namespace

// One call has three steps, which all run on the poller's thread:
//   1. OnLookedUp: the address is known. An alarm limits the search; OnAddress() cancels it.
//   2. OnDialed: there is a connection.
//   3. OnFinished: gRPC has the response or an error.
// Each step ends the call or begins the next one, so `done` runs exactly once.
class CopyClient::Call final : public std::enable_shared_from_this<Call> {
 public:
  Call(CopyClient& client, StoreId to, const raft::v1::CopyRequest& request, CopyDone done)
      : client_(client),
        to_(to),
        request_(EncodeCopy(request, 0)),
        done_(std::move(done)),
        deadline_(DeadlineAfter(client.options_.timeout)) {
    context_.set_deadline(deadline_);
  }

  // Starts the call. Returns false if the client is closed; then `done` was not called.
  bool Start() {
    void* const tag = look_up_.Begin(client_.loop_, shared_from_this());
    if (tag == nullptr) return false;
    alarm_.Set(client_.loop_->queue(), deadline_, tag);
    return true;
  }

  // May be called on any thread, even after the call has ended and the client was destroyed.
  void OnAddress(const absl::StatusOr<std::string>& address) {
    {
      MutexLock lock(mutex_);
      address_ = address;
    }
    alarm_.Cancel();
  }

  void Cancel() {
    alarm_.Cancel();
    context_.TryCancel();
  }

  void EndAsClosed() { done_(UnavailableError("this store is stopping")); }

 private:
  void OnLookedUp(bool is_late) {
    const std::optional<absl::StatusOr<std::string>> address = TakeAddress();
    if (!address.has_value()) {
      if (!is_late) return EndAsClosed();
      return done_(absl::DeadlineExceededError(
          AbslView(fmt::format("the address of store {} was not found in time", to_))));
    }
    if (!address->ok()) return done_(address->status());
    place_ = **address;
    const absl::Duration left = absl::Milliseconds(
        gpr_time_to_millis(gpr_time_sub(deadline_, gpr_now(GPR_CLOCK_MONOTONIC))));
    const auto then = [self = shared_from_this()](const net::Connected& channel) {
      self->OnDialed(channel);
    };
    if (!client_.Dial(to_, place_, std::min(left, net::kConnectTimeMax), then)) EndAsClosed();
  }

  void OnDialed(const net::Connected& channel) {
    if (!channel.ok()) {
      status_ = net::ToGrpc(channel.status());
      return OnFinished(false);
    }
    void* const tag = finish_.Begin(client_.loop_, shared_from_this());
    if (tag == nullptr) return EndAsClosed();
    reader_ = raft::v1::RegionCopies::NewStub(*channel)->PrepareAsyncCopy(&context_, request_,
                                                                          client_.loop_->queue());
    reader_->StartCall();
    reader_->Finish(&response_, &status_, tag);
  }

  void OnFinished(bool) {
    raft::v1::CopyResponse response;
    const absl::Status status = status_.ok()
                                    ? DecodeCopy(response_, request_.checksum(), &response)
                                    : client_.refusals_.Explain(place_, net::FromGrpc(status_));
    if (status.ok()) return done_(std::move(response));
    // gRPC reports Cancelled or Unknown for some broken connections, and if either side shuts down.
    // A refusal ends when the certificates are right again.
    const bool is_broken =
        absl::IsCancelled(status) || absl::IsUnknown(status) || users::IsRefusal(status);
    done_(absl::Status(
        is_broken ? absl::StatusCode::kUnavailable : status.code(),
        AbslView(fmt::format("store {} at {}: {}", to_, place_, StdView(status.message())))));
  }

  std::optional<absl::StatusOr<std::string>> TakeAddress() {
    MutexLock lock(mutex_);
    return address_;
  }

  CopyClient& client_;
  const StoreId to_;
  const raft::v1::CopyMessage request_;
  const CopyDone done_;
  const gpr_timespec deadline_;
  grpc::Alarm alarm_;
  grpc::ClientContext context_;

  Mutex mutex_;
  std::optional<absl::StatusOr<std::string>> address_ ABSL_GUARDED_BY(mutex_);

  // Used on the poller's thread only.
  std::string place_;
  std::unique_ptr<grpc::ClientAsyncResponseReader<raft::v1::CopyMessage>> reader_;
  raft::v1::CopyMessage response_;
  grpc::Status status_;

  net::Step<Call> look_up_{&Call::OnLookedUp};
  net::Step<Call> finish_{&Call::OnFinished};
};

CopyClient::CopyClient(transport::Resolver& resolver, std::shared_ptr<net::Poller> poller,
                       const CopyClientOptions& options)
    : resolver_(resolver),
      options_(options),
      refusals_(options.credentials),
      loop_(std::make_shared<net::CompletionLoop>(std::move(poller))) {}

CopyClient::~CopyClient() { Close(); }

void CopyClient::Ask(StoreId to, const raft::v1::CopyRequest& request, CopyDone done) {
  const auto call = std::make_shared<Call>(*this, to, request, std::move(done));
  bool is_started = false;
  {
    // Close() cancels all calls under this lock, so it finds every alarm that is set.
    MutexLock lock(mutex_);
    std::erase_if(calls_, [](const auto& weak) { return weak.expired(); });
    is_started = call->Start();
    if (is_started) calls_.push_back(call);
  }
  if (!is_started) return call->EndAsClosed();
  resolver_.Resolve(
      to, [call](const absl::StatusOr<std::string>& address) { call->OnAddress(address); });
}

void CopyClient::Close() {
  loop_->Close();
  {
    MutexLock lock(mutex_);
    if (std::exchange(is_closed_, true)) return;
    dialers_.clear();
    for (const auto& weak : calls_) {
      if (const auto call = weak.lock()) call->Cancel();
    }
  }
  loop_->Stop();
}

bool CopyClient::Dial(StoreId store, const std::string& address, absl::Duration timeout,
                      net::Dialer::Done done) {
  MutexLock lock(mutex_);
  if (is_closed_) return false;
  std::optional<net::Dialer>& dialer = dialers_[store];
  if (!dialer || dialer->address() != address) {
    dialer.emplace(address,
                   net::ChannelOptions{.message_bytes_max = static_cast<int>(kCopyBytesMax),
                                       .credentials = options_.credentials},
                   loop_);
  }
  return dialer->Dial(timeout, std::move(done));
}

}  // namespace nokv::rpc
