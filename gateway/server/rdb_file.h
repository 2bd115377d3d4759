// The file of SAVE and BGSAVE. It is always whole: the previous one, or the new one.
//
// For the file NAME, a save writes .NAME.tmp, syncs it and renames it. It holds a lock on
// .NAME.lock meanwhile, because gateways of a cluster may share a directory. So a crash leaves at
// most one unfinished file, and any process that gets the lock may remove it.
//
// Thread-safety: safe.
#pragma once

#include "engine/vfs/file_system.h"
#include "gateway/backend/snapshot.h"
#include "gateway/rdb/rdb_writer.h"

#include <string>

namespace nokv::server {

class RdbFile {
 public:
  // `files` must outlive this object.
  RdbFile(vfs::FileSystem& files, std::string path) : files_(files), path_(std::move(path)) {}

  // The new file survives a power cut once this returns. FailedPrecondition if another process is
  // writing it.
  absl::Status Replace(backend::Snapshot& snapshot, const command::RdbContent& content = {}) const;

  // Removes what a killed process has left. The next save reports it if that is impossible.
  void RemoveUnfinished() const;

 private:
  std::string Beside(std::string_view suffix) const;
  absl::Status WriteTo(const std::string& path, backend::Snapshot& snapshot,
                       const command::RdbContent& content) const;

  vfs::FileSystem& files_;
  const std::string path_;
};

}  // namespace nokv::server
