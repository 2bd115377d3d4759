#include "ops/backup/embedded/stored_backup.h"

#include "engine/db/backup/backup_directory.h"
#include "engine/db/files/file_names.h"
#include "ops/backup/embedded/database_files.h"

#include <xxhash.h>

#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace nokv::backup {
namespace {

constexpr uint64_t kStoredBackupMemoryBytes = 64 << 20;

// Shows the files of one backup as a read-only directory, under their names in the database.
class BackupFiles final : public vfs::FileSystem {
 public:
  BackupFiles(vfs::FileSystem& disk, const std::string& backups, uint32_t id,
              const BackupList& list)
      : disk_(disk), directory_(vfs::JoinPath(backups, fmt::format("{:06}.backup", id))) {
    for (const BackupFile& file : list.files) {
      paths_[vfs::JoinPath(directory_, file.name)] = vfs::JoinPath(backups, file.StoredName());
    }
  }

  const std::string& directory() const { return directory_; }

  absl::StatusOr<std::unique_ptr<vfs::ReadableFile>> OpenRead(
      const std::string& path) const override {
    ASSIGN_OR_RETURN(const std::string stored, Find(path));
    return disk_.OpenRead(stored);
  }

  absl::StatusOr<std::unique_ptr<vfs::SegmentFile>> OpenSegment(
      const std::string& path, const vfs::SegmentOptions& options) override {
    if (!options.read_only) return Refuse(path);
    ASSIGN_OR_RETURN(const std::string stored, Find(path));
    return disk_.OpenSegment(stored, options);
  }

  absl::StatusOr<std::vector<std::string>> List(const std::string& path) const override {
    if (path != directory_) return NotFoundError("{}: is not a directory of the backup", path);
    std::vector<std::string> names;
    names.reserve(paths_.size());
    for (const auto& [shown, stored] : paths_) names.push_back(shown.substr(path.size() + 1));
    return names;
  }

  absl::StatusOr<uint64_t> FileSize(const std::string& path) const override {
    ASSIGN_OR_RETURN(const std::string stored, Find(path));
    return disk_.FileSize(stored);
  }

  bool Exists(const std::string& path) const override {
    return path == directory_ || paths_.contains(path);
  }

  absl::StatusOr<uint64_t> LinkCount(const std::string&) const override { return 1; }

  absl::StatusOr<uint64_t> FreeBytes(const std::string&) const override { return 0; }

  uint64_t MemoryBytes() const override { return disk_.MemoryBytes(); }

  uint64_t BootId() const override { return disk_.BootId(); }

  absl::StatusOr<std::unique_ptr<vfs::WritableFile>> Create(const std::string& path) override {
    return Refuse(path);
  }

  absl::StatusOr<std::unique_ptr<vfs::WritableFile>> OpenAppend(const std::string& path) override {
    return Refuse(path);
  }

  absl::StatusOr<std::unique_ptr<vfs::SegmentFile>> CreateSegment(
      const std::string& path, const vfs::SegmentOptions&) override {
    return Refuse(path);
  }

  absl::StatusOr<std::unique_ptr<vfs::DirectoryLock>> Lock(const std::string& path) override {
    return Refuse(path);
  }

  absl::Status Rename(const std::string& from, const std::string&) override { return Refuse(from); }

  absl::Status Remove(const std::string& path) override { return Refuse(path); }

  absl::Status Link(const std::string& from, const std::string&) override { return Refuse(from); }

  absl::Status CreateDirectory(const std::string& path) override { return Refuse(path); }

  absl::Status SyncDirectory(const std::string& path) override { return Refuse(path); }

 private:
  static absl::Status Refuse(const std::string& path) {
    return PermissionDeniedError("{}: a backup can only be read", path);
  }

  absl::StatusOr<std::string> Find(const std::string& path) const {
    const auto found = paths_.find(path);
    if (found == paths_.end()) return NotFoundError("{}: is not in the backup", path);
    return found->second;
  }

  vfs::FileSystem& disk_;
  const std::string directory_;
  std::map<std::string, std::string> paths_;
};

class OpenBackup final : public StoredBackup {
 public:
  OpenBackup(vfs::FileSystem& disk, BackupDirectory backups, uint32_t id, BackupList list)
      : disk_(disk),
        backups_(std::move(backups)),
        list_(std::move(list)),
        files_(disk, backups_.path(), id, list_) {}

  absl::Status Load() {
    RETURN_IF_ERROR(CheckFiles(FileKind::kManifest));
    Options options;
    options.directory = files_.directory();
    options.read_only = true;
    options.background_work = false;
    options.memory_bytes = kStoredBackupMemoryBytes;
    options.environment.files = &files_;
    RecoveryReport report;
    ASSIGN_OR_RETURN(db_, DB::Open(options, &report));
    // Recovery takes damage at the end of the log for the result of a crash.
    return report.bytes_cut > 0 ? CheckFiles(FileKind::kSegment) : absl::OkStatus();
  }

  DB& db() override { return *db_; }

  std::string fingerprint() const override {
    const std::string list = list_.Encode();
    const XXH128_hash_t hash = XXH3_128bits(list.data(), list.size());
    return fmt::format("{:016x}{:016x}", hash.high64, hash.low64);
  }

 private:
  // Checks the sizes of all files, and the hashes of CURRENT and of one kind. The engine checks
  // tables and values when it reads them.
  absl::Status CheckFiles(FileKind hashed) const {
    for (const BackupFile& file : list_.files) {
      const std::optional<FileName> name = ParseFileName(file.name);
      const absl::StatusOr<uint64_t> size =
          disk_.FileSize(vfs::JoinPath(backups_.path(), file.StoredName()));
      const bool is_hashed = !name || name->kind == hashed || name->kind == FileKind::kCurrent;
      if (is_hashed || !size.ok() || *size != file.size_bytes) {
        RETURN_IF_ERROR(backups_.Check(file, /*copy_to=*/""));
      }
    }
    return absl::OkStatus();
  }

  vfs::FileSystem& disk_;
  const BackupDirectory backups_;  // Its lock prevents deletions.
  const BackupList list_;
  BackupFiles files_;
  std::unique_ptr<DB> db_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<StoredBackup>> StoredBackup::Open(vfs::FileSystem& files,
                                                                 const std::string& directory,
                                                                 uint32_t id) {
  ASSIGN_OR_RETURN(BackupDirectory backups,
                   BackupDirectory::Open(files, directory, BackupDirectory::Use::kRead));
  ASSIGN_OR_RETURN(BackupList list, backups.Find(id));
  auto backup = std::make_unique<OpenBackup>(files, std::move(backups), id, std::move(list));
  RETURN_IF_ERROR(backup->Load());
  return std::unique_ptr<StoredBackup>(std::move(backup));
}

absl::StatusOr<uint64_t> DatabaseOfBackup(vfs::FileSystem& files, const std::string& directory,
                                          uint32_t id) {
  ASSIGN_OR_RETURN(const BackupDirectory backups,
                   BackupDirectory::Open(files, directory, BackupDirectory::Use::kRead));
  ASSIGN_OR_RETURN(const BackupList list, backups.Find(id));
  const BackupFiles shown(files, backups.path(), id, list);
  return ReadDatabaseId(shown, shown.directory());
}

}  // namespace nokv::backup
