// The time of a database's last backup. It is in the file .last-backup of its directory, as Unix
// milliseconds in decimal digits.
//
// Thread-safety: safe. Only a process that has the database open may write.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/file_system.h"

#include <cstdint>
#include <string>

namespace nokv::online_copy {

// Returns 0 if there is no such time, or if it can't be read.
uint64_t ReadLastBackup(const vfs::FileSystem& files, const std::string& directory);

absl::Status WriteLastBackup(vfs::FileSystem& files, const std::string& directory,
                             uint64_t time_ms);

}  // namespace nokv::online_copy
