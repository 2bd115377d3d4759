// `nokv backup restore`: restores a backup of either kind into a directory or into a cluster.
//
// Each direction first checks the target, which is quick, and then the whole backup. Only then does
// it write data or close the cluster.
#include "cmd/nokv/layout.h"
#include "cmd/nokv/transfer/backup.h"
#include "cmd/nokv/transfer/backup_counted_files.h"
#include "cmd/nokv/transfer/cluster_target.h"
#include "cmd/nokv/transfer/progress_line.h"
#include "ops/backup/embedded/embedded_restore.h"
#include "ops/backup/embedded/embedded_rows.h"
#include "ops/backup/embedded/new_directory.h"
#include "ops/backup/embedded/stored_backup.h"
#include "ops/text/text.h"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstdio>
#include <functional>
#include <string>
#include <vector>

namespace nokv::cli {
namespace {

using backup::RestoredUsers;

constexpr size_t kKeptUsersShownMax = 10;
constexpr int kRestoreCheckThreads = 4;
constexpr uint64_t kRestoreMemoryBytes = 256 << 20;

// --rate limits only the copy, not the check before it.
std::unique_ptr<backup::Progress> ShowCheckProgress(const BackupFlags& flags) {
  return ShowProgress({.json = flags.json});
}

// Calls `fill` for the new directory --to. Leaves nothing behind if that fails.
absl::Status FillNewDirectory(const BackupFlags& flags,
                              const std::function<absl::Status(backup::NewDirectory&)>& fill) {
  const auto directory = backup::NewDirectory::Begin(vfs::PosixFileSystem(), flags.to,
                                                     backup::NewDirectory::Leftovers::kRemove);
  if (absl::IsAlreadyExists(directory.status())) {
    return WithHint(directory.status(),
                    "choose a directory for --to that is empty or does not exist yet");
  }
  RETURN_IF_ERROR(WithBackupHint(directory.status(), flags));
  absl::Status status = fill(**directory);
  if (status.ok()) status = (*directory)->Finish();
  if (!status.ok()) (*directory)->Abandon().IgnoreError();  // Else the next run cleans up.
  return WithBackupHint(status, flags);
}

absl::Status EmbeddedToDirectory(const BackupFlags& flags, backup::Progress& progress) {
  ASSIGN_OR_RETURN(const BackupInfo info, FindEmbeddedBackup(flags));
  return FillNewDirectory(flags, [&](backup::NewDirectory& directory) -> absl::Status {
    CountedFiles files(vfs::PosixFileSystem(), progress);
    files.StartCounting();
    progress.BeginStep("restoring the files", info.size_bytes);
    // RestoreBackup() checks the files as it copies them. It needs an empty directory, which
    // work_path() is not.
    const std::string& scratch = directory.scratch_path();
    RETURN_IF_ERROR(RestoreBackup(flags.backups, flags.id, scratch, &files));
    ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(scratch));
    for (const std::string& name : names) {
      RETURN_IF_ERROR(
          files.Rename(vfs::JoinPath(scratch, name), vfs::JoinPath(directory.work_path(), name)));
    }
    return files.SyncDirectory(scratch);
  });
}

absl::Status ClusterToDirectory(const BackupFlags& flags, backup::RowSource& rows,
                                backup::Progress& progress) {
  return FillNewDirectory(flags, [&](backup::NewDirectory& directory) -> absl::Status {
    // This reads every part, so it also finds all damage.
    RETURN_IF_ERROR(backup::CheckFitsEmbedded(rows, *ShowCheckProgress(flags)));
    Options options;
    options.directory = directory.work_path();
    options.memory_bytes = kRestoreMemoryBytes;
    ASSIGN_OR_RETURN(const std::unique_ptr<DB> db, DB::Open(options));
    return backup::StoreRows(rows, *db, progress);
  });
}

backup::RestoreOptions RestoreOptionsOf(const BackupFlags& flags, std::string source) {
  return {.source = std::move(source),
          .description = fmt::format("backup {} of {}", flags.id,
                                     vfs::PosixFileSystem().AbsolutePath(flags.backups)),
          .starts_over = flags.starts_over};
}

absl::StatusOr<RestoredUsers> FillCluster(const std::string& pd_address,
                                          const net::Credentials& credentials,
                                          const backup::RestoreOptions& options,
                                          backup::RowSource& rows, backup::Progress& progress) {
  ASSIGN_OR_RETURN(const std::unique_ptr<backup::ClusterRestore> restore,
                   BeginClusterTarget(pd_address, credentials, options, progress));
  if (restore->is_continued()) progress.Say("continuing an interrupted restore");
  absl::Status status = restore->Copy(rows, progress);
  if (status.ok()) status = restore->Finish(progress);
  if (status.ok()) return restore->restored_users();
  if (StdView(status.message()).find('\n') != std::string_view::npos) return status;
  return WithHint(status,
                  "the cluster stays in restore mode and refuses clients; run the same command "
                  "again to continue");
}

absl::StatusOr<RestoredUsers> EmbeddedToCluster(const BackupFlags& flags,
                                                const std::string& pd_address,
                                                backup::Progress& progress) {
  ASSIGN_OR_RETURN(const BackupInfo info, FindEmbeddedBackup(flags));
  const auto stored = backup::StoredBackup::Open(vfs::PosixFileSystem(), flags.backups, flags.id);
  const auto verify = [&] {
    const std::unique_ptr<backup::Progress> check = ShowCheckProgress(flags);
    check->BeginStep("checking the backup", info.size_bytes);
    return VerifyEmbeddedBackup(flags, flags.id, *check);
  };
  // Verifying names the stored file and the cause, which the engine's recovery can't.
  if (absl::IsDataLoss(stored.status())) RETURN_IF_ERROR(verify());
  RETURN_IF_ERROR(WithBackupHint(stored.status(), flags));
  backup::RestoreOptions options =
      RestoreOptionsOf(flags, "embedded backup " + (*stored)->fingerprint());
  ASSIGN_OR_RETURN(const auto credentials, CredentialsOf(flags.credentials, flags.config));
  RETURN_IF_ERROR(CheckClusterTarget(pd_address, credentials, options));

  RETURN_IF_ERROR(verify());
  DB& db = (*stored)->db();
  const auto rows = backup::CheckedRowsOf(db, *ShowCheckProgress(flags));
  RETURN_IF_ERROR(WithBackupHint(rows.status(), flags));
  ASSIGN_OR_RETURN(options.timestamp, backup::HighestCollectionId(db));
  return FillCluster(pd_address, credentials, options, **rows, progress);
}

// `pd_address` is empty for a restore into a directory.
absl::StatusOr<RestoredUsers> RestoreClusterBackup(const BackupFlags& flags,
                                                   const std::string& pd_address,
                                                   backup::Progress& progress) {
  ASSIGN_OR_RETURN(const backup::Archive archive, OpenArchive(flags, backup::Archive::Use::kRead));
  const auto opened = archive.Rows(flags.id);
  RETURN_IF_ERROR(WithBackupHint(opened.status(), flags));
  backup::ArchivedRows& rows = **opened;
  if (pd_address.empty()) {
    RETURN_IF_ERROR(ClusterToDirectory(flags, rows, progress));
    return RestoredUsers();
  }

  backup::RestoreOptions options = RestoreOptionsOf(flags, "cluster backup " + rows.Fingerprint());
  options.timestamp = rows.list().timestamp;
  ASSIGN_OR_RETURN(const auto credentials, CredentialsOf(flags.credentials, flags.config));
  RETURN_IF_ERROR(CheckClusterTarget(pd_address, credentials, options));
  const absl::Status verified = archive.Verify({&flags.id, 1}, *NewThreadPool(kRestoreCheckThreads),
                                               *ShowCheckProgress(flags));
  RETURN_IF_ERROR(WithBackupHint(verified, flags));
  return FillCluster(pd_address, credentials, options, rows, progress);
}

// The result is empty for a directory, which simply gets all users.
absl::StatusOr<RestoredUsers> RestoreAnyBackup(const BackupFlags& flags,
                                               const std::string& pd_address) {
  ASSIGN_OR_RETURN(const backup::BackupKind kind, KindOfBackups(flags));
  const std::unique_ptr<backup::Progress> progress = ShowBackupProgress(flags);
  if (kind == backup::BackupKind::kCluster)
    return RestoreClusterBackup(flags, pd_address, *progress);
  if (flags.names_cluster()) return EmbeddedToCluster(flags, pd_address, *progress);
  RETURN_IF_ERROR(EmbeddedToDirectory(flags, *progress));
  return RestoredUsers();
}

std::string UncheckedWarning(const RestoredUsers& users) {
  const std::string_view reason = users.why_not_checking;
  return fmt::format(
      "the backup had authentication enabled, but the cluster is open WITHOUT authentication: {}; "
      "correct this, then run `nokv auth enable`",
      reason.substr(0, reason.find('\n')));
}

nlohmann::ordered_json RestoredUsersJson(const RestoredUsers& users) {
  nlohmann::ordered_json kept = nlohmann::ordered_json::array();
  for (const std::string& name : users.kept_names) kept.push_back(Escape(name));
  return {
      {"restored", users.restored}, {"kept", std::move(kept)}, {"is_checking", users.is_checking}};
}

std::string RestoredUsersText(const RestoredUsers& users) {
  std::string text =
      fmt::format("restored {}; authentication is {}", Counted(users.restored, "user", "users"),
                  users.is_checking ? "enabled" : "disabled");
  const size_t shown = std::min(users.kept_names.size(), kKeptUsersShownMax);
  for (size_t i = 0; i < shown; ++i) {
    text += i == 0 ? "\nthe cluster keeps its own passwords and permissions for: " : ", ";
    text += Escape(users.kept_names[i]);
  }
  if (shown < users.kept_names.size())
    text += fmt::format(" and {} more", users.kept_names.size() - shown);
  return text;
}

void PrintClusterRestore(const BackupFlags& flags, const std::string& pd_address,
                         const RestoredUsers& users) {
  const bool has_users = users.restored > 0 || !users.kept_names.empty();
  const bool has_warning = !users.why_not_checking.empty();
  if (flags.json) {
    nlohmann::ordered_json result = {{"id", flags.id}, {"pd_address", pd_address}};
    if (has_users) result["users"] = RestoredUsersJson(users);
    if (has_warning) result["warning"] = UncheckedWarning(users);
    return PrintLine(JsonText(result));
  }
  PrintLine(fmt::format("restored backup {} to the cluster at {}", flags.id, pd_address));
  if (has_users) PrintLine(RestoredUsersText(users));
  if (!has_warning) return;
  std::fflush(stdout);
  std::fputs(fmt::format("nokv: WARNING: {}\n", UncheckedWarning(users)).c_str(), stderr);
}

}  // namespace

absl::Status RunBackupRestore(const BackupFlags& flags) {
  std::string pd_address;
  if (flags.names_cluster()) {
    ASSIGN_OR_RETURN(pd_address, BackupPdAddress(flags));
  } else if (flags.to.empty()) {
    return WithHint(InvalidArgumentError("--to, --pd-addr or --config is required"),
                    "name a new directory with --to, or an empty cluster with one of the others");
  }
  ASSIGN_OR_RETURN(const RestoredUsers users, RestoreAnyBackup(flags, pd_address));
  if (flags.names_cluster()) {
    PrintClusterRestore(flags, pd_address, users);
  } else if (flags.json) {
    PrintLine(JsonText({{"id", flags.id}, {"directory", flags.to}}));
  } else {
    PrintLine(fmt::format("restored backup {} to {}", flags.id, flags.to));
  }
  return absl::OkStatus();
}

}  // namespace nokv::cli
