// Appends version edits to the current manifest file.
//
// Starts a new file, beginning with the whole state, when the old one has become long. It also does
// so if a full disk has left an incomplete edit at the end of the old file. The old file is retired
// once CURRENT names the new one.
//
// Thread-safety: none; guarded by DBImpl::install_mutex_.
#pragma once

#include "engine/db/files/live_files.h"
#include "engine/lsm/manifest.h"
#include "engine/lsm/version.h"
#include "engine/vfs/file_system.h"

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace nokv {

// The format version of a new manifest.
constexpr uint32_t ManifestVersion(bool has_groups) {
  return has_groups ? lsm::kManifestVersion : lsm::kManifestWithoutGroups;
}

// The length of a manifest at some moment. After a bulk load, a record in the log stores it.
// Recovery otherwise treats a damaged last edit as one that a crash interrupted, and would lose the
// load.
struct ManifestEnd {
  uint64_t number = 0;
  uint64_t size_bytes = 0;

  std::string Encode() const;
  // Returns an empty ManifestEnd if the bytes can't be decoded.
  static ManifestEnd Decode(std::string_view bytes);
};

class CurrentManifest {
 public:
  // `identity` is that of the manifest that CURRENT names. `files` and `live_files` must outlive
  // the object.
  CurrentManifest(vfs::FileSystem& files, std::string directory, LiveFiles& live_files,
                  const lsm::ManifestIdentity& identity)
      : files_(files),
        directory_(std::move(directory)),
        live_files_(live_files),
        identity_(identity) {}

  uint64_t number() const { return identity_.number; }

  // Syncs the manifest of an earlier process, and the directory with its file names.
  absl::Status Sync();

  // Starts a new manifest that begins with `state`. Call this once before the functions below.
  absl::Status Start(const lsm::Version& state);

  // Makes durable the `edit` that turns `before` into `after`. If the call fails because of a
  // shortage (IsShortage()), the edit is not durable. After any other error it may be durable or
  // not.
  absl::Status Append(const lsm::VersionEdit& edit, const lsm::Version& before,
                      const lsm::Version& after);

  // Reads CURRENT and the manifest again, and verifies their checksums.
  absl::Status Check() const;

  // Requires is_whole().
  ManifestEnd end() const { return {identity_.number, writer_->size_bytes()}; }

  // False before Start(), and if the file may end with an incomplete edit.
  bool is_whole() const { return writer_ != nullptr; }

  // Appends the edit that records how the log was closed. Requires is_whole().
  absl::Status AppendLast(const lsm::VersionEdit& edit) { return writer_->Append(edit); }

 private:
  vfs::FileSystem& files_;
  const std::string directory_;
  LiveFiles& live_files_;
  lsm::ManifestIdentity identity_;
  std::unique_ptr<lsm::ManifestWriter> writer_;
};

}  // namespace nokv
