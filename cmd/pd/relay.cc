#include "cmd/pd/relay.h"

#include "cmd/pd/store_addresses.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/random.h"
#include "percolator/client/grpc/grpc_kv_network.h"
#include "proto/net/unary_call.h"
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

absl::StatusOr<relay::v1::RelayResponse> ResponseOf(absl::StatusOr<kv::v1::CommandResult> result) {
  if (client::WasNotSent(result.status()))
    return NotSentBecause(StdView(result.status().message()));
  RETURN_IF_ERROR(result.status());
  relay::v1::RelayResponse response;
  *response.mutable_result() = *std::move(result);
  return response;
}

}  // namespace

struct Relay::Core {
  using Call = net::UnaryCall<Core, relay::v1::RelayRequest, relay::v1::RelayResponse>;

  // A failed call has an unknown outcome, so Handle() refuses calls instead.
  static absl::Status CheckRoom() { return absl::OkStatus(); }

  void Handle(const std::shared_ptr<Call>& call) {
    if (calls_under_way > kRelayedCallsMax) return call->Answer(NotSentBecause("PD is busy"));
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
    network->Call(request.address(), std::move(*request.mutable_command()),
                  absl::Milliseconds(std::min(request.timeout_ms(), kRelayedMillisMax)),
                  [call](absl::StatusOr<kv::v1::CommandResult> result) {
                    call->Answer(ResponseOf(std::move(result)));
                  });
  }

  std::shared_ptr<StoreAddresses> stores;
  relay::v1::Relay::AsyncService calls;
  std::shared_ptr<net::CompletionLoop> loop;
  grpc::ServerCompletionQueue* queue = nullptr;
  std::atomic<size_t> calls_under_way = 0;
  Mutex mutex;
  std::unique_ptr<client::KvNetwork> network ABSL_GUARDED_BY(mutex);
};

Relay::Relay(std::shared_ptr<StoreAddresses> stores, Executor& executor,
             std::shared_ptr<net::Poller> poller)
    : core_(std::make_shared<Core>()) {
  core_->stores = std::move(stores);
  MutexLock lock(core_->mutex);
  core_->network = std::make_unique<client::GrpcKvNetwork>(
      client::GrpcKvOptions{.seed = EntropySeed()}, executor, SystemClock(), std::move(poller));
}

Relay::~Relay() { Stop(); }

std::string Relay::name() const { return relay::v1::Relay::service_full_name(); }

grpc::Service& Relay::service() { return core_->calls; }

size_t Relay::message_bytes_max() const {
  return static_cast<size_t>(net::ChannelOptions().message_bytes_max);
}

void Relay::Start(std::shared_ptr<net::CompletionLoop> loop, grpc::ServerCompletionQueue* queue) {
  core_->loop = std::move(loop);
  core_->queue = queue;
  Core::Call::AcceptNext(core_, {.accept = &relay::v1::Relay::AsyncService::RequestCall,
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
