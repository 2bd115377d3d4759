// The subcommands of `nokv backup`, and what they share. backup.cc declares their flags.
//
// Thread-safety: none. Only the program's main thread uses this.
#pragma once

#include "cmd/nokv/command.h"
#include "engine/backup.h"
#include "ops/backup/archive/archive.h"
#include "ops/backup/changes/retention.h"
#include "ops/backup/cluster/cluster_snapshot.h"
#include "ops/backup/embedded/new_directory.h"
#include "ops/backup/embedded/stored_backup.h"
#include "ops/backup/rows/progress.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace nokv::cli {

struct BackupFlags : CommonFlags {
  std::string backups;
  std::string key_file;
  std::string staging = "./nokv-restore-staging";
  std::string to;
  std::string pd_address;
  std::string config;
  std::string scope = "host";
  std::optional<std::string> at;
  std::string prefix;
  std::string full_every = "24h";
  std::string hold = "1h";
  std::string follower;
  uint32_t id = 0;  // 0 if none was given.
  backup::Retention retention;
  uint64_t bytes_per_second = 0;
  bool starts_over = false;
  bool skips_damaged = false;
  bool forgets = false;

  bool names_cluster() const { return !pd_address.empty() || !config.empty(); }

  bool names_bucket() const { return backups.starts_with("s3://"); }

  // The engine copies its files only to a plain directory. Elsewhere an archive holds them.
  bool needs_archive() const { return names_bucket() || !key_file.empty(); }
};

absl::Status RunBackupCreate(const BackupFlags& flags);
absl::Status RunBackupFollow(const BackupFlags& flags);
absl::Status RunBackupList(const BackupFlags& flags);
absl::Status RunBackupVerify(const BackupFlags& flags);
absl::Status RunBackupRestore(const BackupFlags& flags);
absl::Status RunBackupDelete(const BackupFlags& flags);

// Adds advice to an error from the directory of backups, unless it has some already.
absl::Status WithBackupHint(const absl::Status& status, const BackupFlags& flags);

std::unique_ptr<backup::Progress> ShowBackupProgress(const BackupFlags& flags);

// Returns --backups as an absolute path or as the address of a bucket.
std::string BackupsPath(const BackupFlags& flags);

// These add advice to their errors.

// Opens --backups with --key-file, and takes no lock. kAdd also prepares the place for writing.
absl::StatusOr<std::shared_ptr<backup::ObjectStore>> OpenBackupStore(const BackupFlags& flags,
                                                                     backup::Archive::Use use);
absl::StatusOr<backup::BackupKind> KindOfBackups(const BackupFlags& flags);
absl::StatusOr<backup::Archive> OpenArchive(const BackupFlags& flags, backup::Archive::Use use,
                                            backup::BackupKind kind = backup::BackupKind::kCluster);
absl::StatusOr<BackupInfo> FindEmbeddedBackup(const BackupFlags& flags);  // By `flags.id`.
absl::Status VerifyEmbeddedBackup(const BackupFlags& flags, uint32_t id,
                                  backup::Progress& progress);

// Checks the files of the embedded backup `flags.id` as it copies them to `directory`.
absl::Status RestoreEmbeddedFiles(const BackupFlags& flags, backup::NewDirectory& directory,
                                  backup::Progress& progress);

// Checks the whole embedded backup `flags.id`, and opens it. Calls `check_target` with the backup's
// fingerprint before the long work.
absl::StatusOr<std::unique_ptr<backup::StoredBackup>> OpenEmbeddedBackup(
    const BackupFlags& flags, const std::function<absl::Status(const std::string&)>& check_target);

// Deletes the changes that no backup needs. Call this after Archive::Delete() has succeeded.
absl::Status TrimChanges(const backup::Archive& archive, backup::Progress& progress);

BackupInfo AsEmbedded(const backup::ArchiveInfo& info);

nlohmann::ordered_json BackupJson(const BackupInfo& info);
nlohmann::ordered_json BackupJson(const backup::ArchiveInfo& info);

// The next two return Unimplemented in a build without cluster support.

// Returns PD's addresses from --pd-addr or --config. Also loads the credentials, so that a prompt
// comes before the progress line.
absl::StatusOr<std::string> BackupPdAddress(const BackupFlags& flags);

// Connects to the cluster, and calls `act` with a new snapshot.
absl::Status WithClusterSnapshot(const BackupFlags& flags, backup::Progress& progress,
                                 const std::function<absl::Status(backup::ClusterSnapshot&)>& act);

// Exists only in builds with cluster support.
absl::Status WithClusterAccess(
    const BackupFlags& flags, const std::function<absl::Status(const backup::ClusterAccess&)>& act);

}  // namespace nokv::cli
