#include "benchmark/cluster/target.h"
#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/base/periodic_call.h"
#include "engine/base/random.h"
#include "lib/net/grpc/poller_executor.h"
#include "pd/client/grpc/grpc_pd_client.h"
#include "percolator/client/client.h"
#include "percolator/client/grpc/grpc_kv_network.h"
#include "percolator/client/routing/tick_timer.h"

#include <optional>
#include <utility>

namespace nokv::bench {
namespace {

constexpr absl::Duration kTickPeriod = absl::Milliseconds(5);

class NokvTarget final : public Target {
 public:
  NokvTarget(const std::string& pd_address, const net::Credentials& credentials)
      : executor_(net::NewPollerExecutor(poller_)),
        timer_(SystemClock(), *executor_),
        network_({.seed = EntropySeed(), .credentials = credentials}, *executor_, SystemClock(),
                 poller_),
        pd_({.address = pd_address, .credentials = credentials}, *executor_, SystemClock(),
            poller_),
        client_(std::make_unique<client::Client>(client::Dependencies{.network = network_,
                                                                      .pd = pd_,
                                                                      .timer = timer_,
                                                                      .clock = SystemClock(),
                                                                      .executor = *executor_},
                                                 client::ClientOptions{.seed = EntropySeed()})) {}

  void Put(size_t /*client*/, std::string key, std::string value, PutDone done) override {
    client_->Write({.key = std::move(key), .value = std::move(value)},
                   [done = std::move(done)](const absl::StatusOr<client::WriteOutcome>& outcome) {
                     done(outcome.status());
                   });
  }

  void Get(size_t /*client*/, std::string key, GetDone done) override {
    client_->Get({.key = std::move(key)},
                 [done = std::move(done)](absl::StatusOr<std::optional<client::Value>> value) {
                   if (!value.ok()) return done(value.status());
                   if (!value->has_value()) return done(absl::NotFoundError("no such key"));
                   done(std::move((*value)->bytes));
                 });
  }

  void Transact(size_t /*client*/, std::vector<std::string> keys, std::vector<std::string> values,
                size_t reads, PutDone done) override {
    client_->GetTimestamp(
        client::kDefaultTimeout,
        [this, keys = std::move(keys), values = std::move(values), reads,
         done = std::move(done)](absl::StatusOr<mvcc::Timestamp> start) mutable {
          if (!start.ok()) return done(start.status());
          std::vector<std::string> read(keys.begin(), keys.begin() + static_cast<ptrdiff_t>(reads));
          client_->BatchGet({.keys = std::move(read), .at = *start},
                            [this, start = *start, keys = std::move(keys),
                             values = std::move(values), done = std::move(done)](
                                absl::StatusOr<std::vector<std::optional<client::Value>>> found) {
                              if (!found.ok()) return done(found.status());
                              Commit(start, keys, values, done);
                            });
        });
  }

 private:
  void Commit(mvcc::Timestamp start, const std::vector<std::string>& keys,
              const std::vector<std::string>& values, const PutDone& done) {
    client::CommitRequest request{.start = start};
    for (size_t i = 0; i < keys.size(); ++i) {
      request.mutations.push_back({.key = keys[i], .value = values[i]});
    }
    client_->Commit(std::move(request),
                    [done](const absl::StatusOr<client::CommitOutcome>& outcome) {
                      if (!outcome.ok()) return done(outcome.status());
                      const bool is_committed = std::holds_alternative<client::Committed>(*outcome);
                      done(is_committed ? absl::OkStatus() : absl::AbortedError("a conflict"));
                    });
  }

  const std::shared_ptr<net::Poller> poller_ = net::Poller::OfCalls();
  const std::unique_ptr<Executor> executor_;
  client::TickTimer timer_;
  client::GrpcKvNetwork network_;
  pd::GrpcPdClient pd_;
  std::unique_ptr<client::Client> client_;
  PeriodicCall ticker_{kTickPeriod, [this] { timer_.Tick(); }};
};

}  // namespace

std::unique_ptr<Target> NewNokvTarget(const std::string& pd_address,
                                      const net::Credentials& credentials) {
  return std::make_unique<NokvTarget>(pd_address, credentials);
}

}  // namespace nokv::bench
