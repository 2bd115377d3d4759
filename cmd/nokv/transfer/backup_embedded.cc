// Reads a backup of an embedded database: the engine's own copy of its files, or an archive of
// them.
#include "cmd/nokv/transfer/backup.h"
#include "cmd/nokv/transfer/backup_counted_files.h"
#include "cmd/nokv/transfer/progress_line.h"
#include "ops/backup/archive/file_rows.h"

#include <string>
#include <sys/stat.h>
#include <utility>
#include <vector>

namespace nokv::cli {
namespace {

using TargetCheck = std::function<absl::Status(const std::string&)>;

// The engine can't read an archive in place, so this is a temporary copy.
class StagedBackup final : public backup::StoredBackup {
 public:
  StagedBackup(std::unique_ptr<backup::NewDirectory> directory, std::string fingerprint)
      : directory_(std::move(directory)), fingerprint_(std::move(fingerprint)) {}

  ~StagedBackup() override {
    db_.reset();
    directory_->Abandon().IgnoreError();  // Else the next run cleans up.
  }

  StagedBackup(const StagedBackup&) = delete;
  StagedBackup& operator=(const StagedBackup&) = delete;

  const std::string& path() const { return directory_->work_path(); }

  absl::Status OpenCopy() {
    ASSIGN_OR_RETURN(db_, OpenReadOnly(path(), nullptr));
    return absl::OkStatus();
  }

  DB& db() override { return *db_; }

  std::string fingerprint() const override { return fingerprint_; }

 private:
  const std::unique_ptr<backup::NewDirectory> directory_;
  const std::string fingerprint_;
  std::unique_ptr<DB> db_;
};

absl::Status WithArchivedFiles(const BackupFlags& flags,
                               const std::function<absl::Status(backup::ArchivedRows&)>& act) {
  ASSIGN_OR_RETURN(const backup::Archive archive,
                   OpenArchive(flags, backup::Archive::Use::kRead, backup::BackupKind::kEmbedded));
  const auto rows = archive.Rows(flags.id);
  return WithBackupHint(rows.ok() ? act(**rows) : rows.status(), flags);
}

absl::Status ExtractFiles(backup::ArchivedRows& rows, const std::string& directory,
                          backup::Progress& progress) {
  uint64_t total_bytes = 0;
  for (const backup::PartRef& page : rows.list().pages) total_bytes += page.data_bytes;
  progress.BeginStep("restoring the files", total_bytes);
  return backup::WriteFileRows(rows, vfs::PosixFileSystem(), directory, progress);
}

absl::StatusOr<std::unique_ptr<backup::StoredBackup>> StageBackup(const BackupFlags& flags,
                                                                  const TargetCheck& check_target) {
  constexpr std::string_view kHint = "name an empty directory with enough space with --staging";
  std::unique_ptr<StagedBackup> staged;
  const auto stage = [&](backup::ArchivedRows& rows) -> absl::Status {
    RETURN_IF_ERROR(check_target(rows.Fingerprint()));
    auto directory = backup::NewDirectory::Begin(vfs::PosixFileSystem(), flags.staging,
                                                 backup::NewDirectory::Leftovers::kRemove);
    if (!directory.ok()) return WithHint(directory.status(), kHint);
    staged = std::make_unique<StagedBackup>(*std::move(directory), rows.Fingerprint());
    ::chmod(staged->path().c_str(), S_IRWXU);  // The copy is not encrypted.
    const absl::Status status = ExtractFiles(rows, staged->path(), *ShowBackupProgress(flags));
    return absl::IsResourceExhausted(status) ? WithHint(status, kHint) : status;
  };
  RETURN_IF_ERROR(WithArchivedFiles(flags, stage));
  RETURN_IF_ERROR(staged->OpenCopy());
  return staged;
}

}  // namespace

absl::Status RestoreEmbeddedFiles(const BackupFlags& flags, backup::NewDirectory& directory,
                                  backup::Progress& progress) {
  if (flags.needs_archive()) {
    return WithArchivedFiles(flags, [&](backup::ArchivedRows& rows) {
      return ExtractFiles(rows, directory.work_path(), progress);
    });
  }
  ASSIGN_OR_RETURN(const BackupInfo info, FindEmbeddedBackup(flags));
  CountedFiles files(vfs::PosixFileSystem(), progress);
  files.StartCounting();
  progress.BeginStep("restoring the files", info.size_bytes);
  // RestoreBackup() needs an empty directory, which work_path() is not.
  const std::string& scratch = directory.scratch_path();
  RETURN_IF_ERROR(RestoreBackup(flags.backups, flags.id, scratch, &files));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(scratch));
  for (const std::string& name : names) {
    RETURN_IF_ERROR(
        files.Rename(vfs::JoinPath(scratch, name), vfs::JoinPath(directory.work_path(), name)));
  }
  return files.SyncDirectory(scratch);
}

absl::StatusOr<std::unique_ptr<backup::StoredBackup>> OpenEmbeddedBackup(
    const BackupFlags& flags, const TargetCheck& check_target) {
  if (flags.needs_archive()) return StageBackup(flags, check_target);
  ASSIGN_OR_RETURN(const BackupInfo info, FindEmbeddedBackup(flags));
  auto stored = backup::StoredBackup::Open(vfs::PosixFileSystem(), flags.backups, flags.id);
  const auto verify = [&] {
    const std::unique_ptr<backup::Progress> check = ShowProgress({.json = flags.json});
    check->BeginStep("checking the backup", info.size_bytes);
    return VerifyEmbeddedBackup(flags, flags.id, *check);
  };
  // Verifying names the stored file and the cause, which the engine's recovery can't.
  if (absl::IsDataLoss(stored.status())) RETURN_IF_ERROR(verify());
  RETURN_IF_ERROR(WithBackupHint(stored.status(), flags));
  RETURN_IF_ERROR(check_target((*stored)->fingerprint()));
  RETURN_IF_ERROR(verify());
  return stored;
}

}  // namespace nokv::cli
