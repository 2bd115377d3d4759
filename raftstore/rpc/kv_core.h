// The state that all calls of a Kv service share. Private to the service's own files.
//
// Thread-safety: all fields are set before the first call, except the counters, which are
// thread-safe.
#pragma once

#include "engine/base/clock.h"
#include "lib/net/grpc/authorizer.h"
#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/deliveries.h"
#include "lib/net/grpc/unary_call.h"
#include "proto/kv.pb.h"
#include "raftstore/rpc/answer_budget.h"
#include "raftstore/rpc/kv_handler.h"
#include "raftstore/rpc/kv_service.h"
#include "raftstore/rpc/stream_limit.h"

#include <atomic>
#include <memory>
#include <optional>

namespace nokv::rpc {

struct KvCore {
  KvHandler& handler;
  Clock& clock;
  const KvLimits limits;
  const net::Authorizer authorizer;
  net::AuthSlots auth_slots = net::AuthSlots(limits.auth_slots_max);
  net::StreamedService calls{kv::v1::Command::descriptor()->file(), "Kv"};
  net::Loops loops = {};
  std::atomic<size_t> calls_under_way = 0;
  std::optional<net::RequestQueue> requests = {};
  std::shared_ptr<net::MemoryQueue> batches = {};
  net::ByteBudget waiting_batches = net::ByteBudget(2 * limits.requests.bytes_max);
  AnswerBudget answers = AnswerBudget(limits.all_answer_bytes_max);
  net::Deliveries deliveries = {};
  StreamLimit stream_limit = StreamLimit(limits);

  // Passes a permitted command to the handler. The caller may lose its permission while KvChanges
  // waits, and then gets Denied.
  void Submit(const net::Pass& pass, kv::v1::Command command, KvDone done);

  // Fails if there are too many unary calls.
  absl::Status CheckRoom() const;

  // If more than half of the budget `answers` is used, ends the streams and calls whose clients
  // have read nothing for `taking_time_max`. Call this after adding to `answers`.
  void EndThoseWhoTakeNothing();
};

// Returns the handler's answer as the caller may see it. An error becomes OutcomeUnknown.
kv::v1::CommandResult ResultFor(const users::Caller& caller,
                                absl::StatusOr<kv::v1::CommandResult> answer);

}  // namespace nokv::rpc
