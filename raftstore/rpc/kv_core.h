// The state that all calls of a Kv service share. Private to the service's own files.
//
// Thread-safety: all fields are set before the first call, except the counters, which are
// thread-safe.
#pragma once

#include "engine/base/clock.h"
#include "proto/kv.grpc.pb.h"
#include "proto/net/completion_loop.h"
#include "proto/net/deliveries.h"
#include "proto/net/gate.h"
#include "proto/net/raw_methods.h"
#include "proto/net/unary_call.h"
#include "raftstore/rpc/answer_budget.h"
#include "raftstore/rpc/kv_handler.h"
#include "raftstore/rpc/kv_service.h"
#include "raftstore/rpc/stream_limit.h"

#include <atomic>
#include <memory>

namespace nokv::rpc {

// gRPC passes messages to this service as bytes. So the service can refuse a message that is too
// large, on the wire or in memory, before it parses the message.
using Kv = kv::v1::Kv;
using KvAsyncService = net::RawMethods<
    Kv::AsyncService, Kv::WithRawMethod_KvGet, Kv::WithRawMethod_KvBatchGet,
    Kv::WithRawMethod_KvScan, Kv::WithRawMethod_KvPrewrite, Kv::WithRawMethod_KvCommit,
    Kv::WithRawMethod_KvBatchRollback, Kv::WithRawMethod_KvResolveLock,
    Kv::WithRawMethod_KvCheckTxnStatus, Kv::WithRawMethod_KvTxnHeartBeat,
    Kv::WithRawMethod_KvCheckReads, Kv::WithRawMethod_KvTakeTurn, Kv::WithRawMethod_KvEndTurns,
    Kv::WithRawMethod_KvScanLocks, Kv::WithRawMethod_KvInspectKey, Kv::WithRawMethod_KvSettleLock,
    Kv::WithRawMethod_KvProbe, Kv::WithRawMethod_KvBatch>::Type;

struct KvCore {
  KvHandler& handler;
  Clock& clock;
  const KvLimits limits;
  const net::Gate gate;
  net::SignInRoom sign_ins = net::SignInRoom(limits.sign_ins_max);
  KvAsyncService service = {};
  std::shared_ptr<net::CompletionLoop> loop = {};
  grpc::ServerCompletionQueue* queue = nullptr;
  std::atomic<size_t> calls = 0;
  AnswerBudget answers = AnswerBudget(limits.all_answer_bytes_max);
  net::Deliveries deliveries = {};
  StreamLimit stream_limit = StreamLimit(limits);

  // If more than half of the budget `answers` is used, ends the streams and calls whose clients
  // have read nothing for `taking_time_max`. Call this after adding to `answers`.
  void EndThoseWhoTakeNothing();
};

// Returns the handler's answer as the caller may see it. An error becomes OutcomeUnknown.
kv::v1::CommandResult ResultFor(const users::Caller& caller,
                                absl::StatusOr<kv::v1::CommandResult> answer);

}  // namespace nokv::rpc
