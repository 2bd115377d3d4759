// Verifies all checksums of a table, a value file or a log segment, in steps. It uses only the
// bytes of the file, and nothing that an open database has in memory.
//
// Thread-safety: none.
#pragma once

#include "engine/db/files/file_names.h"
#include "engine/log/value_file.h"
#include "engine/table/table_format.h"
#include "engine/vfs/file_system.h"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace nokv {

class FileCheck {
 public:
  // Errors name `path`. `offset` is 0, or the offset() of an earlier check of the same file.
  FileCheck(std::string path, FileName name, uint64_t offset)
      : path_(std::move(path)), name_(name), offset_(offset) {}

  // For the active segment, which has no footer: its records end here.
  void EndAt(uint64_t offset) { records_end_ = offset; }

  // Checks about `bytes` more, and at least one block or record. True at the end of the file.
  absl::StatusOr<bool> Step(const vfs::ReadableFile& file, uint64_t bytes);

  const std::string& path() const { return path_; }

  uint64_t offset() const { return offset_; }

 private:
  class Window;

  // Checks the parts of the file that describe the others.
  absl::Status Begin(const vfs::ReadableFile& file);

  // Each checks the bytes at `offset_`, and passes them. True at the end of the file.
  absl::StatusOr<bool> PassBlock(Window& window);
  absl::StatusOr<bool> PassValue(Window& window);
  absl::StatusOr<bool> PassLogRecord(Window& window);
  absl::StatusOr<log::RecordKind> PassRecord(Window& window, log::Position position);

  const std::string path_;
  const FileName name_;
  uint64_t offset_;
  uint64_t records_end_ = UINT64_MAX;
  bool has_begun_ = false;
  std::vector<table::Section> blocks_;
  std::vector<log::ValueFile::RecordPlace> values_;
};

// Checks the whole file at `path`, which is the sealed file `name` of `directory`, or a copy of it.
// Errors name the original.
absl::Status CheckWholeFile(const vfs::FileSystem& files, const std::string& path,
                            const std::string& directory, const std::string& name);

}  // namespace nokv
