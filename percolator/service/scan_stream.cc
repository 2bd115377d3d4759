#include "percolator/service/scan_stream.h"

#include "lib/net/grpc/checked_message.h"
#include "percolator/service/failure.h"
#include "percolator/service/permissions.h"
#include "percolator/service/request_shape.h"

#include <algorithm>
#include <utility>

namespace nokv::txn {
namespace {

constexpr uint64_t kFullPageBytes = 1 << 20;
constexpr uint64_t kSmallPageBytes = net::kSmallMessageBytes / 4 * 3;  // One more row follows.

}  // namespace

void ScanStream::AcceptNext(const std::shared_ptr<Core>& core) {
  Call::AcceptNext(core, {.name = "nokv.txn.v1.Transactions/Scan",
                          .requests = &*core->requests,
                          .handle = [](const CallPointer& call) {
                            const auto stream = std::make_shared<ScanStream>(call);
                            call->Keep(stream);
                            stream->Start();
                          }});
}

void ScanStream::Start() {
  const absl::Status status = net::ParseChecked(call_.request(), &CheckShape, &request_);
  if (!status.ok()) return call_.Finish(Translate(status));
  request_.DiscardUnknownFields();
  call_.reader().Release();
  scan_ = PagedScan(request_);
  AwaitMemory();
}

// Runs before each page, so that a revoked permission ends the scan.
absl::Status ScanStream::CheckCaller() {
  RETURN_IF_ERROR(TranslateRefusal(call_.pass().Renew()));
  absl::Status refusal = CheckPermitted(call_.pass().caller(), request_);
  if (!refusal.ok()) call_.pass().NoteRefusal(refusal);
  return refusal;
}

void ScanStream::AwaitMemory() {
  page_.Release();
  if (!scan_.has_more()) return call_.Finish(absl::OkStatus());
  if (page_.TryTakeSpare(kFullPageBytes + row_bytes_)) return ReadPage(kFullPageBytes);
  page_.Await({.bytes = kSmallPageBytes + row_bytes_, .fails_behind_stalled = !has_written_},
              [this](const CallPointer&) { ReadPage(kSmallPageBytes); });
}

void ScanStream::ReadPage(uint64_t bytes_max) {
  if (call_.is_over()) return call_.Finish(absl::CancelledError());
  if (const absl::Status refusal = CheckCaller(); !refusal.ok()) return call_.Finish(refusal);
  client::ScanRequest request = scan_.NextPage(call_.core()->TimeFor(call_.context()));
  request.bytes_max = bytes_max;
  page_.BeginWork();
  call_.core()
      ->ClientOf(*call_.loop())
      .Scan(std::move(request),
            [this, call = call_.shared_from_this()](absl::StatusOr<client::ScanPage> page) {
              if (page.ok()) return Write(*std::move(page));
              call->Finish(FailureFor(call->pass().caller(), Translate(page.status())));
            });
}

void ScanStream::Write(client::ScanPage page) {
  uint64_t page_bytes = 0;
  row_bytes_ = 0;
  for (const client::Row& row : page.rows) {
    const uint64_t size = row.key.size() + row.value.bytes.size();
    page_bytes += size;
    row_bytes_ = std::max(row_bytes_, size);
  }
  if (!page_.TryDeliver(page_bytes)) return AwaitMemory();  // The page is read again.
  const v1::ScanResponse response = scan_.Take(std::move(page));
  if (response.found().empty()) return AwaitMemory();
  grpc::ByteBuffer bytes;
  bool is_owned = false;
  if (!grpc::SerializationTraits<v1::ScanResponse>::Serialize(response, &bytes, &is_owned).ok()) {
    return call_.Finish(Translate(InternalError("a page of the scan can't be encoded")));
  }
  has_written_ = true;
  void* const tag = write_.Begin(call_.loop(), {call_.shared_from_this(), this});
  if (tag != nullptr) call_.stream().Write(bytes, tag);
}

void ScanStream::OnWritten(bool ok) { ok ? AwaitMemory() : call_.Finish(absl::CancelledError()); }

}  // namespace nokv::txn
