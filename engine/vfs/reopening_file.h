// A file for reading whose descriptor may be closed between two reads. The next read opens it again
// by its path.
//
// Such files use at most half of the descriptors that the process may have. The others are left for
// files that are being written, and for the rest of the program.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/posix_io.h"

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace nokv::vfs {

// Whether a thread may poll while it waits for a read (polled_read.h).
enum class Polling : uint8_t { kOn, kOff };

class ReopeningFile {
 public:
  static constexpr uint32_t kBlockBytesMax = 4096;

  // Keeps the descriptor open while it exists.
  class Use {
   public:
    const FileDescriptor& descriptor() const { return file_->file_; }

   private:
    friend class ReopeningFile;

    struct End {
      void operator()(const ReopeningFile* file) const;
    };

    explicit Use(const ReopeningFile* file) : file_(file) {}

    std::unique_ptr<const ReopeningFile, End> file_;
  };

  // `file` is the open file. Read() returns DataLoss if `path` no longer refers to it.
  ReopeningFile(std::string path, FileDescriptor file, Polling polling);
  ~ReopeningFile();

  // Creates an object that has no descriptor until the first read. `file` is an open descriptor of
  // the file. It is only used to recognize the file later. `flags` are those for open(2).
  static std::unique_ptr<ReopeningFile> Closed(std::string path, const FileDescriptor& file,
                                               int flags, Polling polling);

  ReopeningFile(const ReopeningFile&) = delete;
  ReopeningFile& operator=(const ReopeningFile&) = delete;

  absl::StatusOr<Use> Open() const;

  // With O_DIRECT, offsets and sizes must be multiples of this, and so must addresses.
  uint32_t block_bytes() const { return block_bytes_; }

  Polling polling() const { return polling_; }

  // Reads exactly `size` bytes. Returns DataLoss if the file ends earlier.
  absl::Status Read(uint64_t offset, size_t size, char* buffer) const;

  // Closes up to `count` descriptors that no read is using. Returns false if there were none.
  static bool CloseIdle(size_t count);

 private:
  struct Identity {
    uint64_t device;
    uint64_t inode;

    friend bool operator==(const Identity&, const Identity&) = default;
  };

  ReopeningFile(std::string path, const Identity& identity, int flags, uint32_t block_bytes,
                Polling polling)
      : path_(std::move(path)),
        flags_(flags),
        block_bytes_(block_bytes),
        polling_(polling),
        identity_(identity) {}

  static Identity IdentityOf(const FileDescriptor& file);

  struct Pool;  // All files whose descriptors are open.
  static constexpr uint32_t kIsOpen = 1u << 31;

  static Pool& ThePool();

  void Install(FileDescriptor file) const;

  // Call these functions with the pool's lock held. They move descriptors to `idle`. The caller
  // destroys `idle` after it has released the lock, because closing a file may be slow.
  static void TakeIdle(Pool& pool, size_t count, std::vector<FileDescriptor>* idle);
  bool TakeIfIdle(Pool& pool, std::vector<FileDescriptor>* idle) const;

  const std::string path_;
  const int flags_;
  const uint32_t block_bytes_;
  const Polling polling_;
  const Identity identity_;                    // To detect that `path_` refers to another file.
  mutable std::atomic<uint32_t> state_{0};     // kIsOpen, and the number of readers.
  mutable std::atomic<bool> was_used_{false};  // Read since the pool last checked it.
  // Changed only with the pool's lock held, and only while no thread reads.
  mutable FileDescriptor file_;
  mutable size_t place_ = 0;
};

}  // namespace nokv::vfs
