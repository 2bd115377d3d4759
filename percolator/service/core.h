// The state that all calls of the service share, and the limit for the memory of their messages.
//
// Thread-safety: the counters are safe. Everything else is set before the first call.
#pragma once

#include "lib/net/grpc/byte_budget.h"
#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/deliveries.h"
#include "lib/net/grpc/unary_call.h"
#include "percolator/service/transaction_service.h"
#include "proto/txn.pb.h"

#include <absl/time/time.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <grpcpp/server_context.h>
#include <memory>
#include <optional>

namespace nokv::txn {

struct Core {
  const Dependencies dependencies;
  const Limits limits;
  const net::Authorizer authorizer = dependencies.authorizer;
  net::AuthSlots auth_slots = net::AuthSlots(limits.auth_slots_max);
  // These calls must leave room for the commits that they wait for.
  net::Room turn_waits{limits.calls_max / 2, "calls wait for turns at this store"};
  net::Room streams = net::Room(limits.streams_max, "streams are open at this store");
  net::ByteBudget stream_calls = net::ByteBudget(limits.stream_bytes_max);
  net::ByteBudget stream_replies = net::ByteBudget(2 * limits.stream_bytes_max);  // Scarce at half.
  net::StreamedService calls{v1::GetRequest::descriptor()->file(), "Transactions"};
  net::Loops loops = {};
  std::atomic<size_t> calls_under_way = 0;  // Calls in flight, including scans.
  std::optional<net::RequestQueue> requests =
      {};  // All but commits, so reads don't wait for those.
  std::optional<net::RequestQueue> commit_requests = {};
  std::shared_ptr<net::MemoryQueue> commits = {};
  std::shared_ptr<net::MemoryQueue> answers = {};
  net::SizeHistory get_sizes = {};
  net::SizeHistory batch_sizes = {};
  net::Deliveries deliveries = {};
  net::Deliveries stream_deliveries = {};
  CallCounts counts = {};

  void NoteEnd(std::string_view method, absl::StatusCode code) { counts.Note(method, code); }

  client::Client& ClientOf(const net::CompletionLoop& loop) const {
    return *dependencies.clients[loop.index()];
  }

  // Fails if the service can't accept another call. If room is scarce, it first cancels calls whose
  // clients have stopped reading.
  absl::Status CheckRoom();

  // Returns the failure of a call that the gate has not admitted.
  static absl::Status Refusal(const absl::Status& refusal);

  // The timeout for an operation of this call, at most `limits.time_max`. It is a little shorter
  // than the caller's own timeout, so that the caller still gets the reason of a failure.
  absl::Duration TimeFor(const grpc::ServerContext& context) const;
};

// Calls get unparsed bytes, so that requests too large for memory can be refused before they are
// parsed.
using Call = net::UnaryCall<Core, grpc::ByteBuffer, grpc::ByteBuffer>;
using CallPointer = std::shared_ptr<Call>;

// The memory of one call's work and response. The call must own this object, through Keep().
class Held {
 public:
  Held(const CallPointer& call, std::shared_ptr<net::MemoryQueue> queue)
      : core_(call->core()), call_(call), claim_(std::move(queue), call->reader().connection()) {}

  ~Held() { core_->deliveries.End(delivery_); }

  Held(const Held&) = delete;
  Held& operator=(const Held&) = delete;

  // Calls `then` when there is memory, at once for a small size. Otherwise the call ends with BUSY,
  // or because its client has given up.
  void Await(net::Claim::Request request, std::function<void(const CallPointer&)> then);

  bool TryTakeSpare(uint64_t bytes) { return claim_.TryTakeSpare(bytes); }

  // Call this before the client library gets the work.
  void BeginWork() { claim_.Begin(net::Claim::Transfer::kWork, nullptr); }

  // Call this before a message of this size is sent. If it returns false, drop the message and
  // wait. The call is cancelled if its client does not read and other calls need the room.
  bool TryDeliver(uint64_t bytes);

  // Call this when the message is sent.
  void Release();

 private:
  const std::shared_ptr<Core> core_;
  const std::weak_ptr<Call> call_;
  net::Claim claim_;
  uint64_t delivery_ = 0;
};

}  // namespace nokv::txn
