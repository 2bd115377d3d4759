// Implements Integrity, and the parts of a repair that need the log, the groups or the manifest.
//
// Thread-safety: safe. Its lock allows one step of the scrub at a time, and is taken first.
#pragma once

#include "engine/base/mutex.h"
#include "engine/db/files/file_check.h"
#include "engine/db/jobs/background_job.h"
#include "engine/integrity.h"

#include <map>
#include <optional>
#include <utility>

namespace nokv {

class DBImpl;

class IntegrityImpl final : public Integrity, public RepairHost {
 public:
  explicit IntegrityImpl(DBImpl& db) : db_(db) {}

  DamageCounts counts() const override;
  std::vector<Damage> List() const override;
  void Discard(uint64_t id) override;
  absl::StatusOr<ScrubStep> Scrub(std::string_view position, uint64_t bytes) override;

  absl::Status ReplaceManifest() override;
  absl::StatusOr<Vacating> Vacate(uint32_t segment) override;
  std::vector<LostEntry> LostEntriesIn(uint32_t segment) override;
  bool IsHidden(uint16_t family, std::string_view key, Sequence sequence) override;
  absl::Status InstallSalvaged(const lsm::VersionEdit& edit) override;

 private:
  struct Cursor;

  // The files that the rest of a pass reads, in its order, with their sizes.
  std::map<std::pair<FileKind, uint64_t>, uint64_t> FilesFrom(const Cursor& cursor) const;
  absl::Status ScrubManifest();
  // Moves `cursor` on within its file. True at the end of the file.
  absl::StatusOr<bool> ScrubFile(Cursor& cursor, uint64_t bytes)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  DBImpl& db_;
  Mutex mutex_;
  std::optional<FileCheck> check_ ABSL_GUARDED_BY(mutex_);  // Keeps its file's index between steps.
};

}  // namespace nokv
