// Opens the place that --backups names: a directory or a bucket, with or without encryption.
#include "cmd/nokv/transfer/backup.h"
#include "cmd/nokv/transfer/progress_line.h"
#include "ops/backup/objects/directory_store.h"
#include "ops/backup/objects/encrypted_store.h"
#include "ops/backup/s3/s3_store.h"
#include "ops/daemon/password_source.h"

#include <absl/strings/match.h>

#include <optional>
#include <string>
#include <utility>

namespace nokv::cli {
namespace {

constexpr uint64_t kBackupKeyFileBytesMax = 4096;

absl::StatusOr<backup::BackupKey> ReadBackupKey(const std::string& path) {
  constexpr std::string_view kHint =
      "name the file with the key of these backups; `openssl rand -hex 32 >FILE` makes a new one";
  if (backup::ParseBackupKey(path).has_value()) {
    return WithHint(InvalidArgumentError("--key-file takes a file, not the key itself"), kHint);
  }
  const absl::StatusOr<std::string> text =
      vfs::ReadFile(vfs::PosixFileSystem(), path, kBackupKeyFileBytesMax);
  if (!text.ok()) return WithHint(text.status(), kHint);
  if (const std::optional<backup::BackupKey> key = backup::ParseBackupKey(*text)) return *key;
  return WithHint(InvalidArgumentError("{}: is not a file with a key of 64 hex digits", path),
                  kHint);
}

absl::StatusOr<std::shared_ptr<backup::ObjectStore>> OpenBackupPlace(const BackupFlags& flags,
                                                                     bool will_write) {
  const std::string& place = flags.backups;
  RETURN_IF_ERROR(CheckIsNamed(place, "--backups"));
  if (flags.names_bucket()) {
    const auto load = [place] {
      return backup::LoadS3Settings(place, daemon::Variable, vfs::PosixFileSystem());
    };
    return backup::OpenS3Store(
        {.load_settings = load, .is_stopping = IsStopRequested, .will_write = will_write},
        SystemClock());
  }
  // A mistyped address must not become a directory on this machine.
  if (absl::StrContains(place, "://") || absl::StartsWithIgnoreCase(place, "s3:")) {
    return WithHint(InvalidArgumentError("--backups is neither a directory nor s3://BUCKET/PREFIX"),
                    "write s3:// in lower case; the server's URL belongs in AWS_ENDPOINT_URL");
  }
  // This names the directory itself if it can't be read.
  RETURN_IF_ERROR(backup::KindOfBackups(vfs::PosixFileSystem(), place).status());
  return backup::NewDirectoryStore(vfs::PosixFileSystemWithoutPolling(), place);
}

}  // namespace

std::string BackupsPath(const BackupFlags& flags) {
  return flags.names_bucket() ? flags.backups : vfs::PosixFileSystem().AbsolutePath(flags.backups);
}

absl::StatusOr<std::shared_ptr<backup::ObjectStore>> OpenBackupStore(const BackupFlags& flags,
                                                                     backup::Archive::Use use) {
  backup::Encryption encryption{.will_write = use == backup::Archive::Use::kAdd};
  if (!flags.key_file.empty()) {
    ASSIGN_OR_RETURN(encryption.key, ReadBackupKey(flags.key_file));
  }
  auto store = OpenBackupPlace(flags, encryption.will_write);
  if (store.ok()) store = backup::WithEncryption(*store, encryption);
  RETURN_IF_ERROR(WithBackupHint(store.status(), flags));
  return store;
}

absl::StatusOr<backup::BackupKind> KindOfBackups(const BackupFlags& flags) {
  ASSIGN_OR_RETURN(const auto store, OpenBackupStore(flags, backup::Archive::Use::kList));
  absl::StatusOr<backup::BackupKind> kind = backup::KindOfBackups(*store);
  RETURN_IF_ERROR(WithBackupHint(kind.status(), flags));
  return kind;
}

absl::StatusOr<backup::Archive> OpenArchive(const BackupFlags& flags, backup::Archive::Use use,
                                            backup::BackupKind kind) {
  ASSIGN_OR_RETURN(auto store, OpenBackupStore(flags, use));
  absl::StatusOr<backup::Archive> archive = backup::Archive::Open(std::move(store), use, kind);
  RETURN_IF_ERROR(WithBackupHint(archive.status(), flags));
  return archive;
}

}  // namespace nokv::cli
