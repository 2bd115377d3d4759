// Helpers that create directories, and replace or rewrite files.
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

// Like ReplaceFile(), but the caller syncs the directory. After a shortage of space, memory or
// descriptors, the old file is still in place.
absl::Status ReplaceWithoutDirectorySync(FileSystem& files, const std::string& path,
                                         std::string_view bytes);

// Writes the pages with the bytes [begin, end) again, so that the next sync covers them. After a
// failed sync, Linux keeps them in the page cache, but no longer tries to write them. A full disk
// is no error: only file systems that copy on write need space for this, and reads must still work.
absl::Status WriteAgain(SegmentFile& file, uint64_t begin, uint64_t end);

}  // namespace nokv::vfs
