#include "engine/vfs/directories.h"

namespace nokv::vfs {

absl::Status CreateDirectories(FileSystem& files, const std::string& path) {
  for (size_t end = path.find('/', 1); end != std::string::npos; end = path.find('/', end + 1)) {
    const std::string above = path.substr(0, end);
    const std::string holder(DirectoryOf(above));
    if (!files.Exists(above)) {
      RETURN_IF_ERROR(files.CreateDirectory(above));
      RETURN_IF_ERROR(files.SyncDirectory(holder));
    } else if (!files.Exists(path.substr(0, path.find('/', end + 1)))) {
      // A killed process may have created `above`. Errors are ignored, because `holder` may be
      // unreadable, or on a file system that can't be synced.
      files.SyncDirectory(holder).IgnoreError();
    }
  }
  return files.CreateDirectory(path);
}

}  // namespace nokv::vfs
