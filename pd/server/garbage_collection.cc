// Raises the GC limits and handles holds. `GcState` makes the decisions. PD saves the result before
// it tells the stores.
#include "pd/model/store_comparison.h"
#include "pd/server/placement_driver.h"

#include <utility>

namespace nokv::pd {

// Does nothing before cluster version 2. Programs of version 1 can't open a directory with GC
// records, and their stores don't know the limits.
void PlacementDriver::RaiseGcLimits() {
  bool wants_save = false;
  {
    MutexLock lock(mutex_);
    if (saved_version_ < kTransactionsVersion) return;
    for (std::string& name : gc_.Expire(NowMs())) dirty_gc_holds_.insert(std::move(name));
    const absl::StatusOr<uint64_t> pd_ms = timestamps_.TrustedMs();
    gc_.SetFullDisk(HasFullDisk(cluster_, NowMs()), OldestCommit(cluster_, NowMs()));
    if (pd_ms.ok()) gc_.Advance(*pd_ms, GcProgressOf(cluster_, saved_gc_limits_.limit_ts));
    wants_save = HasDirtyLocked() && !is_saving_;
  }
  if (wants_save) RequestSave();
}

absl::StatusOr<uint64_t> PlacementDriver::HoldGc(const GcHold& hold) {
  const uint64_t lead_ms = timestamps_.LeadMs();
  const uint64_t newest_ms = timestamps_.NowMs() + lead_ms;
  if (PhysicalMs(hold.start_ts) > newest_ms) {
    return InvalidArgumentError("GC hold '{}': PD has not issued the start timestamp {} yet",
                                hold.name, hold.start_ts);
  }
  // A user can renew a hold for ever, but must not keep all old versions for ever.
  if (hold.name.starts_with(kUserHoldPrefix) && hold.start_ts != 0 &&
      PhysicalMs(hold.start_ts) + kUserHoldAgeMsMax < newest_ms) {
    return PermissionDeniedError(
        "GC hold '{}': only an administrator may hold a snapshot that is older than {} hours",
        hold.name, kUserHoldAgeMsMax / 3'600'000);
  }
  uint64_t limit_ts = 0;
  {
    MutexLock lock(mutex_);
    if (saved_version_ < kTransactionsVersion) {
      return FailedPreconditionError(
          "the cluster has version {}, which keeps all old versions; hold them again once all "
          "stores are upgraded",
          saved_version_);
    }
    ASSIGN_OR_RETURN(const bool is_changed, gc_.Hold(hold, NowMs()));
    if (is_changed) dirty_gc_holds_.insert(hold.name);
    limit_ts = gc_.limits().limit_ts;
  }
  RETURN_IF_ERROR(SaveGc(hold.name));
  return limit_ts;
}

}  // namespace nokv::pd
