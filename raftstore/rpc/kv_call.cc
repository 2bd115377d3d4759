#include "raftstore/rpc/kv_call.h"

#include "lib/auth/access/command_access.h"
#include "lib/net/grpc/checked_message.h"
#include "lib/net/grpc/time_left.h"
#include "raftstore/rpc/batch_shape.h"
#include "raftstore/rpc/frame_buffer.h"

#include <algorithm>
#include <grpcpp/server_context.h>
#include <grpcpp/support/byte_buffer.h>
#include <string_view>
#include <utility>

namespace nokv::rpc {
namespace {

using kv::v1::Command;
using kv::v1::CommandResult;

// A method of the service, and its fields in Command and CommandResult.
template <typename Request, typename Response>
struct Method {
  std::string_view name;  // As in access_rules.h.
  Request* (Command::*request)();
  bool (CommandResult::*has_response)() const;
  Response* (CommandResult::*response)();
};

// Calls get bytes, so that a request can be refused for its size before it is parsed.
using KvCall = net::UnaryCall<KvCore, grpc::ByteBuffer, grpc::ByteBuffer>;
using KvCallPointer = std::shared_ptr<KvCall>;

// Counts a result towards the budget until gRPC has sent it. May replace it by a refusal.
class SentResult {
 public:
  SentResult(const KvCallPointer& call, CommandResult& result)
      : core_(call->core()),
        bytes_(core_->answers.Take(result, result.ByteSizeLong())),
        delivery_(core_->deliveries.Begin(core_->clock.MonotonicNanos(),
                                          [weak = std::weak_ptr<KvCall>(call)] {
                                            if (const auto late = weak.lock())
                                              late->context().TryCancel();
                                          })) {}

  ~SentResult() {
    core_->deliveries.End(delivery_);
    core_->answers.Give(bytes_);
  }

  SentResult(const SentResult&) = delete;
  SentResult& operator=(const SentResult&) = delete;

 private:
  const std::shared_ptr<KvCore> core_;
  const uint64_t bytes_;
  const uint64_t delivery_;
};

// Limits the command's timeout to the time that the client still waits.
template <typename Request>
void LimitTime(KvCall& call, Request& request) {
  const absl::Duration left = net::TimeLeft(call.context(), call.core()->clock);
  if (left == absl::InfiniteDuration()) return;
  const auto timeout =
      static_cast<uint32_t>(std::clamp<int64_t>(absl::ToInt64Milliseconds(left), 1, UINT32_MAX));
  kv::v1::Context& context = *request.mutable_context();
  if (context.timeout_ms() == 0 || timeout < context.timeout_ms()) context.set_timeout_ms(timeout);
}

template <typename Request, typename Response>
void AnswerCall(const KvCallPointer& call, const Method<Request, Response>& method,
                CommandResult result) {
  if (result.has_unknown()) return call->Finish(UnavailableError("{}", result.unknown().message()));
  if (result.has_denied()) {
    return call->Finish(PermissionDeniedError("{}", result.denied().message()));
  }
  if (!(result.*method.has_response)()) {
    return call->Finish(InternalError("the result does not match the command"));
  }
  call->Keep(std::make_shared<SentResult>(call, result));
  call->core()->EndThoseWhoTakeNothing();
  // The store's loop must not spend its time on encoding and sending.
  call->loop()->Run([call, response = std::move(*(result.*method.response)())] {
    grpc::ByteBuffer bytes;
    bool is_owned = false;
    if (!grpc::SerializationTraits<Response>::Serialize(response, &bytes, &is_owned).ok()) {
      return call->Finish(InternalError("the response can't be encoded"));
    }
    call->Answer(std::move(bytes));
  });
}

// Passes the command to the handler, unless it returns an error.
template <typename Request, typename Response>
absl::Status RunCall(const KvCallPointer& call, const Method<Request, Response>& method) {
  if (call->request().Length() > kMessageBytesMax) {
    return ResourceExhaustedError("a request of {} bytes: {} are allowed", call->request().Length(),
                                  kMessageBytesMax);
  }
  Command command;
  Request* const request = (command.*method.request)();
  RETURN_IF_ERROR(net::ParseChecked(call->request(), &CheckRequestShape, request));
  LimitTime(*call, *request);
  if (absl::Status refusal = access::CheckCommand(call->pass().caller(), command); !refusal.ok()) {
    call->pass().NoteRefusal(refusal);
    return refusal;
  }
  call->core()->Submit(call->pass(), std::move(command), [call, method](auto answer) {
    AnswerCall(call, method, ResultFor(call->pass().caller(), std::move(answer)));
  });
  return absl::OkStatus();
}

template <typename Request, typename Response>
void Accept(const std::shared_ptr<KvCore>& core, const Method<Request, Response>& method) {
  const auto handle = [method](const KvCallPointer& call) {
    if (const absl::Status status = RunCall(call, method); !status.ok()) call->Finish(status);
  };
  KvCall::AcceptNext(core, {.name = method.name, .requests = &*core->requests, .handle = handle});
}

}  // namespace

void AcceptKvCalls(const std::shared_ptr<KvCore>& core) {
  namespace pb = kv::v1;
  Accept<pb::GetRequest, pb::GetResponse>(
      core, {"nokv.kv.v1.Kv/KvGet", &Command::mutable_get, &CommandResult::has_get,
             &CommandResult::mutable_get});
  Accept<pb::BatchGetRequest, pb::BatchGetResponse>(
      core, {"nokv.kv.v1.Kv/KvBatchGet", &Command::mutable_batch_get, &CommandResult::has_batch_get,
             &CommandResult::mutable_batch_get});
  Accept<pb::ScanRequest, pb::ScanResponse>(
      core, {"nokv.kv.v1.Kv/KvScan", &Command::mutable_scan, &CommandResult::has_scan,
             &CommandResult::mutable_scan});
  Accept<pb::PrewriteRequest, pb::PrewriteResponse>(
      core, {"nokv.kv.v1.Kv/KvPrewrite", &Command::mutable_prewrite, &CommandResult::has_prewrite,
             &CommandResult::mutable_prewrite});
  Accept<pb::CommitRequest, pb::CommitResponse>(
      core, {"nokv.kv.v1.Kv/KvCommit", &Command::mutable_commit, &CommandResult::has_commit,
             &CommandResult::mutable_commit});
  Accept<pb::BatchRollbackRequest, pb::BatchRollbackResponse>(
      core, {"nokv.kv.v1.Kv/KvBatchRollback", &Command::mutable_batch_rollback,
             &CommandResult::has_batch_rollback, &CommandResult::mutable_batch_rollback});
  Accept<pb::ResolveLockRequest, pb::ResolveLockResponse>(
      core, {"nokv.kv.v1.Kv/KvResolveLock", &Command::mutable_resolve_lock,
             &CommandResult::has_resolve_lock, &CommandResult::mutable_resolve_lock});
  Accept<pb::CheckTxnStatusRequest, pb::CheckTxnStatusResponse>(
      core, {"nokv.kv.v1.Kv/KvCheckTxnStatus", &Command::mutable_check_txn_status,
             &CommandResult::has_check_txn_status, &CommandResult::mutable_check_txn_status});
  Accept<pb::TxnHeartBeatRequest, pb::TxnHeartBeatResponse>(
      core, {"nokv.kv.v1.Kv/KvTxnHeartBeat", &Command::mutable_txn_heart_beat,
             &CommandResult::has_txn_heart_beat, &CommandResult::mutable_txn_heart_beat});
  Accept<pb::CheckReadsRequest, pb::CheckReadsResponse>(
      core, {"nokv.kv.v1.Kv/KvCheckReads", &Command::mutable_check_reads,
             &CommandResult::has_check_reads, &CommandResult::mutable_check_reads});
  Accept<pb::TakeTurnRequest, pb::TakeTurnResponse>(
      core, {"nokv.kv.v1.Kv/KvTakeTurn", &Command::mutable_take_turn, &CommandResult::has_take_turn,
             &CommandResult::mutable_take_turn});
  Accept<pb::EndTurnsRequest, pb::EndTurnsResponse>(
      core, {"nokv.kv.v1.Kv/KvEndTurns", &Command::mutable_end_turns, &CommandResult::has_end_turns,
             &CommandResult::mutable_end_turns});
  Accept<pb::ScanLocksRequest, pb::ScanLocksResponse>(
      core, {"nokv.kv.v1.Kv/KvScanLocks", &Command::mutable_scan_locks,
             &CommandResult::has_scan_locks, &CommandResult::mutable_scan_locks});
  Accept<pb::InspectKeyRequest, pb::InspectKeyResponse>(
      core, {"nokv.kv.v1.Kv/KvInspectKey", &Command::mutable_inspect_key,
             &CommandResult::has_inspect_key, &CommandResult::mutable_inspect_key});
  Accept<pb::SettleLockRequest, pb::SettleLockResponse>(
      core, {"nokv.kv.v1.Kv/KvSettleLock", &Command::mutable_settle_lock,
             &CommandResult::has_settle_lock, &CommandResult::mutable_settle_lock});
  Accept<pb::ProbeRequest, pb::ProbeResponse>(
      core, {"nokv.kv.v1.Kv/KvProbe", &Command::mutable_probe, &CommandResult::has_probe,
             &CommandResult::mutable_probe});
  Accept<pb::ChangesRequest, pb::ChangesResponse>(
      core, {"nokv.kv.v1.Kv/KvChanges", &Command::mutable_changes, &CommandResult::has_changes,
             &CommandResult::mutable_changes});
}

}  // namespace nokv::rpc
