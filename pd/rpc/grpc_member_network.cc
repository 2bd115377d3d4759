#include "pd/rpc/grpc_member_network.h"

#include "engine/base/mutex.h"
#include "lib/net/grpc/channel.h"
#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/dialer.h"
#include "lib/net/grpc/refusals.h"
#include "proto/pd_group.grpc.pb.h"

#include <grpc/support/time.h>

#include <algorithm>
#include <grpcpp/alarm.h>
#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <map>
#include <optional>
#include <set>
#include <utility>

namespace nokv::pd {
namespace {

// After a connection was closed, calls wait only this long for a new one.
constexpr absl::Duration kWaitForLostMember = absl::Milliseconds(100);
constexpr absl::Duration kUnusedLinkTime = absl::Minutes(1);
constexpr size_t kLinksMax = 256;
constexpr size_t kCallsPerLinkMax = 8192;

gpr_timespec GrpcTimeAfter(absl::Duration time) {
  return gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                      gpr_time_from_micros(absl::ToInt64Microseconds(time), GPR_TIMESPAN));
}

}  // namespace

// The connections to other members, and the calls on them. All times are monotonic.
class GrpcMemberNetwork::Links {
 public:
  Links(Clock& clock, std::shared_ptr<net::Poller> poller, const net::Credentials& credentials)
      : clock_(clock),
        credentials_(credentials),
        refusals_(credentials),
        loop_(std::make_shared<net::CompletionLoop>(std::move(poller))) {}

  void Call(const std::string& address, v1::MemberRequest request, absl::Duration timeout,
            Done done) {
    const auto call = std::make_shared<Exchange>();
    call->links = this;
    call->request = std::move(request);
    call->done = std::move(done);
    call->begun = Now();
    call->deadline = call->begun + timeout;
    MutexLock lock(mutex_);
    if (is_closed_) return;
    const std::shared_ptr<Link> link = LinkLocked(address, call->request.has_parcel(), call->begun);
    if (link == nullptr || link->calls >= kCallsPerLinkMax) {
      return FailLocked(call, UnavailableError("too many calls wait for {}", address));
    }
    call->link = link;
    ++link->calls;
    link->used = call->begun;
    if (link->connection == nullptr) {
      DialLocked(call);
    } else if (link->connection->channel->GetState(false) == GRPC_CHANNEL_READY) {
      SendLocked(call);
    } else {
      link->connection = nullptr;
      link->is_lost = true;
      FailLocked(call, UnavailableError("{} has closed the connection", address));
    }
  }

  void Close() {
    {
      MutexLock lock(mutex_);
      if (std::exchange(is_closed_, true)) return;
      for (const auto& [key, link] : std::exchange(links_, {})) link->dialer.Close();
      for (Exchange* const call : sent_) call->context.TryCancel();
    }
    loop_->Stop();
  }

 private:
  struct Exchange;

  struct Connection {
    std::shared_ptr<grpc::Channel> channel;
    std::unique_ptr<v1::PdGroup::Stub> stub;
    absl::Duration answered;  // When it was made, or last carried an answer.
  };

  struct Link {
    Link(const std::string& to, const net::Credentials& credentials,
         std::shared_ptr<net::CompletionLoop> loop)
        : address(to), dialer(to, {.credentials = credentials}, std::move(loop)) {}

    const std::string address;
    net::Dialer dialer;
    std::shared_ptr<Connection> connection;
    bool is_lost = false;  // The last connection was closed or refused.
    size_t calls = 0;      // Waiting or sent.
    absl::Duration used;
  };

  // One call. Close() waits for its step, so `links` outlives that.
  struct Exchange {
    void OnEnded(bool /*ok*/) { links->End(*this); }

    Links* links = nullptr;
    std::shared_ptr<Link> link;
    std::shared_ptr<Connection> connection;  // Null unless it was sent.
    v1::MemberRequest request;
    Done done;
    absl::Duration begun;
    absl::Duration deadline;
    absl::Status failure;  // Why it was not sent.
    std::optional<grpc::Alarm> alarm;
    grpc::ClientContext context;
    std::unique_ptr<grpc::ClientAsyncResponseReader<v1::MemberResponse>> reader;
    v1::MemberResponse response;
    grpc::Status status;
    net::Step<Exchange> end{&Exchange::OnEnded};
  };

  // Parcels have a link of their own, so that Raft never waits behind copies and forwarded calls.
  using LinkMap = std::map<std::pair<std::string, bool>, std::shared_ptr<Link>>;

  absl::Duration Now() const {
    return absl::Nanoseconds(static_cast<int64_t>(clock_.MonotonicNanos()));
  }

  // Returns null if there are too many links.
  std::shared_ptr<Link> LinkLocked(const std::string& address, bool is_for_parcels,
                                   absl::Duration now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    LinkMap::key_type key(address, is_for_parcels);
    if (const auto found = links_.find(key); found != links_.end()) return found->second;
    std::erase_if(links_, [now](const auto& item) {
      return item.second->calls == 0 && now - item.second->used > kUnusedLinkTime;
    });
    if (links_.size() >= kLinksMax) return nullptr;
    return links_[std::move(key)] = std::make_shared<Link>(address, credentials_, loop_);
  }

  void DialLocked(const std::shared_ptr<Exchange>& call) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    absl::Duration wait = call->deadline - call->begun;
    if (call->link->is_lost) wait = std::min(wait, kWaitForLostMember);
    call->link->dialer.Dial(
        wait, [this, call](const net::Connected& channel) { OnDialed(call, channel); });
  }

  void OnDialed(const std::shared_ptr<Exchange>& call, const net::Connected& channel) {
    MutexLock lock(mutex_);
    if (is_closed_) return;
    Link& link = *call->link;
    if (absl::IsDeadlineExceeded(channel.status())) {
      return FailLocked(call, link.is_lost
                                  ? UnavailableError("the connection to {} is lost", link.address)
                                  : absl::DeadlineExceededError(link.address + " does not answer"));
    }
    link.is_lost = !channel.ok();
    if (link.is_lost) return FailLocked(call, refusals_.Explain(link.address, channel.status()));
    if (link.connection == nullptr) {
      link.connection = std::make_shared<Connection>(Connection{
          .channel = *channel, .stub = v1::PdGroup::NewStub(*channel), .answered = Now()});
    }
    SendLocked(call);
  }

  // The loop is open as long as `is_closed_` is false, so steps can begin.
  void SendLocked(const std::shared_ptr<Exchange>& call) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    void* const tag = call->end.Begin(loop_, call);
    call->connection = call->link->connection;
    call->context.set_deadline(GrpcTimeAfter(call->deadline - Now()));
    sent_.insert(call.get());
    call->reader =
        call->connection->stub->AsyncCallMember(&call->context, call->request, loop_->queue());
    call->reader->Finish(&call->response, &call->status, tag);
  }

  void FailLocked(const std::shared_ptr<Exchange>& call, absl::Status failure)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    call->failure = std::move(failure);
    call->alarm.emplace().Set(loop_->queue(), gpr_inf_past(GPR_CLOCK_MONOTONIC),
                              call->end.Begin(loop_, call));
  }

  void End(Exchange& call) {
    absl::Status status;
    {
      MutexLock lock(mutex_);
      sent_.erase(&call);
      if (is_closed_) return;
      if (call.link != nullptr) --call.link->calls;
      status = call.connection == nullptr ? call.failure : JudgeLocked(call);
    }
    if (!status.ok()) return call.done(status);
    call.done(std::move(call.response));
  }

  // Returns the status of a call that was sent, and gives up its connection if that is of no use.
  absl::Status JudgeLocked(const Exchange& call) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    absl::Status status = net::FromGrpc(call.status);
    if (status.ok()) {
      call.connection->answered = Now();
      return status;
    }
    // A server that stops cancels its calls.
    const bool is_broken = absl::IsUnavailable(status) || absl::IsCancelled(status);
    // After a partition TCP would wait for many seconds, and the member may have a new IP address.
    // A call that has waited for the connection had too little time left to tell. Otherwise a busy
    // machine would give up each connection right after its handshake.
    const bool is_silent =
        absl::IsDeadlineExceeded(status) && call.connection->answered <= call.begun;
    if ((is_broken || is_silent) && call.link->connection == call.connection) {
      call.link->connection = nullptr;
      call.link->dialer.Disconnect();
      call.link->is_lost = is_broken;
    }
    if (!is_broken) return status;
    return UnavailableError("the connection to {} broke: {}", call.link->address,
                            StdView(status.message()));
  }

  Clock& clock_;
  const net::Credentials credentials_;
  net::Refusals refusals_;
  const std::shared_ptr<net::CompletionLoop> loop_;

  Mutex mutex_;
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
  LinkMap links_ ABSL_GUARDED_BY(mutex_);
  std::set<Exchange*> sent_ ABSL_GUARDED_BY(mutex_);
};

GrpcMemberNetwork::GrpcMemberNetwork(Clock& clock, std::shared_ptr<net::Poller> poller,
                                     const net::Credentials& credentials)
    : links_(std::make_shared<Links>(clock, std::move(poller), credentials)) {}

GrpcMemberNetwork::~GrpcMemberNetwork() { links_->Close(); }

void GrpcMemberNetwork::Call(const std::string& address, v1::MemberRequest request,
                             absl::Duration timeout, Done done) {
  links_->Call(address, std::move(request), timeout, std::move(done));
}

void GrpcMemberNetwork::Close() { links_->Close(); }

}  // namespace nokv::pd
