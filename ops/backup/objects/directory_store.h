// Objects as files in a directory. A file gets its name only when its bytes are durable.
//
// Thread-safety: safe.
#pragma once

#include "ops/backup/objects/object_store.h"

#include <memory>
#include <string>

namespace nokv::backup {

// Files are written in this folder first. They may be deleted while nobody calls Put().
inline constexpr const char* kUnfinishedFolder = "parts/unfinished";

// The first write creates the directory.
std::shared_ptr<ObjectStore> NewDirectoryStore(vfs::FileSystem& files,
                                               const std::string& directory);

}  // namespace nokv::backup
