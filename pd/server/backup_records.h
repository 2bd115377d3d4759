// PD's records of the running restore and of the last backup, and whether they are saved.
//
// Thread-safety: none.
#pragma once

#include "pd/model/restore.h"
#include "pd/storage/pd_storage.h"

#include <cstdint>
#include <optional>

namespace nokv::pd {

class BackupRecords {
 public:
  explicit BackupRecords(const SavedState& saved);

  const RestoreState& restore() const { return restore_; }

  const std::optional<BackupNote>& last_backup() const { return last_backup_; }

  // See RestoreState::Apply().
  absl::Status Apply(const RestoreChange& change, uint64_t wall_ms);

  // Keeps the note if it is the newest.
  void NoteBackup(const BackupNote& backup);

  // Returns the refusal of a store whose program would serve clients of a closed cluster.
  std::optional<StoreRefused> RefusalOf(StoreId store, const RestoreReport& report) const;

  // Notes an accepted heartbeat. Returns the stage for the reply, which PD or a store has saved.
  RestoreStage Answer(StoreId store, const RestoreReport& report);

  // False before cluster version 4, because programs of older versions can't read these records.
  bool IsDue(uint32_t cluster_version) const;

  // Adds the records that are due to `changes`. Call NoteSaved() if the save succeeds.
  void AddDue(uint32_t cluster_version, StateChanges& changes);
  void NoteSaved(const StateChanges& changes);

 private:
  RestoreState restore_;
  uint64_t restore_changes_ = 0;
  uint64_t added_changes_ = 0;  // `restore_changes_` at the last AddDue().
  uint64_t saved_changes_ = 0;
  RestoreStage added_stage_;
  RestoreStage saved_stage_;
  std::optional<BackupNote> last_backup_;
  std::optional<BackupNote> saved_backup_;
};

}  // namespace nokv::pd
