// Makes an RDB file of a server that accepts no replicas, with SCAN and DUMP.
//
// The file is no snapshot. It has each key that existed during the whole scan, once, as it was when
// it was read, with its expiry of a moment before. Values pass through in pieces, and the names of
// the copied keys are kept on disk.
//
// Thread-safety: none. After an error, begin a new file: another server may have taken over, and
// the cursor means nothing to it.
#pragma once

#include "engine/db.h"
#include "gateway/rdb/dump_format.h"
#include "ops/backup/rows/progress.h"
#include "ops/import/follow/source_link.h"

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::backup {

class ScanCopy {
 public:
  struct Parts {
    SourceLink& link;
    const Source& source;
    Clock& clock;
    Progress& progress;
    vfs::FileSystem& files;
    std::string directory;  // For the names of the keys. Its files are replaced.
    std::function<absl::Status(std::string_view bytes)> sink;
  };

  explicit ScanCopy(Parts parts) : parts_(std::move(parts)) {}

  // Passes some keys to the sink. Returns false after the end of the file.
  absl::StatusOr<bool> Step();

 private:
  absl::Status OpenSeenKeys();
  absl::Status FindDatabases();
  absl::Status SelectNextDatabase();
  absl::Status ScanPage();
  absl::Status AskFormats();
  absl::Status CopyKeys();
  absl::Status EndFile();

  // Reads a reply to DUMP, and adds it to the file if `expiry_ms` is set (0 for never). Returns its
  // size, or 0 if the key is gone.
  absl::StatusOr<uint64_t> TakeDump(std::string_view key, std::optional<uint64_t> expiry_ms);

  // Returns the number in the next line, which must begin with `type`.
  absl::StatusOr<int64_t> TakeNumber(char type, std::string_view command);

  // Returns nullopt if the server doesn't offer the command to this user.
  absl::StatusOr<std::optional<std::string>> AskOptional(
      std::initializer_list<std::string_view> words);

  absl::Status Refusal(std::string_view command, std::string_view line) const;
  void NoteMissing(std::string_view what);
  absl::Status Flush();

  const Parts parts_;
  std::unique_ptr<DB> seen_;
  command::DumpWriter output_;  // Without the header, which needs `version_`.
  bool has_header_ = false;
  std::optional<unsigned> version_;  // The RDB version of the first dump.
  std::string_view expiry_command_;  // Empty if the server offers none.
  std::deque<uint64_t> databases_;   // Those after `database_`.
  bool guesses_databases_ = false;
  uint64_t database_ = 0;
  std::optional<std::string> cursor_ = "0";  // Unset at the end of the database.
  std::deque<std::string> keys_;             // The rest of the last page.
  size_t batch_keys_ = 1;
};

}  // namespace nokv::backup
