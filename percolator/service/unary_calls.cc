#include "percolator/service/unary_calls.h"

#include "lib/net/grpc/checked_message.h"
#include "lib/net/grpc/unary_call.h"
#include "percolator/mvcc/key_codec.h"
#include "percolator/service/failure.h"
#include "percolator/service/operations.h"
#include "percolator/service/request_shape.h"
#include "percolator/service/run_call.h"

#include <algorithm>
#include <grpcpp/support/byte_buffer.h>
#include <string_view>
#include <type_traits>
#include <utility>

namespace nokv::txn {
namespace {

// A read may fetch twice its estimate, and this much more.
constexpr uint64_t kUnexpectedAnswerBytes = 256 << 10;
constexpr uint64_t kCountedPageBytes = 1 << 20;

// The work of one call, which owns it.
template <typename Request, typename Response, Operation<Request, Response>* kRun>
class UnaryWork : public std::enable_shared_from_this<UnaryWork<Request, Response, kRun>> {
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

  ~UnaryWork() {
    if (waits_for_turn_) core_.turn_waits.Leave();
  }

 private:
  static constexpr bool kIsCommit =
      std::is_same_v<Request, v1::CommitRequest> || std::is_same_v<Request, v1::WriteRequest>;
  static constexpr bool kIsRead = kReturnsValues<Request>;
  static constexpr bool kIsBatch = kIsRead && !std::is_same_v<Request, v1::GetRequest>;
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
    const absl::Status status = net::ParseChecked(call->request(), &CheckShape<Request>, &request_);
    if (!status.ok()) return call->Finish(Translate(status));
    const absl::Status refusal = Authorize(call->pass(), request_);
    if (!refusal.ok()) return call->Finish(refusal);
    if constexpr (std::is_same_v<Request, v1::BeginAndGetRequest>) {
      if (request_.has_turn() || !request_.for_update().empty()) {
        const absl::Status room = core_.turn_waits.Enter();
        if (!room.ok())
          return call->Finish(Failure(v1::ERROR_REASON_BUSY, StdView(room.message())));
        waits_for_turn_ = true;
      }
    }
    if (std::is_same_v<Request, v1::CountRequest>) return RunWith(kCountedPageBytes);
    kIsRead ? RunWith(sizes().Estimate(call->reader().connection())) : Run(call);
  }

  void RunWith(uint64_t answer_bytes) {
    fetch_bytes_max_ = std::min(2 * answer_bytes + kUnexpectedAnswerBytes, kBatchBytesMax);
    held_.Await({.bytes = answer_bytes}, [this](const CallPointer& call) { Run(call); });
  }

  void Run(const CallPointer& call) {
    if (call->is_over()) return call->Finish(absl::CancelledError());
    held_.BeginWork();
    // The callback keeps the memory, because a commit may go on after its answer.
    kRun(core_.ClientOf(*call->loop()), kIsRead ? Request(request_) : std::exchange(request_, {}),
         {.timeout = core_.TimeFor(call->context()),
          .answer_bytes_max = fetch_bytes_max_,
          .user = UserOf(call->pass()),
          .is_over = &call->is_over()},
         [self = this->shared_from_this(), call](const absl::StatusOr<Response>& response) {
           self->Answer(call, response);
         });
  }

  void Answer(const CallPointer& call, const absl::StatusOr<Response>& response) {
    const bool may_be_too_large = kIsRead && absl::IsInvalidArgument(response.status());
    if (may_be_too_large && fetch_bytes_max_ < kAnswerBytesMax) return RunWith(kAnswerBytesMax / 2);
    if (!response.ok()) return call->Finish(FailureFor(call->pass().caller(), response.status()));
    const uint64_t size_bytes = kIsRead ? response->ByteSizeLong() : 0;
    if (kIsRead) sizes().Note(call->reader().connection(), size_bytes);
    if (call->is_over() || !held_.TryDeliver(size_bytes)) {
      if constexpr (std::is_same_v<Response, v1::BeginAndGetResponse>) {
        Discard(core_.ClientOf(*call->loop()), *response);
      }
      return call->is_over() ? call->Finish(absl::CancelledError()) : RunWith(size_bytes);
    }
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
  bool waits_for_turn_ = false;
};

template <auto kRun, typename Request, typename Response>
UnaryWork<Request, Response, kRun> WorkOf(Operation<Request, Response>*);

template <auto kRun>
using Unary = decltype(WorkOf<kRun>(kRun));

}  // namespace

void AcceptUnaryCalls(const std::shared_ptr<Core>& core) {
  Unary<&Begin>::Accept(core, "nokv.txn.v1.Transactions/Begin");
  Unary<&Get>::Accept(core, "nokv.txn.v1.Transactions/Get");
  Unary<&BatchGet>::Accept(core, "nokv.txn.v1.Transactions/BatchGet");
  Unary<&Commit>::Accept(core, "nokv.txn.v1.Transactions/Commit");
  Unary<&GetStatus>::Accept(core, "nokv.txn.v1.Transactions/GetStatus");
  Unary<&BeginAndGet>::Accept(core, "nokv.txn.v1.Transactions/BeginAndGet");
  Unary<&KeepAlive>::Accept(core, "nokv.txn.v1.Transactions/KeepAlive");
  Unary<&Abandon>::Accept(core, "nokv.txn.v1.Transactions/Abandon");
  Unary<&Write>::Accept(core, "nokv.txn.v1.Transactions/Write");
  Unary<&GetWriteIds>::Accept(core, "nokv.txn.v1.Transactions/GetWriteIds");
  Unary<&Count>::Accept(core, "nokv.txn.v1.Transactions/Count");
  Unary<&GetCluster>::Accept(core, "nokv.txn.v1.Transactions/GetCluster");
}

}  // namespace nokv::txn
