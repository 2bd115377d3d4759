#include "pd/server/backup_records.h"

#include "pd/timestamp.h"

namespace nokv::pd {

BackupRecords::BackupRecords(const SavedState& saved)
    : restore_(saved.restore),
      saved_stage_(restore_.stage()),
      last_backup_(saved.last_backup),
      saved_backup_(saved.last_backup) {}

absl::Status BackupRecords::Apply(const RestoreChange& change, uint64_t wall_ms) {
  ASSIGN_OR_RETURN(const bool is_changed, restore_.Apply(change, wall_ms));
  if (is_changed) ++restore_changes_;
  return absl::OkStatus();
}

void BackupRecords::NoteBackup(const BackupNote& backup) {
  if (last_backup_.has_value() && last_backup_->snapshot_ts >= backup.snapshot_ts) return;
  last_backup_ = backup;
}

std::optional<StoreRefused> BackupRecords::RefusalOf(StoreId store,
                                                     const RestoreReport& report) const {
  if (report.is_supported || restore_.id() == 0) return std::nullopt;
  return StoreRefused{
      .reason = StoreRefused::ProgramTooOld{},
      .message = fmt::format("the program of store {} is too old for the running restore; start it "
                             "with the program that the other stores run",
                             store)};
}

RestoreStage BackupRecords::Answer(StoreId store, const RestoreReport& report) {
  const bool was_closed = restore_.id() != 0;
  if (restore_.Adopt(report, PhysicalMs(report.stage_ts))) {
    if (was_closed || report.id != 0) ++restore_changes_;
    saved_stage_ = added_stage_ = restore_.stage();
  }
  restore_.NoteReport(store, report, saved_stage_.id);
  return saved_stage_;
}

bool BackupRecords::IsDue(uint32_t cluster_version) const {
  return cluster_version >= kSplitsVersion &&
         (saved_changes_ != restore_changes_ || saved_backup_ != last_backup_);
}

void BackupRecords::AddDue(uint32_t cluster_version, StateChanges& changes) {
  if (!IsDue(cluster_version)) return;
  if (saved_backup_ != last_backup_) changes.last_backup = last_backup_;
  if (saved_changes_ == restore_changes_) return;
  added_changes_ = restore_changes_;
  added_stage_ = restore_.stage();
  changes.restore = restore_.running();
  changes.ends_restore = !changes.restore.has_value();
}

void BackupRecords::NoteSaved(const StateChanges& changes) {
  if (changes.last_backup.has_value()) saved_backup_ = changes.last_backup;
  if (!changes.restore.has_value() && !changes.ends_restore) return;
  saved_changes_ = added_changes_;
  saved_stage_ = added_stage_;
}

}  // namespace nokv::pd
