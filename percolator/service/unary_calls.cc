#include "percolator/service/unary_calls.h"

#include "lib/net/grpc/checked_message.h"
#include "lib/net/grpc/unary_call.h"
#include "percolator/mvcc/key_codec.h"
#include "percolator/service/failure.h"
#include "percolator/service/operations.h"
#include "percolator/service/permissions.h"
#include "percolator/service/request_shape.h"

#include <algorithm>
#include <grpcpp/support/byte_buffer.h>
#include <string_view>
#include <type_traits>
#include <utility>

namespace nokv::txn {
namespace {

// A read may fetch twice its estimate, and this much more.
constexpr uint64_t kUnexpectedAnswerBytes = 256 << 10;

// The work of one call, which owns it.
template <typename Request, typename Response, Operation<Request, Response>* kRun>
class UnaryWork {
 public:
  static void Accept(const std::shared_ptr<Core>& core, std::string_view name) {
    Call::AcceptNext(core, {.name = name,
                            .requests = kIsCommit ? &*core->commit_requests : &*core->requests,
                            .handle = [](const CallPointer& call) {
                              const auto work = std::make_shared<UnaryWork>(call);
                              call->Keep(work);
                              work->Start(call);
                            }});
  }

  explicit UnaryWork(const CallPointer& call)
      : core_(*call->core()), held_(call, kIsCommit ? core_.commits : core_.answers) {}

 private:
  static constexpr bool kIsCommit = std::is_same_v<Request, v1::CommitRequest>;
  static constexpr bool kIsBatch = std::is_same_v<Request, v1::BatchGetRequest>;
  // Only reads have large responses, and they can be repeated.
  static constexpr bool kIsRead = kIsBatch || std::is_same_v<Request, v1::GetRequest>;
  static constexpr size_t kAnswerBytesMax =
      kIsBatch ? kBatchBytesMax : client::kValueBytesMax + mvcc::kUserKeyBytesMax;

  net::SizeHistory& sizes() { return kIsBatch ? core_.batch_sizes : core_.get_sizes; }

  void Start(const CallPointer& call) {
    const size_t bytes = call->request().Length();
    if (bytes <= net::kSmallMessageBytes) return Parse(call);
    held_.Await({.bytes = kIsCommit ? bytes : 0}, [this](const CallPointer& same) {
      // A commit above the limit also keeps the next such request from being read.
      if (kIsCommit && same->request().Length() < core_.limits.commits.bytes_max) {
        same->reader().Release();
      }
      core_.dependencies.executor.Submit(Priority::kLow, [this, same] { Parse(same); });
    });
  }

  void Parse(const CallPointer& call) {
    if (call->is_over()) return call->Finish(absl::CancelledError());
    const absl::Status status =
        net::ParseChecked(call->request(), kIsCommit ? &CheckCommitShape : &CheckShape, &request_);
    if (!status.ok()) return call->Finish(Translate(status));
    const absl::Status refusal = CheckPermitted(call->pass().caller(), request_);
    if (!refusal.ok()) {
      call->pass().NoteRefusal(refusal);
      return call->Finish(refusal);
    }
    kIsRead ? RunWith(sizes().Estimate(call->reader().connection())) : Run(call);
  }

  void RunWith(uint64_t answer_bytes) {
    fetch_bytes_max_ = std::min(2 * answer_bytes + kUnexpectedAnswerBytes, kBatchBytesMax);
    held_.Await({.bytes = answer_bytes}, [this](const CallPointer& call) { Run(call); });
  }

  void Run(const CallPointer& call) {
    if (call->is_over()) return call->Finish(absl::CancelledError());
    held_.BeginWork();
    client::Client& client = core_.ClientOf(*call->loop());
    const absl::Duration timeout = core_.TimeFor(call->context());
    const auto done = [this, call](const absl::StatusOr<Response>& response) {
      Answer(call, response);
    };
    if constexpr (kIsRead) {
      ReadUpTo(client, request_, fetch_bytes_max_, timeout, done);
    } else {
      kRun(client, std::exchange(request_, {}), timeout, done);
    }
  }

  void Answer(const CallPointer& call, const absl::StatusOr<Response>& response) {
    const bool may_be_too_large = kIsRead && absl::IsInvalidArgument(response.status());
    if (may_be_too_large && fetch_bytes_max_ < kAnswerBytesMax) return RunWith(kAnswerBytesMax / 2);
    if (!response.ok()) return call->Finish(FailureFor(call->pass().caller(), response.status()));
    const uint64_t size_bytes = kIsRead ? response->ByteSizeLong() : 0;
    if (kIsRead) sizes().Note(call->reader().connection(), size_bytes);
    if (!held_.TryDeliver(size_bytes)) return RunWith(size_bytes);
    grpc::ByteBuffer bytes;
    bool is_owned = false;
    if (!grpc::SerializationTraits<Response>::Serialize(*response, &bytes, &is_owned).ok()) {
      return call->Finish(Translate(InternalError("the response can't be encoded")));
    }
    request_ = Request();
    call->Answer(std::move(bytes));
  }

  Core& core_;
  Held held_;
  Request request_;
  size_t fetch_bytes_max_ = 0;
};

}  // namespace

void AcceptUnaryCalls(const std::shared_ptr<Core>& core) {
  UnaryWork<v1::BeginRequest, v1::BeginResponse, &Begin>::Accept(core,
                                                                 "nokv.txn.v1.Transactions/Begin");
  UnaryWork<v1::GetRequest, v1::GetResponse, &Get>::Accept(core, "nokv.txn.v1.Transactions/Get");
  UnaryWork<v1::BatchGetRequest, v1::BatchGetResponse, &BatchGet>::Accept(
      core, "nokv.txn.v1.Transactions/BatchGet");
  UnaryWork<v1::CommitRequest, v1::CommitResponse, &Commit>::Accept(
      core, "nokv.txn.v1.Transactions/Commit");
  UnaryWork<v1::GetStatusRequest, v1::GetStatusResponse, &GetStatus>::Accept(
      core, "nokv.txn.v1.Transactions/GetStatus");
}

}  // namespace nokv::txn
