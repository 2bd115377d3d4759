#include "gateway/server/rdb_file.h"

#include <memory>

namespace nokv::server {
namespace {

// One sync of a large file would delay the syncs of the database, and a shutdown.
constexpr uint64_t kUnsyncedRdbBytesMax = 16 << 20;

}  // namespace

std::string RdbFile::Beside(std::string_view suffix) const {
  const size_t name = path_.rfind('/') + 1;  // 0 if there is no slash.
  return fmt::format("{}.{}.{}", path_.substr(0, name), path_.substr(name), suffix);
}

absl::Status RdbFile::WriteTo(const std::string& path, backend::Snapshot& snapshot,
                              const command::RdbContent& content) const {
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::WritableFile> file, files_.Create(path));
  uint64_t unsynced_bytes = 0;
  const auto append = [&](std::string_view bytes) -> absl::Status {
    RETURN_IF_ERROR(file->Append(bytes));
    unsynced_bytes += bytes.size();
    if (unsynced_bytes < kUnsyncedRdbBytesMax) return absl::OkStatus();
    unsynced_bytes = 0;
    return file->Sync();
  };
  RETURN_IF_ERROR(command::WriteRdb(snapshot, content, append));
  return file->Sync();
}

absl::Status RdbFile::Replace(backend::Snapshot& snapshot,
                              const command::RdbContent& content) const {
  ASSIGN_OR_RETURN(const std::unique_ptr<vfs::DirectoryLock> lock, files_.Lock(Beside("lock")));
  const std::string unfinished = Beside("tmp");
  if (files_.Exists(unfinished)) RETURN_IF_ERROR(files_.Remove(unfinished));
  absl::Status status = WriteTo(unfinished, snapshot, content);
  if (status.ok()) status = files_.Rename(unfinished, path_);
  if (status.ok()) return files_.SyncDirectory(std::string(vfs::DirectoryOf(path_)));
  files_.Remove(unfinished).IgnoreError();
  return status;
}

void RdbFile::RemoveUnfinished() const {
  if (!files_.Exists(Beside("tmp"))) return;
  const auto lock = files_.Lock(Beside("lock"));
  if (lock.ok()) files_.Remove(Beside("tmp")).IgnoreError();
}

}  // namespace nokv::server
