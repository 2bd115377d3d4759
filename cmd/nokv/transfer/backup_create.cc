// `nokv backup create`: backs up an embedded database or a cluster, and deletes old backups.
#include "cmd/directory_owner.h"
#include "cmd/nokv/layout.h"
#include "cmd/nokv/transfer/backup.h"
#include "cmd/nokv/transfer/backup_counted_files.h"
#include "cmd/nokv/transfer/copy_source.h"
#include "engine/base/clock.h"
#include "lib/auth/users/user_store.h"
#include "ops/backup/archive/file_rows.h"
#include "ops/backup/changes/timeline.h"
#include "ops/backup/embedded/database_files.h"
#include "ops/backup/embedded/stored_backup.h"
#include "ops/text/text.h"
#include "pd/timestamp.h"

#include <nlohmann/json.hpp>

#include <array>
#include <climits>
#include <cstdlib>
#include <optional>
#include <string>
#include <sys/stat.h>
#include <vector>

namespace nokv::cli {
namespace {

constexpr int kBackupScanners = 4;
// These threads mostly wait for syncs, which the file system can combine.
constexpr int kBackupWriters = 8;

std::unique_ptr<Executor> NewBackupThreads(const BackupFlags& flags) {
  return NewThreadPool(flags.names_bucket() ? backup::kParallelRequests
                                            : kBackupScanners + kBackupWriters);
}

// A backup with users has the hashes of their passwords. While this object exists, new files and
// directories are closed to all but their owner and group.
class PrivateNewFiles {
 public:
  explicit PrivateNewFiles(bool has_users) : mask_before_(::umask(S_IRWXG | S_IRWXO)) {
    ::umask(has_users ? mask_before_ | S_IRWXO : mask_before_);
  }

  ~PrivateNewFiles() { ::umask(mask_before_); }

  PrivateNewFiles(const PrivateNewFiles&) = delete;
  PrivateNewFiles& operator=(const PrivateNewFiles&) = delete;

 private:
  const mode_t mask_before_;
};

struct CreatedBackup {
  nlohmann::ordered_json json = {};
  std::string text = {};
  std::vector<uint32_t> deleted = {};
  absl::Status cleanup = {};  // The result of deleting. The backup is complete in any case.
};

template <typename Info>
CreatedBackup DescribeCreated(const BackupFlags& flags, const Info& info) {
  CreatedBackup created;
  created.json = BackupJson(info);
  created.json["copied_bytes"] = info.copied_bytes;
  created.text = fmt::format("backup {} in {}: {}, of which {} were copied", info.id, flags.backups,
                             HumanBytes(info.size_bytes), HumanBytes(info.copied_bytes));
  return created;
}

// A restore that is running now must not make a nightly backup fail.
absl::Status UnlessInUse(const absl::Status& status, backup::Progress& progress) {
  if (!absl::IsFailedPrecondition(status)) return status;
  progress.Say(fmt::format("old backups stay until the next one: {}", StdView(status.message())));
  return absl::OkStatus();
}

// Leaves the backups of other databases than that of backup `newest`.
absl::Status DeleteOldEmbedded(const BackupFlags& flags, uint32_t newest,
                               backup::Progress& progress, std::vector<uint32_t>* deleted) {
  if (flags.retention.keeps_all()) return absl::OkStatus();
  const auto database_of = [&](uint32_t id) {
    return backup::DatabaseOfBackup(vfs::PosixFileSystem(), flags.backups, id);
  };
  ASSIGN_OR_RETURN(const uint64_t own, database_of(newest));
  ASSIGN_OR_RETURN(const std::vector<BackupInfo> infos, ListBackups(flags.backups));
  std::vector<backup::DatedBackup> backups;
  for (const BackupInfo& info : infos) {
    const absl::StatusOr<uint64_t> database = database_of(info.id);
    if (!database.ok()) {
      progress.Say(backup::UnreadableBackupText(info.id, database.status()));
    } else if (*database == own && info.id <= newest) {
      backups.push_back({.id = info.id, .time_ms = info.created_ms});
    }
  }
  for (const uint32_t id : backup::ExpiredBackups(backups, flags.retention)) {
    RETURN_IF_ERROR(DeleteBackup(flags.backups, id));
    deleted->push_back(id);
  }
  return absl::OkStatus();
}

// Leaves the backups of other clusters and databases, and those that have finished after `newest`.
absl::StatusOr<std::vector<uint32_t>> ExpiredInArchive(const backup::Archive& archive,
                                                       const backup::ArchiveInfo& newest,
                                                       const backup::Retention& retention) {
  if (retention.keeps_all()) return std::vector<uint32_t>();
  ASSIGN_OR_RETURN(const backup::Timeline timeline, backup::Timeline::Read(archive));
  std::vector<backup::DatedBackup> backups;
  // Only a follower knows its period. A job beside it counts no backup that a gap has caused.
  const bool has_period = retention.period != absl::ZeroDuration();
  const auto add = [&](const backup::ArchiveInfo& info) {
    backups.push_back(
        {.id = info.id,
         .time_ms = info.timestamp != 0 ? pd::PhysicalMs(info.timestamp) : info.created_ms,
         .is_planned = has_period || !timeline.BeginsChain(info.id)});
  };
  for (const backup::ArchiveInfo& info : timeline.backups()) {
    if (info.status.ok() && info.cluster_id == newest.cluster_id && info.id < newest.id) add(info);
  }
  add(newest);  // It is last, even if a clock was wrong.
  return backup::ExpiredBackups(backups, retention);
}

// Also removes the parts that only interrupted backups have needed.
absl::Status DeleteOldOfCluster(const BackupFlags& flags, backup::Archive& archive,
                                const backup::ArchiveInfo& newest, backup::Progress& progress,
                                std::vector<uint32_t>* deleted) {
  ASSIGN_OR_RETURN(const std::vector<uint32_t> ids,
                   ExpiredInArchive(archive, newest, flags.retention));
  const absl::Status status = archive.Delete(ids, progress);
  if (status.ok()) {
    *deleted = ids;
    return TrimChanges(archive, progress);
  }
  return ids.empty() && absl::IsFailedPrecondition(status) ? absl::OkStatus() : status;
}

// Returns the path without links, and with a slash at its end. Empty if it doesn't exist.
std::string ResolvedDirectory(const std::string& path) {
  std::array<char, PATH_MAX> resolved{};
  return ::realpath(path.c_str(), resolved.data()) ? std::string(resolved.data()) + "/" : "";
}

absl::Status CheckIsEmbedded(const BackupFlags& flags, DB& db) {
  if (!BelongsToCluster(db)) return absl::OkStatus();
  return WithHint(
      FailedPreconditionError(
          "{} is only one part of a cluster, and its backup could not restore it", flags.workdir),
      "back up the running cluster with --pd-addr instead of --workdir");
}

void WarnOfSharedDirectory(const BackupFlags& flags, backup::Progress& progress) {
  const std::string outer = ResolvedDirectory(flags.workdir);
  if (outer.empty() || !ResolvedDirectory(flags.backups).starts_with(outer)) return;
  progress.Say(fmt::format(
      "WARNING: {} is inside the database's directory, so the backups would be lost with it; "
      "keep them on another disk",
      flags.backups));
}

absl::StatusOr<CreatedBackup> ArchiveDatabase(const BackupFlags& flags,
                                              backup::Progress& progress) {
  vfs::FileSystem& disk = vfs::PosixFileSystemWithoutPolling();
  ASSIGN_OR_RETURN(CopySource source,
                   CopySource::Open(flags.workdir, disk, progress, CopySource::Access::kReadOnly));
  RETURN_IF_ERROR(CheckIsEmbedded(flags, source.db()));
  const auto files = backup::FilesOfDatabase(source.db(), disk, source.directory());
  RETURN_IF_ERROR(source.Explain(files.status()));
  const backup::NewBackup wanted{.created_ms = SystemClock().WallMillis(),
                                 .cluster_id = files->database_id,
                                 .scanners = kBackupScanners,
                                 .part_bytes = backup::kFileRowBytes};
  ASSIGN_OR_RETURN(backup::Archive archive,
                   OpenArchive(flags, backup::Archive::Use::kAdd, backup::BackupKind::kEmbedded));
  const auto info = archive.Add(*files->rows, wanted, *NewBackupThreads(flags), progress);
  RETURN_IF_ERROR(WithBackupHint(source.Explain(info.status()), flags));
  source.NoteBackup(info->created_ms);
  WarnOfSharedDirectory(flags, progress);
  CreatedBackup created = DescribeCreated(flags, AsEmbedded(*info));
  created.cleanup =
      UnlessInUse(DeleteOldOfCluster(flags, archive, *info, progress, &created.deleted), progress);
  return created;
}

absl::StatusOr<BackupInfo> AddDatabase(DB& db, const BackupFlags& flags) {
  ASSIGN_OR_RETURN(const std::optional<std::string> settings, db.Get(users::kRowsStart));
  const PrivateNewFiles private_files(settings.has_value());
  return db.Backup(flags.backups);
}

absl::StatusOr<CreatedBackup> BackUpEmbedded(const BackupFlags& flags) {
  ASSIGN_OR_RETURN(const backup::BackupKind kind, KindOfBackups(flags));
  if (kind == backup::BackupKind::kCluster) {
    return WithHint(FailedPreconditionError("{}: has backups of a cluster", flags.backups),
                    "a directory holds one kind of backups: choose another one for this database");
  }
  const std::unique_ptr<backup::Progress> progress = ShowBackupProgress(flags);
  if (flags.needs_archive()) return ArchiveDatabase(flags, *progress);
  CountedFiles files(vfs::PosixFileSystem(), *progress);
  ASSIGN_OR_RETURN(CopySource source, CopySource::Open(flags.workdir, files, *progress));
  RETURN_IF_ERROR(CheckIsEmbedded(flags, source.db()));
  progress->BeginStep("backing up the database", source.db().GetStats().disk_bytes);
  files.StartCounting();
  const absl::StatusOr<BackupInfo> info = AddDatabase(source.db(), flags);
  files.StopCounting();
  RETURN_IF_ERROR(WithBackupHint(source.Explain(info.status()), flags));
  source.NoteBackup(info->created_ms);
  WarnOfSharedDirectory(flags, *progress);
  CreatedBackup created = DescribeCreated(flags, *info);
  created.cleanup =
      UnlessInUse(DeleteOldEmbedded(flags, info->id, *progress, &created.deleted), *progress);
  return created;
}

absl::StatusOr<backup::ArchiveInfo> AddSnapshot(const BackupFlags& flags, backup::Archive& archive,
                                                backup::ClusterSnapshot& snapshot,
                                                backup::Progress& progress) {
  absl::StatusOr<backup::ArchiveInfo> info = archive.Add(snapshot,
                                                         {.created_ms = snapshot.time_ms(),
                                                          .cluster_id = snapshot.cluster_id(),
                                                          .timestamp = snapshot.timestamp(),
                                                          .scanners = kBackupScanners},
                                                         *NewBackupThreads(flags), progress);
  if (info.ok()) {
    if (const absl::Status noted = snapshot.NoteBackup(info->size_bytes); !noted.ok()) {
      progress.Say(fmt::format("the backup is complete, but PD's metrics don't show it: {}",
                               StdView(noted.message())));
    }
    return info;
  }
  // Other errors may be the cluster's, to which advice about the directory doesn't apply.
  const absl::Status& status = info.status();
  const bool is_local = absl::IsResourceExhausted(status) || absl::IsPermissionDenied(status) ||
                        absl::IsCancelled(status);
  return is_local ? WithBackupHint(status, flags) : status;
}

absl::StatusOr<CreatedBackup> BackUpCluster(const BackupFlags& flags) {
  RETURN_IF_ERROR(BackupPdAddress(flags).status());
  const std::unique_ptr<backup::Progress> progress = ShowBackupProgress(flags);
  std::optional<backup::Archive> archive;
  backup::ArchiveInfo info;
  const auto add = [&](backup::ClusterSnapshot& snapshot) -> absl::Status {
    const PrivateNewFiles private_files(snapshot.has_users());
    // This creates the directory, so it waits until the cluster has answered.
    ASSIGN_OR_RETURN(backup::Archive opened, OpenArchive(flags, backup::Archive::Use::kAdd));
    archive.emplace(std::move(opened));
    ASSIGN_OR_RETURN(info, AddSnapshot(flags, *archive, snapshot, *progress));
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(WithClusterSnapshot(flags, *progress, add));
  CreatedBackup created = DescribeCreated(flags, info);
  created.cleanup = UnlessInUse(
      DeleteOldOfCluster(flags, *archive, info, *progress, &created.deleted), *progress);
  return created;
}

}  // namespace

absl::Status RunBackupCreate(const BackupFlags& flags) {
  RETURN_IF_ERROR(CheckIsNamed(flags.backups, "--backups"));
  if (flags.workdir.empty() && !flags.names_cluster()) {
    return WithHint(
        InvalidArgumentError("--workdir, --pd-addr or --config is required"),
        "name an embedded database with --workdir, or a cluster with one of the others");
  }
  ASSIGN_OR_RETURN(CreatedBackup created,
                   flags.names_cluster() ? BackUpCluster(flags) : BackUpEmbedded(flags));
  if (flags.json) {
    if (!flags.retention.keeps_all()) created.json["deleted"] = created.deleted;
    PrintLine(JsonText(created.json));
  } else {
    PrintLine(created.text);
    for (const uint32_t id : created.deleted) PrintLine(fmt::format("deleted backup {}", id));
  }
  if (created.cleanup.ok()) return absl::OkStatus();
  return WithHint(created.cleanup, "the new backup is complete, but older files were not deleted");
}

}  // namespace nokv::cli
