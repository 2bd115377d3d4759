// The database that a checkpoint or a backup copies. If nokv-redis has the directory open, this is
// a checkpoint that the gateway keeps meanwhile (ops/backup/online_copy).
//
// Thread-safety: none.
#pragma once

#include "engine/db.h"
#include "engine/vfs/file_system.h"
#include "ops/backup/online_copy/checkpoint_client.h"
#include "ops/backup/rows/progress.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

namespace nokv::cli {

// True also if there is no database. Opening a database for writing creates files, and its owner
// could not use those of root.
bool BelongsToThisUser(const std::string& workdir);

// True if a database could not be opened because another process has it open.
bool IsLockedOut(const absl::Status& status);

// Returns the error without its advice.
absl::Status FirstLineOf(const absl::Status& status);

class CopySource {
 public:
  enum class Access { kSealLog, kReadOnly };

  // The database is also read-only if this user may not write it, or doesn't own it. Errors tell
  // the user what to do next. `files` and `progress` must outlive the result.
  static absl::StatusOr<CopySource> Open(const std::string& workdir, vfs::FileSystem& files,
                                         backup::Progress& progress,
                                         Access access = Access::kSealLog);

  DB& db() const { return *db_; }

  std::string directory() const { return checkpoint_ ? checkpoint_->path() : workdir_; }

  // Returns the status of a copy. If it has failed because the gateway stopped, the result says so.
  absl::Status Explain(const absl::Status& copied) const;

  // Stores the time of a complete backup for the gateway's metrics, or says why it can't.
  void NoteBackup(uint64_t created_ms);

 private:
  CopySource(std::string workdir, backup::Progress& progress)
      : workdir_(std::move(workdir)), progress_(progress) {}

  absl::Status AskGateway(const absl::Status& locked);

  std::string workdir_;
  backup::Progress& progress_;
  std::optional<online_copy::HeldCheckpoint> checkpoint_;
  std::unique_ptr<DB> db_;
};

}  // namespace nokv::cli
