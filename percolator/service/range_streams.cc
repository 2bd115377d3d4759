#include "percolator/service/range_streams.h"

#include "lib/net/grpc/checked_message.h"
#include "percolator/service/failure.h"
#include "percolator/service/operations.h"
#include "percolator/service/request_shape.h"
#include "percolator/service/run_call.h"

#include <algorithm>
#include <string_view>
#include <utility>

namespace nokv::txn {
namespace {

constexpr uint64_t kFullPageBytes = 1 << 20;
constexpr uint64_t kSmallPageBytes = net::kSmallMessageBytes / 4 * 3;  // One more row follows.
constexpr uint64_t kDeletedPartBytes = 2 << 20;  // A page of keys, and its commands.
// A scan whose client takes no page for so long stops holding up garbage collection.
constexpr absl::Duration kScanPauseMax = absl::Minutes(10);

// The call owns its stream.
template <typename Request, typename Response>
class RangeStream {
 public:
  explicit RangeStream(const CallPointer& call)
      : call_(*call), held_(call, call->core()->answers) {}

  virtual ~RangeStream() = default;

  void Parse() {
    const absl::Status status = net::ParseChecked(call_.request(), &CheckShape<Request>, &request_);
    if (!status.ok()) return Fail(status);
    request_.DiscardUnknownFields();
    call_.reader().Release();
    Start();
  }

 protected:
  virtual void Start() = 0;

  // Runs when a response is sent.
  virtual void Next() = 0;

  client::Client& client() { return call_.core()->ClientOf(*call_.loop()); }

  absl::Duration TimeForPart() { return call_.core()->TimeFor(call_.context()); }

  // Call this before each part, so that a revoked permission ends the stream.
  absl::Status CheckCaller() {
    if (call_.is_over()) return absl::CancelledError();
    RETURN_IF_ERROR(TranslateRefusal(call_.pass().Renew()));
    return Authorize(call_.pass(), request_);
  }

  void Fail(const absl::Status& failure) {
    call_.Finish(FailureFor(call_.pass().caller(), Translate(failure)));
  }

  void Send(const Response& response) {
    grpc::ByteBuffer bytes;
    bool is_owned = false;
    if (!grpc::SerializationTraits<Response>::Serialize(response, &bytes, &is_owned).ok()) {
      return Fail(InternalError("the response can't be encoded"));
    }
    void* const tag = write_.Begin(call_.loop(), {call_.shared_from_this(), this});
    if (tag != nullptr) call_.stream().Write(bytes, tag);
  }

  Call& call_;
  Request request_;
  Held held_;

 private:
  void OnWritten(bool ok) { ok ? Next() : call_.Finish(absl::CancelledError()); }

  net::Step<RangeStream> write_{&RangeStream::OnWritten};
};

class ScanStream final : public RangeStream<v1::ScanRequest, v1::ScanResponse> {
 public:
  using RangeStream::RangeStream;

 private:
  void Start() override {
    ChooseSnapshot(
        client(), request_.read_ts(), request_.new_snapshot(), TimeForPart(),
        [this, call = call_.shared_from_this()](const absl::StatusOr<Snapshot>& snapshot) {
          if (!snapshot.ok()) return Fail(snapshot.status());
          request_.set_read_ts(snapshot->at.bits());
          scan_ = PagedScan(request_);
          Next();
        });
  }

  void Next() override {
    held_.Release();
    if (!scan_.has_more()) return call_.Finish(absl::OkStatus());
    if (held_.TryTakeSpare(kFullPageBytes + row_bytes_)) return ReadPage(kFullPageBytes);
    held_.Await({.bytes = kSmallPageBytes + row_bytes_, .fails_behind_stalled = !has_written_},
                [this](const CallPointer&) { ReadPage(kSmallPageBytes); });
  }

  void ReadPage(uint64_t bytes_max) {
    if (const absl::Status refusal = CheckCaller(); !refusal.ok()) return call_.Finish(refusal);
    client::ScanRequest request = scan_.NextPage(TimeForPart());
    request.bytes_max = bytes_max;
    lease_ = client().LeaseSnapshot(request.at, kScanPauseMax);
    held_.BeginWork();
    client().Scan(std::move(request),
                  [this, call = call_.shared_from_this()](absl::StatusOr<client::ScanPage> page) {
                    page.ok() ? SendPage(*std::move(page)) : Fail(page.status());
                  });
  }

  void SendPage(client::ScanPage page) {
    uint64_t page_bytes = 0;
    row_bytes_ = 0;
    for (const client::Row& row : page.rows) {
      const uint64_t size = row.key.size() + row.value.bytes.size();
      page_bytes += size;
      row_bytes_ = std::max(row_bytes_, size);
    }
    if (!held_.TryDeliver(page_bytes)) return Next();  // The page is read again.
    const v1::ScanResponse response = scan_.Take(std::move(page));
    const bool owes_snapshot = request_.new_snapshot() && !has_written_;
    if (response.found().empty() && !owes_snapshot) return Next();
    has_written_ = true;
    Send(response);
  }

  PagedScan scan_;
  std::shared_ptr<void> lease_;
  uint64_t row_bytes_ = 0;  // The largest row of the latest page.
  bool has_written_ = false;
};

// The start of `request_` moves on with each part.
class DeleteStream final : public RangeStream<v1::DeleteRangeRequest, v1::DeleteRangeResponse> {
 public:
  using RangeStream::RangeStream;

 private:
  void Start() override {
    held_.Await({.bytes = kDeletedPartBytes}, [this](const CallPointer&) { Delete(); });
  }

  void Delete() {
    if (const absl::Status refusal = CheckCaller(); !refusal.ok()) return call_.Finish(refusal);
    held_.BeginWork();
    DeletePart(
        client(), request_, {.timeout = TimeForPart()},
        [this, call = call_.shared_from_this()](absl::StatusOr<v1::DeleteRangeResponse> part) {
          if (!part.ok()) return Fail(part.status());
          deleted_ += part->deleted();
          part->set_deleted(deleted_);
          request_.set_start_key(part->resume_key());
          held_.TryDeliver(0);  // A small response always has room.
          Send(*part);
        });
  }

  void Next() override {
    held_.Release();
    request_.start_key().empty() ? call_.Finish(absl::OkStatus()) : Start();
  }

  uint64_t deleted_ = 0;
};

template <typename Stream>
void AcceptRangeStream(const std::shared_ptr<Core>& core, std::string_view name) {
  Call::AcceptNext(
      core, {.name = name, .requests = &*core->requests, .handle = [](const CallPointer& call) {
               const auto stream = std::make_shared<Stream>(call);
               call->Keep(stream);
               stream->Parse();
             }});
}

}  // namespace

void AcceptRangeStreams(const std::shared_ptr<Core>& core) {
  AcceptRangeStream<ScanStream>(core, "nokv.txn.v1.Transactions/Scan");
  AcceptRangeStream<DeleteStream>(core, "nokv.txn.v1.Transactions/DeleteRange");
}

}  // namespace nokv::txn
