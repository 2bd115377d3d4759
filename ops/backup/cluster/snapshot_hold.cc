#include "ops/backup/cluster/snapshot_hold.h"

#include "engine/base/mutex.h"
#include "ops/backup/changes/times.h"
#include "percolator/client/client.h"
#include "percolator/client/routing/timer.h"

#include <atomic>

namespace nokv::backup {
namespace {

// With a GC lag of a second, a slow PD can pass a timestamp before it is held.
constexpr int kHoldAttemptsMax = 10;

}  // namespace

// The state that outlives the hold in the timer's task and in PD's callback.
class SnapshotHold::Renewal : public std::enable_shared_from_this<Renewal> {
 public:
  Renewal(const ClusterAccess& access, pd::v1::HoldGcRequest request)
      : access_(access), request_(std::move(request)) {}

  uint64_t start_ts() const { return request_.start_ts(); }

  bool is_lost() const { return is_lost_.load(); }

  void Schedule() {
    access_.client.timer().After(kRenewalPeriod, [self = shared_from_this()] { self->Renew(); });
  }

  void Release() {
    {
      const MutexLock lock(mutex_);
      is_released_ = true;
    }
    pd::v1::HoldGcRequest release = request_;
    release.set_start_ts(0);
    client::Await<pd::v1::HoldGcResponse>(access_.executor, [&](auto done) {
      access_.pd.HoldGc(release, std::move(done));
    }).IgnoreError();
  }

 private:
  // The lock keeps the owner from destroying the client during these calls.
  void Renew() {
    const MutexLock lock(mutex_);
    if (is_released_) return;
    access_.pd.HoldGc(request_, [self = shared_from_this()](
                                    const absl::StatusOr<pd::v1::HoldGcResponse>& response) {
      if (response.ok() && response->gc_limit_ts() > self->start_ts()) self->is_lost_.store(true);
    });
    Schedule();
  }

  const ClusterAccess access_;
  const pd::v1::HoldGcRequest request_;
  std::atomic<bool> is_lost_{false};
  Mutex mutex_;
  bool is_released_ ABSL_GUARDED_BY(mutex_) = false;
};

absl::StatusOr<std::unique_ptr<SnapshotHold>> SnapshotHold::Take(const ClusterCalls& calls,
                                                                 uint64_t at_ts) {
  for (int attempt = 0; attempt < kHoldAttemptsMax; ++attempt) {
    ASSIGN_OR_RETURN(const mvcc::Timestamp now, calls.GetTimestamp());
    if (at_ts > now.bits()) return UnreadableTimeError(at_ts, "PD's time is only", now.bits());
    pd::v1::HoldGcRequest request;
    request.set_name(fmt::format("backup-{}", now.bits()));  // Nobody else has this timestamp.
    request.set_start_ts(at_ts != 0 ? at_ts : now.bits());
    request.set_ttl_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(kLifetime)));
    ASSIGN_OR_RETURN(const pd::v1::HoldGcResponse held, calls.Call(&pd::PdClient::HoldGc, request));
    if (at_ts != 0 && held.gc_limit_ts() > at_ts) {
      return UnreadableTimeError(at_ts, "garbage collection (PD's --gc-lag) has reached",
                                 held.gc_limit_ts());
    }
    if (held.gc_limit_ts() > now.bits()) continue;
    auto renewal = std::make_shared<Renewal>(calls.access(), std::move(request));
    renewal->Schedule();
    return std::unique_ptr<SnapshotHold>(new SnapshotHold(std::move(renewal)));
  }
  return UnavailableError(
      "garbage collection has passed each new snapshot before PD could set its service safe point\n"
      "start PD with a longer --gc-lag");
}

absl::Status UnreadableTimeError(uint64_t at_ts, std::string_view cause, uint64_t bound_ts) {
  return absl::OutOfRangeError(fmt::format("{} can't be backed up: {} {}\nchoose {} time",
                                           TimeText(at_ts), cause, TimeText(bound_ts),
                                           at_ts < bound_ts ? "a later" : "an earlier"));
}

SnapshotHold::~SnapshotHold() { renewal_->Release(); }

mvcc::Timestamp SnapshotHold::timestamp() const { return mvcc::Timestamp(renewal_->start_ts()); }

bool SnapshotHold::is_lost() const { return renewal_->is_lost(); }

}  // namespace nokv::backup
