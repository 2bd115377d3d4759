// Closes and opens the cluster for restores, and notes the last backup.
//
// Thread-safety: safe.
#pragma once

#include "pd/model/restore.h"
#include "pd/server/shared_state.h"

#include <optional>

namespace nokv::pd {

struct RestoreStatus {
  std::optional<Restore> restore = {};
  std::vector<StoreId> unconfirmed = {};  // See RestoreState::Unconfirmed().
};

class Backups final : public BatchedRecords {
 public:
  Backups(SharedState& state, const SavedState& saved);

  // Closes or opens the cluster, durably. Returns the errors of SetRestore in pd.proto, and
  // FailedPrecondition for a begin before cluster version 4.
  absl::StatusOr<RestoreStatus> SetRestore(const RestoreChange& change);

  // Keeps the note if it is the newest. It is durable from cluster version 4 on. Returns
  // InvalidArgument for a timestamp that was not issued yet.
  absl::Status NoteBackup(const BackupNote& backup);

  std::optional<Restore> RestoreLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(&SharedState::mutex) {
    return restore_.running();
  }

  std::optional<BackupNote> LastLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(&SharedState::mutex) {
    return last_backup_;
  }

  // Returns the refusal of a store whose program would serve clients of a cluster in restore mode.
  std::optional<StoreRefused> RefusalOfLocked(StoreId store, const RestoreReport& report) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(&SharedState::mutex);

  // Notes an accepted heartbeat. Returns the stage for the reply, which PD or a store has saved.
  RestoreStage AnswerLocked(StoreId store, const RestoreReport& report)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(&SharedState::mutex);

  // False before cluster version 4, because programs of older versions can't read these records.
  bool IsDueLocked() const override ABSL_EXCLUSIVE_LOCKS_REQUIRED(&SharedState::mutex);
  void AddDueLocked(StateChanges& changes) override
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(&SharedState::mutex);
  void NoteSavedLocked(const StateChanges& changes) override
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(&SharedState::mutex);

 private:
  SharedState& state_;
  RestoreState restore_ ABSL_GUARDED_BY(&SharedState::mutex);
  uint64_t restore_changes_ ABSL_GUARDED_BY(&SharedState::mutex) = 0;
  uint64_t added_changes_ ABSL_GUARDED_BY(&SharedState::mutex) = 0;  // At the last AddDueLocked().
  uint64_t saved_changes_ ABSL_GUARDED_BY(&SharedState::mutex) = 0;
  RestoreStage added_stage_ ABSL_GUARDED_BY(&SharedState::mutex);
  RestoreStage saved_stage_ ABSL_GUARDED_BY(&SharedState::mutex);
  std::optional<BackupNote> last_backup_ ABSL_GUARDED_BY(&SharedState::mutex);
  std::optional<BackupNote> saved_backup_ ABSL_GUARDED_BY(&SharedState::mutex);
};

}  // namespace nokv::pd
