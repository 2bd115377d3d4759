#include "ops/backup/embedded/new_directory.h"

#include "engine/db/files/file_names.h"
#include "engine/db/files/new_database.h"
#include "engine/vfs/directories.h"

#include <utility>
#include <vector>

namespace nokv::backup {
namespace {

// Removes everything in `directory` but the path `kept`.
absl::Status RemoveAllBut(vfs::FileSystem& files, const std::string& directory,
                          const std::string& kept) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(directory));
  for (const std::string& name : names) {
    const std::string path = vfs::JoinPath(directory, name);
    if (path == kept || files.Remove(path).ok()) continue;
    if (files.List(path).ok()) RETURN_IF_ERROR(RemoveAllBut(files, path, kept));
    RETURN_IF_ERROR(files.Remove(path));
  }
  return absl::OkStatus();
}

// The scratch directory is also the mark that DB::Open() looks for. So it is created before the
// first file of the database, and its removal completes the database.
class LockedNewDirectory final : public NewDirectory {
 public:
  LockedNewDirectory(vfs::FileSystem& files, const std::string& path)
      : files_(files),
        path_(path),
        scratch_(vfs::JoinPath(path, kIncompleteMark)),
        work_(vfs::DirectoryOf(scratch_)),
        is_created_(!files.Exists(path)) {}

  absl::Status Prepare(Leftovers leftovers) {
    if (!is_created_) RETURN_IF_ERROR(CheckIsVacant());  // A refused directory gets no lock file.
    RETURN_IF_ERROR(vfs::CreateDirectories(files_, path_));
    ASSIGN_OR_RETURN(lock_, files_.Lock(vfs::JoinPath(path_, kLockFileName)));
    RETURN_IF_ERROR(CheckIsVacant());
    RETURN_IF_ERROR(files_.CreateDirectory(work_));
    RETURN_IF_ERROR(files_.CreateDirectory(scratch_));
    RETURN_IF_ERROR(MoveDatabase(path_, work_));
    RETURN_IF_ERROR(files_.SyncDirectory(std::string(vfs::DirectoryOf(path_))));
    return leftovers == Leftovers::kRemove ? Clear() : RemoveAllBut(files_, scratch_, "");
  }

  const std::string& work_path() const override { return work_; }

  const std::string& scratch_path() const override { return scratch_; }

  absl::Status Clear() override {
    RETURN_IF_ERROR(RemoveAllBut(files_, work_, scratch_));
    RETURN_IF_ERROR(RemoveAllBut(files_, scratch_, ""));
    return files_.SyncDirectory(work_);
  }

  absl::Status Finish() override {
    RETURN_IF_ERROR(MoveDatabase(work_, path_));
    RETURN_IF_ERROR(RemoveWork());
    lock_.reset();
    return absl::OkStatus();
  }

  absl::Status Abandon() override {
    RETURN_IF_ERROR(MoveDatabase(path_, work_));  // After a failed Finish().
    RETURN_IF_ERROR(RemoveWork());
    RETURN_IF_ERROR(files_.Remove(vfs::JoinPath(path_, kLockFileName)));
    lock_.reset();
    return is_created_ ? files_.Remove(path_) : absl::OkStatus();
  }

 private:
  absl::Status CheckIsVacant() const {
    if (files_.Exists(scratch_)) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(path_));
    for (const std::string& name : names) {
      if (name == kLockFileName || IsOfTheVolume(name)) continue;
      if (vfs::JoinPath(path_, name) == work_) {
        const absl::StatusOr<std::vector<std::string>> inside = files_.List(work_);
        if (inside.ok() && inside->empty()) continue;
      }
      return AlreadyExistsError("{} is not empty: it contains '{}'", path_, name);
    }
    return absl::OkStatus();
  }

  absl::Status MoveDatabase(const std::string& from, const std::string& to) {
    RETURN_IF_ERROR(SyncBoth());
    ASSIGN_OR_RETURN(const std::vector<std::string> names, files_.List(from));
    for (const std::string& name : names) {
      if (name == kLockFileName || !ParseFileName(name).has_value()) continue;
      RETURN_IF_ERROR(files_.Rename(vfs::JoinPath(from, name), vfs::JoinPath(to, name)));
    }
    return SyncBoth();
  }

  absl::Status SyncBoth() {
    RETURN_IF_ERROR(files_.SyncDirectory(work_));
    return files_.SyncDirectory(path_);
  }

  absl::Status RemoveWork() {
    RETURN_IF_ERROR(Clear());
    RETURN_IF_ERROR(files_.Remove(scratch_));
    RETURN_IF_ERROR(files_.SyncDirectory(work_));
    return files_.Remove(work_);
  }

  vfs::FileSystem& files_;
  const std::string path_;
  const std::string scratch_;
  const std::string work_;
  const bool is_created_;
  std::unique_ptr<vfs::DirectoryLock> lock_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<NewDirectory>> NewDirectory::Begin(vfs::FileSystem& files,
                                                                  const std::string& path,
                                                                  Leftovers leftovers) {
  // With a slash at the end, DirectoryOf() wouldn't return the parent, which must be synced.
  std::string trimmed = path;
  while (trimmed.size() > 1 && trimmed.back() == '/') trimmed.pop_back();
  auto directory = std::make_unique<LockedNewDirectory>(files, trimmed);
  RETURN_IF_ERROR(directory->Prepare(leftovers));
  return directory;
}

}  // namespace nokv::backup
