// Opens the backup of an embedded database in place, without restoring it.
//
// Thread-safety: as DB.
#pragma once

#include "engine/db.h"
#include "engine/vfs/file_system.h"

#include <cstdint>
#include <memory>
#include <string>

namespace nokv::backup {

class StoredBackup {
 public:
  // The backup can't be deleted while it is open. Errors are those of VerifyBackup(), but this
  // doesn't read all files.
  static absl::StatusOr<std::unique_ptr<StoredBackup>> Open(vfs::FileSystem& files,
                                                            const std::string& directory,
                                                            uint32_t id);

  virtual ~StoredBackup() = default;

  virtual DB& db() = 0;  // Read-only.

  // A hash of the content, as text.
  virtual std::string fingerprint() const = 0;
};

// Returns the ID of the database that a backup is from. Its copies and restores have the same ID.
absl::StatusOr<uint64_t> DatabaseOfBackup(vfs::FileSystem& files, const std::string& directory,
                                          uint32_t id);

}  // namespace nokv::backup
