// The gRPC service nokv.txn.v1.Transactions: transactions at every store, for any language.
//
// It passes each call to the client library, which works on the store's own cluster. It keeps no
// state between calls. `Limits` bounds the number of calls, their memory and their time.
//
// Thread-safety: call Start() once. Calls are then served on the threads of the loops, on
// `Dependencies::executor` and on the client library's executor.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "lib/net/grpc/authorizer.h"
#include "lib/net/grpc/hosted_service.h"
#include "lib/net/grpc/memory_queue.h"
#include "percolator/client/client.h"
#include "percolator/service/call_counts.h"
#include "percolator/service/watch_stats.h"
#include "proto/pd.pb.h"

#include <absl/time/time.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace nokv::txn {

// Dependencies of the service. Stop the gRPC server first, then the executor, then the other
// dependencies.
struct Dependencies {
  // One for each loop of the server, so that the threads share no lock of a client.
  std::vector<client::Client*> clients;
  Clock& clock;
  // Parses large messages, so that the loop's thread stays free for other calls.
  Executor& executor;
  net::Authorizer authorizer = {};
  uint64_t store_id = 0;
};

struct Limits {
  size_t calls_max = 1024;                     // Concurrent calls, including scans.
  size_t auth_slots_max = 128;                 // Calls that wait for the hash of a password.
  absl::Duration time_max = absl::Minutes(1);  // For a call, or for one page of a scan.
  // If a client has not read its response after this time, the call is cancelled when other calls
  // need the room.
  absl::Duration taking_time_max = absl::Seconds(30);
  net::MemoryLimits requests = {};  // Requests that are being read, or wait for `commits`.
  net::MemoryLimits commits = {};   // Large commits in progress.
  net::MemoryLimits answers = {};   // Large answers and pages, until their clients have read them.
  size_t streams_max = 4096;        // Calls of Multiplex. They don't count for `calls_max`.
  uint64_t stream_bytes_max = 16 << 20;  // For the running calls of all streams; also for replies.
  size_t watches_max = 16'384;           // They don't count for `calls_max` either.
  // Below the streams of a connection (net::ListenOptions), or its other calls would wait for ever.
  size_t connection_watches_max = 700;
  uint64_t watch_bytes_max = 64 << 20;  // For the responses of all watches; also for their ranges.
};

struct Core;
class WatchCalls;

class TransactionService final : public net::HostedService {
 public:
  explicit TransactionService(const Dependencies& dependencies, const Limits& limits = {});
  ~TransactionService() override;

  std::string name() const override;
  grpc::Service& service() override;
  size_t message_bytes_max() const override;
  void Start(const net::Loops& loops) override;

  const CallCounts& counts() const;

  // Call these only after Start(), and Tick() once a second.
  void Tick();
  WatchStats watch_stats() const;
  void ReportWatches(pd::v1::WatchReport& report) const;

  // Tells the consumers of watches, also later ones, to resume at another store.
  void EndWatches();

 private:
  const std::shared_ptr<Core> core_;
  const std::shared_ptr<WatchCalls> watches_;
};

}  // namespace nokv::txn
