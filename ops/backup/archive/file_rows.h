// The files of a directory as rows, so that an archive can hold an embedded database.
//
// key := name " " offset      offset: 16 hex digits
// value: the next MiB of the file. The last value of a file is shorter, and may be empty.
//
// Thread-safety: safe.
#pragma once

#include "engine/vfs/file_system.h"
#include "ops/backup/rows/progress.h"
#include "ops/backup/rows/row.h"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace nokv::backup {

inline constexpr uint64_t kFileRowBytes = 1 << 20;

class FileRows final : public RowSource {
 public:
  // Called after a file was read, while the page cache has the bytes that were copied. May be null.
  using Check = std::function<absl::Status(const vfs::ReadableFile&)>;

  // The files must not change. Their names have no spaces.
  FileRows(const vfs::FileSystem& files, std::string directory, std::map<std::string, Check> names)
      : files_(files), directory_(std::move(directory)), names_(std::move(names)) {}

  absl::StatusOr<std::vector<Span>> Spans() override;
  absl::Status Scan(const KeyRange& range, RowVisitor visit) override;

 private:
  const vfs::FileSystem& files_;
  const std::string directory_;
  const std::map<std::string, Check> names_;
};

// Creates and syncs the files, but not `directory`. DataLoss if the rows are not whole files.
absl::Status WriteFileRows(RowSource& rows, vfs::FileSystem& files, const std::string& directory,
                           Progress& progress);

}  // namespace nokv::backup
