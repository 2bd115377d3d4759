#include "percolator/service/watch_calls.h"

#include "lib/net/grpc/admission.h"
#include "lib/net/grpc/checked_message.h"
#include "pd/gc/gc_state.h"
#include "percolator/client/cause.h"
#include "percolator/client/routing/timer.h"
#include "percolator/service/failure.h"
#include "percolator/service/request_shape.h"
#include "percolator/service/requests.h"
#include "percolator/service/run_call.h"

#include <absl/strings/ascii.h>

#include <algorithm>

namespace nokv::txn {
namespace {

constexpr char kWatchMethod[] = "nokv.txn.v1.Transactions/Watch";
constexpr size_t kWatchRequestBytesMax = 256 << 10;
constexpr uint64_t kWatchRequestCopies = 4;  // The call, the hub, the library and a store have one.
constexpr size_t kWatchNameBytesMax = 64;
// A hold never advances during a call, so the call must end for garbage collection to go on.
constexpr uint64_t kHeldWatchNanos = uint64_t{3'600} * 1'000'000'000;

// The library checks the ranges and the timestamps.
absl::StatusOr<client::WatchRequest> LibraryRequestOf(const v1::WatchRequest& from,
                                                      std::string_view user, uint64_t now_ms) {
  for (const std::string& name : {from.hold(), from.history_id()}) {
    if (name.size() > kWatchNameBytesMax ||
        !std::all_of(name.begin(), name.end(), absl::ascii_isgraph)) {
      return InvalidArgumentError(
          "hold and history_id can have at most {} bytes of printable ASCII, without spaces",
          kWatchNameBytesMax);
    }
  }
  client::WatchRequest request{.after = mvcc::Timestamp(from.after_ts()),
                               .until = mvcc::Timestamp(from.until_ts()),
                               .history_id = from.history_id(),
                               .is_keys_only = from.key_only(),
                               .with_previous = from.with_previous()};
  for (const v1::KeyRange& range : from.ranges()) {
    request.ranges.push_back({.start = range.start_key(), .end = range.end_key()});
  }
  if (from.hold().empty()) return request;
  if (from.after_ts() != 0 && request.after.millis() + pd::kUserHoldAgeMsMax < now_ms) {
    return Failure(
        v1::ERROR_REASON_SNAPSHOT_TOO_OLD,
        fmt::format(
            "a hold can't keep more than {} hours; scan again, and watch from that snapshot",
            pd::kUserHoldAgeMsMax / 3'600'000));
  }
  request.hold = HoldName(user, "watch-" + from.hold());
  request.hold_ttl = absl::Milliseconds(pd::kUserHoldTtlMsMax);
  return request;
}

absl::Status TranslateWatchEnd(const absl::Status& failure) {
  const bool needs_upgrade = absl::IsFailedPrecondition(failure) &&
                             !failure.GetPayload(net::kStatusDetails) &&
                             client::CauseOf(failure) == client::Cause::kOther;
  return Translate(needs_upgrade ? absl::UnimplementedError(failure.message()) : failure);
}

}  // namespace

class WatchCalls::Stream final : public WatchSink, public std::enable_shared_from_this<Stream> {
 public:
  Stream(std::shared_ptr<WatchCalls> calls, std::shared_ptr<net::CompletionLoop> loop)
      : calls_(std::move(calls)), loop_(std::move(loop)) {}

  ~Stream() {
    if (connection_) calls_->Leave(*connection_);
    calls_->range_bytes_.Give(range_bytes_);
  }

  void Accept() {
    void* const tag = accept_.Begin(loop_, shared_from_this());
    if (tag == nullptr) return;
    context_.AsyncNotifyWhenDone(ended_.tag());
    core_.calls.Accept(kWatchMethod, &context_, &stream_, loop_->server_queue(), tag);
  }

  absl::Status CheckCaller() override {
    if (calls_->is_ending_) {
      return Failure(v1::ERROR_REASON_NO_ANSWER,
                     "this store shuts down; resume the watch at another store");
    }
    if (!request_.hold().empty() && clock_.MonotonicNanos() - began_nanos_ > kHeldWatchNanos) {
      return Failure(v1::ERROR_REASON_NO_ANSWER,
                     "a watch with a hold ends after an hour; resume it, which advances the hold");
    }
    RETURN_IF_ERROR(TranslateRefusal(pass_.Renew()));
    return Authorize(pass_, request_);
  }

  void Send(const std::vector<SharedPage>& pages) override {
    std::vector<grpc::Slice> slices;
    slices.reserve(pages.size());
    for (const SharedPage& page : pages) slices.push_back(page->bytes);
    if (void* const tag = write_.Begin(loop_, shared_from_this())) {
      stream_.Write(grpc::ByteBuffer(slices.data(), slices.size()), tag);
    }
  }

  void End(const absl::Status& status) override {
    if (std::exchange(is_over_, true)) return;
    const absl::Status told =
        status.ok() ? status : FailureFor(pass_.caller(), TranslateWatchEnd(status));
    core_.NoteEnd(kWatchMethod, told.code());
    if (void* const tag = finish_.Begin(loop_, shared_from_this()))
      stream_.Finish(net::ToGrpc(told), tag);
  }

  void Cancel() override { context_.TryCancel(); }

 private:
  void OnAccepted(bool ok) {
    if (!ok) return;  // The server is shutting down.
    ended_.Expect(loop_, shared_from_this());
    std::make_shared<Stream>(calls_, loop_)->Accept();
    net::AdmitCall(core_, loop_, context_, kWatchMethod,
                   [self = shared_from_this()](auto pass) { self->OnAdmitted(std::move(pass)); });
  }

  void OnAdmitted(absl::StatusOr<net::Pass> pass) {
    if (!pass.ok()) return End(Core::Refusal(pass.status()));
    pass_ = *std::move(pass);
    const uint64_t connection = net::ConnectionOf(context_);
    if (const absl::Status room = calls_->Enter(connection); !room.ok()) return End(room);
    connection_ = connection;
    reader_.Read(shared_from_this(), loop_, &*core_.requests, [this](absl::Status status) {
      if (status.ok() && !is_over_) status = Begin();
      reader_.Release();
      if (!status.ok()) End(status);
    });
  }

  absl::Status Begin() {
    grpc::ByteBuffer bytes;
    RETURN_IF_ERROR(reader_.Parse(&bytes));
    if (bytes.Length() > kWatchRequestBytesMax) {
      return Failure(
          v1::ERROR_REASON_TOO_LARGE,
          fmt::format("the request has {} bytes, and the limit is {}; watch fewer, wider ranges",
                      bytes.Length(), kWatchRequestBytesMax));
    }
    RETURN_IF_ERROR(net::ParseChecked(bytes, &CheckShape<v1::WatchRequest>, &request_));
    ASSIGN_OR_RETURN(client::WatchRequest request,
                     LibraryRequestOf(request_, UserOf(pass_), clock_.WallMillis()));
    for (const client::KeyRange& range : request.ranges) {
      if (!range.start.empty()) RETURN_IF_ERROR(CheckKey(core_.ClientOf(*loop_), range.start));
    }
    const uint64_t range_bytes = kWatchRequestCopies * request_.SpaceUsedLong();
    if (!calls_->range_bytes_.TryTake(range_bytes)) {
      return ResourceExhaustedError(
          "this store watches too many ranges; try another store, or fewer ranges");
    }
    range_bytes_ = range_bytes;
    began_nanos_ = clock_.MonotonicNanos();
    request.timeout = std::min(request.timeout, core_.TimeFor(context_));
    hub_.Add(*this, std::move(request));
    return absl::OkStatus();
  }

  void OnWritten(bool ok) { ok ? hub_.NoteSent(*this) : Cancel(); }

  void OnEnded(bool) {
    if (!std::exchange(is_over_, true)) core_.NoteEnd(kWatchMethod, absl::StatusCode::kCancelled);
    hub_.Remove(*this);
  }

  const std::shared_ptr<WatchCalls> calls_;
  const std::shared_ptr<net::CompletionLoop> loop_;
  Core& core_ = *calls_->core_;
  Clock& clock_ = core_.dependencies.clock;
  WatchHub& hub_ = calls_->hubs_[loop_->index()];
  grpc::ServerContext context_;
  grpc::ServerAsyncReaderWriter<grpc::ByteBuffer, grpc::ByteBuffer> stream_{&context_};
  net::RequestReader reader_{context_, stream_};
  net::Pass pass_;
  v1::WatchRequest request_;
  std::optional<uint64_t> connection_;  // Set while the call counts for the limits.
  uint64_t range_bytes_ = 0;
  uint64_t began_nanos_ = 0;
  bool is_over_ = false;

  net::Step<Stream> accept_{&Stream::OnAccepted};
  net::Step<Stream> write_{&Stream::OnWritten};
  net::Step<Stream> finish_{&Stream::OnEnded};
  net::Step<Stream> ended_{&Stream::OnEnded};  // Keeps the stream alive while the hub has it.
};

void WatchCalls::Start() {
  for (const auto& loop : core_->loops) {
    hubs_.emplace_back(WatchHub::Dependencies{
        .open = std::bind_front(&client::Client::Watch, &core_->ClientOf(*loop)),
        .post = std::bind_front(&net::CompletionLoop::Post, loop),
        .after = std::bind_front(&client::Timer::After, &core_->ClientOf(*loop).timer()),
        .clock = core_->dependencies.clock,
        .memory = memory_});
  }
  for (const auto& loop : core_->loops)
    std::make_shared<Stream>(shared_from_this(), loop)->Accept();
}

void WatchCalls::Tick() {
  for (const auto& loop : core_->loops) loop->Post([&hub = hubs_[loop->index()]] { hub.Tick(); });
}

void WatchCalls::End() {
  is_ending_ = true;
  Tick();
}

WatchStats WatchCalls::stats() const {
  WatchStats stats{.feeds = memory_.feeds, .memory_bytes = memory_.bytes};
  for (const WatchHub& hub : hubs_) hub.AddStats(stats);
  return stats;
}

absl::Status WatchCalls::Enter(uint64_t connection) {
  MutexLock lock(mutex_);
  if (count_ >= core_->limits.watches_max) {
    return ResourceExhaustedError("this store has {} watches; try another store", count_);
  }
  size_t& count = by_connection_[connection];
  if (count >= core_->limits.connection_watches_max) {
    return ResourceExhaustedError(
        "this connection has {} watches; open another one, or put several ranges into one watch",
        count);
  }
  ++count;
  ++count_;
  return absl::OkStatus();
}

void WatchCalls::Leave(uint64_t connection) {
  MutexLock lock(mutex_);
  --count_;
  if (--by_connection_[connection] == 0) by_connection_.erase(connection);
}

}  // namespace nokv::txn
