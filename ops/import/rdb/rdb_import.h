// Stores RDB files in an empty embedded database. Its memory doesn't depend on their size.
//
// Thread-safety: none.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "engine/db.h"
#include "engine/vfs/file_system.h"
#include "gateway/rdb/byte_source.h"
#include "ops/backup/rows/progress.h"
#include "ops/import/rdb/unsupported.h"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <vector>

namespace nokv::backup {

// Keyspace::payload_bytes_max() of a cluster. It equals client::kValueBytesMax.
inline constexpr size_t kClusterPayloadBytesMax = 6 << 20;

struct ImportedFile {
  command::ByteSource* bytes = nullptr;
  std::string name = {};  // If set, errors about the file's format begin with it.
  std::function<absl::Status(std::string_view key)> check_key =
      {};  // If set, it can end the import.
};

// A property of a file from SCAN and DUMP. Its text names content that the source has withheld.
inline constexpr std::string_view kMissingProperty = "nokv-missing";

struct ImportOptions {
  // The database goes to a cluster later, so its records must keep a cluster's limits.
  bool is_for_cluster = false;
  bool skips_unsupported = false;
  uint64_t input_bytes = 0;            // For the progress. 0 if it is not known.
  std::string scratch_directory = {};  // Must exist and be empty.
  vfs::FileSystem* files = nullptr;    // Null selects the machine's.
  // Keys that have expired by this clock are left out. It should be the database's clock.
  Clock* clock = nullptr;
  Executor* executor = nullptr;  // Sorts while the caller's thread reads. Null starts a thread.
  size_t sort_bytes = 64 << 20;  // The memory for sorting.
  // A value that needs more memory than this is built in a database in the scratch directory.
  size_t value_bytes_max = 32 << 20;
};

struct ImportReport {
  uint64_t keys = 0;
  uint64_t expired_keys = 0;
  uint64_t libraries = 0;
  // For each file, the database that its master's commands use after it.
  std::vector<uint64_t> stream_databases = {};
};

// The data is durable when this returns OK. After an error, discard the database and the files in
// the scratch directory. Content that NoKV doesn't support is added to `unsupported`. Without
// `skips_unsupported`, the import then only reads on to find all of it, and fails with
// FailedPrecondition. DataLoss if a key comes twice, also in different files. Equal libraries count
// as one.
//
// With `is_for_cluster`, each import of a file gives the same rows, except for expired objects
// without records. So a restore can continue with the rows of a later import.
absl::StatusOr<ImportReport> ImportRdb(std::span<const ImportedFile> files, DB& db,
                                       const ImportOptions& options, Unsupported* unsupported,
                                       Progress& progress);

}  // namespace nokv::backup
