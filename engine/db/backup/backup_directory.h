// A directory that holds backups.
//
//   000001.backup                    the list of the files of backup 1 (backup_list.h)
//   000012.log-4c1f0a93d2e85b67      a file of one or more backups, with the hash of its content
//   unfinished/                      files that a running backup is writing
//   LOCK                             locked exclusively for changes, and shared for reading
//
// A file gets its final name only when it is complete and durable, and a list only when all its
// files are there. An interrupted backup may leave files that no list names. The next backup uses
// them if it can, and then removes the others.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "engine/db/files/backup_list.h"
#include "engine/vfs/file_system.h"

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>

namespace nokv {

class BackupDirectory {
 public:
  enum class Use { kRead, kChange, kCreate };

  static absl::StatusOr<BackupDirectory> Open(vfs::FileSystem& files, const std::string& directory,
                                              Use use);

  // The lists of all backups, by id. A list that can't be read has an error instead.
  const std::map<uint32_t, absl::StatusOr<BackupList>>& lists() const { return lists_; }

  // NotFound if there is no such backup.
  absl::StatusOr<BackupList> Find(uint32_t id) const;

  const std::string& path() const { return path_; }

  uint64_t copied_bytes() const { return copied_bytes_; }

  // --- Making a backup.

  // Ensures that the directory contains the file `path`, whose name in the database is `name`.
  // `known` is the result of an earlier call for the same file, or null. If the directory still has
  // that file, this call reads only the copy. A damaged copy is replaced, which also repairs the
  // earlier backups that share it.
  absl::StatusOr<BackupFile> Store(const std::string& path, const std::string& name,
                                   const BackupFile* known);

  // A directory in which to create files. Adopt() then adds them to the backup.
  std::string unfinished() const { return PathOf("unfinished"); }

  // Like Store(), for the durable file `name` in unfinished().
  absl::StatusOr<BackupFile> Adopt(const std::string& name);

  // Makes the backup durable and returns its id.
  absl::StatusOr<uint32_t> Add(const BackupList& list);

  // --- Using a backup.

  // Returns DataLoss if the file is missing or damaged. Copies the file to `copy_to`, unless that
  // path is empty.
  absl::Status Check(const BackupFile& file, const std::string& copy_to) const;

  // NotFound if there is no such backup.
  absl::Status Delete(uint32_t id);

 private:
  BackupDirectory(vfs::FileSystem& files, std::string path)
      : files_(&files), path_(std::move(path)) {}

  std::string PathOf(std::string_view name) const { return vfs::JoinPath(path_, name); }

  absl::Status Load();
  absl::StatusOr<BackupFile> Finish(const std::string& path, BackupFile file);
  // True if the file is there and has its hash. Reads all of it.
  bool Has(const BackupFile& file) const;
  // Removes files that no backup uses. Does nothing if a list can't be read.
  absl::Status RemoveUnused();

  vfs::FileSystem* files_;
  std::string path_;
  std::unique_ptr<vfs::DirectoryLock> lock_;
  std::map<uint32_t, absl::StatusOr<BackupList>> lists_;
  std::set<std::string> stored_;
  uint64_t copied_bytes_ = 0;
};

}  // namespace nokv
