#include "pd/server/backups.h"

#include "pd/timestamp.h"

namespace nokv::pd {

Backups::Backups(SharedState& state, const SavedState& saved)
    : state_(state),
      restore_(saved.restore),
      saved_stage_(restore_.stage()),
      last_backup_(saved.last_backup),
      saved_backup_(saved.last_backup) {}

absl::StatusOr<RestoreStatus> Backups::SetRestore(const RestoreChange& change) {
  using Kind = RestoreChange::Kind;
  const uint64_t wall_ms = state_.timestamps.NowMs();
  const bool begins = change.kind == Kind::kBegin || change.kind == Kind::kStartOver;
  RestoreChange stamped = change;
  if (begins || change.begins_writing || change.kind == Kind::kEnd) {
    ASSIGN_OR_RETURN(const TimestampRange now, state_.timestamps.Take(1));
    state_.CountTimestamps(now);
    stamped.stage_ts = now.first;
  }
  const uint64_t now_ts = stamped.stage_ts;
  RestoreStatus status;
  {
    MutexLock lock(state_.mutex);
    const uint64_t now_ms = state_.NowMs();
    if (begins) {
      RETURN_IF_ERROR(state_.CheckMayGrowLocked("nothing can be restored"));
      RETURN_IF_ERROR(restore_.CheckStores(state_.cluster, now_ms));
    }
    if (change.kind != Kind::kEnd && !restore_.DoStoresKeepStages(state_.cluster, now_ms)) {
      stamped.stage_ts = RestoreStage::kUnordered;
    }
    ASSIGN_OR_RETURN(const bool is_changed, restore_.Apply(stamped, wall_ms));
    const bool is_new_history = (change.kind == Kind::kEnd && is_changed) ||
                                (change.kind == Kind::kUpdate && change.begins_writing);
    if (is_new_history) state_.BeginHistoryLocked(now_ts);
    if (is_changed || is_new_history) ++restore_changes_;
    status = {.restore = restore_.running(),
              .unconfirmed = restore_.Unconfirmed(state_.cluster, now_ms)};
    // A call that changes nothing waits too, because it may repeat one whose save is not complete.
    if (!IsDueLocked()) return status;
  }
  RETURN_IF_ERROR(state_.SaveNextBatch());
  return status;
}

absl::Status Backups::NoteBackup(const BackupNote& backup) {
  // A timestamp of the future would hide all later backups.
  const uint64_t lead_ms = state_.timestamps.LeadMs();
  if (backup.snapshot_ts == 0 ||
      PhysicalMs(backup.snapshot_ts) > state_.timestamps.NowMs() + lead_ms) {
    return InvalidArgumentError("PD has not issued the timestamp {} of this backup",
                                backup.snapshot_ts);
  }
  {
    MutexLock lock(state_.mutex);
    if (!last_backup_ || last_backup_->snapshot_ts < backup.snapshot_ts) last_backup_ = backup;
    if (!IsDueLocked()) return absl::OkStatus();
  }
  return state_.SaveNextBatch();
}

std::optional<StoreRefused> Backups::RefusalOfLocked(StoreId store,
                                                     const RestoreReport& report) const {
  if (report.is_supported || restore_.id() == 0) return std::nullopt;
  return StoreRefused{
      .reason = StoreRefused::ProgramTooOld{},
      .message = fmt::format("the program of store {} is too old for the running restore; start it "
                             "with the program that the other stores run",
                             store)};
}

RestoreStage Backups::AnswerLocked(StoreId store, const RestoreReport& report) {
  const bool was_closed = restore_.id() != 0;
  if (restore_.Adopt(report, PhysicalMs(report.stage_ts))) {
    if (was_closed || report.id != 0) ++restore_changes_;
    saved_stage_ = added_stage_ = restore_.stage();
  }
  restore_.NoteReport(store, report, saved_stage_.id);
  return saved_stage_;
}

bool Backups::IsDueLocked() const {
  return state_.cluster.version() >= kSplitsVersion &&
         (saved_changes_ != restore_changes_ || saved_backup_ != last_backup_);
}

void Backups::AddDueLocked(StateChanges& changes) {
  if (!IsDueLocked()) return;
  if (saved_backup_ != last_backup_) changes.last_backup = last_backup_;
  if (saved_changes_ == restore_changes_) return;
  added_changes_ = restore_changes_;
  added_stage_ = restore_.stage();
  changes.restore = restore_.running();
  changes.ends_restore = !changes.restore.has_value();
}

void Backups::NoteSavedLocked(const StateChanges& changes) {
  if (changes.last_backup.has_value()) saved_backup_ = changes.last_backup;
  if (!changes.restore.has_value() && !changes.ends_restore) return;
  saved_changes_ = added_changes_;
  saved_stage_ = added_stage_;
}

}  // namespace nokv::pd
