// DB::Backup(), and the functions of engine/backup.h, which need no open database.
//
// A backup copies the files of one state of the database while writes go on. The database doesn't
// remove files that are open, so the backup keeps all of its files open.
#include "engine/backup.h"

#include "engine/db/backup/backup_directory.h"
#include "engine/db/backup/frozen_state.h"
#include "engine/db/db_impl.h"
#include "engine/db/files/file_check.h"
#include "engine/db/files/file_names.h"
#include "engine/vfs/directories.h"

#include <utility>

namespace nokv {
namespace {

BackupInfo InfoOf(uint32_t id, const BackupList& list) {
  BackupInfo info{.id = id, .created_ms = list.created_ms, .files = list.files.size()};
  for (const BackupFile& file : list.files) info.size_bytes += file.size_bytes;
  return info;
}

vfs::FileSystem& FilesOr(vfs::FileSystem* files) {
  return files != nullptr ? *files : vfs::PosixFileSystem();
}

// Verifies the checksums in the stored copy of a file of the database in `directory`. Checking the
// original would miss damage that only the page cache had.
absl::Status CheckStored(const vfs::FileSystem& files, const BackupDirectory& target,
                         const std::string& directory, const BackupFile& file) {
  const std::string path = vfs::JoinPath(target.path(), file.StoredName());
  absl::Status status = CheckWholeFile(files, path, directory, file.name);
  if (!absl::IsDataLoss(status) || target.Check(file, /*copy_to=*/"").ok()) return status;
  return DataLossError(
      "{}: was damaged after it was copied; check the disk, and make the backup again", path);
}

}  // namespace

// Opens the log segments that the state needs. A version keeps its own files open, but not the
// segments that are kept for groups. The segments from its log boundary on belong to the memtables.
absl::Status DBImpl::OpenFrozen(FrozenState* state,
                                std::vector<std::shared_ptr<const log::Segment>>* segments) {
  ASSIGN_OR_RETURN(*state, Freeze());
  const auto open = [&](uint32_t number) -> absl::Status {
    ASSIGN_OR_RETURN(auto segment, live_files_->OpenLogSegment(number));
    segments->push_back(std::move(segment));
    return absl::OkStatus();
  };
  for (const auto& [number, size] : state->version->held_segments()) RETURN_IF_ERROR(open(number));
  for (uint32_t number = state->version->log_boundary(); number < state->segments_end; ++number) {
    RETURN_IF_ERROR(open(number));
  }
  return absl::OkStatus();
}

absl::StatusOr<BackupInfo> DBImpl::Backup(const std::string& directory) {
  RETURN_IF_ERROR(CheckMayCopy());
  ASSIGN_OR_RETURN(BackupDirectory target,
                   BackupDirectory::Open(files_, directory, BackupDirectory::Use::kCreate));
  FrozenState state;
  std::vector<std::shared_ptr<const log::Segment>> segments;
  live_files_->HoldRemovals();
  const absl::Status opened = OpenFrozen(&state, &segments);
  live_files_->ReleaseRemovals();
  absl::StatusOr<BackupInfo> info =
      opened.ok() ? CopyState(state, &target) : absl::StatusOr<BackupInfo>(opened);
  state = {};
  segments.clear();
  OnStateReleased();  // Purges files that became obsolete meanwhile.
  return info;
}

absl::StatusOr<BackupInfo> DBImpl::CopyState(const FrozenState& state, BackupDirectory* target) {
  BackupList list{.created_ms = clock_.WallMillis()};
  std::map<std::string, BackupFile> known;
  {
    MutexLock lock(backup_mutex_);
    known = backed_up_;
  }
  // Forget files that the database no longer has.
  std::map<std::string, BackupFile> backed_up;
  std::vector<std::string> copied = state.FileNames();
  const size_t sealed = copied.size();  // Open() has checked the others.
  copied.insert(copied.end(), state.unsealed.begin(), state.unsealed.end());
  for (const std::string& name : copied) {
    const auto earlier = known.find(name);
    const std::string path = vfs::JoinPath(options_.directory, name);
    ASSIGN_OR_RETURN(
        BackupFile file,
        target->Store(path, name, earlier == known.end() ? nullptr : &earlier->second));
    // A hash proves only that the copy equals the original, which may be damaged.
    const bool is_checked = earlier != known.end() && earlier->second.hash == file.hash;
    if (!is_checked && list.files.size() < sealed) {
      RETURN_IF_ERROR(damage_.Noted(CheckStored(files_, *target, options_.directory, file)));
    }
    backed_up.emplace(name, file);
    list.files.push_back(std::move(file));
  }
  if (!options_.read_only) RETURN_IF_ERROR(WriteManifest(state, target->unfinished()));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(target->unfinished()));
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(list.files.emplace_back(), target->Adopt(name));
  }
  ASSIGN_OR_RETURN(const uint32_t id, target->Add(list));
  {
    MutexLock lock(backup_mutex_);
    backed_up_ = std::move(backed_up);
  }
  BackupInfo info = InfoOf(id, list);
  info.copied_bytes = target->copied_bytes();
  return info;
}

absl::StatusOr<std::vector<BackupInfo>> ListBackups(const std::string& directory,
                                                    vfs::FileSystem* files) {
  ASSIGN_OR_RETURN(const BackupDirectory opened,
                   BackupDirectory::Open(FilesOr(files), directory, BackupDirectory::Use::kRead));
  std::vector<BackupInfo> backups;
  for (const auto& [id, list] : opened.lists()) {
    backups.push_back(list.ok() ? InfoOf(id, *list)
                                : BackupInfo{.id = id, .status = list.status()});
  }
  return backups;
}

absl::Status VerifyBackup(const std::string& directory, uint32_t id, vfs::FileSystem* files) {
  ASSIGN_OR_RETURN(const BackupDirectory opened,
                   BackupDirectory::Open(FilesOr(files), directory, BackupDirectory::Use::kRead));
  ASSIGN_OR_RETURN(const BackupList list, opened.Find(id));
  for (const BackupFile& file : list.files) RETURN_IF_ERROR(opened.Check(file, /*copy_to=*/""));
  return absl::OkStatus();
}

absl::Status RestoreBackup(const std::string& directory, uint32_t id, const std::string& target,
                           vfs::FileSystem* files) {
  vfs::FileSystem& disk = FilesOr(files);
  ASSIGN_OR_RETURN(const BackupDirectory opened,
                   BackupDirectory::Open(disk, directory, BackupDirectory::Use::kRead));
  ASSIGN_OR_RETURN(const BackupList list, opened.Find(id));
  const std::string path = disk.AbsolutePath(target);
  RETURN_IF_ERROR(vfs::CreateDirectories(disk, path));
  ASSIGN_OR_RETURN(const std::vector<std::string> present, disk.List(path));
  if (!present.empty()) {
    return AlreadyExistsError("{}: contains '{}'; choose an empty directory", target,
                              present.front());
  }
  // Copy CURRENT last: Open() refuses a directory without it, and so an incomplete copy.
  const BackupFile* current = nullptr;
  for (const BackupFile& file : list.files) {
    if (file.name == lsm::kCurrentFileName) {
      current = &file;
    } else {
      RETURN_IF_ERROR(opened.Check(file, vfs::JoinPath(path, file.name)));
    }
  }
  if (current == nullptr) return DataLossError("{}: backup {} has no CURRENT", directory, id);
  RETURN_IF_ERROR(disk.SyncDirectory(path));
  RETURN_IF_ERROR(disk.SyncDirectory(std::string(vfs::DirectoryOf(path))));
  const std::string name = vfs::JoinPath(path, lsm::kCurrentFileName);
  RETURN_IF_ERROR(opened.Check(*current, name + ".tmp"));
  RETURN_IF_ERROR(disk.Rename(name + ".tmp", name));
  return disk.SyncDirectory(path);
}

absl::Status DeleteBackup(const std::string& directory, uint32_t id, vfs::FileSystem* files) {
  ASSIGN_OR_RETURN(BackupDirectory opened,
                   BackupDirectory::Open(FilesOr(files), directory, BackupDirectory::Use::kChange));
  return opened.Delete(id);
}

}  // namespace nokv
