#include "ops/backup/online_copy/last_backup.h"

#include <absl/strings/numbers.h>

namespace nokv::online_copy {
namespace {

constexpr std::string_view kLastBackupName = ".last-backup";
constexpr uint64_t kLastBackupBytesMax = 64;

}  // namespace

uint64_t ReadLastBackup(const vfs::FileSystem& files, const std::string& directory) {
  const absl::StatusOr<std::string> text =
      vfs::ReadFile(files, vfs::JoinPath(directory, kLastBackupName), kLastBackupBytesMax);
  uint64_t time_ms = 0;
  return text.ok() && absl::SimpleAtoi(*text, &time_ms) ? time_ms : 0;
}

absl::Status WriteLastBackup(vfs::FileSystem& files, const std::string& directory,
                             uint64_t time_ms) {
  return vfs::ReplaceFile(files, vfs::JoinPath(directory, kLastBackupName),
                          fmt::format("{}\n", time_ms));
}

}  // namespace nokv::online_copy
