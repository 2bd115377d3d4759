#include "engine/base/fork.h"
#include "engine/base/machine_memory.h"
#include "engine/base/mutex.h"
#include "engine/base/random.h"
#include "engine/vfs/directories.h"
#include "engine/vfs/file_system.h"
#include "engine/vfs/posix_io.h"
#include "engine/vfs/posix_lock.h"
#include "engine/vfs/posix_segment_file.h"
#include "engine/vfs/reopening_file.h"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <dirent.h>
#include <fcntl.h>
#include <linux/btrfs.h>
#include <map>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>
#include <utility>

namespace nokv::vfs {
namespace {

// After this many new bytes, the kernel is told to start writing the file to the disk.
constexpr uint64_t kWriteBackBytes = 1 << 20;

class PosixWritableFile final : public WritableFile {
 public:
  PosixWritableFile(std::string path, FileDescriptor file)
      : path_(std::move(path)), file_(std::move(file)) {}

  // Tells the kernel to write a large file in parts. Otherwise Sync() would write all of it at once
  // and delay the syncs of the log. This early write reports no errors, but Sync() does.
  absl::Status Append(std::string_view bytes) override {
    RETURN_IF_ERROR(WriteAll(file_, bytes, path_));
    new_bytes_ += bytes.size();
    if (new_bytes_ < kWriteBackBytes) return absl::OkStatus();
    new_bytes_ = 0;
    ::sync_file_range(file_.get(), 0, 0, SYNC_FILE_RANGE_WRITE);
    return absl::OkStatus();
  }

  absl::Status Sync() override {
    // The kernel reports a failed write only to one sync, so repeat the error in later calls.
    if (sync_failed_) return DataLossError("{}: an earlier sync has failed", path_);
    absl::Status status = SyncData(file_, path_);
    sync_failed_ = !status.ok();
    return status;
  }

 private:
  const std::string path_;
  const FileDescriptor file_;
  uint64_t new_bytes_ = 0;  // Bytes since the kernel was last told to write.
  bool sync_failed_ = false;
};

class PosixReadableFile final : public ReadableFile {
 public:
  PosixReadableFile(const std::string& path, FileDescriptor file, uint64_t size_bytes,
                    Polling polling)
      : file_(path, std::move(file), polling), size_bytes_(size_bytes) {}

  absl::Status Read(uint64_t offset, size_t size, char* buffer) const override {
    return file_.Read(offset, size, buffer);
  }

  uint64_t size_bytes() const override { return size_bytes_; }

 private:
  const ReopeningFile file_;
  const uint64_t size_bytes_;
};

// Reads with O_DIRECT, which needs aligned offsets, sizes and memory.
class PosixUncachedFile final : public ReadableFile {
 public:
  PosixUncachedFile(FileDescriptor direct, std::unique_ptr<ReadableFile> cached, std::string path)
      : direct_(std::move(direct)), cached_(std::move(cached)), path_(std::move(path)) {}

  absl::Status Read(uint64_t offset, size_t size, char* buffer) const override {
    struct alignas(4096) Page {
      char bytes[4096];
    };

    const size_t skipped = offset % sizeof(Page);
    std::vector<Page> pages((skipped + size + sizeof(Page) - 1) / sizeof(Page));
    const ssize_t read = ::pread(direct_.get(), pages.data(), pages.size() * sizeof(Page),
                                 static_cast<off_t>(offset - skipped));
    // The kernel first writes the dirty pages, and may find no room for them.
    if (read < 0 && (errno == EIO || errno == ENOSPC || errno == EDQUOT))
      return ErrnoStatus(errno, "read", path_);
    if (read < static_cast<ssize_t>(skipped + size)) {
      is_uncached_ = false;
      return cached_->Read(offset, size, buffer);
    }
    std::copy_n(reinterpret_cast<const char*>(pages.data()) + skipped, size, buffer);
    return absl::OkStatus();
  }

  uint64_t size_bytes() const override { return cached_->size_bytes(); }

  bool is_uncached() const override { return is_uncached_; }

 private:
  const FileDescriptor direct_;
  const std::unique_ptr<ReadableFile> cached_;  // For reads that are refused or incomplete.
  const std::string path_;
  mutable std::atomic<bool> is_uncached_ = true;
};

absl::StatusOr<struct stat> Stat(const std::string& path) {
  struct stat info;
  if (::stat(path.c_str(), &info) != 0) return ErrnoStatus(errno, "stat", path);
  return info;
}

// The FNV-1a hash of the kernel's boot ID. If the ID can't be read, a random number. That is the
// safe choice, because it looks like a restart, after which recovery accepts more kinds of lost
// data.
uint64_t ReadBootId() {
  const absl::StatusOr<FileDescriptor> file =
      OpenDescriptor("/proc/sys/kernel/random/boot_id", O_RDONLY);
  char text[64];
  const ssize_t size = file.ok() ? ::read(file->get(), text, sizeof(text)) : 0;
  if (size <= 0) return EntropySeed();
  uint64_t hash = 0xcbf29ce484222325ull;
  for (ssize_t i = 0; i < size; ++i) {
    hash = (hash ^ static_cast<unsigned char>(text[i])) * 0x100000001b3ull;
  }
  return hash;
}

// Keeps a locked directory open, so that it can be synced when no descriptor is free. Such a sync
// can't be refused like a write: the records or the rename that it covers have already happened.
class LockedDirectory final : public DirectoryLock {
 public:
  LockedDirectory(const std::string& path, FileDescriptor directory,
                  std::unique_ptr<DirectoryLock> lock)
      : lock_(std::move(lock)) {
    MutexLock guard(all().mutex);
    place_ = all().open.emplace(path, std::make_shared<FileDescriptor>(std::move(directory)));
  }

  ~LockedDirectory() override {
    const auto last = place_->second;  // Closing takes another lock, so it comes after `guard`.
    MutexLock guard(all().mutex);
    all().open.erase(place_);
  }

  // Null if this process has not locked the directory, or if several had this path.
  static std::shared_ptr<FileDescriptor> Find(const std::string& path) {
    MutexLock guard(all().mutex);
    return all().open.count(path) == 1 ? all().open.find(path)->second : nullptr;
  }

 private:
  using ByPath = std::multimap<std::string, std::shared_ptr<FileDescriptor>>;

  struct All {
    All() { KeepFreeInChildren(mutex); }

    Mutex mutex;
    ByPath open ABSL_GUARDED_BY(mutex);
  };

  static All& all() {
    static All* const all = new All;  // Never destroyed: threads may outlive main().
    return *all;
  }

  const std::unique_ptr<DirectoryLock> lock_;
  ByPath::iterator place_;
};

class MachineFileSystem final : public FileSystem {
 public:
  explicit MachineFileSystem(Polling polling) : polling_(polling) {}

  absl::StatusOr<std::unique_ptr<WritableFile>> Create(const std::string& path) override {
    ASSIGN_OR_RETURN(FileDescriptor file, OpenDescriptor(path, O_WRONLY | O_CREAT | O_EXCL));
    return std::make_unique<PosixWritableFile>(path, std::move(file));
  }

  absl::StatusOr<std::unique_ptr<WritableFile>> OpenAppend(const std::string& path) override {
    ASSIGN_OR_RETURN(FileDescriptor file, OpenDescriptor(path, O_WRONLY | O_APPEND));
    return std::make_unique<PosixWritableFile>(path, std::move(file));
  }

  absl::StatusOr<std::unique_ptr<ReadableFile>> OpenRead(const std::string& path) const override {
    ASSIGN_OR_RETURN(FileDescriptor file, OpenDescriptor(path, O_RDONLY));
    ASSIGN_OR_RETURN(const uint64_t size, DescriptorSize(file, path));
    return std::make_unique<PosixReadableFile>(path, std::move(file), size, polling_);
  }

  absl::StatusOr<std::unique_ptr<ReadableFile>> OpenUncached(
      const std::string& path) const override {
    ASSIGN_OR_RETURN(std::unique_ptr<ReadableFile> cached, OpenRead(path));
    absl::StatusOr<FileDescriptor> direct = OpenDescriptor(path, O_RDONLY | O_DIRECT);
    if (!direct.ok()) return cached;
    return std::make_unique<PosixUncachedFile>(*std::move(direct), std::move(cached), path);
  }

  absl::StatusOr<std::unique_ptr<SegmentFile>> CreateSegment(
      const std::string& path, const SegmentOptions& options) override {
    return CreatePosixSegment(path, options, polling_);
  }

  absl::StatusOr<std::unique_ptr<SegmentFile>> OpenSegment(const std::string& path,
                                                           const SegmentOptions& options) override {
    return OpenPosixSegment(path, options, polling_);
  }

  absl::Status Rename(const std::string& from, const std::string& to) override {
    if (::rename(from.c_str(), to.c_str()) == 0) return absl::OkStatus();
    return ErrnoStatus(errno, "rename", fmt::format("{} to {}", from, to));
  }

  absl::Status Remove(const std::string& path) override {
    if (::unlink(path.c_str()) == 0) return absl::OkStatus();
    if (errno == EISDIR && ::rmdir(path.c_str()) == 0) return absl::OkStatus();
    return ErrnoStatus(errno, "remove", path);
  }

  absl::Status Link(const std::string& from, const std::string& to) override {
    if (::link(from.c_str(), to.c_str()) == 0) return absl::OkStatus();
    return ErrnoStatus(errno, "link", fmt::format("{} to {}", from, to));
  }

  absl::StatusOr<uint64_t> LinkCount(const std::string& path) const override {
    ASSIGN_OR_RETURN(const struct stat info, Stat(path));
    return static_cast<uint64_t>(info.st_nlink);
  }

  absl::Status CreateDirectory(const std::string& path) override {
    if (::mkdir(path.c_str(), 0755) == 0) return absl::OkStatus();
    const int error = errno;
    if (error == EEXIST) {
      ASSIGN_OR_RETURN(const struct stat info, Stat(path));
      if (S_ISDIR(info.st_mode)) return absl::OkStatus();
    }
    return ErrnoStatus(error, "create directory", path);
  }

  absl::Status SyncDirectory(const std::string& path) override {
    const absl::StatusOr<FileDescriptor> file = OpenDescriptor(path, O_RDONLY | O_DIRECTORY);
    const auto kept = absl::IsUnavailable(file.status()) ? LockedDirectory::Find(path) : nullptr;
    if (kept == nullptr) RETURN_IF_ERROR(file.status());
    const int number = kept == nullptr ? file->get() : kept->get();
    if (::fsync(number) == 0) return absl::OkStatus();
    if (errno != EINVAL) return SyncError(errno, path);
    absl::Status refused =
        InternalError("sync {}: its file system can't sync directories; use another one", path);
    refused.SetPayload(kNoDirectorySync, {});
    return refused;
  }

  absl::StatusOr<std::vector<std::string>> List(const std::string& path) const override {
    const std::unique_ptr<DIR, int (*)(DIR*)> directory(::opendir(path.c_str()), ::closedir);
    if (directory == nullptr) return ErrnoStatus(errno, "list", path);
    std::vector<std::string> names;
    for (;;) {
      errno = 0;  // readdir() returns null both at the end and after an error.
      const dirent* const entry = ::readdir(directory.get());
      if (entry == nullptr) break;
      std::string name = entry->d_name;
      if (name != "." && name != "..") names.push_back(std::move(name));
    }
    if (errno != 0) return ErrnoStatus(errno, "list", path);
    std::sort(names.begin(), names.end());
    return names;
  }

  absl::StatusOr<uint64_t> FileSize(const std::string& path) const override {
    ASSIGN_OR_RETURN(const struct stat info, Stat(path));
    return static_cast<uint64_t>(info.st_size);
  }

  bool Exists(const std::string& path) const override { return ::access(path.c_str(), F_OK) == 0; }

  absl::StatusOr<std::unique_ptr<DirectoryLock>> Lock(const std::string& path) override {
    ASSIGN_OR_RETURN(std::unique_ptr<DirectoryLock> lock, TakePosixLock(path));
    const std::string directory(DirectoryOf(path));
    ASSIGN_OR_RETURN(FileDescriptor file, OpenDescriptor(directory, O_RDONLY | O_DIRECTORY));
    return std::make_unique<LockedDirectory>(directory, std::move(file), std::move(lock));
  }

  absl::StatusOr<std::unique_ptr<DirectoryLock>> LockToRead(const std::string& path) override {
    return SharePosixLock(path);
  }

  std::string AbsolutePath(const std::string& path) const override {
    if (path.starts_with('/')) return path;
    const std::unique_ptr<char, void (*)(void*)> here(::getcwd(nullptr, 0), ::free);
    // Without a working directory, or without access to it, keep the relative path. getcwd()
    // returns null if the directory was removed.
    if (here == nullptr || ::access(here.get(), X_OK) != 0) return path;
    return JoinPath(here.get(), path);
  }

  absl::StatusOr<uint64_t> FreeBytes(const std::string& path) const override {
    struct statvfs info;
    if (::statvfs(path.c_str(), &info) != 0) return ErrnoStatus(errno, "free space of", path);
    return static_cast<uint64_t>(info.f_bavail) * info.f_frsize;
  }

  // btrfs does so at its next commit, which may be 30 s away. Other file systems refuse the
  // request.
  void RecountFreeBytes(const std::string& directory) override {
    const absl::StatusOr<FileDescriptor> file = OpenDescriptor(directory, O_RDONLY | O_DIRECTORY);
    uint64_t commit = 0;
    if (file.ok()) ::ioctl(file->get(), BTRFS_IOC_START_SYNC, &commit);
  }

  uint64_t MemoryBytes() const override { return MemoryLimitBytes(); }

  uint64_t BootId() const override {
    static const uint64_t boot_id = ReadBootId();
    return boot_id;
  }

 private:
  const Polling polling_;
};

}  // namespace

FileSystem& PosixFileSystem() {
  static MachineFileSystem* const files =
      // Never destroyed, because threads may still run after main() returns.
      new MachineFileSystem(Polling::kOn);
  return *files;
}

FileSystem& PosixFileSystemWithoutPolling() {
  static MachineFileSystem* const files = new MachineFileSystem(Polling::kOff);
  return *files;
}

}  // namespace nokv::vfs
