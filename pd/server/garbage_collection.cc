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
    MutexLock lock(state_.mutex);
    if (state_.saved_version < kTransactionsVersion) return;
    for (std::string& name : state_.gc.Expire(state_.NowMs()))
      state_.dirty_gc_holds.insert(std::move(name));
    const absl::StatusOr<uint64_t> pd_ms = state_.timestamps.TrustedMs();
    state_.gc.SetFullDisk(HasFullDisk(state_.cluster, state_.NowMs()),
                          OldestCommit(state_.cluster, state_.NowMs()));
    if (pd_ms.ok())
      state_.gc.Advance(*pd_ms, GcProgressOf(state_.cluster, state_.saved_gc_limits.limit_ts));
    wants_save = state_.HasDirtyLocked() && !state_.is_saving;
  }
  if (wants_save) state_.RequestSave();
}

absl::StatusOr<uint64_t> PlacementDriver::HoldGc(const GcHold& hold) {
  const uint64_t lead_ms = state_.timestamps.LeadMs();
  const uint64_t newest_ms = state_.timestamps.NowMs() + lead_ms;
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
    MutexLock lock(state_.mutex);
    if (state_.saved_version < kTransactionsVersion) {
      return FailedPreconditionError(
          "the cluster has version {}, which keeps all old versions; hold them again once all "
          "stores are upgraded",
          state_.saved_version);
    }
    ASSIGN_OR_RETURN(const bool is_changed, state_.gc.Hold(hold, state_.NowMs()));
    if (is_changed) state_.dirty_gc_holds.insert(hold.name);
    limit_ts = state_.gc.limits().limit_ts;
  }
  RETURN_IF_ERROR(state_.SaveGc(hold.name));
  return limit_ts;
}

}  // namespace nokv::pd
