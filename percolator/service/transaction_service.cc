#include "percolator/service/transaction_service.h"

#include "percolator/client/commit.h"
#include "percolator/service/core.h"
#include "percolator/service/multiplex_stream.h"
#include "percolator/service/range_streams.h"
#include "percolator/service/unary_calls.h"
#include "percolator/service/watch_calls.h"

#include <utility>

namespace nokv::txn {
namespace {

// Room for the other parts of the largest request: the reads of the transaction, and the fields
// around the keys and values.
constexpr size_t kOtherBytesMax = 16 << 20;

}  // namespace

TransactionService::TransactionService(const Dependencies& dependencies, const Limits& limits)
    : core_(new Core{.dependencies = dependencies, .limits = limits}),
      watches_(std::make_shared<WatchCalls>(core_)) {}

TransactionService::~TransactionService() = default;

std::string TransactionService::name() const { return "nokv.txn.v1.Transactions"; }

grpc::Service& TransactionService::service() { return core_->calls; }

const CallCounts& TransactionService::counts() const { return core_->counts; }

size_t TransactionService::message_bytes_max() const {
  return client::kTransactionBytesMax + kOtherBytesMax;
}

void TransactionService::Start(const net::Loops& loops) {
  core_->loops = loops;
  Clock& clock = core_->dependencies.clock;
  core_->requests.emplace(core_->limits.requests, clock, loops.front());
  core_->commit_requests.emplace(core_->limits.requests, clock, loops.front());
  core_->commits = net::NewMemoryQueue(core_->limits.commits, clock, loops.front());
  core_->answers = net::NewMemoryQueue(core_->limits.answers, clock, loops.front());
  for (const auto& loop : core_->loops) MultiplexStream::AcceptNext(core_, loop);
  AcceptUnaryCalls(core_);
  AcceptRangeStreams(core_);
  watches_->Start();
}

void TransactionService::Tick() { watches_->Tick(); }

WatchStats TransactionService::watch_stats() const { return watches_->stats(); }

void TransactionService::ReportWatches(pd::v1::WatchReport& report) const {
  const WatchStats stats = watch_stats();
  report.set_count(stats.watches);
  report.set_lag_ms(stats.lag_ms);
  report.set_stuck_ms(stats.stuck_ms);
  report.set_obstacle(stats.obstacle);
}

void TransactionService::EndWatches() { watches_->End(); }

}  // namespace nokv::txn
