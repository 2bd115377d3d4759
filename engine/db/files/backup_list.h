// The list of the files of one backup, as it is stored in the backup directory (000001.backup).
//
// list := "nokv-backup 1\n" "created " Unix milliseconds "\n" file* "end " crc "\n"
// file := name " " size " " hash "\n"
//         name: in the directory of the database; hash: 16 hex digits, see backup_directory.cc
// crc  := crc32c of everything before "end", 8 hex digits
//
// Thread-safety: values and pure functions.
#pragma once

#include "engine/base/status.h"

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace nokv {

struct BackupFile {
  std::string name;
  uint64_t size_bytes = 0;
  uint64_t hash = 0;

  // The file's name in the backup directory. Equal files of several backups share one name.
  std::string StoredName() const;

  friend bool operator==(const BackupFile&, const BackupFile&) = default;
};

struct BackupList {
  uint64_t created_ms = 0;
  std::vector<BackupFile> files = {};

  std::string Encode() const;

  // DataLoss if the text is damaged, Unimplemented if a newer version wrote it.
  static absl::StatusOr<BackupList> Decode(std::string_view text);

  friend bool operator==(const BackupList&, const BackupList&) = default;
};

}  // namespace nokv
