// The durable log of version edits, and the file CURRENT, which has the name of the current
// manifest.
//
// manifest := header record*                                  ("MANIFEST-000005")
// header   := magic "NOKVMANI" u64 | version u32 | reserved u32 | database_id u64 | boot_id u64
//             | reserved u32 | crc32c u32                                          (40 bytes)
// record   := crc u32 | length u32 | edit
//             crc := crc32c(length u32, offset u64 of the record in the file, edit)
// CURRENT  := "NOKV " manifest name " " crc32c of the name in hex "\n"
//
// The first record holds the whole state, and each following one an edit. An edit takes effect when
// its record is synced. Every time a database is opened for writing, it starts a new manifest. So
// nothing is appended after an end that a crash may have torn.
//
// An incomplete record or zeros at the end of the file come from an edit that a crash interrupted:
// they are dropped and reported. So is a damaged last record if the machine has restarted since it
// was written, unless it has just one flipped bit. All other damage is reported as corruption.
//
// Version 2 adds the edits of groups (../groups/README.md). Only databases with groups write it.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "engine/lsm/version_edit.h"
#include "engine/vfs/file_system.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace nokv::lsm {

std::string ManifestFileName(uint64_t number);  // "MANIFEST-000005"

inline constexpr char kCurrentFileName[] = "CURRENT";

inline constexpr uint32_t kManifestVersion = 2;        // The newest that can be read.
inline constexpr uint32_t kManifestWithoutGroups = 1;  // Has only tags 1 to 13.

struct ManifestIdentity {
  uint64_t number = 0;
  uint64_t database_id = 0;
  uint64_t boot_id = 0;
  uint32_t version = kManifestWithoutGroups;
};

class ManifestWriter {
 public:
  // Creates the manifest with `state` as its first record, syncs it, and writes its name to
  // CURRENT. After ResourceExhausted or Unavailable the old manifest is still the current one.
  // After other errors it may be either of the two.
  static absl::StatusOr<std::unique_ptr<ManifestWriter>> Start(vfs::FileSystem& files,
                                                               const std::string& directory,
                                                               const ManifestIdentity& identity,
                                                               const VersionEdit& state);

  // The edit is durable when this returns OK. After a failure it may or may not be durable, and the
  // writer refuses all further edits.
  absl::Status Append(const VersionEdit& edit);

  uint64_t number() const { return identity_.number; }

  uint64_t size_bytes() const { return size_; }

  // Size up to the end of the first record. If the file is several times as large, start a new one.
  uint64_t state_bytes() const { return state_bytes_; }

 private:
  ManifestWriter(std::unique_ptr<vfs::WritableFile> file, const ManifestIdentity& identity)
      : file_(std::move(file)), identity_(identity) {}

  // Writes the header and the first record.
  absl::Status WriteState(const VersionEdit& state);

  const std::unique_ptr<vfs::WritableFile> file_;
  const ManifestIdentity identity_;
  uint64_t size_ = 0;
  uint64_t state_bytes_ = 0;
  absl::Status failure_;
};

struct ManifestContents {
  ManifestIdentity identity;
  uint64_t edits = 0;
  uint64_t size_bytes = 0;  // Up to the end of the last edit.
  uint64_t bytes_cut = 0;
  std::string cut_position;  // Empty if nothing was cut.
};

// Returns the number of the manifest whose name is in CURRENT. NotFound if there is no CURRENT,
// DataLoss if it is damaged or not ours.
absl::StatusOr<uint64_t> ReadCurrent(const vfs::FileSystem& files, const std::string& directory);

// Verifies the checksums of the first `size_bytes` of a manifest, past the page cache.
absl::Status CheckManifestFile(const vfs::FileSystem& files, const std::string& path,
                               uint64_t size_bytes);

// Calls `visit` for each edit in order.
absl::StatusOr<ManifestContents> ReadManifest(
    const vfs::FileSystem& files, const std::string& directory, uint64_t number,
    const std::function<absl::Status(const VersionEdit&)>& visit);

}  // namespace nokv::lsm
