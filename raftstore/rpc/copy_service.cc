#include "raftstore/rpc/copy_service.h"

#include "lib/net/grpc/byte_budget.h"
#include "lib/net/grpc/deliveries.h"
#include "lib/net/grpc/unary_call.h"
#include "proto/raft.grpc.pb.h"
#include "raftstore/rpc/copy_message.h"

#include <atomic>
#include <grpcpp/support/byte_buffer.h>
#include <utility>

namespace nokv::rpc {

using raft::v1::RegionCopies;

// The state that all calls share. It may outlive the service, because the handler may answer late.
struct CopyCore {
  const uint64_t cluster_id;
  const CopyHandler handler;
  Clock& clock;
  const CopyLimits limits;
  const net::Authorizer authorizer;
  net::AuthSlots auth_slots = net::AuthSlots(limits.calls_max / 8);
  net::StreamedService calls{raft::v1::CopyMessage::descriptor()->file(), "RegionCopies"};
  net::Loops loops = {};
  std::atomic<size_t> calls_under_way = 0;
  net::ByteBudget responses = net::ByteBudget(limits.response_bytes_max);
  net::Deliveries deliveries = {};

  absl::Status CheckRoom() {
    if (responses.is_scarce()) EndOldDeliveries();
    if (calls_under_way < limits.calls_max) return absl::OkStatus();
    return ResourceExhaustedError("this store already answers {} calls for copies of regions",
                                  limits.calls_max);
  }

  void EndOldDeliveries() {
    const uint64_t now_nanos = clock.MonotonicNanos();
    const auto time_max = static_cast<uint64_t>(absl::ToInt64Nanoseconds(limits.taking_time_max));
    if (now_nanos > time_max) deliveries.CancelUpTo(now_nanos - time_max);
  }
};

namespace {

using CopyCall = net::UnaryCall<CopyCore, grpc::ByteBuffer, grpc::ByteBuffer>;
using CopyCallPointer = std::shared_ptr<CopyCall>;

// A response that is being sent. Its bytes count towards the limit until the call has ended.
class SentCopy {
 public:
  SentCopy(const CopyCallPointer& call, uint64_t bytes)
      : core_(call->core()),
        bytes_(bytes),
        delivery_(core_->deliveries.Begin(core_->clock.MonotonicNanos(),
                                          [weak = std::weak_ptr<CopyCall>(call)] {
                                            const CopyCallPointer late = weak.lock();
                                            if (late != nullptr) late->context().TryCancel();
                                          })) {}

  ~SentCopy() {
    core_->deliveries.End(delivery_);
    core_->responses.Give(bytes_);
  }

  SentCopy(const SentCopy&) = delete;
  SentCopy& operator=(const SentCopy&) = delete;

 private:
  const std::shared_ptr<CopyCore> core_;
  const uint64_t bytes_;
  const uint64_t delivery_;
};

void AnswerCopy(const CopyCallPointer& call, uint32_t request_checksum,
                const absl::StatusOr<raft::v1::CopyResponse>& response) {
  if (!response.ok()) return call->Answer(response.status());
  if (call->is_over()) return call->Answer(absl::CancelledError());
  const uint64_t size_bytes = response->ByteSizeLong();
  if (!call->core()->responses.TryTake(size_bytes)) {
    return call->Answer(ResourceExhaustedError(
        "no memory for a response of {} bytes: too many copies are being sent", size_bytes));
  }
  call->Keep(std::make_shared<SentCopy>(call, size_bytes));
  grpc::ByteBuffer bytes;
  bool is_owned = false;
  using Traits = grpc::SerializationTraits<raft::v1::CopyMessage>;
  if (!Traits::Serialize(EncodeCopy(*response, request_checksum), &bytes, &is_owned).ok()) {
    return call->Answer(InternalError("the response can't be encoded"));
  }
  call->Answer(std::move(bytes));
}

void HandleCopy(const CopyCallPointer& call) {
  const std::shared_ptr<CopyCore>& core = call->core();
  absl::StatusOr<ParsedCopyRequest> parsed = ParseCopyRequest(call->request(), core->cluster_id);
  if (!parsed.ok()) return call->Answer(parsed.status());
  // The gate also admits administrators, but only `nokv region compare` is for them.
  if (!parsed->request.has_compare_replicas()) {
    const absl::Status refusal = call->pass().caller().Check(users::Access::kNodes);
    if (!refusal.ok()) {
      call->pass().NoteRefusal(refusal);
      return call->Answer(refusal);
    }
  }
  core->handler(std::move(parsed->request),
                [call, request_checksum = parsed->checksum](
                    const absl::StatusOr<raft::v1::CopyResponse>& response) {
                  AnswerCopy(call, request_checksum, response);
                });
}

}  // namespace

CopyService::CopyService(uint64_t cluster_id, CopyHandler handler, Clock& clock,
                         const CopyLimits& limits, net::Authorizer authorizer)
    : core_(new CopyCore{.cluster_id = cluster_id,
                         .handler = std::move(handler),
                         .clock = clock,
                         .limits = limits,
                         .authorizer = authorizer}) {}

CopyService::~CopyService() = default;

std::string CopyService::name() const { return RegionCopies::service_full_name(); }

grpc::Service& CopyService::service() { return core_->calls; }

size_t CopyService::message_bytes_max() const { return kCopyBytesMax; }

void CopyService::Start(const net::Loops& loops) {
  core_->loops = loops;
  CopyCall::AcceptNext(core_, {.name = "nokv.raft.v1.RegionCopies/Copy", .handle = &HandleCopy});
}

}  // namespace nokv::rpc
