#include "percolator/client/routing/gc_hold.h"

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

void GcHold::Check() {
  const uint64_t now_nanos = environment_.now_nanos();
  if (snapshots_.empty()) {
    if (std::exchange(held_ts_, 0) != 0) Tell(0);
    return;
  }
  const mvcc::Timestamp oldest(*snapshots_.begin());
  // The client doesn't know the time if it has received no timestamp from PD. Then it only reads at
  // past timestamps that it got elsewhere, so its snapshots count as old.
  const std::optional<uint64_t> now_ms = environment_.pd_clock.Millis(now_nanos);
  const bool is_old = !now_ms.has_value() || oldest.millis() + kAgeMs <= *now_ms;
  const auto since_told = absl::Nanoseconds(static_cast<int64_t>(now_nanos - told_nanos_));
  const bool is_held = held_ts_ != 0 && held_ts_ <= oldest.bits() && since_told < kRenewPeriod;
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
  environment_.dependencies.pd.HoldGc(std::move(request),
                                      [](const absl::StatusOr<pd::v1::HoldGcResponse>&) {});
}

}  // namespace nokv::client
