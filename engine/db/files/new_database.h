// Checks whether a directory contains a database or may be used for a new one, and creates new
// databases.
//
// Thread-safety: pure functions. Only the process that has locked the directory may create a
// database.
#pragma once

#include "engine/base/status.h"
#include "engine/options.h"
#include "engine/vfs/file_system.h"

#include <string>
#include <string_view>

namespace nokv {

// A directory with this path in it is still being filled, and can't be opened.
inline constexpr char kIncompleteMark[] = "incomplete/.nokv-scratch";

// True for hidden files, and for files that operating systems and file servers create on every
// volume. A directory that contains only these counts as empty.
bool IsOfTheVolume(std::string_view name);

// Returns NotFound if there is no database and options don't allow to create one. Returns
// FailedPrecondition or DataLoss if the directory contains other files. Changes nothing and takes
// no lock, so that a refused directory stays unchanged.
absl::Status CheckDirectory(const vfs::FileSystem& files, const Options& options);

// Creates an empty database in an existing directory. Refuses a directory with other files, like
// CheckDirectory().
absl::Status CreateDatabase(vfs::FileSystem& files, const std::string& directory);

// Turns NotFound into DataLoss, for files that must exist because other files of the database refer
// to them.
absl::Status MissingIsDamage(const absl::Status& status);

}  // namespace nokv
