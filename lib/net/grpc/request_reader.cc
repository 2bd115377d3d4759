#include "lib/net/grpc/request_reader.h"

#include <utility>

namespace nokv::net {

void RequestReader::Read(const std::shared_ptr<void>& call, std::shared_ptr<CompletionLoop> loop,
                         RequestQueue* queue, Claim::Done done) {
  self_ = std::shared_ptr<RequestReader>(call, this);
  loop_ = std::move(loop);
  queue_ = queue;
  done_ = std::move(done);
  if (queue_ == nullptr) return OnTurn();
  connection_ = ConnectionOf(context_);
  Enter();
}

void RequestReader::Enter() {
  queue_->Enter(claim_, connection_, context_,
                [weak = self_, loop = loop_](const absl::Status& status) {
                  loop->Run([weak, status] {
                    if (const auto self = weak.lock())
                      status.ok() ? self->OnTurn() : self->End(status);
                  });
                });
}

void RequestReader::OnTurn() {
  if (claim_) {
    if (queue_->IsInWrongLane(*claim_, connection_)) return Enter();
    claim_->Begin(Claim::Transfer::kUpload, [weak = self_, loop = loop_] {
      loop->Run([weak] {
        const auto self = weak.lock();
        if (self == nullptr) return;
        self->End(ResourceExhaustedError(
            "this request is large or arrives slowly, and other calls need its memory; try again"));
      });
    });
  }
  if (void* const tag = read_.Begin(loop_, self_.lock())) read_from_stream_(tag);
}

void RequestReader::OnRead(bool ok) {
  if (!ok || done_ == nullptr) return End(InternalError("the call has no request"));
  if (claim_) queue_->NoteRead(*claim_, connection_, bytes_.Length());
  End(absl::OkStatus());
}

void RequestReader::End(const absl::Status& status) {
  if (done_ != nullptr) std::exchange(done_, nullptr)(status);
}

}  // namespace nokv::net
