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
      // A killed process may have created `above`.
      RETURN_IF_ERROR(SyncDirectoryIfPossible(files, holder));
    }
  }
  return files.CreateDirectory(path);
}

absl::Status SyncDirectoryIfPossible(FileSystem& files, const std::string& path) {
  const absl::Status synced = files.SyncDirectory(path);
  const bool is_impossible = absl::IsAlreadyExists(synced) || absl::IsPermissionDenied(synced) ||
                             synced.GetPayload(kNoDirectorySync).has_value();
  return is_impossible ? absl::OkStatus() : synced;
}

}  // namespace nokv::vfs
