// The state that all calls of the service share, and the limit for the memory of their messages.
//
// Thread-safety: the counters are safe. Everything else is set before the first call.
#pragma once

#include "percolator/service/transaction_service.h"
#include "proto/net/byte_budget.h"
#include "proto/net/completion_loop.h"
#include "proto/net/deliveries.h"
#include "proto/net/raw_methods.h"
#include "proto/net/unary_call.h"
#include "proto/txn.grpc.pb.h"

#include <absl/time/time.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <grpcpp/server_context.h>
#include <memory>

namespace nokv::txn {

using Transactions = v1::Transactions;

// gRPC delivers unparsed bytes, so that requests too large for memory can be refused before they
// are parsed.
using AsyncService =
    net::RawMethods<Transactions::AsyncService, Transactions::WithRawMethod_Begin,
                    Transactions::WithRawMethod_Get, Transactions::WithRawMethod_BatchGet,
                    Transactions::WithRawMethod_Scan, Transactions::WithRawMethod_Commit,
                    Transactions::WithRawMethod_GetStatus>::Type;

struct Core {
  const Dependencies dependencies;
  const Limits limits;
  const net::Gate gate = dependencies.gate;
  net::SignInRoom sign_ins = net::SignInRoom(limits.sign_ins_max);
  AsyncService calls = {};
  std::shared_ptr<net::CompletionLoop> loop = {};
  grpc::ServerCompletionQueue* queue = nullptr;
  std::atomic<size_t> calls_under_way = 0;  // Calls in flight, including scans.
  net::ByteBudget bytes = net::ByteBudget(limits.held_bytes_max);
  net::Deliveries deliveries = {};

  // Fails if the service can't accept another call. If room is scarce, it first cancels calls whose
  // clients have stopped reading.
  absl::Status CheckRoom();

  // Returns the failure of a call that the gate has not admitted.
  static absl::Status Refusal(const absl::Status& refusal);

  // The timeout for an operation of this call, at most `limits.time_max`. It is a little shorter
  // than the caller's own timeout, so that the caller still gets the reason of a failure.
  absl::Duration TimeFor(const grpc::ServerContext& context) const;
};

// Reserves memory for the messages of one call, and tracks whether the client reads the response.
// The destructor ends both.
class Held {
 public:
  explicit Held(std::shared_ptr<Core> core) : core_(std::move(core)) {}

  ~Held();

  Held(const Held&) = delete;
  Held& operator=(const Held&) = delete;

  // Fails, and reserves nothing, if all calls together would exceed `held_bytes_max`.
  absl::Status TryTake(uint64_t bytes);

  // Call this when a message is sent. `cancel` must cancel the call. It runs if the client does not
  // read the message and other calls need the room.
  void Deliver(std::function<void()> cancel);

 private:
  const std::shared_ptr<Core> core_;
  uint64_t bytes_ = 0;
  uint64_t delivery_ = 0;
};

}  // namespace nokv::txn
