#include "raftstore/rpc/kv_call.h"

#include "proto/net/admission.h"
#include "proto/net/channel.h"
#include "proto/net/checked_message.h"
#include "proto/net/time_left.h"
#include "raftstore/access/command_access.h"
#include "raftstore/rpc/batch_shape.h"
#include "raftstore/rpc/frame_buffer.h"

#include <algorithm>
#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/async_unary_call.h>
#include <grpcpp/support/byte_buffer.h>
#include <string_view>
#include <utility>

namespace nokv::rpc {
namespace {

using kv::v1::Command;
using kv::v1::CommandResult;

// A method of the service: how to accept its calls, and its fields in Command and CommandResult.
template <typename Request, typename Response>
struct Method {
  std::string_view name;  // As in door_rules.h.
  void (KvAsyncService::*accept)(grpc::ServerContext*, grpc::ByteBuffer*,
                                 grpc::ServerAsyncResponseWriter<grpc::ByteBuffer>*,
                                 grpc::CompletionQueue*, grpc::ServerCompletionQueue*, void*);
  Request* (Command::*request)();
  bool (CommandResult::*has_response)() const;
  Response* (CommandResult::*response)();
};

// A unary call. The handler returns the result on its own thread, which should not spend time on
// gRPC. So an alarm passes the result to the loop's thread.
template <typename Request, typename Response>
class KvCall final : public std::enable_shared_from_this<KvCall<Request, Response>> {
 public:
  using CallMethod = Method<Request, Response>;

  KvCall(std::shared_ptr<KvCore> core, const CallMethod& method)
      : core_(std::move(core)), method_(method), writer_(&context_) {}

  ~KvCall() {
    if (is_counted_) --core_->calls;
    core_->deliveries.End(delivery_);
    core_->answers.Give(answer_bytes_);
  }

  static void AcceptNext(const std::shared_ptr<KvCore>& core, const CallMethod& method) {
    const auto call = std::make_shared<KvCall>(core, method);
    void* const tag = call->accept_.Begin(core->loop, call);
    if (tag == nullptr) return;
    (core->service.*method.accept)(&call->context_, &call->received_, &call->writer_, core->queue,
                                   core->queue, tag);
  }

 private:
  void OnAccepted(bool ok) {
    if (!ok) return;  // The server is shutting down.
    AcceptNext(core_, method_);
    net::AdmitCall(*core_, context_, method_.name,
                   [self = this->shared_from_this()](const absl::StatusOr<net::Pass>& pass) {
                     const absl::Status status = pass.ok() ? self->Run(*pass) : pass.status();
                     if (status.ok()) return;
                     self->status_ = status;
                     self->received_.Clear();
                     self->OnAnswered(true);
                   });
  }

  // Passes the command to the handler, unless it returns an error.
  absl::Status Run(const net::Pass& pass) {
    if (core_->calls >= core_->limits.calls_max) {
      return ResourceExhaustedError("{} calls are in progress, and no more are accepted",
                                    core_->calls.load());
    }
    is_counted_ = true;
    ++core_->calls;
    if (received_.Length() > kMessageBytesMax) {
      return ResourceExhaustedError("a request of {} bytes: {} are allowed", received_.Length(),
                                    kMessageBytesMax);
    }
    RETURN_IF_ERROR(net::ParseChecked(received_, &CheckRequestShape, &request_));
    LimitTime();
    Command command;
    *(command.*method_.request)() = std::move(request_);
    caller_ = pass.caller();
    if (absl::Status refusal = access::CheckCommand(caller_, command); !refusal.ok()) {
      pass.NoteRefusal(refusal);
      return refusal;
    }
    core_->handler.Submit(std::move(command), [self = this->shared_from_this()](auto answer) {
      self->Answer(ResultFor(self->caller_, std::move(answer)));
    });
    return absl::OkStatus();
  }

  // Limits the command's timeout to the time that the client still waits.
  void LimitTime() {
    const absl::Duration left = net::TimeLeft(context_, core_->clock);
    if (left == absl::InfiniteDuration()) return;
    const auto timeout =
        static_cast<uint32_t>(std::clamp<int64_t>(absl::ToInt64Milliseconds(left), 1, UINT32_MAX));
    kv::v1::Context& context = *request_.mutable_context();
    if (context.timeout_ms() == 0 || timeout < context.timeout_ms()) {
      context.set_timeout_ms(timeout);
    }
  }

  void Answer(CommandResult result) {
    if (result.has_unknown()) {
      status_ = UnavailableError("{}", result.unknown().message());
    } else if (!(result.*method_.has_response)()) {
      status_ = InternalError("the result does not match the command");
    } else {
      // The response counts towards the budget until the call ends, which is when gRPC has sent it.
      answer_bytes_ = core_->answers.Take(result, result.ByteSizeLong());
      response_ = std::move(*(result.*method_.response)());
      core_->EndThoseWhoTakeNothing();
    }
    void* const tag = answered_.Begin(core_->loop, this->shared_from_this());
    if (tag != nullptr) alarm_.Set(core_->queue, gpr_inf_past(GPR_CLOCK_MONOTONIC), tag);
  }

  void OnAnswered(bool) {
    grpc::ByteBuffer bytes;
    bool is_owned = false;
    using Traits = grpc::SerializationTraits<Response>;
    if (status_.ok() && !Traits::Serialize(response_, &bytes, &is_owned).ok()) {
      status_ = InternalError("the response can't be encoded");
    }
    void* const tag = finish_.Begin(core_->loop, this->shared_from_this());
    if (tag == nullptr) return;
    delivery_ =
        core_->deliveries.Begin(core_->clock.MonotonicNanos(), [weak = this->weak_from_this()] {
          if (const std::shared_ptr<KvCall> call = weak.lock()) call->context_.TryCancel();
        });
    writer_.Finish(bytes, net::ToGrpc(status_), tag);
  }

  void OnFinished(bool) {}

  const std::shared_ptr<KvCore> core_;
  const CallMethod method_;
  bool is_counted_ = false;
  users::Caller caller_;
  grpc::ServerContext context_;
  grpc::ServerAsyncResponseWriter<grpc::ByteBuffer> writer_;
  grpc::Alarm alarm_;
  grpc::ByteBuffer received_;
  Request request_;
  Response response_;
  uint64_t answer_bytes_ = 0;
  uint64_t delivery_ = 0;
  absl::Status status_;

  net::Step<KvCall> accept_{&KvCall::OnAccepted};
  net::Step<KvCall> answered_{&KvCall::OnAnswered};
  net::Step<KvCall> finish_{&KvCall::OnFinished};
};

template <typename Request, typename Response>
void Accept(const std::shared_ptr<KvCore>& core, const Method<Request, Response>& method) {
  KvCall<Request, Response>::AcceptNext(core, method);
}

}  // namespace

void AcceptKvCalls(const std::shared_ptr<KvCore>& core) {
  using Service = KvAsyncService;
  namespace pb = kv::v1;
  Accept<pb::GetRequest, pb::GetResponse>(
      core, {"nokv.kv.v1.Kv/KvGet", &Service::RequestKvGet, &Command::mutable_get,
             &CommandResult::has_get, &CommandResult::mutable_get});
  Accept<pb::BatchGetRequest, pb::BatchGetResponse>(
      core, {"nokv.kv.v1.Kv/KvBatchGet", &Service::RequestKvBatchGet, &Command::mutable_batch_get,
             &CommandResult::has_batch_get, &CommandResult::mutable_batch_get});
  Accept<pb::ScanRequest, pb::ScanResponse>(
      core, {"nokv.kv.v1.Kv/KvScan", &Service::RequestKvScan, &Command::mutable_scan,
             &CommandResult::has_scan, &CommandResult::mutable_scan});
  Accept<pb::PrewriteRequest, pb::PrewriteResponse>(
      core, {"nokv.kv.v1.Kv/KvPrewrite", &Service::RequestKvPrewrite, &Command::mutable_prewrite,
             &CommandResult::has_prewrite, &CommandResult::mutable_prewrite});
  Accept<pb::CommitRequest, pb::CommitResponse>(
      core, {"nokv.kv.v1.Kv/KvCommit", &Service::RequestKvCommit, &Command::mutable_commit,
             &CommandResult::has_commit, &CommandResult::mutable_commit});
  Accept<pb::BatchRollbackRequest, pb::BatchRollbackResponse>(
      core, {"nokv.kv.v1.Kv/KvBatchRollback", &Service::RequestKvBatchRollback,
             &Command::mutable_batch_rollback, &CommandResult::has_batch_rollback,
             &CommandResult::mutable_batch_rollback});
  Accept<pb::ResolveLockRequest, pb::ResolveLockResponse>(
      core, {"nokv.kv.v1.Kv/KvResolveLock", &Service::RequestKvResolveLock,
             &Command::mutable_resolve_lock, &CommandResult::has_resolve_lock,
             &CommandResult::mutable_resolve_lock});
  Accept<pb::CheckTxnStatusRequest, pb::CheckTxnStatusResponse>(
      core, {"nokv.kv.v1.Kv/KvCheckTxnStatus", &Service::RequestKvCheckTxnStatus,
             &Command::mutable_check_txn_status, &CommandResult::has_check_txn_status,
             &CommandResult::mutable_check_txn_status});
  Accept<pb::TxnHeartBeatRequest, pb::TxnHeartBeatResponse>(
      core, {"nokv.kv.v1.Kv/KvTxnHeartBeat", &Service::RequestKvTxnHeartBeat,
             &Command::mutable_txn_heart_beat, &CommandResult::has_txn_heart_beat,
             &CommandResult::mutable_txn_heart_beat});
  Accept<pb::CheckReadsRequest, pb::CheckReadsResponse>(
      core,
      {"nokv.kv.v1.Kv/KvCheckReads", &Service::RequestKvCheckReads, &Command::mutable_check_reads,
       &CommandResult::has_check_reads, &CommandResult::mutable_check_reads});
  Accept<pb::TakeTurnRequest, pb::TakeTurnResponse>(
      core, {"nokv.kv.v1.Kv/KvTakeTurn", &Service::RequestKvTakeTurn, &Command::mutable_take_turn,
             &CommandResult::has_take_turn, &CommandResult::mutable_take_turn});
  Accept<pb::EndTurnsRequest, pb::EndTurnsResponse>(
      core, {"nokv.kv.v1.Kv/KvEndTurns", &Service::RequestKvEndTurns, &Command::mutable_end_turns,
             &CommandResult::has_end_turns, &CommandResult::mutable_end_turns});
  Accept<pb::ScanLocksRequest, pb::ScanLocksResponse>(
      core,
      {"nokv.kv.v1.Kv/KvScanLocks", &Service::RequestKvScanLocks, &Command::mutable_scan_locks,
       &CommandResult::has_scan_locks, &CommandResult::mutable_scan_locks});
  Accept<pb::InspectKeyRequest, pb::InspectKeyResponse>(
      core,
      {"nokv.kv.v1.Kv/KvInspectKey", &Service::RequestKvInspectKey, &Command::mutable_inspect_key,
       &CommandResult::has_inspect_key, &CommandResult::mutable_inspect_key});
  Accept<pb::SettleLockRequest, pb::SettleLockResponse>(
      core,
      {"nokv.kv.v1.Kv/KvSettleLock", &Service::RequestKvSettleLock, &Command::mutable_settle_lock,
       &CommandResult::has_settle_lock, &CommandResult::mutable_settle_lock});
  Accept<pb::ProbeRequest, pb::ProbeResponse>(
      core, {"nokv.kv.v1.Kv/KvProbe", &Service::RequestKvProbe, &Command::mutable_probe,
             &CommandResult::has_probe, &CommandResult::mutable_probe});
}

}  // namespace nokv::rpc
