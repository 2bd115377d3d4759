// Queues the bytes from the source until they are applied: in memory, and beyond that in files.
//
// The files take at most half of the free disk space. They mean nothing to a later process.
//
// Thread-safety: one thread adds, and one takes.
#pragma once

#include "engine/base/mutex.h"
#include "engine/vfs/file_system.h"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::backup {

struct Piece {
  enum class Kind : uint8_t {
    kBytes,       // A part of the RDB file, or of the commands.
    kFileBegins,  // A full copy replaces all data. It is the state of `id` at `offset`.
    kFileEnds,
    kContinues,  // A new connection continues the commands. The source had reached `offset`.
  };

  Kind kind = Kind::kBytes;
  std::string bytes = {};
  std::string id = {};  // The replication ID from here on.
  uint64_t offset = 0;
};

class Spool {
 public:
  // Uses memory for about six pieces of `piece_bytes`.
  Spool(vfs::FileSystem& files, std::string directory, size_t piece_bytes);

  ~Spool() { Clear(); }

  // --- For the thread that adds.

  // False if the memory is used up because the disk takes no more. Then add no bytes.
  bool has_room() const;

  void AddBytes(std::string_view bytes);
  void AddEvent(Piece event);
  void Clear();

  // --- For the thread that takes.

  absl::StatusOr<std::optional<Piece>> Take();

 private:
  struct Entry {
    Piece piece = {};
    std::string path = {};  // Set if the bytes are in this file.
    size_t size_bytes = 0;
  };

  void Seal(size_t bytes_min);
  absl::Status WriteFile(const std::string& path, std::string_view bytes, uint64_t used_bytes);

  vfs::FileSystem& files_;
  const std::string directory_;
  const size_t piece_bytes_;
  uint64_t next_file_ = 0;

  mutable Mutex mutex_;
  std::deque<Entry> entries_ ABSL_GUARDED_BY(mutex_);
  std::string tail_ ABSL_GUARDED_BY(mutex_);  // The bytes after the last entry.
  uint64_t memory_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  uint64_t file_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace nokv::backup
