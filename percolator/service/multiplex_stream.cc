#include "percolator/service/multiplex_stream.h"

#include "lib/net/grpc/admission.h"
#include "lib/net/grpc/checked_message.h"
#include "lib/net/grpc/message_shape.h"
#include "percolator/service/failure.h"
#include "percolator/service/leader_hints.h"
#include "percolator/service/run_call.h"

#include <array>

namespace nokv::txn {
namespace {

constexpr char kMultiplexMethod[] = "nokv.txn.v1.Transactions/Multiplex";
constexpr uint64_t kCallStateBytes = 2 << 10;  // A running call needs this beside its request.
constexpr uint64_t kTinyReplyBytes = 256;      // An error would be as large.
constexpr uint64_t kWaitingReplyBytesMax = 4 << 20;
constexpr uint64_t kResponseBytes = 1 << 20;  // Most clients refuse messages above 4 MiB.
// If memory is scarce, streams end whose clients have not taken a message for this long.
constexpr uint64_t kUnreadNanosMax = 2'000'000'000;

absl::Status CheckMultiplexShape(std::string_view message) {
  constexpr std::array<size_t, 1> kMessageFieldsMax = {MultiplexStream::kCallsMax + 1};
  std::array<size_t, 1> counts = {};
  if (net::CountFields(message, kMessageFieldsMax, counts)) return absl::OkStatus();
  return InvalidArgumentError("the message has more than {} calls, or can't be decoded",
                              MultiplexStream::kCallsMax);
}

absl::Status NeedsOwnCall() {
  return Failure(v1::ERROR_REASON_NEEDS_OWN_CALL,
                 "the request or its answer is too large for the stream; make a unary call");
}

v1::Reply ReplyOf(const absl::Status& failure) {
  v1::Reply reply;
  *reply.mutable_error() = ToMessage(failure);
  return reply;
}

}  // namespace

MultiplexStream::~MultiplexStream() {
  if (has_place_) core_->streams.Leave();
  core_->stream_deliveries.End(delivery_);
  core_->stream_replies.Give(reply_bytes_ + writing_bytes_);
}

void MultiplexStream::AcceptNext(const std::shared_ptr<Core>& core,
                                 const std::shared_ptr<net::CompletionLoop>& loop) {
  const auto stream = std::make_shared<MultiplexStream>(core, loop);
  void* const tag = stream->accept_.Begin(loop, stream);
  if (tag == nullptr) return;
  stream->context_.AsyncNotifyWhenDone(stream->ended_.tag());
  core->calls.Accept(kMultiplexMethod, &stream->context_, &stream->stream_, loop->server_queue(),
                     tag);
}

void MultiplexStream::OnAccepted(bool ok) {
  if (!ok) return;  // The server is shutting down.
  ended_.Expect(loop_, shared_from_this());
  AcceptNext(core_, loop_);
  net::AdmitCall(*core_, loop_, context_, kMultiplexMethod,
                 [self = shared_from_this()](auto pass) { self->OnAdmitted(std::move(pass)); });
}

void MultiplexStream::OnAdmitted(absl::StatusOr<net::Pass> pass) {
  if (!pass.ok()) {
    end_ = Core::Refusal(pass.status());
  } else if (const absl::Status room = core_->streams.Enter(); !room.ok()) {
    end_ = Failure(v1::ERROR_REASON_BUSY, StdView(room.message()));
  } else {
    has_place_ = true;
    pass_ = *std::move(pass);
  }
  Advance();
}

void MultiplexStream::OnRead(bool ok) {
  is_reading_ = false;
  const absl::Status status = ok ? RunMessage() : absl::OkStatus();
  if (!ok || !status.ok()) end_ = status;
  received_.Clear();
  Advance();
}

absl::Status MultiplexStream::RunMessage() {
  RETURN_IF_ERROR(TranslateRefusal(pass_.Renew()));
  if (received_.Length() > kMessageBytesMax) {
    return Failure(v1::ERROR_REASON_TOO_LARGE,
                   fmt::format("a message of the stream has {} bytes, and the limit is {}; make "
                               "unary calls for large requests",
                               received_.Length(), kMessageBytesMax));
  }
  v1::MultiplexRequest request;
  const absl::Status parsed = net::ParseChecked(received_, &CheckMultiplexShape, &request);
  if (!parsed.ok()) return Translate(parsed);
  if (request.wants_leaders()) {
    AddLeaderHints(client_, core_->dependencies.store_id, pass_.caller(), request, next_);
  }
  for (v1::Call& call : *request.mutable_calls()) Run(call);
  return absl::OkStatus();
}

void MultiplexStream::Run(v1::Call& call) {
  ++unanswered_;
  switch (call.request_case()) {
    case v1::Call::kBegin:
      return Start("Begin", &Begin, call, *call.mutable_begin(), &v1::Reply::mutable_begin);
    case v1::Call::kGet:
      return Start("Get", &Get, call, *call.mutable_get(), &v1::Reply::mutable_get);
    case v1::Call::kBatchGet:
      return Start("BatchGet", &BatchGet, call, *call.mutable_batch_get(),
                   &v1::Reply::mutable_batch_get);
    case v1::Call::kCommit:
      return Start("Commit", &Commit, call, *call.mutable_commit(), &v1::Reply::mutable_commit);
    case v1::Call::kGetStatus:
      return Start("GetStatus", &GetStatus, call, *call.mutable_get_status(),
                   &v1::Reply::mutable_get_status);
    case v1::Call::kBeginAndGet:
      return Start("BeginAndGet", &BeginAndGet, call, *call.mutable_begin_and_get(),
                   &v1::Reply::mutable_begin_and_get);
    case v1::Call::kKeepAlive:
      return Start("KeepAlive", &KeepAlive, call, *call.mutable_keep_alive(),
                   &v1::Reply::mutable_keep_alive);
    case v1::Call::kAbandon:
      return Start("Abandon", &Abandon, call, *call.mutable_abandon(), &v1::Reply::mutable_abandon);
    case v1::Call::kWrite:
      return Start("Write", &Write, call, *call.mutable_write(), &v1::Reply::mutable_write);
    case v1::Call::kGetWriteIds:
      return Start("GetWriteIds", &GetWriteIds, call, *call.mutable_get_write_ids(),
                   &v1::Reply::mutable_get_write_ids);
    case v1::Call::REQUEST_NOT_SET:
      break;
  }
  Send(call.id(), ReplyOf(Failure(v1::ERROR_REASON_NOT_UPGRADED,
                                  "the call has no request, or one of a newer version")));
}

template <typename Request, typename Response>
void MultiplexStream::Start(std::string_view method, Operation<Request, Response>* run,
                            const v1::Call& call, Request& request,
                            Response* (v1::Reply::*field)()) {
  const uint64_t bytes = request.ByteSizeLong();
  absl::Status refusal =
      bytes > net::kSmallMessageBytes ? NeedsOwnCall() : Authorize(pass_, request);
  // A transaction that has its turn must get past the calls that wait for it.
  const bool may_end_waits =
      call.commit().has_turn() || call.has_keep_alive() || call.has_abandon();
  if (refusal.ok() && (running_ >= (may_end_waits ? 2 : 1) * kCallsMax ||
                       !core_->stream_calls.TryTake(bytes + kCallStateBytes))) {
    refusal = Failure(v1::ERROR_REASON_BUSY, "too many calls are running; try again later");
  }
  if (!refusal.ok()) {
    core_->NoteEnd(method, refusal.code());
    return Send(call.id(), ReplyOf(refusal));
  }
  ++running_;
  const absl::Duration timeout =
      call.timeout_ms() == 0 ? client::kDefaultTimeout : absl::Milliseconds(call.timeout_ms());
  run(client_, std::move(request),
      {.timeout = std::min(timeout, core_->limits.time_max),
       .answer_bytes_max = net::kSmallMessageBytes,
       .user = UserOf(pass_),
       .is_over = &is_over_},
      [this, self = shared_from_this(), caller = pass_.caller(), id = call.id(), method, bytes,
       field](absl::StatusOr<Response> response) {
        --running_;
        core_->stream_calls.Give(bytes + kCallStateBytes);
        core_->NoteEnd(method, response.status().code());
        v1::Reply reply;
        if (response.ok()) {
          *(reply.*field)() = *std::move(response);
        } else {
          reply = ReplyOf(FailureFor(caller, response.status()));
          const v1::ErrorReason reason = reply.error().details(0).value().reason();
          if (kReturnsValues<Request> && reason == v1::ERROR_REASON_TOO_LARGE) {
            reply = ReplyOf(NeedsOwnCall());
          }
        }
        Send(id, std::move(reply));
      });
}

void MultiplexStream::Send(uint64_t id, v1::Reply reply) {
  uint64_t bytes = reply.ByteSizeLong();
  const bool has_values = reply.has_get() || reply.has_batch_get() || reply.has_begin_and_get();
  const bool lacks_room = reply_bytes_ > kWaitingReplyBytesMax || core_->stream_replies.is_scarce();
  if (has_values && (is_over_ || (lacks_room && bytes > kTinyReplyBytes))) {
    if (reply.has_begin_and_get()) Discard(client_, reply.begin_and_get());
    reply = ReplyOf(NeedsOwnCall());  // A unary call waits for memory.
    bytes = kTinyReplyBytes;
  }
  reply.set_id(id);
  reply_bytes_ += bytes;
  core_->stream_replies.Take(bytes);
  {
    MutexLock lock(mutex_);
    replies_.push_back({.message = std::move(reply), .size_bytes = bytes});
    if (std::exchange(is_wake_due_, true)) return;
  }
  // Replies that come before this step share a message.
  if (void* const tag = wake_.Begin(loop_, shared_from_this())) loop_->CompleteSoon(tag);
}

void MultiplexStream::OnWoken(bool) {
  {
    MutexLock lock(mutex_);
    is_wake_due_ = false;
  }
  Advance();
}

void MultiplexStream::Advance() {
  if (is_over_) return;
  if (!is_writing_) WriteReplies();
  if (!end_) {
    // If memory is scarce, a client must take its replies before it can cause more.
    const size_t unsent_max = core_->stream_replies.is_scarce() ? 0 : kCallsMax;
    if (unanswered_ - running_ > unsent_max || std::exchange(is_reading_, true)) return;
    if (void* const tag = read_.Begin(loop_, shared_from_this())) stream_.Read(&received_, tag);
  } else if (unanswered_ == 0 && !is_writing_) {
    is_over_ = true;
    if (void* const tag = finish_.Begin(loop_, shared_from_this())) {
      stream_.Finish(net::ToGrpc(*end_), tag);
    }
  }
}

void MultiplexStream::WriteReplies() {
  {
    MutexLock lock(mutex_);
    for (; !replies_.empty() && writing_bytes_ < kResponseBytes; replies_.pop_front()) {
      writing_bytes_ += replies_.front().size_bytes;
      *next_.add_replies() = std::move(replies_.front().message);
    }
  }
  if (next_.replies().empty()) return;
  reply_bytes_ -= writing_bytes_;
  unanswered_ -= static_cast<size_t>(next_.replies_size());
  is_writing_ = true;
  const uint64_t now_nanos = core_->dependencies.clock.MonotonicNanos();
  if (core_->stream_replies.is_scarce() && now_nanos > kUnreadNanosMax) {
    core_->stream_deliveries.CancelUpTo(now_nanos - kUnreadNanosMax);
  }
  delivery_ = core_->stream_deliveries.Begin(now_nanos, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->context_.TryCancel();
  });
  if (void* const tag = write_.Begin(loop_, shared_from_this())) stream_.Write(next_, tag);
  next_.Clear();
}

void MultiplexStream::OnWritten(bool ok) {
  core_->stream_deliveries.End(delivery_);
  core_->stream_replies.Give(std::exchange(writing_bytes_, 0));
  is_writing_ = false;
  if (!ok) is_over_ = true;
  Advance();
}

}  // namespace nokv::txn
