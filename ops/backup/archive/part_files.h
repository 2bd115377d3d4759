// The objects of parts and pages.
//
//   parts/4c/4c1f…67      a part or a page
//
// Its *name* is the hash of its content, after ObjectStore::Conceal().
//
// Thread-safety: see each class.
#pragma once

#include "engine/base/status.h"
#include "ops/backup/archive/archive_format.h"
#include "ops/backup/objects/object_store.h"

#include <absl/container/flat_hash_set.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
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
  // Returns false or an error to end the listing.
  using NameVisitor = absl::FunctionRef<absl::StatusOr<bool>(const ContentHash& name)>;

  explicit PartFiles(std::shared_ptr<ObjectStore> store) : store_(std::move(store)) {}

  ObjectStore& store() const { return *store_; }

  bool is_in_bucket() const { return store_->files() == nullptr; }

  static std::string ObjectOf(const ContentHash& name);
  std::string PathOf(const ContentHash& hash) const;

  // These return DataLoss with the file's name if it is missing or damaged.
  absl::StatusOr<std::string> ReadContent(const PartRef& ref) const;
  absl::StatusOr<std::vector<PartRef>> DecodePage(const PartRef& page,
                                                  std::string_view content) const;
  absl::Status CheckRows(const PartRef& part, std::string_view content) const;
  absl::Status VerifyPart(const PartRef& part) const;

  // Leaves out foreign files.
  absl::Status List(NameVisitor visit) const;

  // Removes what interrupted writers have left in a directory. The caller holds its lock.
  absl::Status RemoveUnfinished() const;

 private:
  std::shared_ptr<ObjectStore> store_;
};

// Stores the parts and pages of one backup.
//
// Thread-safety: HashFor() and Store() are safe.
class PartWriter {
 public:
  explicit PartWriter(PartFiles parts, HashSet avoided_names = {})
      : parts_(std::move(parts)), avoided_names_(std::move(avoided_names)) {}

  absl::Status Begin();

  ContentHash HashFor(std::string_view content) const;

  // Writes the file, unless it exists and a restore could read it.
  absl::Status Store(const ContentHash& hash, std::string_view content);

  // Makes the names of all stored files durable.
  absl::Status Finish();

  uint64_t files() const { return files_; }

  uint64_t stored_bytes() const { return stored_bytes_; }

  uint64_t written_bytes() const { return written_bytes_; }

  uint64_t repaired_files() const { return repaired_files_; }

 private:
  // Reads an existing file as a restore does, and returns its size.
  absl::StatusOr<uint64_t> CheckStored(const ContentHash& name, const PartRef& ref) const;

  const PartFiles parts_;
  const HashSet avoided_names_;
  HashSet names_in_bucket_;  // Saves a request for each new part.
  std::array<std::atomic<bool>, 256> uses_folder_ = {};
  std::atomic<uint64_t> files_ = 0;
  std::atomic<uint64_t> stored_bytes_ = 0;
  std::atomic<uint64_t> written_bytes_ = 0;
  std::atomic<uint64_t> repaired_files_ = 0;
};

// Puts the name of a file before the message of a decoder.
absl::Status InFile(std::string_view path, const absl::Status& status);

}  // namespace nokv::backup
