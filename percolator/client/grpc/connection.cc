#include "percolator/client/grpc/connection.h"

#include "engine/base/clock.h"
#include "engine/base/random.h"
#include "pd/client/grpc/grpc_pd_client.h"
#include "pd/client/known_members.h"
#include "percolator/client/grpc/grpc_kv_network.h"
#include "percolator/client/grpc/relayed_kv_network.h"
#include "percolator/client/routing/tick_timer.h"
#include "proto/net/poller_executor.h"

#include <atomic>
#include <thread>
#include <utility>

namespace nokv::client {
namespace {

// Period of the timer's ticks. The client's waits are rounded up to it.
constexpr absl::Duration kTickPeriod = absl::Milliseconds(5);

}  // namespace

// The order of the members matters. They are destroyed in reverse order, so that each object is
// destroyed before those that it calls.
class Connection::Parts {
 public:
  Parts(const GrpcKvOptions& kv_options, const pd::GrpcPdOptions& pd_options,
        const ClientOptions& client_options)
      : poller_(net::Poller::OfCalls()),
        executor_(net::NewPollerExecutor(poller_)),
        timer_(SystemClock(), *executor_),
        direct_(kv_options, *executor_, SystemClock(), poller_),
        pd_(pd_options, *executor_, SystemClock(), poller_),
        network_([this] { return pd_.address(); },
                 {.direct = direct_, .executor = *executor_, .clock = SystemClock()}, poller_),
        client_({.network = network_,
                 .pd = pd_,
                 .timer = timer_,
                 .clock = SystemClock(),
                 .executor = *executor_},
                client_options),
        ticker_([this] { Tick(); }) {}

  ~Parts() {
    is_stopping_.store(true);
    ticker_.join();
  }

  Client& client() { return client_; }

  pd::PdClient& pd() { return pd_; }

  Executor& executor() { return *executor_; }

 private:
  void Tick() {
    while (!is_stopping_.load()) {
      timer_.Tick();
      SystemClock().SleepFor(kTickPeriod);
    }
  }

  const std::shared_ptr<net::Poller> poller_;
  const std::unique_ptr<Executor> executor_;
  TickTimer timer_;
  GrpcKvNetwork direct_;
  pd::GrpcPdClient pd_;
  RelayedKvNetwork network_;
  Client client_;
  std::atomic<bool> is_stopping_{false};
  std::thread ticker_;
};

absl::StatusOr<std::unique_ptr<Connection>> Connection::Open(const ConnectionOptions& options) {
  const GrpcKvOptions kv_options{.seed = EntropySeed()};
  RETURN_IF_ERROR(Validate(kv_options));
  RETURN_IF_ERROR(pd::CheckAddressList(options.pd_address));
  const pd::GrpcPdOptions pd_options{.address = options.pd_address};
  const ClientOptions client_options{
      .seed = EntropySeed(), .key_owner = options.key_owner, .restore_id = options.restore_id};
  return std::unique_ptr<Connection>(
      new Connection(std::make_unique<Parts>(kv_options, pd_options, client_options)));
}

Connection::Connection(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

Connection::~Connection() = default;

Client& Connection::client() { return parts_->client(); }

pd::PdClient& Connection::pd() { return parts_->pd(); }

Executor& Connection::executor() { return parts_->executor(); }

}  // namespace nokv::client
