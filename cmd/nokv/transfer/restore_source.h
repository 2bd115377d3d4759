// The rows that `nokv backup restore` takes from the backups of a cluster: a full backup, with the
// changes up to --at.
//
// Thread-safety: none.
#pragma once

#include "cmd/nokv/transfer/backup.h"
#include "ops/backup/changes/changed_rows.h"
#include "ops/backup/changes/timeline.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace nokv::cli {

class RestoreSource {
 public:
  RestoreSource(const BackupFlags& flags, backup::Archive archive)
      : flags_(flags), archive_(std::move(archive)) {}

  ~RestoreSource();

  RestoreSource(const RestoreSource&) = delete;
  RestoreSource& operator=(const RestoreSource&) = delete;

  // Chooses the full backup and the segments. Call this first. It reads little.
  absl::Status Plan();

  uint32_t id() const { return plan_.backup_id; }

  uint64_t timestamp() const { return plan_.changes.complete_ts; }

  // Equal fingerprints mean equal rows.
  std::string Fingerprint() const;

  absl::Status Verify(backup::Progress& progress) const;

  // Reads the full backup's files for `ranges`. The rows then leave out the damaged ones.
  absl::StatusOr<std::vector<backup::DamagedRange>> FindDamage(
      const std::vector<backup::KeyRange>& ranges, backup::Progress& progress);

  // Reads and sorts the changes. The result lives as long as this object.
  absl::StatusOr<backup::RowSource*> Load(backup::Progress& progress);

 private:
  absl::Status OpenScratch();

  bool has_changes() const { return timestamp() != base_->list().timestamp; }

  const BackupFlags& flags_;
  const backup::Archive archive_;
  backup::RestorePlan plan_;
  std::unique_ptr<backup::ArchivedRows> base_;
  std::unique_ptr<backup::NewDirectory> staging_;
  std::unique_ptr<DB> scratch_;
  std::optional<backup::ChangedRows> changed_;
};

}  // namespace nokv::cli
