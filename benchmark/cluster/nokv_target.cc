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

  void Transact(size_t /*client*/, const Transaction& work, PutDone done) override {
    const auto attempt = std::make_shared<Attempt>(Attempt{.work = work, .done = std::move(done)});
    if (work.for_update == 0) return Read(attempt);
    client::CommitRequest& request = attempt->request;
    request.turn.write_keys = work.reads;
    request.turn.write_keys.resize(work.for_update);
    request.turn_owner = client_->RandomNumber() | 1;
    client_->TakeTurns({.keys = request.turn, .owner = request.turn_owner},
                       [this, attempt](const absl::StatusOr<client::Turn>& turn) {
                         turn.ok() ? Read(attempt) : attempt->done(turn.status());
                       });
  }

 private:
  struct Attempt {
    Transaction work;
    PutDone done;
    client::CommitRequest request = {};
  };

  void Read(const std::shared_ptr<Attempt>& attempt) {
    client_->GetTimestamp(client::kDefaultTimeout, [this, attempt](const auto& start) {
      if (!start.ok()) return attempt->done(start.status());
      attempt->request.start = *start;
      client_->BatchGet({.keys = attempt->work.reads, .at = *start}, [this, attempt](auto found) {
        found.ok() ? Commit(*attempt, *found) : attempt->done(found.status());
      });
    });
  }

  void Commit(Attempt& attempt, std::vector<std::optional<client::Value>>& found) {
    std::vector<std::string> values;
    values.reserve(found.size());
    for (auto& value : found) values.push_back(value ? std::move(value->bytes) : "");
    client::CommitRequest& request = attempt.request;
    for (auto& [key, value] : attempt.work.change(values)) {
      request.mutations.push_back({.key = std::move(key), .value = std::move(value)});
    }
    request.is_serializable = attempt.work.is_serializable;
    if (request.is_serializable) request.read_keys = attempt.work.reads;
    client_->Commit(std::move(request),
                    [done = attempt.done](const absl::StatusOr<client::CommitOutcome>& outcome) {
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
