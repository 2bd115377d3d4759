#include "percolator/client/routing/gc_hold.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace nokv::client {
namespace {

constexpr absl::Duration kCheckPeriod = absl::Milliseconds(200);
constexpr uint64_t kAgeMs = 500;  // Younger snapshots need no hold.
constexpr uint64_t kTtlMs = 30'000;
constexpr absl::Duration kRenewPeriod = absl::Seconds(10);

}  // namespace

void GcHold::Add(mvcc::Timestamp snapshot) {
  snapshots_.insert(snapshot.bits());
  if (!is_check_due_) Check();
}

void GcHold::Remove(mvcc::Timestamp snapshot) {
  const auto found = snapshots_.find(snapshot.bits());
  if (found != snapshots_.end()) snapshots_.erase(found);
}

void GcHold::AddLease(mvcc::Timestamp snapshot, std::weak_ptr<void> owner, absl::Duration life) {
  leases_.push_back({.snapshot = snapshot,
                     .owner = std::move(owner),
                     .end_nanos = environment_.DeadlineAfter(life)});
  Add(snapshot);
}

void GcHold::Check() {
  const uint64_t now_nanos = environment_.now_nanos();
  std::erase_if(leases_, [&](const Lease& lease) {
    const bool is_over = lease.owner.expired() || lease.end_nanos <= now_nanos;
    if (is_over) Remove(lease.snapshot);
    return is_over;
  });
  // PD ignores a hold below its limit. So a lost snapshot must not stand for the younger ones.
  const uint64_t limit_ts = std::max<uint64_t>(*limit_ts_, 1);
  const auto first = snapshots_.lower_bound(limit_ts);
  if (first == snapshots_.end()) {
    if (std::exchange(held_ts_, 0) != 0) Tell(0);
    return;
  }
  const mvcc::Timestamp oldest(*first);
  // The client doesn't know the time if it has received no timestamp from PD. Then it only reads at
  // past timestamps that it got elsewhere, so its snapshots count as old.
  const std::optional<uint64_t> now_ms = environment_.pd_clock.Millis(now_nanos);
  const bool is_old = !now_ms.has_value() || oldest.millis() + kAgeMs <= *now_ms;
  const auto since_told = absl::Nanoseconds(static_cast<int64_t>(now_nanos - told_nanos_));
  const bool is_held =
      held_ts_ >= limit_ts && held_ts_ <= oldest.bits() && since_told < kRenewPeriod;
  if (!is_held && is_old) {
    held_ts_ = oldest.bits();
    told_nanos_ = now_nanos;
    Tell(held_ts_);
  }
  is_check_due_ = true;
  environment_.After(kCheckPeriod, [this] {
    is_check_due_ = false;
    Check();
  });
}

// Sends the hold to PD. If the call fails, the next renewal repeats it. If that is too late, reads
// fail with "snapshot too old".
void GcHold::Tell(uint64_t start_ts) {
  // The name needs a random part, because two clients may read at the same past timestamp.
  if (name_.empty()) {
    name_ = fmt::format("client-{}-{:016x}", start_ts, environment_.random.Next());
  }
  pd::v1::HoldGcRequest request;
  request.set_cluster_id(environment_.cluster_id);
  request.set_name(name_);
  request.set_start_ts(start_ts);
  request.set_ttl_ms(kTtlMs);
  // The answer may come inside the call, so it must not enter the gate.
  environment_.dependencies.pd.HoldGc(
      std::move(request),
      [limit_ts = limit_ts_](const absl::StatusOr<pd::v1::HoldGcResponse>& response) {
        if (response.ok()) *limit_ts = response->gc_limit_ts();
      });
}

}  // namespace nokv::client
