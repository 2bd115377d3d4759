// A file system in memory that simulates crashes of the process and of the machine.
//
// It stores both what programs see and what is on the disk. Bytes reach the disk with Sync(), names
// with SyncDirectory(). When the power is cut, a PowerCutMode determines which unsynced pages and
// names survive. The same calls and the same seed give the same result.
//
// After a simulated crash (PowerCut or KillProcess), files and locks that were opened before it
// return Internal. Their mapped bytes can still be read. Calls on the file system itself still
// work, because they belong to no process. To keep code of the dead process from making such calls,
// use a FaultFileSystem, or continue with a Clone().
//
// Thread-safety: safe.
#pragma once

#include "engine/base/random.h"
#include "engine/vfs/file_system.h"
#include "engine/vfs/mem_image.h"
#include "engine/vfs/mem_page_cache.h"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace nokv::vfs {

struct MemDisk;

class MemFileSystem final : public FileSystem {
 public:
  MemFileSystem();  // Has only the root directory, "/" or ".".

  // --- Simulated crashes.

  // Simulates a power cut and a restart of the machine. `mode` determines which unsynced data
  // survives. Changes the boot ID.
  void PowerCut(Random& random, PowerCutMode mode);

  // Simulates the death of the process. All bytes and names stay, but unsynced ones can still be
  // lost in a power cut.
  void KillProcess();

  // Copies all files and names, with their unsynced changes, but no open handles or locks. So a
  // test can let the same state crash in many ways.
  std::unique_ptr<MemFileSystem> Clone() const;

  // The size and the used space of the disk. Files use blocks of 4 KiB; names use no space.

  void SetCapacityBytes(uint64_t capacity_bytes);
  uint64_t UsedBytes() const;

  // These functions damage stored bytes, even of open files. They return NotFound if there is no
  // such file.

  absl::Status FlipBit(const std::string& path, uint64_t offset, int bit);
  absl::Status ZeroFrom(const std::string& path, uint64_t offset);
  absl::Status CutAt(const std::string& path, uint64_t size);

  // After this call, MappingStatus() returns DataLoss for mapped segments of the file, as after a
  // SIGBUS.
  absl::Status DamageMapping(const std::string& path);

  // Simulates a shortage of memory: existing pages of segments must be read from disk again. Also
  // resets the numbers in disk_reads().
  void DropPageCache();
  MemDiskReads disk_reads() const;

  // Changes only what MemoryBytes() returns.
  void SetMemoryBytes(uint64_t memory_bytes);

  // Returns a line about the disk and one for each file name, for the message of a failed test.
  std::string Dump() const;

  absl::StatusOr<std::unique_ptr<WritableFile>> Create(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<WritableFile>> OpenAppend(const std::string& path) override;
  absl::StatusOr<std::unique_ptr<ReadableFile>> OpenRead(const std::string& path) const override;
  absl::StatusOr<std::unique_ptr<SegmentFile>> CreateSegment(
      const std::string& path, const SegmentOptions& options) override;
  absl::StatusOr<std::unique_ptr<SegmentFile>> OpenSegment(const std::string& path,
                                                           const SegmentOptions& options) override;
  absl::Status Rename(const std::string& from, const std::string& to) override;
  absl::Status Remove(const std::string& path) override;
  absl::Status Link(const std::string& from, const std::string& to) override;
  absl::StatusOr<uint64_t> LinkCount(const std::string& path) const override;
  absl::Status CreateDirectory(const std::string& path) override;
  absl::Status SyncDirectory(const std::string& path) override;
  absl::StatusOr<std::vector<std::string>> List(const std::string& path) const override;
  absl::StatusOr<uint64_t> FileSize(const std::string& path) const override;
  bool Exists(const std::string& path) const override;
  absl::StatusOr<std::unique_ptr<DirectoryLock>> Lock(const std::string& path) override;
  absl::StatusOr<uint64_t> FreeBytes(const std::string& path) const override;
  uint64_t MemoryBytes() const override;
  uint64_t BootId() const override;

 private:
  const std::shared_ptr<MemDisk> disk_;  // Shared with open files.
};

}  // namespace nokv::vfs
