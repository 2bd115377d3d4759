// A unary call to PD.
//
// Thread-safety: call Start() once. The callback runs on the loop's thread. Any thread may call
// Cancel().
#pragma once

#include "engine/base/status.h"
#include "lib/net/grpc/channel.h"
#include "lib/net/grpc/completion_loop.h"
#include "lib/net/grpc/refusals.h"

#include <absl/time/time.h>

#include <functional>
#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/support/async_unary_call.h>
#include <memory>
#include <utility>

namespace nokv::pd {

class CancellableCall {
 public:
  virtual void Cancel() = 0;

 protected:
  ~CancellableCall() = default;
};

template <typename Response>
class ClientCall final : public CancellableCall,
                         public std::enable_shared_from_this<ClientCall<Response>> {
 public:
  using Reader = grpc::ClientAsyncResponseReader<Response>;
  using Answer = std::function<void(absl::StatusOr<Response>)>;

  ClientCall(absl::Duration timeout, Answer answer) : answer_(std::move(answer)) {
    context_.set_deadline(gpr_time_from_micros(absl::ToInt64Microseconds(timeout), GPR_TIMESPAN));
  }

  // Starts the call. `prepare` creates the gRPC call without starting it.
  template <typename Prepare>
  void Start(const std::shared_ptr<net::CompletionLoop>& loop, const Prepare& prepare) {
    void* const tag = finish_.Begin(loop, this->shared_from_this());
    if (tag == nullptr) return;
    reader_ = prepare(&context_, loop->queue());
    reader_->StartCall();
    reader_->Finish(&response_, &status_, tag);
  }

  void Cancel() override { context_.TryCancel(); }

 private:
  void OnFinished(bool) {
    if (status_.ok()) return answer_(std::move(response_));
    const absl::Status status = net::FromGrpc(status_);
    if (net::IsAuthBusy(status)) {
      return answer_(UnavailableError("PD: {}", StdView(status.message())));
    }
    switch (status.code()) {
      case absl::StatusCode::kCancelled:  // The client was closed.
      case absl::StatusCode::kUnknown:
      case absl::StatusCode::kInternal:
        return answer_(UnavailableError("PD: {}", StdView(status.message())));
      default:
        return answer_(status);
    }
  }

  const Answer answer_;
  grpc::ClientContext context_;
  std::unique_ptr<Reader> reader_;
  Response response_;
  grpc::Status status_;

  net::Step<ClientCall> finish_{&ClientCall::OnFinished};
};

}  // namespace nokv::pd
