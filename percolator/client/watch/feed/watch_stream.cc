// Client::Watch(): begins a watch, keeps its hold, checks its history and decides when to deliver.
#include "percolator/client/cause.h"
#include "percolator/client/key_ranges.h"
#include "percolator/client/watch/feed/changes_call.h"
#include "percolator/client/watch/feed/store_feeds.h"
#include "percolator/client/watch/watch.h"

#include <algorithm>
#include <utility>

namespace nokv::client {
namespace {

constexpr size_t kWatchBoundBytesMax = 1 << 20;  // Each call carries all ranges.
// The time between a batch and the next one without changes.
constexpr uint64_t kIdleBatchNanosMin = 500'000'000;
constexpr uint64_t kIdleBatchNanosMax = 900'000'000;
// After these times without progress, a watch looks for other leaders, and names its obstacle.
constexpr uint64_t kWatchStalledNanos = 1'700'000'000;
constexpr uint64_t kWatchStuckNanos = 3'000'000'000;

absl::Status PrepareWatch(WatchRequest& request, mvcc::KeyOwner owner) {
  std::vector<KeyRange>& ranges = request.ranges;
  if (ranges.empty() || ranges.size() > kWatchRangesMax) {
    return InvalidArgumentError("a watch has {} ranges; 1 to {} are allowed", ranges.size(),
                                kWatchRangesMax);
  }
  std::sort(ranges.begin(), ranges.end(),
            [](const KeyRange& a, const KeyRange& b) { return a.start < b.start; });
  size_t bytes = 0;
  for (size_t i = 0; i < ranges.size(); ++i) {
    KeyRange& range = ranges[i];
    if (!range.start.empty()) RETURN_IF_ERROR(mvcc::CheckKey(range.start, owner));
    if (owner != mvcc::KeyOwner::kSystem) EndBeforeSystemKeys(range);
    if (IsEmptyRange(range)) {
      return InvalidArgumentError("the watched range from \"{}\" is empty; give it a higher end",
                                  mvcc::ShowKey(range.start));
    }
    if (i > 0 && IsInRange(ranges[i - 1], range.start)) {
      return InvalidArgumentError("two watched ranges overlap at \"{}\"; join them",
                                  mvcc::ShowKey(range.start));
    }
    bytes += range.start.size() + range.end.size();
  }
  if (bytes > kWatchBoundBytesMax) {
    return InvalidArgumentError("the bounds of the watched ranges have {} bytes; {} are allowed",
                                bytes, kWatchBoundBytesMax);
  }
  JoinRanges(ranges);
  if (request.until == mvcc::Timestamp()) request.until = mvcc::Timestamp::Max();
  return absl::OkStatus();
}

// Used only under the client's lock.
class RunningWatch : public std::enable_shared_from_this<RunningWatch> {
 public:
  RunningWatch(Core& core, WatchRequest request)
      : core_(core), environment_(core.environment), request_(std::move(request)) {}

  void Start() {
    failure_ = PrepareWatch(request_, environment_.options.key_owner);
    if (!failure_.ok()) return;
    deadline_nanos_ = environment_.DeadlineAfter(request_.timeout);
    core_.timestamps.GetShared(deadline_nanos_,
                               WhileAlive(weak_from_this(), [this](const auto& now) {
                                 Advance(now.ok() ? BeginAt(*now) : now.status());
                               }));
  }

  void Next(Done<WatchBatch> done) {
    if (done_) {
      return environment_.gate->Leave([done = std::move(done)] {
        done(InvalidArgumentError("another Next() of this watch still waits"));
      });
    }
    done_ = std::move(done);
    // The consumer's own time doesn't count as a stall.
    const uint64_t now_nanos = environment_.now_nanos();
    progress_nanos_ = std::min(now_nanos, progress_nanos_ + (now_nanos - batch_nanos_));
    Advance(absl::OkStatus());
  }

  Done<WatchBatch> TakeCallback() { return std::exchange(done_, nullptr); }

 private:
  using HoldReply = absl::StatusOr<pd::v1::HoldGcResponse>;

  std::string HistoryId() const {
    return fmt::format("{:016x}-{:x}", environment_.cluster_id, core_.timestamps.history().bits());
  }

  absl::Status CheckHistory() const {
    if (request_.history_id == HistoryId() && request_.after >= core_.timestamps.history()) {
      return absl::OkStatus();
    }
    return WithCause(
        Cause::kOtherHistory,
        FailedPreconditionError(
            "timestamp {} belongs to another history: to another cluster, or to the time before a "
            "restore, an import or the recovery of a region; scan the keys again, and watch from "
            "the timestamp of that scan",
            std::max(request_.after, resolved_).bits()));
  }

  absl::Status BeginAt(mvcc::Timestamp now) {
    if (request_.after == mvcc::Timestamp()) request_.after = now;
    if (request_.history_id.empty()) request_.history_id = HistoryId();
    RETURN_IF_ERROR(CheckHistory());
    if (request_.after > now) {
      return WithCause(Cause::kFromFuture,
                       InvalidArgumentError("timestamp {} is in the future: the cluster is at {}; "
                                            "use the timestamp of a scan or of an earlier watch",
                                            request_.after.bits(), now.bits()));
    }
    if (request_.until < request_.after) {
      return InvalidArgumentError("the watch would end at timestamp {}, before its start at {}",
                                  request_.until.bits(), request_.after.bits());
    }
    request_.hold.empty() ? OpenFeeds() : Hold();
    return absl::OkStatus();
  }

  void OpenFeeds() {
    checked_ = {.commit = request_.after.bits()};
    progress_nanos_ = environment_.now_nanos();
    feeds_ = std::make_shared<StoreFeeds>(core_, request_,
                                          [this](const absl::Status& status) { TakeNews(status); });
  }

  // Stores also refuse a position from before a restore that has ended. Waiting doesn't help then.
  void TakeNews(const absl::Status& status) {
    if (!IsBeingRestored(status)) return Advance(status);
    feeds_.reset();
    core_.timestamps.GetShared(environment_.DeadlineAfter(absl::Seconds(1)),
                               WhileAlive(weak_from_this(), [this, status](const auto&) {
                                 failure_.Update(CheckHistory());
                                 Advance(status);
                               }));
  }

  void Hold() {
    if (!failure_.ok()) return;
    pd::v1::HoldGcRequest hold;
    hold.set_cluster_id(environment_.cluster_id);
    hold.set_name(request_.hold);
    hold.set_start_ts(request_.after.bits());
    hold.set_ttl_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(request_.hold_ttl)));
    const auto take = environment_.gate->Wrap<HoldReply>(
        WhileAlive(weak_from_this(), [this](const HoldReply& reply) { Advance(TakeHold(reply)); }));
    // The answer may come inside the call, where it must not enter the gate.
    environment_.dependencies.pd.HoldGc(
        std::move(hold),
        [take, &executor = environment_.dependencies.executor](const HoldReply& reply) {
          executor.Submit(Priority::kHigh, [take, reply] { take(reply); });
        });
  }

  absl::Status TakeHold(const HoldReply& reply) {
    RETURN_IF_ERROR(failure_);
    const bool is_first = checked_.commit == 0;
    if (is_first && reply.ok()) {
      if (reply->gc_limit_ts() > request_.after.bits()) {
        return HistoryCollectedError(request_.after.bits(), reply->gc_limit_ts());
      }
      OpenFeeds();
    }
    // A failed renewal doesn't end the watch: the stores notice if history is lost.
    const bool is_away = MayTryAgain(reply.status()) && !absl::IsResourceExhausted(reply.status());
    if (is_first && !reply.ok() && (!is_away || environment_.now_nanos() >= deadline_nanos_))
      return reply.status();
    environment_.After(is_away ? absl::Milliseconds(500) : request_.hold_ttl / 10,
                       WhileAlive(weak_from_this(), [this] { Hold(); }));
    return absl::OkStatus();
  }

  // Does all that is due. A failure ends the watch.
  void Advance(const absl::Status& status) {
    failure_.Update(status);
    if (!failure_.ok()) {
      feeds_.reset();
      if (done_) Deliver(failure_);
      return;
    }
    if (!feeds_ || !done_) return;
    const uint64_t now_nanos = environment_.now_nanos();
    if (resolved_ == mvcc::Timestamp()) return DeliverBatch(now_nanos);
    const ChangePosition end{.commit = request_.until.bits()};
    const ChangePosition arrived = std::min(feeds_->merger().slowest().position, end);
    if (checked_ < arrived && !is_checking_) CheckUpTo(arrived);
    if (arrived < end) {
      feeds_->Ask(!is_checking_ && now_nanos >= progress_nanos_ + kWatchStalledNanos);
    }
    const bool has_progress = checked_.resolved() > resolved_.bits();
    const bool is_due =
        checked_ == end ||
        now_nanos >= batch_nanos_ + (has_progress ? kIdleBatchNanosMin : kIdleBatchNanosMax);
    if (is_due || feeds_->merger().HasBatch(checked_)) return DeliverBatch(now_nanos);
    if (std::exchange(has_timer_, true)) return;
    environment_.After(absl::Nanoseconds(batch_nanos_ + kIdleBatchNanosMax - now_nanos),
                       WhileAlive(weak_from_this(), [this] {
                         has_timer_ = false;
                         Advance(absl::OkStatus());
                       }));
  }

  // PD changes the history before a store serves other data. So pages belong to the watch's history
  // if PD still names it after they have arrived.
  void CheckUpTo(const ChangePosition& arrived) {
    is_checking_ = true;
    core_.timestamps.GetShared(environment_.DeadlineAfter(kDefaultTimeout),
                               WhileAlive(weak_from_this(), [this, arrived](const auto& now) {
                                 is_checking_ = false;
                                 if (MayTryAgain(now.status())) return Advance(absl::OkStatus());
                                 checked_ = arrived;
                                 progress_nanos_ = environment_.now_nanos();
                                 Advance(now.ok() ? CheckHistory() : now.status());
                               }));
  }

  void DeliverBatch(uint64_t now_nanos) {
    WatchBatch batch = feeds_->merger().TakeBatch(checked_);
    batch.history_id = request_.history_id;
    batch.is_last = batch.resolved == request_.until;
    if (batch.transactions.empty() && now_nanos >= progress_nanos_ + kWatchStuckNanos) {
      batch.obstacle = is_checking_ ? "PD does not answer" : feeds_->Obstacle();
    }
    resolved_ = batch.resolved;
    batch_nanos_ = now_nanos;
    if (batch.is_last) failure_ = absl::OutOfRangeError("the watch has reached its end");
    Deliver(std::move(batch));
  }

  void Deliver(absl::StatusOr<WatchBatch> batch) {
    // The gate copies its calls.
    environment_.gate->Leave(
        [done = TakeCallback(), kept = std::make_shared<decltype(batch)>(std::move(batch))] {
          done(std::move(*kept));
        });
  }

  Core& core_;
  Environment& environment_;
  WatchRequest request_;
  std::shared_ptr<StoreFeeds> feeds_;  // Null before the start, and after a failure.
  absl::Status failure_;
  Done<WatchBatch> done_;
  ChangePosition checked_;       // Changes up to here may be delivered.
  mvcc::Timestamp resolved_;     // 0 before the first batch.
  uint64_t deadline_nanos_ = 0;  // For the first batch.
  uint64_t batch_nanos_ = 0;     // When the last batch was delivered.
  uint64_t progress_nanos_ = 0;  // When `checked_` last rose.
  bool is_checking_ = false;
  bool has_timer_ = false;
};

class GatedWatch final : public WatchStream {
 public:
  GatedWatch(Core& core, WatchRequest request)
      : gate_(core.environment.gate),
        watch_(std::make_shared<RunningWatch>(core, std::move(request))) {
    gate_->EnterFromUser([this] { watch_->Start(); });
  }

  ~GatedWatch() override {
    Done<WatchBatch> dropped;  // Its destructor is the user's code, so it runs without the lock.
    gate_->EnterFromUser([&] { dropped = std::exchange(watch_, nullptr)->TakeCallback(); });
  }

  void Next(Done<WatchBatch> done) override {
    gate_->EnterFromUser([&] { watch_->Next(std::move(done)); });
  }

 private:
  const std::shared_ptr<Gate> gate_;
  std::shared_ptr<RunningWatch> watch_;
};

}  // namespace

std::unique_ptr<WatchStream> Client::Watch(WatchRequest request) {
  return std::make_unique<GatedWatch>(*core_, std::move(request));
}

}  // namespace nokv::client
