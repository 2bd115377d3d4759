#include "percolator/service/scan_stream.h"

#include "percolator/service/failure.h"
#include "percolator/service/permissions.h"
#include "percolator/service/request_shape.h"
#include "proto/net/admission.h"
#include "proto/net/channel.h"
#include "proto/net/checked_message.h"

#include <grpcpp/completion_queue.h>
#include <utility>

namespace nokv::txn {

ScanStream::~ScanStream() {
  if (is_counted_) --core_->calls_under_way;
}

void ScanStream::AcceptNext(const std::shared_ptr<Core>& core) {
  const auto stream = std::make_shared<ScanStream>(core);
  void* const tag = stream->accept_.Begin(core->loop, stream);
  if (tag == nullptr) return;
  stream->context_.AsyncNotifyWhenDone(stream->end_.tag());
  core->calls.RequestScan(&stream->context_, &stream->received_, &stream->writer_, core->queue,
                          core->queue, tag);
}

void ScanStream::OnAccepted(bool ok) {
  if (!ok) return;  // The server is shutting down.
  end_.Expect(core_->loop, shared_from_this());
  AcceptNext(core_);
  net::AdmitCall(*core_, context_, "nokv.txn.v1.Transactions/Scan",
                 [self = shared_from_this()](auto pass) { self->OnAdmitted(std::move(pass)); });
}

void ScanStream::OnAdmitted(absl::StatusOr<net::Pass> pass) {
  if (!pass.ok()) return Finish(TranslateRefusal(pass.status()));
  pass_ = *std::move(pass);
  if (const absl::Status room = core_->CheckRoom(); !room.ok()) return Finish(room);
  is_counted_ = true;
  ++core_->calls_under_way;
  if (const absl::Status status = TakeRequest(); !status.ok()) return Finish(status);
  ReadPage();
}

absl::Status ScanStream::TakeRequest() {
  const absl::Status status = net::ParseChecked(received_, &CheckShape, &request_);
  if (!status.ok()) return Translate(status);
  scan_ = PagedScan(request_);
  return absl::OkStatus();
}

// Runs before each page, so that a revoked permission ends the scan.
absl::Status ScanStream::CheckCaller() {
  RETURN_IF_ERROR(TranslateRefusal(pass_.Renew()));
  absl::Status refusal = CheckPermitted(pass_.caller(), request_);
  if (!refusal.ok()) pass_.NoteRefusal(refusal);
  return refusal;
}

void ScanStream::ReadPage() {
  if (is_over_) return Finish(absl::CancelledError());
  if (const absl::Status refusal = CheckCaller(); !refusal.ok()) return Finish(refusal);
  core_->dependencies.client.Scan(
      scan_.NextPage(core_->TimeFor(context_)),
      [self = shared_from_this()](absl::StatusOr<client::ScanPage> page) {
        if (page.ok()) return self->Write(*std::move(page));
        self->Finish(FailureFor(self->pass_.caller(), Translate(page.status())));
      });
}

void ScanStream::Write(client::ScanPage page) {
  const v1::ScanResponse response = scan_.Take(std::move(page));
  if (response.found().empty()) return scan_.has_more() ? ReadPage() : Finish(absl::OkStatus());
  grpc::ByteBuffer bytes;
  bool is_owned = false;
  if (!grpc::SerializationTraits<v1::ScanResponse>::Serialize(response, &bytes, &is_owned).ok()) {
    return Finish(Translate(InternalError("a page of the scan can't be encoded")));
  }
  page_ = std::make_unique<Held>(core_);
  if (const absl::Status room = page_->TryTake(bytes.Length()); !room.ok()) return Finish(room);
  void* const tag = write_.Begin(core_->loop, shared_from_this());
  if (tag == nullptr) return;
  page_->Deliver([weak = weak_from_this()] {
    if (const std::shared_ptr<ScanStream> late = weak.lock()) late->context_.TryCancel();
  });
  writer_.Write(bytes, tag);
}

void ScanStream::OnWritten(bool ok) {
  page_.reset();
  if (!ok) return Finish(absl::CancelledError());
  scan_.has_more() ? ReadPage() : Finish(absl::OkStatus());
}

void ScanStream::Finish(const absl::Status& status) {
  void* const tag = finish_.Begin(core_->loop, shared_from_this());
  if (tag != nullptr) writer_.Finish(net::ToGrpc(status), tag);
}

}  // namespace nokv::txn
