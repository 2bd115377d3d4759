#include "raftstore/rpc/kv_stream.h"

#include "lib/auth/access/command_access.h"
#include "lib/net/grpc/admission.h"
#include "lib/net/grpc/channel.h"
#include "lib/net/grpc/checked_message.h"
#include "raftstore/rpc/batch_shape.h"

#include <absl/cleanup/cleanup.h>

#include <grpcpp/completion_queue.h>
#include <grpcpp/impl/codegen/proto_utils.h>
#include <utility>

namespace nokv::rpc {
namespace {

template <typename Message>
using Traits = grpc::SerializationTraits<Message>;

constexpr char kBatchMethod[] = "nokv.kv.v1.Kv/KvBatch";
// The commands that hold the memory may wait for one that is behind the batch, or for a region
// without a majority. So after this time the store gets the batch, and refuses what doesn't fit.
constexpr absl::Duration kBatchWaitMax = absl::Milliseconds(500);

}  // namespace

KvStream::~KvStream() {
  core_->waiting_batches.Give(waiting_bytes_);
  if (place_) core_->stream_limit.Leave(*place_);
  core_->deliveries.End(delivery_);
  core_->answers.Give(result_bytes_ + writing_bytes_);
}

void KvStream::AcceptNext(const std::shared_ptr<KvCore>& core,
                          const std::shared_ptr<net::CompletionLoop>& loop) {
  const auto stream = std::make_shared<KvStream>(core, loop);
  void* const tag = stream->accept_.Begin(loop, stream);
  if (tag == nullptr) return;
  stream->context_.AsyncNotifyWhenDone(stream->end_.tag());
  core->calls.Accept(kBatchMethod, &stream->context_, &stream->stream_, loop->server_queue(), tag);
}

void KvStream::OnAccepted(bool ok) {
  if (!ok) return;  // The server is shutting down.
  end_.Expect(loop_, shared_from_this());
  AcceptNext(core_, loop_);
  net::AdmitCall(*core_, loop_, context_, kBatchMethod,
                 [self = shared_from_this()](auto pass) { self->OnAdmitted(std::move(pass)); });
}

// Only admitted callers get a place, or end the idle streams of others.
void KvStream::OnAdmitted(absl::StatusOr<net::Pass> pass) {
  if (!pass.ok()) return End(pass.status());
  pass_ = *std::move(pass);
  const uint64_t now_nanos = core_->clock.MonotonicNanos();
  for (const std::shared_ptr<KvStream>& idle : core_->stream_limit.Idle(now_nanos)) {
    idle->loop_->Run([idle] { idle->EndIdle(); });
  }
  const absl::StatusOr<StreamLimit::Place> place =
      core_->stream_limit.Take(weak_from_this(), context_.peer(), now_nanos);
  if (!place.ok()) return End(place.status());
  place_ = *place;
  Read();
}

void KvStream::Read() {
  void* const tag = read_.Begin(loop_, shared_from_this());
  if (tag != nullptr) stream_.Read(&received_, tag);
}

void KvStream::OnRead(bool ok) {
  if (is_finishing_) return;
  is_read_over_ = !ok;
  if (is_read_over_) {
    if (unanswered_ == 0 && writing_ == 0) End(absl::OkStatus());
    return;
  }
  core_->stream_limit.NoteSpoken(*place_, core_->clock.MonotonicNanos());
  const uint64_t bytes = received_.Length();
  if (bytes <= net::kSmallMessageBytes || !core_->waiting_batches.TryTake(bytes)) return RunBatch();
  waiting_bytes_ = bytes;
  claim_ = std::make_shared<net::Claim>(core_->batches, net::ConnectionOf(context_));
  claim_->Ask({.bytes = bytes, .wait_max = kBatchWaitMax},
              [weak = weak_from_this(), loop = loop_](const absl::Status&) {
                loop->Run([weak] {
                  if (const std::shared_ptr<KvStream> self = weak.lock()) self->RunBatch();
                });
              });
}

void KvStream::RunBatch() {
  core_->waiting_batches.Give(std::exchange(waiting_bytes_, 0));
  const absl::Cleanup leave_to_commands = [this] { claim_.reset(); };
  if (is_finishing_) return;
  refusal_ = pass_.Renew();
  if (absl::IsUnavailable(refusal_)) return End(refusal_);
  if (const absl::Status status = TakeBatch(); !status.ok()) return End(status);
  if (!refusal_.ok()) {
    // Commands that were admitted still get their results, so that their outcome is known.
    is_read_over_ = true;
    if (unanswered_ == 0) End(refusal_);
    return;
  }
  is_paused_ = unanswered_ - watching_ >= core_->limits.commands_max;
  if (!is_paused_) Read();
}

absl::Status KvStream::TakeBatch() {
  if (received_.Length() > kBatchBytesMax) {
    return ResourceExhaustedError("a batch of {} bytes: at most {}", received_.Length(),
                                  kBatchBytesMax);
  }
  kv::v1::KvBatchRequest batch;
  RETURN_IF_ERROR(net::ParseChecked(received_, &CheckShape, &batch));
  unanswered_ += static_cast<size_t>(batch.commands_size());
  for (kv::v1::Command& command : *batch.mutable_commands()) Run(std::move(command));
  return absl::OkStatus();
}

void KvStream::Run(kv::v1::Command command) {
  const uint64_t id = command.id();
  if (!refusal_.ok()) return Answer(id, access::DeniedResult(refusal_));
  if (const absl::Status refusal = access::CheckCommand(pass_.caller(), command); !refusal.ok()) {
    pass_.NoteRefusal(refusal);
    return Answer(id, access::DeniedResult(refusal));
  }
  const bool is_watch = command.has_changes();
  if (is_watch) ++watching_;
  core_->Submit(pass_, std::move(command),
                [self = shared_from_this(), id, caller = pass_.caller(), is_watch,
                 claim = is_watch ? nullptr : claim_](auto answer) mutable {
                  claim.reset();
                  if (is_watch) --self->watching_;
                  self->Answer(id, ResultFor(caller, std::move(answer)));
                });
}

void KvStream::Answer(uint64_t id, kv::v1::CommandResult answer) {
  Result result{.result = std::move(answer)};
  result.result.set_id(id);
  const bool is_first = Keep(std::move(result));
  core_->EndThoseWhoTakeNothing();
  if (!is_first) return;
  // Results that come before the loop's thread wakes up are sent in the same message.
  void* const tag = wake_.Begin(loop_, shared_from_this());
  if (tag != nullptr) alarm_.Set(loop_->queue(), gpr_inf_past(GPR_CLOCK_MONOTONIC), tag);
}

// Queues a result. Returns true if the caller must wake the loop's thread.
bool KvStream::Keep(Result result) {
  const size_t size = result.result.ByteSizeLong();
  MutexLock lock(mutex_);
  if (is_over_) return false;
  const bool has_room = result_bytes_ + size <= core_->limits.answer_bytes_max;
  result.size_bytes = core_->answers.Take(result.result, size, has_room);
  result_bytes_ += result.size_bytes;
  results_.push_back(std::move(result));
  return !std::exchange(is_awake_, true);
}

void KvStream::OnWoken(bool) { Write(); }

void KvStream::OnWritten(bool ok) {
  core_->deliveries.End(delivery_);
  unanswered_ -= std::exchange(writing_, 0);
  core_->answers.Give(std::exchange(writing_bytes_, 0));
  if (!ok) {
    if (why_.ok()) why_ = UnavailableError("the client has disconnected");
    is_finishing_ = true;
  }
  if (is_finishing_) return Finish();
  if (is_paused_ && unanswered_ - watching_ < core_->limits.commands_max) {
    is_paused_ = false;
    Read();
  }
  Write();
  const bool is_done = is_read_over_ && unanswered_ == 0 && !is_finishing_;
  if (is_done) End(refusal_);
}

// Sends the next message, unless a message is being sent. `is_awake_` stays true while a message is
// being sent, because OnWritten() then looks for more results.
void KvStream::Write() {
  if (writing_ > 0 || is_finishing_) return;
  kv::v1::KvBatchResponse response;
  {
    MutexLock lock(mutex_);
    response = TakeResultsLocked();
    is_awake_ = response.results_size() > 0;
    if (!is_awake_) return;
  }
  grpc::ByteBuffer bytes;
  bool is_owned = false;
  if (!Traits<kv::v1::KvBatchResponse>::Serialize(response, &bytes, &is_owned).ok()) {
    return End(InternalError("{} results can't be encoded", response.results_size()));
  }
  void* const tag = write_.Begin(loop_, shared_from_this());
  if (tag == nullptr) return;
  writing_ = static_cast<size_t>(response.results_size());
  delivery_ = core_->deliveries.Begin(core_->clock.MonotonicNanos(), [weak = weak_from_this()] {
    if (const std::shared_ptr<KvStream> stream = weak.lock()) stream->context_.TryCancel();
  });
  stream_.Write(bytes, tag);
}

kv::v1::KvBatchResponse KvStream::TakeResultsLocked() {
  kv::v1::KvBatchResponse response;
  uint64_t bytes = 0;
  while (!results_.empty() && static_cast<size_t>(response.results_size()) < kBatchCommandsMax) {
    Result& next = results_.front();
    if (bytes > 0 && bytes + next.size_bytes > kBatchBytesMax) break;
    bytes += next.size_bytes;
    *response.add_results() = std::move(next.result);
    results_.pop_front();
  }
  result_bytes_ -= bytes;
  writing_bytes_ = bytes;
  return response;
}

void KvStream::End(const absl::Status& why) {
  why_ = why;
  is_finishing_ = true;
  if (writing_ == 0) Finish();  // Otherwise OnWritten() calls Finish().
}

// Ends an idle stream, so that other clients can open one. Cancels a message that is being sent,
// because the client may never read it.
void KvStream::EndIdle() {
  if (is_finishing_) return;
  if (writing_ > 0) context_.TryCancel();
  End(UnavailableError("the stream was silent for {}, and other clients need its place",
                       absl::FormatDuration(core_->limits.idle_time_max)));
}

void KvStream::Finish() {
  {
    MutexLock lock(mutex_);
    is_over_ = true;
    results_.clear();
    core_->answers.Give(std::exchange(result_bytes_, 0));
  }
  void* const tag = finish_.Begin(loop_, shared_from_this());
  if (tag != nullptr) stream_.Finish(net::ToGrpc(why_), tag);
}

}  // namespace nokv::rpc
