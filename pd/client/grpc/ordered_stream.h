// A gRPC stream to PD on which each request gets one response, in order.
//
// Invariants: each request is answered once, by its response or by the error that ended the stream.
// Only after Forget(), requests are not answered. Answers come on the loop's thread, never inside
// Add(). A stream that has ended accepts no more requests.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"
#include "engine/base/status.h"
#include "lib/auth/users/refusal.h"
#include "lib/net/grpc/channel.h"
#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/refusals.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/support/async_stream.h>
#include <memory>
#include <string>
#include <utility>

namespace nokv::pd {

template <typename Request, typename Response>
class OrderedStream final : public std::enable_shared_from_this<OrderedStream<Request, Response>> {
 public:
  using Stream = grpc::ClientAsyncReaderWriter<Request, Response>;
  using Answer = std::function<void(absl::StatusOr<Response>)>;

  // Creates the gRPC stream without starting it.
  using Prepare =
      std::function<std::unique_ptr<Stream>(grpc::ClientContext*, grpc::CompletionQueue*)>;

  OrderedStream(std::shared_ptr<net::CompletionLoop> loop, std::string address)
      : loop_(std::move(loop)), address_(std::move(address)) {}

  const std::string& address() const { return address_; }

  void Start(const Prepare& prepare) {
    void* const tag = start_.Begin(loop_, this->shared_from_this());
    if (tag == nullptr) return;
    stream_ = prepare(&context_, loop_->queue());
    stream_->StartCall(tag);
  }

  // Queues a request. If the stream has ended, returns false and doesn't change `request` and
  // `answer`.
  bool Add(Request& request, uint64_t until_nanos, Answer& answer) {
    {
      MutexLock lock(mutex_);
      if (is_ended_) return false;
      unsent_.push_back(std::move(request));
      waiting_.push_back({.answer = std::move(answer), .until_nanos = until_nanos});
    }
    Write();
    return true;
  }

  // Ends the stream if the deadline of its oldest request has passed. Call this on the loop's
  // thread.
  void Tick(uint64_t now_nanos) {
    Read();
    {
      MutexLock lock(mutex_);
      if (waiting_.empty() || now_nanos < waiting_.front().until_nanos) return;
      is_overdue_ = true;
      is_ended_ = true;
    }
    context_.TryCancel();
  }

  // Ends the stream. Its waiting requests fail with Unavailable.
  void Cancel() {
    {
      MutexLock lock(mutex_);
      is_ended_ = true;
    }
    context_.TryCancel();
  }

  // Ends the stream. Its waiting requests are never answered.
  void Forget() {
    {
      MutexLock lock(mutex_);
      is_ended_ = true;
      waiting_.clear();
    }
    context_.TryCancel();
  }

 private:
  struct Waiting {
    Answer answer;
    uint64_t until_nanos = 0;
  };

  void OnStarted(bool ok) {
    if (!ok) return Finish();
    {
      MutexLock lock(mutex_);
      is_writing_ = false;
    }
    may_read_ = true;
    Read();
    Write();
  }

  // Sends the next request, unless a write is already running: gRPC allows only one at a time. The
  // thread that sets `is_writing_` does the write.
  void Write() {
    Request request;
    {
      MutexLock lock(mutex_);
      if (is_writing_ || is_ended_ || unsent_.empty()) return;
      is_writing_ = true;
      request = std::move(unsent_.front());
      unsent_.pop_front();
    }
    void* const tag = write_.Begin(loop_, this->shared_from_this());
    if (tag != nullptr) stream_->Write(request, tag);
  }

  void OnWritten(bool ok) {
    Read();
    if (!ok) return;  // The read fails too, and then ends the stream.
    {
      MutexLock lock(mutex_);
      is_writing_ = false;
    }
    Write();
  }

  // A read that finds no message makes gRPC send a packet for flow control, unless a write has just
  // done so (lib/net/grpc/README.md). So a stream without requests reads again only after its next
  // write, or at the next tick.
  void Read() {
    if (!std::exchange(may_read_, false)) return;
    void* const tag = read_.Begin(loop_, this->shared_from_this());
    if (tag != nullptr) stream_->Read(&received_, tag);
  }

  void OnRead(bool ok) {
    if (!ok) return Finish();
    may_read_ = true;
    Answer answer;
    bool expects_more = false;
    {
      MutexLock lock(mutex_);
      if (!waiting_.empty()) {
        answer = std::move(waiting_.front().answer);
        waiting_.pop_front();
      }
      expects_more = !waiting_.empty() || answer == nullptr;
    }
    // No request waits for this response, or Forget() was called. So cancel the stream.
    if (answer == nullptr) {
      context_.TryCancel();
    } else {
      answer(std::move(received_));
    }
    if (expects_more) Read();
  }

  void Finish() {
    {
      MutexLock lock(mutex_);
      is_ended_ = true;
    }
    void* const tag = finish_.Begin(loop_, this->shared_from_this());
    if (tag != nullptr) stream_->Finish(&status_, tag);
  }

  void OnFinished(bool) {
    std::deque<Waiting> waiting;
    bool is_overdue = false;
    {
      MutexLock lock(mutex_);
      waiting.swap(waiting_);
      is_overdue = is_overdue_;
    }
    const std::string text = status_.ok() ? "it ended the stream" : status_.error_message();
    const absl::Status broken =
        UnavailableError("{}{}", text.starts_with("PD ") ? "" : "PD: ", text);
    absl::Status why = is_overdue ? absl::DeadlineExceededError("PD has not answered in time")
                                  : StatusOf(status_, broken);
    for (Waiting& next : waiting) {
      next.answer(why);
      // Unless PD refuses the caller, its status refers only to the oldest request.
      // The others get `broken`.
      if (!is_overdue && !users::IsRefusal(why)) why = broken;
    }
  }

  // Returns the status for the waiting requests. PD's errors about a request are returned
  // unchanged. All other codes are connection errors and become `broken`.
  static absl::Status StatusOf(const grpc::Status& status, const absl::Status& broken) {
    switch (status.error_code()) {
      case grpc::StatusCode::INVALID_ARGUMENT:
      case grpc::StatusCode::FAILED_PRECONDITION:
      case grpc::StatusCode::UNIMPLEMENTED:
      case grpc::StatusCode::UNAUTHENTICATED:
      case grpc::StatusCode::PERMISSION_DENIED:
        return net::FromGrpc(status);
      case grpc::StatusCode::RESOURCE_EXHAUSTED:
        return net::IsAuthBusy(net::FromGrpc(status)) ? broken : net::FromGrpc(status);
      default:
        return broken;
    }
  }

  const std::shared_ptr<net::CompletionLoop> loop_;
  const std::string address_;
  grpc::ClientContext context_;
  std::unique_ptr<Stream> stream_;
  Response received_;      // Used only by the loop's thread.
  grpc::Status status_;    // Used only by the loop's thread.
  bool may_read_ = false;  // Used only by the loop's thread. False while a read is pending.

  Mutex mutex_;
  std::deque<Request> unsent_ ABSL_GUARDED_BY(mutex_);
  std::deque<Waiting> waiting_ ABSL_GUARDED_BY(mutex_);
  // True while a write is running, and until the stream has started. Then no other write may begin.
  bool is_writing_ ABSL_GUARDED_BY(mutex_) = true;
  bool is_overdue_ ABSL_GUARDED_BY(mutex_) = false;
  bool is_ended_ ABSL_GUARDED_BY(mutex_) = false;

  net::Step<OrderedStream> start_{&OrderedStream::OnStarted};
  net::Step<OrderedStream> write_{&OrderedStream::OnWritten};
  net::Step<OrderedStream> read_{&OrderedStream::OnRead};
  net::Step<OrderedStream> finish_{&OrderedStream::OnFinished};
};

}  // namespace nokv::pd
