#include "ops/backup/embedded/database_files.h"

#include "engine/db/backup/frozen_state.h"
#include "engine/db/files/file_check.h"
#include "engine/lsm/manifest.h"
#include "ops/backup/archive/file_rows.h"

#include <map>
#include <utility>

namespace nokv::backup {

absl::StatusOr<DatabaseFiles> FilesOfDatabase(DB& db, const vfs::FileSystem& files,
                                              const std::string& directory) {
  ASSIGN_OR_RETURN(const FrozenState state, StateOfReadOnly(db));
  std::map<std::string, FileRows::Check> names;
  for (const std::string& name : state.unsealed) names[name] = nullptr;  // Open() checked them.
  for (const std::string& name : state.FileNames()) {
    names[name] = [name, path = vfs::JoinPath(directory, name)](const vfs::ReadableFile& file) {
      return FileCheck(path, *ParseFileName(name), 0).Step(file, UINT64_MAX).status();
    };
  }
  ASSIGN_OR_RETURN(const uint64_t id, ReadDatabaseId(files, directory));
  return DatabaseFiles{id, std::make_unique<FileRows>(files, directory, std::move(names))};
}

absl::StatusOr<uint64_t> ReadDatabaseId(const vfs::FileSystem& files,
                                        const std::string& directory) {
  ASSIGN_OR_RETURN(const uint64_t number, lsm::ReadCurrent(files, directory));
  const auto skip = [](const lsm::VersionEdit&) { return absl::OkStatus(); };
  ASSIGN_OR_RETURN(const lsm::ManifestContents manifest,
                   lsm::ReadManifest(files, directory, number, skip));
  return manifest.identity.database_id;
}

}  // namespace nokv::backup
