// Writes and reads a *run*: packed rows in key order, in scratch files.
//
// A run is cut into files of equal size, and the reader removes each file that it has read. So a
// merge needs little more disk space than its input. The files are never synced, because an
// interrupted import begins again.
//
// Thread-safety: none.
#pragma once

#include "engine/vfs/file_system.h"
#include "ops/import/rdb/packed_rows.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace nokv::backup {

struct RunPlace {
  vfs::FileSystem& files;
  std::string directory;
  uint64_t file_bytes = 0;
};

struct Run {
  uint64_t number = 0;
  uint64_t size_bytes = 0;
  uint32_t checksum = 0;
};

class RunWriter {
 public:
  // `place` must outlive the writer.
  RunWriter(const RunPlace& place, uint64_t number) : place_(place), run_{.number = number} {}

  absl::Status Append(std::string_view bytes);

  absl::StatusOr<Run> Finish();

 private:
  absl::Status Write(std::string_view bytes);

  const RunPlace& place_;
  Run run_;  // Without the bytes in buffer_.
  std::unique_ptr<vfs::WritableFile> file_;
  std::string buffer_;
};

// Keeps no file open, and never a whole long value in memory: hundreds of readers work at once.
class RunReader {
 public:
  // `place` must outlive the reader.
  RunReader(const RunPlace& place, const Run& run, size_t buffer_bytes)
      : place_(place), run_(run), buffer_(buffer_bytes, '\0') {}

  // Reads the key of the next row. Internal if the files have changed; this may be noticed only at
  // the end of the run.
  absl::Status ReadKey();

  bool is_done() const { return is_done_; }

  // Valid from ReadKey() to MoveRow().
  std::string_view key() const { return key_; }

  // Appends the whole packed row to `rows`.
  absl::Status MoveRow(std::string* rows);

 private:
  size_t buffered() const { return end_ - next_; }

  // Reads until `bytes` are buffered, or the run ends.
  absl::Status Refill(size_t bytes);
  absl::Status Damage() const;

  const RunPlace& place_;
  const Run run_;
  uint64_t read_bytes_ = 0;
  uint32_t checksum_ = 0;
  std::string buffer_;
  size_t next_ = 0;  // Where the current row begins in buffer_.
  size_t end_ = 0;
  std::string_view key_;
  uint64_t row_bytes_ = 0;
  bool is_done_ = false;
};

}  // namespace nokv::backup
