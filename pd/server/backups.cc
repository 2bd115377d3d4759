// Closes and opens the cluster for restores, and notes backups.
#include "pd/server/placement_driver.h"

namespace nokv::pd {

absl::StatusOr<RestoreStatus> PlacementDriver::SetRestore(const RestoreChange& change) {
  using Kind = RestoreChange::Kind;
  const uint64_t wall_ms = timestamps_.NowMs();
  RestoreStatus status;
  {
    MutexLock lock(mutex_);
    const uint64_t now_ms = NowMs();
    if (change.kind == Kind::kBegin || change.kind == Kind::kStartOver) {
      RETURN_IF_ERROR(CheckMayGrowLocked("nothing can be restored"));
      RETURN_IF_ERROR(backups_.restore().CheckStores(cluster_, now_ms));
    }
    RETURN_IF_ERROR(backups_.Apply(change, wall_ms));
    status = {.restore = backups_.restore().running(),
              .unconfirmed = backups_.restore().Unconfirmed(cluster_, now_ms)};
    // A call that changes nothing waits too, because it may repeat one whose save is not complete.
    if (!backups_.IsDue(cluster_.version())) return status;
  }
  RETURN_IF_ERROR(SaveNextBatch());
  return status;
}

absl::Status PlacementDriver::NoteBackup(const BackupNote& backup) {
  // A timestamp of the future would hide all later backups.
  const uint64_t lead_ms = timestamps_.LeadMs();
  if (backup.snapshot_ts == 0 || PhysicalMs(backup.snapshot_ts) > timestamps_.NowMs() + lead_ms) {
    return InvalidArgumentError("PD has not issued the timestamp {} of this backup",
                                backup.snapshot_ts);
  }
  {
    MutexLock lock(mutex_);
    backups_.NoteBackup(backup);
    if (!backups_.IsDue(cluster_.version())) return absl::OkStatus();
  }
  return SaveNextBatch();
}

}  // namespace nokv::pd
