// The files that a copy of a database needs, as rows for an archive.
//
// Thread-safety: none.
#pragma once

#include "engine/db.h"
#include "engine/vfs/file_system.h"
#include "ops/backup/rows/row.h"

#include <cstdint>
#include <memory>
#include <string>

namespace nokv::backup {

struct DatabaseFiles {
  uint64_t database_id = 0;
  std::unique_ptr<RowSource> rows;  // A scan returns DataLoss if a file has a wrong checksum.
};

// `db` must have `directory` open for reading only, as long as the rows are used.
absl::StatusOr<DatabaseFiles> FilesOfDatabase(DB& db, const vfs::FileSystem& files,
                                              const std::string& directory);

absl::StatusOr<uint64_t> ReadDatabaseId(const vfs::FileSystem& files, const std::string& directory);

}  // namespace nokv::backup
