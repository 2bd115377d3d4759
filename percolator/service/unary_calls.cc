#include "percolator/service/unary_calls.h"

#include "percolator/service/failure.h"
#include "percolator/service/operations.h"
#include "percolator/service/permissions.h"
#include "percolator/service/request_shape.h"
#include "proto/net/checked_message.h"
#include "proto/net/unary_call.h"

#include <grpcpp/support/byte_buffer.h>
#include <string_view>
#include <utility>

namespace nokv::txn {
namespace {

// Requests up to this size are parsed on the completion loop's thread. Responses up to this size do
// not count towards `held_bytes_max`.
constexpr size_t kSmallBytes = 64 << 10;

using Call = net::UnaryCall<Core, grpc::ByteBuffer, grpc::ByteBuffer>;
using CallPointer = std::shared_ptr<Call>;

template <typename Response>
void Answer(const CallPointer& call, Held& held, const absl::StatusOr<Response>& response) {
  if (!response.ok()) return call->Answer(FailureFor(call->pass().caller(), response.status()));
  grpc::ByteBuffer bytes;
  bool is_owned = false;
  if (!grpc::SerializationTraits<Response>::Serialize(*response, &bytes, &is_owned).ok()) {
    return call->Answer(Translate(InternalError("the response can't be encoded")));
  }
  // Only reads have large responses, so it is safe to refuse the response after the operation has
  // run.
  if (bytes.Length() > kSmallBytes) {
    if (absl::Status status = held.TryTake(bytes.Length()); !status.ok()) {
      return call->Answer(status);
    }
  }
  held.Deliver([weak = std::weak_ptr<Call>(call)] {
    if (const CallPointer late = weak.lock()) late->context().TryCancel();
  });
  call->Answer(std::move(bytes));
}

template <typename Request, typename Response>
struct Method {
  Operation<Request, Response>* run;
  absl::Status (*check)(std::string_view request);
};

template <typename Request, typename Response>
void Run(const CallPointer& call, const std::shared_ptr<Held>& held,
         const Method<Request, Response>& method) {
  if (call->is_over()) return call->Answer(absl::CancelledError());
  Request request;
  const absl::Status status = net::ParseChecked(call->request(), method.check, &request);
  if (!status.ok()) return call->Answer(Translate(status));
  if (const absl::Status refusal = CheckPermitted(call->pass().caller(), request); !refusal.ok()) {
    call->pass().NoteRefusal(refusal);
    return call->Answer(refusal);
  }
  const Core& core = *call->core();
  method.run(
      core.dependencies.client, std::move(request), core.TimeFor(call->context()),
      [call, held](const absl::StatusOr<Response>& response) { Answer(call, *held, response); });
}

template <typename Request, typename Response>
void Accept(const std::shared_ptr<Core>& core, std::string_view name,
            decltype(Call::Method::accept) accept, const Method<Request, Response>& method) {
  Call::AcceptNext(core,
                   {.name = name, .accept = accept, .handle = [method](const CallPointer& call) {
                      const size_t bytes = call->request().Length();
                      const auto held = std::make_shared<Held>(call->core());
                      if (absl::Status status = held->TryTake(bytes); !status.ok()) {
                        return call->Answer(status);
                      }
                      call->Keep(held);
                      if (bytes <= kSmallBytes) return Run(call, held, method);
                      call->core()->dependencies.executor.Submit(
                          Priority::kLow, [call, held, method] { Run(call, held, method); });
                    }});
}

}  // namespace

void AcceptUnaryCalls(const std::shared_ptr<Core>& core) {
  Accept<v1::BeginRequest, v1::BeginResponse>(core, "nokv.txn.v1.Transactions/Begin",
                                              &AsyncService::RequestBegin,
                                              {.run = &Begin, .check = &CheckShape});
  Accept<v1::GetRequest, v1::GetResponse>(core, "nokv.txn.v1.Transactions/Get",
                                          &AsyncService::RequestGet,
                                          {.run = &Get, .check = &CheckShape});
  Accept<v1::BatchGetRequest, v1::BatchGetResponse>(core, "nokv.txn.v1.Transactions/BatchGet",
                                                    &AsyncService::RequestBatchGet,
                                                    {.run = &BatchGet, .check = &CheckShape});
  Accept<v1::CommitRequest, v1::CommitResponse>(core, "nokv.txn.v1.Transactions/Commit",
                                                &AsyncService::RequestCommit,
                                                {.run = &Commit, .check = &CheckCommitShape});
  Accept<v1::GetStatusRequest, v1::GetStatusResponse>(core, "nokv.txn.v1.Transactions/GetStatus",
                                                      &AsyncService::RequestGetStatus,
                                                      {.run = &GetStatus, .check = &CheckShape});
}

}  // namespace nokv::txn
