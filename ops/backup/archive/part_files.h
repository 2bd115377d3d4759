// The files of parts and pages in a directory of backups.
//
//   parts/4c/4c1f…67      a part or a page, named by the hash of its content
//   parts/unfinished/     files that a running backup is writing
//
// A file gets its final name only when its bytes are durable.
//
// Thread-safety: see each class.
#pragma once

#include "engine/base/status.h"
#include "engine/vfs/file_system.h"
#include "ops/backup/archive/archive_format.h"
#include "ops/backup/rows/progress.h"

#include <absl/container/flat_hash_set.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace nokv::backup {

// Keeps only 128 bits of each hash, so that the parts of a terabyte need about 35 MB.
//
// Thread-safety: none.
class HashSet {
 public:
  bool Insert(const ContentHash& hash);  // False if it was there already.

  bool Contains(const ContentHash& hash) const;

 private:
  absl::flat_hash_set<std::pair<uint64_t, uint64_t>> hashes_;
};

// Thread-safety: safe.
class PartFiles {
 public:
  PartFiles(vfs::FileSystem& files, const std::string& directory);

  vfs::FileSystem& files() const { return *files_; }

  const std::string& root() const { return root_; }

  std::string FolderOf(unsigned char first_byte) const;
  std::string PathOf(const ContentHash& hash) const;

  // These return DataLoss with the file's name if it is missing or damaged.
  absl::StatusOr<std::vector<PartRef>> ReadPage(const PartRef& page) const;
  // Checks the whole part before it returns the content for DecodeRows().
  absl::StatusOr<std::string> ReadPart(const PartRef& part) const;

  // Removes the parts and pages that are not in `used`. Leaves files with other names. If the user
  // stops the work, it leaves the rest to the next call and returns OK.
  absl::Status RemoveExcept(const HashSet& used, Progress& progress) const;

 private:
  absl::StatusOr<std::string> ReadContent(const PartRef& ref) const;

  vfs::FileSystem* files_;
  std::string root_;
};

// Stores the parts and pages of one backup. The caller holds the lock of the directory.
//
// Thread-safety: Store() is safe.
class PartWriter {
 public:
  explicit PartWriter(PartFiles parts) : parts_(std::move(parts)) {}

  // Removes the unfinished files of an interrupted backup.
  absl::Status Begin();

  // Keeps a file of this content if it is intact, and writes it otherwise.
  absl::Status Store(const ContentHash& hash, std::string_view content);

  // Makes the names of all stored files durable.
  absl::Status Finish();

  uint64_t files() const { return files_; }

  uint64_t stored_bytes() const { return stored_bytes_; }

  uint64_t written_bytes() const { return written_bytes_; }

  uint64_t repaired_files() const { return repaired_files_; }

 private:
  std::string unfinished() const { return vfs::JoinPath(parts_.root(), "unfinished"); }

  absl::Status Write(const std::string& path, std::string_view bytes);

  const PartFiles parts_;
  std::array<std::atomic<bool>, 256> uses_folder_ = {};
  std::atomic<uint64_t> next_temporary_ = 0;
  std::atomic<uint64_t> files_ = 0;
  std::atomic<uint64_t> stored_bytes_ = 0;
  std::atomic<uint64_t> written_bytes_ = 0;
  std::atomic<uint64_t> repaired_files_ = 0;
};

// Puts the name of a file before the message of a decoder.
absl::Status InFile(std::string_view path, const absl::Status& status);

}  // namespace nokv::backup
