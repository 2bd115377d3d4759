#include "ops/backup/objects/directory_store.h"

#include "engine/base/mutex.h"
#include "engine/base/random.h"
#include "engine/vfs/directories.h"

#include <algorithm>
#include <atomic>
#include <set>
#include <vector>

namespace nokv::backup {
namespace {

class DirectoryStore final : public ObjectStore {
 public:
  DirectoryStore(vfs::FileSystem& files, const std::string& directory)
      : files_(files), root_(files.AbsolutePath(directory)) {
    while (root_.size() > 1 && root_.back() == '/') root_.pop_back();
  }

  absl::Status Create(const std::string& name, std::string_view bytes) override {
    const absl::Status status = Write(name, bytes, IfPresent::kFail);
    RETURN_IF_ERROR(absl::IsAlreadyExists(status) ? CheckHasBytes(name, bytes) : status);
    return Sync(FolderOf(name));
  }

  absl::Status Put(const std::string& name, std::string_view bytes) override {
    return Write(name, bytes, IfPresent::kReplace);
  }

  absl::StatusOr<std::string> Get(const std::string& name, uint64_t size_max) override {
    return vfs::ReadFile(files_, PathOf(name), size_max);
  }

  absl::Status List(const Listing& listing, ObjectVisitor visit) override {
    if (!files_.Exists(PathOf(listing.folder))) return absl::OkStatus();
    ASSIGN_OR_RETURN(std::vector<std::string> entries, files_.List(PathOf(listing.folder)));
    return Walk(listing, std::move(entries), visit).status();
  }

  absl::Status Delete(const std::string& name) override {
    const absl::Status status = files_.Remove(PathOf(name));
    return absl::IsNotFound(status) ? absl::OkStatus() : status;
  }

  absl::Status Sync(const std::string& folder) override {
    const absl::Status status = files_.SyncDirectory(PathOf(folder));
    if (!absl::IsNotFound(status)) RETURN_IF_ERROR(status);
    MutexLock lock(mutex_);  // No other call may return before these syncs have ended.
    for (const std::string& path : unsynced_parents_) RETURN_IF_ERROR(files_.SyncDirectory(path));
    unsynced_parents_.clear();
    return absl::OkStatus();
  }

  std::string PathOf(std::string_view name) const override {
    return name.empty() ? root_ : vfs::JoinPath(root_, name);
  }

  vfs::FileSystem* files() const override { return &files_; }

 private:
  enum class IfPresent { kFail, kReplace };

  absl::Status CreateFolder(const std::string& folder) {
    MutexLock lock(mutex_);
    if (folders_.contains(folder)) return absl::OkStatus();
    RETURN_IF_ERROR(vfs::CreateDirectories(files_, PathOf(folder)));
    // A killed process may have left folders whose names are not durable.
    for (std::string name = folder; folders_.insert(name).second; name = FolderOf(name)) {
      unsynced_parents_.emplace(vfs::DirectoryOf(PathOf(name)));
    }
    return absl::OkStatus();
  }

  // Another process may have removed the unfinished file or an empty folder.
  absl::Status Write(const std::string& name, std::string_view bytes, IfPresent if_present) {
    absl::Status status = WriteOnce(name, bytes, if_present);
    if (!absl::IsNotFound(status) || !files_.Exists(root_)) return status;
    {
      MutexLock lock(mutex_);
      folders_.clear();
    }
    return WriteOnce(name, bytes, if_present);
  }

  absl::Status WriteOnce(const std::string& name, std::string_view bytes, IfPresent if_present) {
    RETURN_IF_ERROR(CreateFolder(kUnfinishedFolder));
    RETURN_IF_ERROR(CreateFolder(FolderOf(name)));
    const std::string path = PathOf(name);
    const std::string temporary = PathOf(fmt::format("{}/{:x}", kUnfinishedFolder, ++temporary_));
    ASSIGN_OR_RETURN(const std::unique_ptr<vfs::WritableFile> file, files_.Create(temporary));
    absl::Status status = file->Append(bytes);
    if (status.ok()) status = file->Sync();
    const bool replaces = if_present == IfPresent::kReplace;
    if (status.ok()) status = replaces ? files_.Rename(temporary, path) : Link(temporary, path);
    if (!status.ok() || !replaces) files_.Remove(temporary).IgnoreError();
    return status;
  }

  // On a file system without hard links, a lock makes the test and the rename one step.
  absl::Status Link(const std::string& from, const std::string& to) {
    absl::Status linked = files_.Link(from, to);
    if (linked.ok() || absl::IsAlreadyExists(linked) || absl::IsNotFound(linked) ||
        absl::IsResourceExhausted(linked)) {
      return linked;
    }
    MutexLock threads(mutex_);
    const auto processes = files_.Lock(PathOf("RENAMING"));
    if (!processes.ok()) return absl::UnavailableError(processes.status().message());
    return files_.Exists(to) ? AlreadyExistsError("{}: exists", to) : files_.Rename(from, to);
  }

  absl::StatusOr<bool> Walk(const Listing& listing, std::vector<std::string> entries,
                            ObjectVisitor visit) {
    for (std::string& entry : entries) entry = vfs::JoinPath(listing.folder, entry);
    // The objects of the folder "a" come after the object "a.b".
    for (size_t i = 0; i + 1 < entries.size(); ++i) {
      if (entries[i + 1].starts_with(entries[i]) && files_.List(PathOf(entries[i])).ok()) {
        entries[i] += '/';
      }
    }
    std::sort(entries.begin(), entries.end());
    for (std::string& name : entries) {
      if (name.back() == '/') name.pop_back();
      if (name < listing.after && !listing.after.starts_with(name)) continue;
      ASSIGN_OR_RETURN(const bool goes_on, VisitEntry(listing, name, visit));
      if (!goes_on) return false;
    }
    return true;
  }

  absl::StatusOr<bool> VisitEntry(const Listing& listing, const std::string& name,
                                  ObjectVisitor visit) {
    absl::StatusOr<std::vector<std::string>> inside = files_.List(PathOf(name));
    const absl::Status status = inside.status();
    // The top of a disk has lost+found, which only root may read.
    if (listing.folder.empty() && (status.ok() || absl::IsPermissionDenied(status))) return true;
    if (status.ok()) return Walk({name, listing.after}, *std::move(inside), visit);
    const bool is_file = absl::IsAlreadyExists(status) || absl::IsNotFound(status);
    if (!is_file) return status;
    const absl::StatusOr<uint64_t> size = files_.FileSize(PathOf(name));
    if (name <= listing.after || absl::IsNotFound(size.status())) return true;
    RETURN_IF_ERROR(size.status());
    return visit({.name = name, .size_bytes = *size});
  }

  vfs::FileSystem& files_;
  std::string root_;
  std::atomic<uint64_t> temporary_ = EntropySeed();  // Other processes use the same folder.
  Mutex mutex_;
  std::set<std::string> folders_ ABSL_GUARDED_BY(mutex_);
  std::set<std::string> unsynced_parents_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace

std::shared_ptr<ObjectStore> NewDirectoryStore(vfs::FileSystem& files,
                                               const std::string& directory) {
  return std::make_shared<DirectoryStore>(files, directory);
}

}  // namespace nokv::backup
