// Closes and opens the cluster for restores, and notes backups.
#include "pd/server/placement_driver.h"

namespace nokv::pd {

absl::StatusOr<RestoreStatus> PlacementDriver::SetRestore(const RestoreChange& change) {
  using Kind = RestoreChange::Kind;
  const uint64_t wall_ms = timestamps_.NowMs();
  const bool begins = change.kind == Kind::kBegin || change.kind == Kind::kStartOver;
  RestoreChange stamped = change;
  if (begins || change.begins_writing || change.kind == Kind::kEnd) {
    ASSIGN_OR_RETURN(const TimestampRange now, GetTimestamps(1));
    stamped.stage_ts = now.first;
  }
  RestoreStatus status;
  {
    MutexLock lock(mutex_);
    const uint64_t now_ms = NowMs();
    if (begins) {
      RETURN_IF_ERROR(CheckMayGrowLocked("nothing can be restored"));
      RETURN_IF_ERROR(backups_.restore().CheckStores(cluster_, now_ms));
    }
    if (change.kind != Kind::kEnd && !backups_.restore().DoStoresKeepStages(cluster_, now_ms)) {
      stamped.stage_ts = RestoreStage::kUnordered;
    }
    RETURN_IF_ERROR(backups_.Apply(stamped, wall_ms));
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
