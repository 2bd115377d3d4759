#include "cmd/pd/relay.h"

#include "cmd/pd/store_addresses.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/random.h"
#include "lib/auth/access/command_access.h"
#include "lib/auth/authn/guard.h"
#include "lib/auth/users/refusal.h"
#include "lib/net/grpc/refusals.h"
#include "lib/net/grpc/unary_call.h"
#include "ops/daemon/allocator.h"
#include "pd/rpc/server.h"
#include "percolator/client/grpc/grpc_kv_network.h"
#include "proto/relay.grpc.pb.h"

#include <algorithm>
#include <atomic>
#include <utility>

namespace nokv::placement {
namespace {

// An answer has up to 8 MiB, and timestamps must not wait behind a long queue.
constexpr size_t kRelayedCallsMax = 256;
constexpr uint64_t kRelayedMillisMax = 60'000;

relay::v1::RelayResponse NotSentBecause(std::string_view why) {
  relay::v1::RelayResponse response;
  response.set_not_sent(std::string(why));
  return response;
}

absl::StatusOr<relay::v1::RelayResponse> ResponseOf(const users::Caller& caller,
                                                    absl::StatusOr<kv::v1::CommandResult> result) {
  // The client must not take a refusal of PD for one of its own credentials.
  if (users::IsRefusal(result.status())) {
    return UnavailableError("the store refuses PD: {}", StdView(result.status().message()));
  }
  if (client::WasNotSent(result.status()))
    return NotSentBecause(StdView(result.status().message()));
  RETURN_IF_ERROR(result.status());
  access::HideFrom(caller, *result);
  relay::v1::RelayResponse response;
  *response.mutable_result() = *std::move(result);
  return response;
}

// True if the caller has lost its permission while KvChanges waited.
bool HasLostWatch(net::Pass pass, const kv::v1::Command& command) {
  return command.has_changes() &&
         !(pass.Renew().ok() && access::CheckCommand(pass.caller(), command).ok());
}

}  // namespace

struct Relay::Core {
  using Call = net::UnaryCall<Core, relay::v1::RelayRequest, relay::v1::RelayResponse>;

  // A failed call has an unknown outcome, so Handle() refuses calls instead.
  static absl::Status CheckRoom() { return absl::OkStatus(); }

  static absl::StatusOr<relay::v1::RelayResponse> Refusal(const absl::Status& status) {
    if (users::IsRefusal(status)) return status;
    return NotSentBecause(StdView(status.message()));
  }

  void Handle(const std::shared_ptr<Call>& call) {
    if (const absl::Status status = pd::Readmit(*member, call->pass()); !status.ok()) {
      return call->Answer(Refusal(status));
    }
    const kv::v1::Command& command = call->request().command();
    if (const absl::Status status = access::CheckCommand(call->pass().caller(), command);
        !status.ok()) {
      call->pass().NoteRefusal(status);
      relay::v1::RelayResponse denial;
      *denial.mutable_result() = access::DeniedResult(status);
      denial.mutable_result()->set_id(command.id());
      return call->Answer(denial);
    }
    // Calls of watchers wait for a long time, so they must leave room for others.
    const size_t calls_max = kRelayedCallsMax / (command.has_changes() ? 2 : 1);
    if (calls_under_way > calls_max) return call->Answer(NotSentBecause("PD is busy"));
    stores->Check(call->request().address(), [call](const absl::Status& status) {
      if (!status.ok()) return call->Answer(NotSentBecause(StdView(status.message())));
      call->core()->Send(call);
    });
  }

  void Send(const std::shared_ptr<Call>& call) {
    relay::v1::RelayRequest& request = call->request();
    // The client may have given up while PD asked its leader.
    if (call->is_over()) return call->Answer(NotSentBecause("the client is gone"));
    MutexLock lock(mutex);
    if (network == nullptr) return call->Answer(NotSentBecause("PD is stopping"));
    kv::v1::Command& command = *request.mutable_command();
    access::SetAuthor(call->pass().caller(), command);
    network->Call(request.address(), command.has_changes() ? command : std::move(command),
                  absl::Milliseconds(std::min(request.timeout_ms(), kRelayedMillisMax)),
                  [call](absl::StatusOr<kv::v1::CommandResult> result) {
                    if (HasLostWatch(call->pass(), call->request().command())) {
                      result = UnavailableError("the permissions have changed; try again");
                    }
                    call->Answer(ResponseOf(call->pass().caller(), std::move(result)));
                  });
  }

  std::shared_ptr<StoreAddresses> stores;
  pd::Member* member = nullptr;
  net::Authorizer authorizer;
  net::AuthSlots auth_slots{kRelayedCallsMax / 4};
  net::UserRoom user_calls{kRelayedCallsMax / 2};
  net::StreamedService calls{relay::v1::RelayRequest::descriptor()->file(), "Relay"};
  std::optional<net::RequestQueue> requests;
  net::Loops loops;
  std::atomic<size_t> calls_under_way = 0;
  Mutex mutex;
  std::unique_ptr<client::KvNetwork> network ABSL_GUARDED_BY(mutex);
};

Relay::Relay(std::shared_ptr<StoreAddresses> stores, pd::Member& member, const users::Guard& guard,
             Executor& executor, std::shared_ptr<net::Poller> poller)
    : core_(std::make_shared<Core>()) {
  core_->stores = std::move(stores);
  core_->member = &member;
  core_->authorizer = net::Authorizer(&guard);
  MutexLock lock(core_->mutex);
  core_->network = std::make_unique<client::GrpcKvNetwork>(
      client::GrpcKvOptions{.seed = EntropySeed(),
                            .credentials = {.certificates = guard.certificates}},
      executor, SystemClock(), std::move(poller));
}

Relay::~Relay() { Stop(); }

std::string Relay::name() const { return relay::v1::Relay::service_full_name(); }

grpc::Service& Relay::service() { return core_->calls; }

size_t Relay::message_bytes_max() const {
  return static_cast<size_t>(net::ChannelOptions().message_bytes_max);
}

void Relay::Start(const net::Loops& loops) {
  core_->loops = loops;
  core_->requests.emplace(net::MemoryLimits{.process_bytes = daemon::OwnMemoryBytes}, SystemClock(),
                          loops.front());
  Core::Call::AcceptNext(core_, {.name = "nokv.relay.v1.Relay/Call",
                                 .requests = &*core_->requests,
                                 .handle = [](const std::shared_ptr<Core::Call>& call) {
                                   call->core()->Handle(call);
                                 }});
}

void Relay::Stop() {
  std::unique_ptr<client::KvNetwork> network;  // Its destructor waits for the poller's thread.
  MutexLock lock(core_->mutex);
  network.swap(core_->network);
}

}  // namespace nokv::placement
