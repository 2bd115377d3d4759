#include "engine/db/files/new_database.h"

#include "engine/base/random.h"
#include "engine/db/files/file_names.h"
#include "engine/lsm/manifest.h"
#include "engine/lsm/version_edit.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <vector>

namespace nokv {
namespace {

// Call if there is no CURRENT. Returns an error if the directory contains files of other programs,
// or tables, value files or log segments.
absl::Status CheckIsNew(const std::vector<std::string>& names, const std::string& directory) {
  for (const std::string& name : names) {
    const std::optional<FileName> file = ParseFileName(name);
    if (!file.has_value() && IsOfTheVolume(name)) continue;
    if (!file.has_value()) {
      return FailedPreconditionError(
          "{}: contains '{}', which is not a file of a NoKV database; choose an empty directory",
          directory, name);
    }
    if (file->kind == FileKind::kTable || file->kind == FileKind::kValueFile ||
        file->kind == FileKind::kSegment) {
      return DataLossError("{}: contains '{}', but CURRENT is missing", directory, name);
    }
  }
  return absl::OkStatus();
}

}  // namespace

bool IsOfTheVolume(std::string_view name) {
  constexpr std::string_view kNames[] = {"lost+found",
                                         "#snapshot",
                                         "@eaDir",
                                         "aquota.user",
                                         "aquota.group",
                                         "$RECYCLE.BIN",
                                         "System Volume Information"};
  return name.starts_with('.') || std::ranges::find(kNames, name) != std::end(kNames);
}

absl::Status MissingIsDamage(const absl::Status& status) {
  if (!absl::IsNotFound(status)) return status;
  return DataLossError("a file of the database is missing: {}", StdView(status.message()));
}

absl::Status CheckDirectory(const vfs::FileSystem& files, const Options& options) {
  if (files.Exists(vfs::JoinPath(options.directory, kIncompleteMark))) {
    return FailedPreconditionError(
        "{}: a restore or an import into this directory is not complete; wait for it, or run it "
        "again",
        options.directory);
  }
  const std::string current = vfs::JoinPath(options.directory, lsm::kCurrentFileName);
  if (files.Exists(current)) {
    return MissingIsDamage(lsm::ReadCurrent(files, options.directory).status());
  }
  const absl::StatusOr<std::vector<std::string>> names = files.List(options.directory);
  if (!names.ok() && !absl::IsNotFound(names.status())) return names.status();
  if (options.read_only || !options.create_if_missing) {
    return NotFoundError("{}: no NoKV database found", options.directory);
  }
  if (!names.ok()) return absl::OkStatus();
  const absl::Status is_new = CheckIsNew(*names, options.directory);
  // `names` may have files of a process that is just creating a database here. It writes CURRENT
  // before any table or log segment, so if CURRENT exists now, nothing is missing.
  return files.Exists(current) ? absl::OkStatus() : is_new;
}

absl::Status CreateDatabase(vfs::FileSystem& files, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files.List(directory));
  RETURN_IF_ERROR(CheckIsNew(names, directory));
  for (const std::string& name : names) {
    if (name == kLockFileName || !ParseFileName(name).has_value()) continue;
    RETURN_IF_ERROR(files.Remove(vfs::JoinPath(directory, name)));
  }
  // Make the name of the new directory durable.
  RETURN_IF_ERROR(files.SyncDirectory(std::string(vfs::DirectoryOf(directory))));
  lsm::VersionEdit state;
  state.database_id = EntropySeed() | 1;
  state.boot_id = files.BootId();
  state.log_boundary = 1;
  state.next_file_number = 2;
  state.new_families.push_back({kDefaultColumnFamily.id, "default"});
  return lsm::ManifestWriter::Start(files, directory, {1, *state.database_id, *state.boot_id},
                                    state)
      .status();
}

}  // namespace nokv
