// The file system interface. The engine accesses the disk only through it.
//
// There are three implementations. PosixFileSystem uses the machine's files. MemFileSystem keeps
// files in memory, and simulates power cuts that lose, tear and reorder unsynced data.
// FaultFileSystem wraps another one and makes chosen calls fail.
//
// The bytes of a file are durable once Sync() on it has returned OK. When a file is created,
// renamed, linked or removed, that change of names is durable once SyncDirectory() on its directory
// has returned OK. Until then, a power cut may keep, lose or tear each page and each directory
// entry independently. If only the process dies, everything that a finished call has written stays.
//
// After a failed Sync(), the caller must treat the file's unsynced bytes as lost and must not retry
// (Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020).
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace nokv::vfs {

class ReopeningFile;

// A file to which bytes are only appended: tables, manifests, CURRENT. Thread-safety: none.
class WritableFile {
 public:
  virtual ~WritableFile() = default;  // Closes the file, but doesn't sync it.

  // Appends all of `bytes` or fails. After a failure, the end of the file may contain anything.
  virtual absl::Status Append(std::string_view bytes) = 0;

  virtual absl::Status Sync() = 0;
};

// A file that can be read at any offset. Thread-safety: safe.
class ReadableFile {
 public:
  virtual ~ReadableFile() = default;

  // Reads exactly `size` bytes into `buffer`. If the file ends earlier, returns DataLoss with the
  // file, the offset and the sizes.
  virtual absl::Status Read(uint64_t offset, size_t size, char* buffer) const = 0;

  virtual uint64_t size_bytes() const = 0;

  // Whether all reads so far have bypassed the page cache. See FileSystem::OpenUncached().
  virtual bool is_uncached() const { return false; }
};

// A log segment: a file of fixed capacity. Its disk blocks are allocated in advance if the file
// system supports that. One thread writes it from front to back. Other threads read the parts that
// the writer has published to them.
class SegmentFile {
 public:
  virtual ~SegmentFile() = default;

  virtual uint64_t capacity_bytes() const = 0;

  // Writes `pieces` one after the other, starting at `offset`. Read() returns the bytes at once,
  // and they survive the death of the process. Must not overwrite bytes that other threads may
  // read. Thread-safety: one writer.
  virtual absl::Status Write(uint64_t offset, std::span<const std::string_view> pieces) = 0;

  // Makes durable everything that was written before the call. Other threads may call Write() and
  // Read() at the same time.
  virtual absl::Status Sync() = 0;

  // A hint: starts to write the first `size` bytes to the disk, so that a later Sync() takes less
  // time. Makes nothing durable. That Sync() reports the errors.
  virtual void StartSync(uint64_t /*size*/) {}

  // A hint to load these pages, which will be written soon. Nobody may write the file meanwhile.
  virtual void Prepare(uint64_t offset, uint64_t size) = 0;

  // Returns `size` bytes at `offset`. The result points into the mapping or into `scratch`. Returns
  // DataLoss with the file's name if the range exceeds the file. Thread-safety: safe.
  virtual absl::StatusOr<std::string_view> Read(uint64_t offset, size_t size,
                                                std::string* scratch) const = 0;

  // Like Read(), but always copies the bytes to `scratch`, even if the file is mapped. While memory
  // is short, this takes a third of the processor time of Read(), because the system can replace
  // unmapped pages more cheaply.
  virtual absl::StatusOr<std::string_view> ReadCopy(uint64_t offset, size_t size,
                                                    std::string* scratch) const {
    return Read(offset, size, scratch);
  }

  // If some of the `size` bytes at `offset` are not in memory, starts to read them from disk and
  // returns true, also if an earlier call has started that. Doesn't wait, so a caller can start
  // many reads before it uses the first result. Ignores bytes beyond the end of the file. This is a
  // system call, which costs as much as reading several small records from memory. Thread-safety:
  // safe.
  virtual bool StartRead(uint64_t offset, uint64_t size) const = 0;

  // False if StartRead() would start a read. Costs as much, but starts none.
  virtual bool IsInMemory(uint64_t /*offset*/, uint64_t /*size*/) const { return true; }

  // The file as direct_reads.h needs it. Null if it can't be read in that way, or not yet.
  virtual const ReopeningFile* direct_file() const { return nullptr; }

  // A hint that the whole file will be read now. Without it, a mapping is read from disk one page
  // at a time, because most reads need only one record.
  virtual void ReadAhead() const = 0;

  // The start of the mapping, valid as long as this object. Null if the file is not mapped.
  virtual const char* data() const = 0;

  // Returns DataLoss if an access to the mapping has caused an I/O error (SIGBUS). The page then
  // reads as zeros.
  virtual absl::Status MappingStatus() const = 0;

  // Frees the bytes from `size` on. They must no longer be read or written. The mapping stays
  // valid.
  virtual absl::Status Truncate(uint64_t size) = 0;

  // A hint that the file has its final size and is synced. From now on it is only read, one record
  // at a time.
  virtual void FinishWriting() {}
};

// Which memory pages a mapped segment uses, and what Prepare() does. A sync always writes whole
// pages.
enum class SegmentPages : uint8_t {
  // Small pages. Prepare() writes to them, and the segment is synced once before it is used. Later
  // syncs then need no journal commit, but everything is written twice. Records go by pwritev.
  kWritten,
  // Small pages. Prepare() only reads them, so nothing is written to the disk early. Records are
  // written with pwritev, because after each sync a write to the mapping would cause a page fault.
  kClean,
  // Pages of 2 MiB, if the system has them. Preparing them takes an eighth of the time of small
  // pages, and random reads cause fewer TLB misses. For segments that are rarely synced while they
  // are written.
  kLarge,
  // Like kLarge, but with small pages. The engine itself never asks for them.
  kSmall,
};

struct SegmentOptions {
  uint64_t capacity_bytes = 0;  // The size of the file. All its blocks are allocated.
  bool read_only = false;       // Maps the file with its present size and ignores `capacity_bytes`.
  bool map = true;              // If false, reads use pread, writes use pwrite, and data() is null.
  SegmentPages pages = SegmentPages::kWritten;
};

// A lock on a directory, held until this object is destroyed or the process dies. Thread-safety:
// none.
class DirectoryLock {
 public:
  virtual ~DirectoryLock() = default;
};

// Thread-safety: safe. Paths are joined with '/'; errors name the path.
class FileSystem {
 public:
  virtual ~FileSystem() = default;

  // Creates a file. Returns AlreadyExists if it exists.
  virtual absl::StatusOr<std::unique_ptr<WritableFile>> Create(const std::string& path) = 0;

  // Opens an existing file to append to its end.
  virtual absl::StatusOr<std::unique_ptr<WritableFile>> OpenAppend(const std::string& path) = 0;

  // Opens a file for reads at random offsets, without read-ahead.
  virtual absl::StatusOr<std::unique_ptr<ReadableFile>> OpenRead(const std::string& path) const = 0;

  // Creates a segment of options.capacity_bytes and allocates its blocks. Returns AlreadyExists if
  // the file exists. If the disk is full, returns ResourceExhausted and leaves no file behind.
  virtual absl::StatusOr<std::unique_ptr<SegmentFile>> CreateSegment(
      const std::string& path, const SegmentOptions& options) = 0;

  // Opens an existing segment and keeps its bytes. Unless it is `read_only`, allocates blocks up to
  // capacity_bytes.
  virtual absl::StatusOr<std::unique_ptr<SegmentFile>> OpenSegment(
      const std::string& path, const SegmentOptions& options) = 0;

  virtual absl::Status Rename(const std::string& from, const std::string& to) = 0;

  virtual absl::Status Remove(const std::string& path) = 0;  // A file, or an empty directory.

  // Creates a hard link. Returns AlreadyExists if `to` exists. Fails if the paths are on different
  // file systems; the caller must then copy the file.
  virtual absl::Status Link(const std::string& from, const std::string& to) = 0;

  virtual absl::StatusOr<uint64_t> LinkCount(const std::string& path) const = 0;

  virtual absl::Status CreateDirectory(const std::string& path) = 0;  // Returns OK if it exists.

  // Makes changes of names in the directory durable. Returns Unavailable if no file descriptor was
  // free for the sync. Then the caller may retry.
  virtual absl::Status SyncDirectory(const std::string& path) = 0;

  // Returns the names in the directory, sorted, without "." and "..".
  virtual absl::StatusOr<std::vector<std::string>> List(const std::string& path) const = 0;

  virtual absl::StatusOr<uint64_t> FileSize(const std::string& path) const = 0;

  virtual bool Exists(const std::string& path) const = 0;

  // Locks the file `path`, and creates it if necessary. Returns FailedPrecondition if any process,
  // including this one, holds the lock. The message contains the path and, if known, the process ID
  // of the holder.
  virtual absl::StatusOr<std::unique_ptr<DirectoryLock>> Lock(const std::string& path) = 0;

  // Takes a shared lock, for readers. It keeps writers out and needs no write permission. The file
  // must exist.
  virtual absl::StatusOr<std::unique_ptr<DirectoryLock>> LockToRead(const std::string& path) {
    return Lock(path);
  }

  // Returns a path that stays valid when the program changes its working directory.
  virtual std::string AbsolutePath(const std::string& path) const { return path; }

  // Free space for an unprivileged writer on the file system of `path`.
  virtual absl::StatusOr<uint64_t> FreeBytes(const std::string& path) const = 0;

  // The memory of the machine, or of the container. The page cache can't have more.
  virtual uint64_t MemoryBytes() const { return UINT64_MAX; }

  // An ID that changes with each boot of the machine. If it has changed since some bytes were
  // written, those that were only in the page cache may be lost.
  virtual uint64_t BootId() const = 0;

  // Asks the file system of `directory` to count the space of deleted files as free. Doesn't wait.
  virtual void RecountFreeBytes(const std::string& /*directory*/) {}

  // Like OpenRead(), but reads come from the disk and don't fill the page cache, if that is
  // possible.
  virtual absl::StatusOr<std::unique_ptr<ReadableFile>> OpenUncached(
      const std::string& path) const {
    return OpenRead(path);
  }
};

// Reads a whole file of at most `size_max` bytes.
absl::StatusOr<std::string> ReadFile(const FileSystem& files, const std::string& path,
                                     uint64_t size_max);

// Replaces the content of `path` by `bytes`, durably: writes `path`.tmp, syncs it, renames it to
// `path`, and syncs the directory. After a crash, the file has either the old or the new content.
absl::Status ReplaceFile(FileSystem& files, const std::string& path, std::string_view bytes);

// Returns the error that must be reported for a failed sync of `name`. Turns ResourceExhausted into
// Internal. After ResourceExhausted, callers would continue once there is space, but the bytes that
// the sync has lost don't come back.
absl::Status SyncFailure(std::string_view name, const absl::Status& failed);

// Writes the pages with the bytes [begin, end) again, so that the next sync covers them. After a
// failed sync, Linux keeps them in the page cache, but no longer tries to write them. Only a file
// system that copies on write needs space for this, and may return ResourceExhausted.
absl::Status WriteAgain(SegmentFile& file, uint64_t begin, uint64_t end);

std::string JoinPath(std::string_view directory, std::string_view name);

std::string_view DirectoryOf(std::string_view path);  // "." if there is no slash.

// Accesses the machine's files. The object exists until the process ends.
FileSystem& PosixFileSystem();

// The same files, but a thread that waits for a read always sleeps. See Options::polling.
FileSystem& PosixFileSystemWithoutPolling();

}  // namespace nokv::vfs
