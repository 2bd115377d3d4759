// Helpers that create and sync directories, and replace files in them.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/file_system.h"

#include <string>

namespace nokv::vfs {

// Creates `path` and its missing parents. On return, the names of the new parents are durable. To
// make the name of `path` durable, the caller must sync its parent directory.
absl::Status CreateDirectories(FileSystem& files, const std::string& path);

// The payload of an error of SyncDirectory() on a file system that has no such sync.
inline constexpr char kNoDirectorySync[] = "nokv/no-directory-sync";

// For a directory that may belong to someone else. It is no error if `path` is a file, is
// unreadable, or lies on a file system that can't sync directories.
absl::Status SyncDirectoryIfPossible(FileSystem& files, const std::string& path);

// Like ReplaceFile(), but the caller syncs the directory. After a shortage of space, memory or
// descriptors, the old file is still in place.
absl::Status ReplaceWithoutDirectorySync(FileSystem& files, const std::string& path,
                                         std::string_view bytes);

}  // namespace nokv::vfs
