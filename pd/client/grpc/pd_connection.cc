#include "pd/client/grpc/pd_connection.h"

namespace nokv::pd {
namespace {

// Interval at which deadlines are checked.
constexpr absl::Duration kGrain = absl::Milliseconds(50);
// A tick counts as late after this delay.
constexpr absl::Duration kLate = absl::Milliseconds(200);

uint64_t DeadlineNanos(const Attempt& attempt) {
  return static_cast<uint64_t>(absl::ToUnixNanos(attempt.deadline));
}

// Adds a request to `stream`, if there is one. Returns false if it has ended, or leads to another
// member. Then it is cancelled, and the dispatcher repeats its other requests.
template <typename Stream, typename Request>
bool AddToOpenStream(Stream* stream, const Attempt& attempt, Request& request,
                     typename Stream::Answer& answer) {
  if (stream == nullptr) return false;
  if (stream->address() == attempt.address) {
    return stream->Add(request, DeadlineNanos(attempt), answer);
  }
  stream->Cancel();
  return false;
}

}  // namespace

PdConnection::PdConnection(const GrpcPdOptions& options, Executor& executor, Clock& clock,
                           std::shared_ptr<net::Poller> poller)
    : calls_max_(options.calls_max),
      executor_(executor),
      clock_(clock),
      loop_(std::make_shared<net::CompletionLoop>(std::move(poller))),
      dispatcher_(options, executor, clock, loop_),
      cluster_id_(options.cluster_id),
      sharing_(options.calls_max) {}

void PdConnection::Start() {
  dispatcher_.Tick();
  MutexLock lock(mutex_);
  ArmLocked();
}

void PdConnection::Close() {
  loop_->Close();
  dispatcher_.Close();
  decltype(nameless_) nameless;
  {
    MutexLock lock(mutex_);
    is_closed_ = true;
    nameless.swap(nameless_);
    if (timestamps_ != nullptr) timestamps_->Forget();
    if (heartbeats_ != nullptr) heartbeats_->Forget();
  }
  alarm_.Cancel();
  loop_->Stop();
}

bool PdConnection::IsClosed() {
  MutexLock lock(mutex_);
  return is_closed_;
}

uint64_t PdConnection::cluster_id() {
  MutexLock lock(mutex_);
  return cluster_id_;
}

absl::StatusOr<uint64_t> PdConnection::ClusterForLocked(uint64_t wanted) const {
  if (wanted == 0 || wanted == cluster_id_) return cluster_id_;
  return FailedPreconditionError("this client belongs to cluster {:016x}, not to {:016x}",
                                 cluster_id_, wanted);
}

absl::Status PdConnection::Adopt(uint64_t cluster_id) {
  uint64_t own = 0;
  {
    MutexLock lock(mutex_);
    if (cluster_id_ == 0) cluster_id_ = cluster_id;
    own = cluster_id_;
  }
  if (own != cluster_id || cluster_id == 0) {
    return FailedPreconditionError(
        "PD at {} serves cluster {:016x}, but this process belongs to cluster {:016x}",
        dispatcher_.address(), cluster_id, own);
  }
  dispatcher_.SetCluster(cluster_id);
  return absl::OkStatus();
}

void PdConnection::WithCluster(uint64_t wanted, ClusterDone done) {
  std::optional<absl::StatusOr<uint64_t>> answer;
  {
    MutexLock lock(mutex_);
    if (is_closed_) return;
    if (cluster_id_ != 0) {
      answer = ClusterForLocked(wanted);
    } else if (nameless_.size() >= calls_max_) {
      answer = UnavailableError("{} calls already wait for the cluster ID", nameless_.size());
    } else {
      nameless_.push_back({.wanted = wanted, .done = std::move(done)});
      if (std::exchange(is_introducing_, true)) return;
    }
  }
  // NOLINTNEXTLINE(bugprone-use-after-move): `done` was moved only if there is no answer yet.
  if (answer.has_value()) return done(*std::move(answer));
  Call<v1::Pd::Stub, v1::GetRegionByKeyRequest, v1::GetRegionByKeyResponse>(
      {}, &v1::Pd::Stub::PrepareAsyncGetRegionByKey,
      [connection =
           shared_from_this()](const absl::StatusOr<v1::GetRegionByKeyResponse>& response) {
        connection->OnIntroduced(response);
      });
}

void PdConnection::OnIntroduced(const absl::StatusOr<v1::GetRegionByKeyResponse>& response) {
  const absl::Status status = response.ok() ? Adopt(response->cluster_id()) : response.status();
  std::vector<std::pair<ClusterDone, absl::StatusOr<uint64_t>>> answers;
  {
    MutexLock lock(mutex_);
    is_introducing_ = false;
    for (Nameless& waiting : nameless_) {
      answers.emplace_back(std::move(waiting.done),
                           status.ok() ? ClusterForLocked(waiting.wanted) : status);
    }
    nameless_.clear();
  }
  for (auto& [done, answer] : answers) done(std::move(answer));
}

void PdConnection::GetTimestamps(uint32_t count, TimestampsDone done) {
  absl::Status status;
  uint32_t request_count = 0;
  {
    MutexLock lock(mutex_);
    if (is_closed_) return;
    status = sharing_.Add(count, done);
    request_count = sharing_.BeginRequest();
  }
  if (!status.ok()) Post<v1::TsoResponse>(std::move(done), std::move(status));
  AskForTimestamps(request_count);
}

// A repeated request serves the same calls, which all began before it. So timestamps stay in the
// order of real time.
void PdConnection::AskForTimestamps(uint32_t count) {
  if (count == 0) return;
  dispatcher_.Run<v1::TsoResponse>(
      [this, count](const Attempt& attempt, TimestampsDone answer) {
        AddTimestampRequest(attempt, count, std::move(answer));
        return nullptr;
      },
      [this](const absl::StatusOr<v1::TsoResponse>& response) { OnTimestamps(response); });
}

void PdConnection::AddTimestampRequest(const Attempt& attempt, uint32_t count,
                                       TimestampsDone answer) {
  MutexLock lock(mutex_);
  v1::TsoRequest request;
  request.set_cluster_id(cluster_id_);
  request.set_count(count);
  if (AddToOpenStream(timestamps_.get(), attempt, request, answer)) return;
  timestamps_ = std::make_shared<TsoStream>(loop_, attempt.address);
  timestamps_->Add(request, DeadlineNanos(attempt), answer);
  timestamps_->Start([&attempt](grpc::ClientContext* context, grpc::CompletionQueue* queue) {
    return attempt.stubs.pd->PrepareAsyncTsoStream(context, queue);
  });
}

void PdConnection::OnTimestamps(const absl::StatusOr<v1::TsoResponse>& response) {
  TimestampSharing::Answers answers;
  uint32_t request_count = 0;
  {
    MutexLock lock(mutex_);
    if (is_closed_) return;
    answers = sharing_.EndRequest(response);
    request_count = sharing_.BeginRequest();
  }
  // Send the next request before the callbacks run.
  AskForTimestamps(request_count);
  executor_.Submit(Priority::kHigh, [answers = std::move(answers)]() mutable {
    for (auto& [done, answer] : answers) done(std::move(answer));
  });
}

void PdConnection::SendHeartbeat(v1::HeartbeatRequest request, HeartbeatDone done) {
  dispatcher_.Run<v1::HeartbeatResponse>(
      [this, request = std::move(request)](const Attempt& attempt, HeartbeatDone answer) {
        AddHeartbeat(attempt, request, std::move(answer));
        return nullptr;
      },
      std::move(done));
}

void PdConnection::AddHeartbeat(const Attempt& attempt, v1::HeartbeatRequest request,
                                HeartbeatDone answer) {
  MutexLock lock(mutex_);
  if (AddToOpenStream(heartbeats_.get(), attempt, request, answer)) return;
  heartbeats_ = std::make_shared<HeartbeatStream>(loop_, attempt.address);
  if (request.has_regions() && store_.has_value()) {
    v1::HeartbeatRequest first;
    *first.mutable_store() = *store_;
    // Ignore this response. If PD refuses the store, it also refuses the regions.
    HeartbeatStream::Answer nobody = [](const absl::StatusOr<v1::HeartbeatResponse>&) {};
    heartbeats_->Add(first, DeadlineNanos(attempt), nobody);
  }
  heartbeats_->Add(request, DeadlineNanos(attempt), answer);
  heartbeats_->Start([&attempt](grpc::ClientContext* context, grpc::CompletionQueue* queue) {
    return attempt.stubs.pd->PrepareAsyncHeartbeats(context, queue);
  });
}

void PdConnection::RememberStore(const v1::StoreHeartbeatRequest& request) {
  MutexLock lock(mutex_);
  store_ = request;
  store_->set_cluster_id(cluster_id_);
}

bool PdConnection::KnowsStore(uint64_t store_id) {
  MutexLock lock(mutex_);
  return store_.has_value() && store_->store_id() == store_id;
}

// Sets the timer for the next tick.
void PdConnection::ArmLocked() {
  if (is_closed_) return;
  void* const tag = tick_.Begin(loop_, shared_from_this());
  if (tag == nullptr) return;
  armed_nanos_ = clock_.MonotonicNanos();
  alarm_.Set(loop_->queue(), gpr_time_from_micros(absl::ToInt64Microseconds(kGrain), GPR_TIMESPAN),
             tag);
}

void PdConnection::OnTick(bool /*ok*/) {
  dispatcher_.Tick();
  MutexLock lock(mutex_);
  const uint64_t now_nanos = clock_.MonotonicNanos();
  // If the poller was delayed, there may be responses that it has not read yet. So give requests
  // one more tick before they time out.
  is_forbearing_ = !is_forbearing_ && absl::Nanoseconds(now_nanos - armed_nanos_) > kLate;
  if (timestamps_ != nullptr && !is_forbearing_) timestamps_->Tick(now_nanos);
  if (heartbeats_ != nullptr && !is_forbearing_) heartbeats_->Tick(now_nanos);
  ArmLocked();
}

}  // namespace nokv::pd
