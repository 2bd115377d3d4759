// The directory of a database that a restore or an import creates.
//
// The database is built in the subdirectory `incomplete`. DB::Open() refuses a directory with this
// subdirectory, so nobody mistakes half of the data for all of it. Finish() moves the files up and
// then removes the subdirectory. So the directory itself can be a mount point.
//
// Thread-safety: none. The directory is locked against other processes.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/file_system.h"

#include <memory>
#include <string>

namespace nokv::backup {

class NewDirectory {
 public:
  // Decides whether the files of an interrupted run stay.
  enum class Leftovers { kRemove, kKeep };

  // Creates `path` if it is absent. AlreadyExists if it has anything but the files of an
  // interrupted run. If Finish() was interrupted, its files return to work_path().
  static absl::StatusOr<std::unique_ptr<NewDirectory>> Begin(vfs::FileSystem& files,
                                                             const std::string& path,
                                                             Leftovers leftovers);

  virtual ~NewDirectory() = default;

  // The directory for the database. It exists.
  virtual const std::string& work_path() const = 0;

  // A directory for temporary files. Begin() empties it, and Finish() removes it.
  virtual const std::string& scratch_path() const = 0;

  // Removes the files in work_path() and scratch_path(). The database must be closed.
  virtual absl::Status Clear() = 0;

  // The database must be closed, and its files durable.
  virtual absl::Status Finish() = 0;

  // Removes everything, and the directory itself if it was created for this.
  virtual absl::Status Abandon() = 0;
};

}  // namespace nokv::backup
