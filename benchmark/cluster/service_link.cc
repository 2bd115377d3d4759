#include "benchmark/cluster/service_link.h"

#include "benchmark/cluster/unary_call.h"
#include "lib/net/grpc/channel.h"

#include <type_traits>
#include <utility>

namespace nokv::bench {

void ServiceLink::OpenStream(OnLeader on_leader) {
  on_leader_ = std::move(on_leader);
  if (void* const tag = start_.Begin(loop_, shared_from_this())) {
    stream_ = stub_->AsyncMultiplex(&context_, loop_->queue(), tag);
  }
}

void ServiceLink::Send(txn::v1::Call call, Done done) {
  if (stream_ == nullptr) return SendAlone(call, done);
  call.set_id(++last_id_);
  waiting_.emplace(last_id_, std::move(done));
  unsent_.push_back(std::move(call));
  if (std::exchange(is_writing_, true)) return;
  if (void* const tag = write_.Begin(loop_, shared_from_this())) loop_->CompleteSoon(tag);
}

void ServiceLink::SendAlone(const txn::v1::Call& call, const Done& done) {
  using Stub = txn::v1::Transactions::Stub;
  using txn::v1::Reply;
  const auto send = [&]<typename Response>(auto prepare, const auto& request,
                                           Response* (Reply::*field)()) {
    std::make_shared<Call<Response>>([field, done](const grpc::Status& status, Response& response) {
      Reply reply;
      *(reply.*field)() = std::move(response);
      done(net::FromGrpc(status), reply);
    })->Start(loop_, [&](grpc::ClientContext* context, grpc::CompletionQueue* queue) {
      return (*stub_.*prepare)(context, request, queue);
    });
  };
  switch (call.request_case()) {
    case txn::v1::Call::kBegin:
      return send(&Stub::PrepareAsyncBegin, call.begin(), &Reply::mutable_begin);
    case txn::v1::Call::kGet:
      return send(&Stub::PrepareAsyncGet, call.get(), &Reply::mutable_get);
    case txn::v1::Call::kBatchGet:
      return send(&Stub::PrepareAsyncBatchGet, call.batch_get(), &Reply::mutable_batch_get);
    case txn::v1::Call::kCommit:
      return send(&Stub::PrepareAsyncCommit, call.commit(), &Reply::mutable_commit);
    case txn::v1::Call::kWrite:
      return send(&Stub::PrepareAsyncWrite, call.write(), &Reply::mutable_write);
    default:
      return send(&Stub::PrepareAsyncBeginAndGet, call.begin_and_get(),
                  &Reply::mutable_begin_and_get);
  }
}

void ServiceLink::OnStarted(bool ok) {
  OnRead(ok);
  WriteNext(ok);
}

void ServiceLink::OnRead(bool ok) {
  if (!ok) {
    is_broken_ = true;
    if (!is_writing_) WriteNext(false);
    return;
  }
  for (const txn::v1::Leader& leader : received_.leaders()) on_leader_(leader);
  for (txn::v1::Reply& reply : *received_.mutable_replies()) {
    const auto code = static_cast<absl::StatusCode>(reply.error().code());
    if (const auto call = waiting_.extract(reply.id())) {
      call.mapped()(absl::Status(code, reply.error().message()), reply);
    }
  }
  if (void* const tag = read_.Begin(loop_, shared_from_this())) stream_->Read(&received_, tag);
}

void ServiceLink::WriteNext(bool ok) {
  is_writing_ = false;
  is_broken_ |= !ok;
  if (is_broken_) {
    unsent_.clear();
    txn::v1::Reply none;
    for (const auto& [id, done] : std::exchange(waiting_, {})) {
      done(absl::UnavailableError("the stream has ended, or the store has no Multiplex"), none);
    }
    return;
  }
  if (unsent_.empty()) return;
  txn::v1::MultiplexRequest request;
  request.set_wants_leaders(true);
  for (size_t bytes = 0; !unsent_.empty() && bytes < (128 << 10); unsent_.pop_front()) {
    bytes += unsent_.front().ByteSizeLong() + 128;  // This also limits the number of calls.
    *request.add_calls() = std::move(unsent_.front());
  }
  is_writing_ = true;
  if (void* const tag = write_.Begin(loop_, shared_from_this())) stream_->Write(request, tag);
}

}  // namespace nokv::bench
