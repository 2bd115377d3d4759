// The state of a MemFileSystem: its files and names, the used disk space, and which open files are
// still valid.
//
// Thread-safety: `mutex` guards everything. Functions that end in Locked must be called with it
// held.
#pragma once

#include "engine/base/mutex.h"
#include "engine/vfs/file_system.h"
#include "engine/vfs/mem_page_cache.h"
#include "engine/vfs/mem_tree.h"

#include <cstdint>
#include <memory>
#include <set>
#include <string>

namespace nokv::vfs {

struct MemDisk {
  mutable Mutex mutex;
  MemTree tree ABSL_GUARDED_BY(mutex);
  uint64_t capacity_bytes ABSL_GUARDED_BY(mutex) = uint64_t{1} << 50;
  uint64_t used_bytes ABSL_GUARDED_BY(mutex) = 0;
  uint64_t memory_bytes ABSL_GUARDED_BY(mutex) = UINT64_MAX;
  uint64_t boot_id ABSL_GUARDED_BY(mutex) = 1;
  MemDiskReads reads ABSL_GUARDED_BY(mutex);

  // Incremented by every simulated crash. Files that were opened before the crash are invalid.
  uint64_t generation ABSL_GUARDED_BY(mutex) = 1;
  std::set<const MemFile*> locked ABSL_GUARDED_BY(mutex);

  // Allocates or frees disk blocks so that they fit a file of `size` bytes.
  absl::Status ChargeLocked(MemFile& file, uint64_t size, const std::string& path)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);

  // Frees the blocks of a file that has neither a name nor an open handle.
  void ReleaseLocked(MemFile& file) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);

  // Call after a simulated crash. Drops locks and open files, and computes the used disk space
  // again.
  void BuryLocked() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);
};

// An open file. Keeps the disk alive, so that the file may be closed after the file system was
// destroyed.
class MemHandle {
 public:
  MemHandle(std::shared_ptr<MemDisk> disk, std::shared_ptr<MemFile> file, std::string path)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(disk->mutex);
  ~MemHandle() ABSL_LOCKS_EXCLUDED(disk().mutex);

  MemHandle(const MemHandle&) = delete;
  MemHandle& operator=(const MemHandle&) = delete;

  MemDisk& disk() const { return *disk_; }

  MemFile& file() const { return *file_; }

  const std::string& path() const { return path_; }

  // Returns Internal if the process that opened the file has died.
  absl::Status CheckAliveLocked() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(disk().mutex);

 private:
  const std::shared_ptr<MemDisk> disk_;
  const std::shared_ptr<MemFile> file_;
  const std::string path_;
  const uint64_t generation_;
};

// These functions create the open files of a MemFileSystem. The caller must hold the disk's lock.
std::unique_ptr<WritableFile> OpenMemWritableLocked(const std::shared_ptr<MemDisk>& disk,
                                                    std::shared_ptr<MemFile> file,
                                                    const std::string& path)
    ABSL_EXCLUSIVE_LOCKS_REQUIRED(disk->mutex);

std::unique_ptr<ReadableFile> OpenMemReadableLocked(const std::shared_ptr<MemDisk>& disk,
                                                    std::shared_ptr<MemFile> file,
                                                    const std::string& path)
    ABSL_EXCLUSIVE_LOCKS_REQUIRED(disk->mutex);

std::unique_ptr<SegmentFile> OpenMemSegmentLocked(const std::shared_ptr<MemDisk>& disk,
                                                  std::shared_ptr<MemFile> file,
                                                  const std::string& path,
                                                  const SegmentOptions& options)
    ABSL_EXCLUSIVE_LOCKS_REQUIRED(disk->mutex);

std::unique_ptr<DirectoryLock> TakeMemLockLocked(const std::shared_ptr<MemDisk>& disk,
                                                 std::shared_ptr<MemFile> file,
                                                 const std::string& path)
    ABSL_EXCLUSIVE_LOCKS_REQUIRED(disk->mutex);

}  // namespace nokv::vfs
