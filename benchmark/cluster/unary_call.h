// A unary gRPC call of a target.
//
// Thread-safety: safe. `done` runs on the loop's thread.
#pragma once

#include "lib/net/grpc/completion_loop.h"

#include <functional>
#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/support/async_unary_call.h>
#include <memory>
#include <utility>

namespace nokv::bench {

template <typename Response>
class Call final : public std::enable_shared_from_this<Call<Response>> {
 public:
  using Done = std::function<void(const grpc::Status&, Response&)>;

  explicit Call(Done done) : done_(std::move(done)) {}

  template <typename Prepare>
  void Start(const std::shared_ptr<net::CompletionLoop>& loop, const Prepare& prepare) {
    void* const tag = finish_.Begin(loop, this->shared_from_this());
    if (tag == nullptr) return;
    reader_ = prepare(&context_, loop->queue());
    reader_->StartCall();
    reader_->Finish(&response_, &status_, tag);
  }

 private:
  void OnFinished(bool) { done_(status_, response_); }

  const Done done_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientAsyncResponseReader<Response>> reader_;
  Response response_;
  grpc::Status status_;
  net::Step<Call> finish_{&Call::OnFinished};
};

}  // namespace nokv::bench
