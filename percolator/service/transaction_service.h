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
};

struct Core;

class TransactionService final : public net::HostedService {
 public:
  explicit TransactionService(const Dependencies& dependencies, const Limits& limits = {});
  ~TransactionService() override;

  std::string name() const override;
  grpc::Service& service() override;
  size_t message_bytes_max() const override;
  void Start(const net::Loops& loops) override;

  const CallCounts& counts() const;

 private:
  const std::shared_ptr<Core> core_;
};

}  // namespace nokv::txn
