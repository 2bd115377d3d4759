#include "percolator/client/routing/timestamp_source.h"

#include "percolator/client/routing/route_source.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace nokv::client {
namespace {

static_assert(mvcc::Timestamp::kCounterBits == pd::kCounterBits);

constexpr size_t kSparesMax = 4096;

// A write with an old start is slow, because the store searches all versions of the key above the
// start. So each write replaces the spares that are no longer fresh, in the background.
constexpr absl::Duration kFreshSpareAge = absl::Milliseconds(20);

// Older stores search 65,536 versions at most. No key gets so many in this time.
constexpr absl::Duration kSpareAgeMax = absl::Seconds(15);

// PD's time runs 1 % slower while it is ahead of PD's clock.
constexpr uint64_t kNanosPerPdMilli = 1'010'102;

// AwaitMillisAbove() waits so long for an answer. The time is also the margin of its estimate.
constexpr absl::Duration kPatienceWithPd = absl::Milliseconds(200);

}  // namespace

absl::Status FromFutureError(mvcc::Timestamp timestamp, mvcc::Timestamp now) {
  return WithCause(
      Cause::kFromFuture,
      InvalidArgumentError("timestamp {} is in the future: the newest timestamp from PD is {}",
                           timestamp.bits(), now.bits()));
}

void TimestampSource::CheckGiven(mvcc::Timestamp timestamp, uint64_t deadline_nanos,
                                 std::function<void(absl::Status)> done) {
  if (timestamp <= latest_) return done(absl::OkStatus());
  Get(deadline_nanos,
      [timestamp, done = std::move(done)](const absl::StatusOr<mvcc::Timestamp>& now) {
        if (!now.ok()) return done(now.status());
        done(timestamp < *now ? absl::OkStatus() : FromFutureError(timestamp, *now));
      });
}

// The system's own clients also ask about the transactions of older programs, which have any start.
void TimestampSource::CheckStart(mvcc::Timestamp start, uint64_t deadline_nanos,
                                 std::function<void(absl::Status)> done) {
  if (!IsCommitMarked(start) || environment_.options.key_owner == mvcc::KeyOwner::kSystem) {
    return CheckGiven(start, deadline_nanos, std::move(done));
  }
  CheckGiven(start, deadline_nanos, [this, start, done = std::move(done)](absl::Status given) {
    if (!given.ok() || commit_marks_ts_ == 0 || start.bits() < commit_marks_ts_) {
      return done(std::move(given));
    }
    done(InvalidArgumentError(
        "{} is a commit timestamp, so it can't identify a transaction or a write; get a new "
        "timestamp, or check the key's version instead",
        start.bits()));
  });
}

uint64_t TimestampSource::MillisAt(uint64_t nanos) const {
  return latest_.millis() + (nanos - answered_nanos_) / kNanosPerPdMilli;
}

void TimestampSource::AwaitMillisAbove(uint64_t millis, std::function<void()> done) {
  if (latest_.millis() > millis) return done();
  if (const uint64_t now_ms = MillisAt(environment_.now_nanos()); now_ms <= millis) {
    return environment_.After(
        absl::Nanoseconds((millis + 1 - now_ms) * kNanosPerPdMilli),
        [this, millis, done = std::move(done)] { AwaitMillisAbove(millis, done); });
  }
  GetShared(environment_.DeadlineAfter(kPatienceWithPd),
            [this, millis, done = std::move(done)](const absl::StatusOr<mvcc::Timestamp>& now) {
              now.ok() ? AwaitMillisAbove(millis, done) : done();
            });
}

void TimestampSource::GetPrefetched(uint64_t deadline_nanos, WaiterDone done) {
  const uint64_t now_nanos = environment_.now_nanos();
  const auto age_max = static_cast<uint64_t>(absl::ToInt64Nanoseconds(kSpareAgeMax));
  while (!spares_.empty() && now_nanos - spares_.front().asked_nanos > age_max) {
    spares_.pop_front();
  }
  if (const size_t fresh = FreshSpares(now_nanos); fresh > 0) {
    while (spares_.size() > fresh) spares_.pop_front();
  }
  CountWrite(now_nanos);
  if (spares_.empty()) {
    wants_spares_ = true;
    return Get(deadline_nanos, std::move(done));
  }
  const mvcc::Timestamp name = spares_.front().timestamp;
  spares_.pop_front();
  if (2 * FreshSpares(now_nanos) < writes_per_period_ && !std::exchange(is_refilling_, true)) {
    wants_spares_ = true;
    Get(environment_.DeadlineAfter(kFreshSpareAge),
        [this](const absl::StatusOr<mvcc::Timestamp>&) { is_refilling_ = false; });
  }
  done(name);
}

void TimestampSource::CountWrite(uint64_t now_nanos) {
  const auto period_nanos = static_cast<uint64_t>(absl::ToInt64Nanoseconds(kFreshSpareAge / 2));
  const uint64_t period = now_nanos / period_nanos;
  if (period != period_) {
    writes_per_period_ = period == period_ + 1 ? writes_in_period_ : 0;
    writes_in_period_ = 0;
    period_ = period;
  }
  writes_per_period_ = std::max(writes_per_period_, ++writes_in_period_);
}

size_t TimestampSource::FreshSpares(uint64_t now_nanos) const {
  const auto age_max = static_cast<uint64_t>(absl::ToInt64Nanoseconds(kFreshSpareAge));
  const auto is_old = [&](const Spare& spare) { return spare.asked_nanos + age_max < now_nanos; };
  return static_cast<size_t>(spares_.end() -
                             std::partition_point(spares_.begin(), spares_.end(), is_old));
}

// The spares are refilled when they last for half a period, so that they last for one and a half.
// So a client that writes calls PD about once in a period, and an idle one never.
size_t TimestampSource::SparesLacking(uint64_t now_nanos) const {
  const size_t wanted = std::min(kSparesMax, (3 * writes_per_period_ + 1) / 2);
  return wanted - std::min(wanted, FreshSpares(now_nanos));
}

void TimestampSource::Call() {
  if (environment_.cluster_id == 0) return LearnCluster();
  pd::v1::TsoRequest request;
  request.set_cluster_id(environment_.cluster_id);
  // Before the first answer the step is not known. Waiters that get nothing wait for the next call,
  // but spares would not. So a first call with spares asks for as many as it can.
  const size_t spares =
      std::exchange(wants_spares_, false) ? SparesLacking(environment_.now_nanos()) : 0;
  const auto commits = static_cast<size_t>(std::ranges::count_if(asked_, &Waiter::commits));
  const size_t pairs =
      std::max({commits, asked_.size() - commits, (asked_.size() + spares + 1) / 2});
  const uint64_t wanted = pairs * pd::PairStep(latest_.bits());
  const bool asks_for_all = spares > 0 && latest_ == mvcc::Timestamp();
  request.set_count(static_cast<uint32_t>(asks_for_all ? pd::kSmallCallMax
                                                       : std::min(wanted, pd::kSmallCallMax)));
  environment_.dependencies.pd.Tso(
      std::move(request),
      environment_.gate->Wrap<absl::StatusOr<pd::v1::TsoResponse>>(
          [this, asked_nanos = environment_.now_nanos()](
              absl::StatusOr<pd::v1::TsoResponse> response) { Take(response, asked_nanos); }));
}

void TimestampSource::LearnCluster() {
  environment_.dependencies.pd.GetRegionByKey(
      pd::v1::GetRegionByKeyRequest(),
      environment_.gate->Wrap<absl::StatusOr<pd::v1::GetRegionByKeyResponse>>(
          [this](absl::StatusOr<pd::v1::GetRegionByKeyResponse> response) {
            absl::Status status = response.status();
            if (status.ok()) status = AdoptCluster(environment_, response->cluster_id());
            if (!status.ok()) return Failed(status);
            Call();
          }));
}

void TimestampSource::Take(const absl::StatusOr<pd::v1::TsoResponse>& response,
                           uint64_t asked_nanos) {
  if (!response.ok()) {
    spares_.clear();  // Stores can't commit without PD either.
    return Failed(response.status());
  }
  const mvcc::Timestamp first(response->first_timestamp());
  const uint64_t count = response->count();
  if (count == 0 || !first.is_issued() || UINT64_MAX - count <= first.bits()) {
    return Failed(
        InternalError("PD sent a wrong answer: {} timestamps from {} on", count, first.bits()));
  }
  environment_.pd_clock.Learn(first.bits(), asked_nanos, environment_.now_nanos());
  answered_nanos_ = environment_.now_nanos();
  history_ = mvcc::Timestamp(response->history_ts());
  commit_marks_ts_ = response->commit_marks_ts();
  latest_ = std::max(latest_, mvcc::Timestamp(first.bits() + count - 1));
  const uint64_t step = pd::PairStep(first.bits());
  const uint64_t exact = pd::NextExact(first.bits());
  uint64_t commit = pd::NextForCommit(exact);
  uint64_t start = commit == exact ? exact + step / 2 : exact;
  std::vector<std::pair<WaiterDone, mvcc::Timestamp>> served;
  for (Waiter& waiter : std::exchange(asked_, {})) {
    uint64_t shared = exact;
    uint64_t& next = waiter.shares ? shared : waiter.commits ? commit : start;
    if (next - first.bits() >= count) {
      asked_.push_back(std::move(waiter));
      continue;
    }
    served.emplace_back(std::move(waiter.done), mvcc::Timestamp(next));
    next += step;
  }
  // A blind write shows its start to nobody, so any timestamp that is left can be a spare.
  while (std::min(start, commit) - first.bits() < count && SparesLacking(asked_nanos) > 0) {
    uint64_t& next = start < commit ? start : commit;
    while (spares_.size() > FreshSpares(asked_nanos)) spares_.pop_front();
    spares_.push_back({.timestamp = mvcc::Timestamp(next), .asked_nanos = asked_nanos});
    next += step;
  }
  AnsweredExceptAsked();
  for (const auto& [done, timestamp] : served) done(timestamp);
  Pump();
}

}  // namespace nokv::client
