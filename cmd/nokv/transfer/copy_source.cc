#include "cmd/nokv/transfer/copy_source.h"

#include "cmd/nokv/command.h"
#include "ops/backup/online_copy/checkpoint_socket.h"
#include "ops/backup/online_copy/last_backup.h"

#include <sys/stat.h>
#include <unistd.h>

namespace nokv::cli {
namespace {

constexpr int kGatewayWaitsPerSecond = 1000 / online_copy::HeldCheckpoint::kWaitMs;
constexpr int kGatewayNoticeSeconds = 5;
// On a file system without hard links, the gateway must copy its files.
constexpr int kGatewaySecondsMax = 3600;
constexpr int kGatewayNoteSecondsMax = 60;

std::string_view HintForGateway(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kResourceExhausted:
      return "free some space on the gateway's disk, or stop the gateway; then try again";
    case absl::StatusCode::kUnimplemented:
      return "use `nokv` and `nokv-redis` of the same version";
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kCancelled:
      return "nothing was copied; run the same command again";
    default:
      return "look at the gateway's log, or stop the gateway and try again";
  }
}

}  // namespace

bool BelongsToThisUser(const std::string& workdir) {
  struct stat info {};

  return ::stat(vfs::JoinPath(workdir, "CURRENT").c_str(), &info) != 0 ||
         info.st_uid == ::geteuid();
}

// The status of vfs::FileSystem::Lock() has no code of its own.
bool IsLockedOut(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) &&
         StdView(status.message()).find("LOCK is locked") != std::string_view::npos;
}

absl::Status FirstLineOf(const absl::Status& status) {
  const std::string_view message = StdView(status.message());
  return {status.code(), AbslView(message.substr(0, message.find('\n')))};
}

absl::StatusOr<CopySource> CopySource::Open(const std::string& workdir, vfs::FileSystem& files,
                                            backup::Progress& progress, Access access) {
  CopySource source(workdir, progress);
  // A writer seals the log, so that the copy can share all of its files.
  absl::StatusOr<std::unique_ptr<DB>> db = PermissionDeniedError("of another user");
  if (access == Access::kSealLog && BelongsToThisUser(workdir)) {
    db = OpenWritable(workdir, IfMissing::kFail, &files);
  }
  if (absl::IsPermissionDenied(db.status()) || IsLockedOut(db.status())) {
    db = OpenReadOnly(workdir, nullptr, &files);
  }
  if (IsLockedOut(db.status())) {
    RETURN_IF_ERROR(source.AskGateway(FirstLineOf(db.status())));
    db = OpenReadOnly(source.checkpoint_->path(), nullptr, &files);
  }
  RETURN_IF_ERROR(source.Explain(db.status()));
  source.db_ = *std::move(db);
  return source;
}

absl::Status CopySource::AskGateway(const absl::Status& locked) {
  absl::StatusOr<vfs::FileDescriptor> socket = online_copy::ConnectTo(workdir_);
  if (absl::IsNotFound(socket.status())) {
    return WithHint(
        WithHint(locked, "only a ready nokv-redis of this version or later gives out copies"),
        "stop the process first; or let an application call DB::Backup() or DB::Checkpoint(); or "
        "back up a store's cluster with `nokv backup create --pd-addr`");
  }
  if (!socket.ok()) {
    return WithHint(socket.status(), "run this command as the user of nokv-redis, or as root");
  }
  int waits = 0;
  const auto keep_waiting = [&] {
    if (++waits == kGatewayNoticeSeconds * kGatewayWaitsPerSecond) {
      progress_.Say("waiting for the gateway's checkpoint");
    }
    if (waits < kGatewaySecondsMax * kGatewayWaitsPerSecond) return progress_.Advance(0);
    return UnavailableError("the gateway has not answered for {} s", kGatewaySecondsMax);
  };
  absl::StatusOr<online_copy::HeldCheckpoint> held =
      online_copy::HeldCheckpoint::Request(*std::move(socket), workdir_, keep_waiting);
  if (!held.ok()) {
    const std::string message = fmt::format("got no checkpoint from the gateway of {}: {}",
                                            workdir_, StdView(held.status().message()));
    return WithHint({held.status().code(), AbslView(message)}, HintForGateway(held.status()));
  }
  checkpoint_ = *std::move(held);
  return absl::OkStatus();
}

absl::Status CopySource::Explain(const absl::Status& copied) const {
  const bool lacks_files = absl::IsNotFound(copied) || absl::IsDataLoss(copied);
  if (!lacks_files || !checkpoint_ || !checkpoint_->is_lost()) return copied;
  return WithHint(UnavailableError("the gateway of {} has stopped during the copy", workdir_),
                  "nothing is damaged; run the same command again");
}

void CopySource::NoteBackup(uint64_t created_ms) {
  int waits = 0;
  const auto keep_waiting = [&] {
    if (++waits < kGatewayNoteSecondsMax * kGatewayWaitsPerSecond) return progress_.Advance(0);
    return UnavailableError("the gateway doesn't answer");
  };
  const absl::Status noted =
      checkpoint_ ? checkpoint_->NoteBackup(keep_waiting)
                  : online_copy::WriteLastBackup(vfs::PosixFileSystem(), workdir_, created_ms);
  // It is normal to copy a stopped database with the right to read it only.
  if (noted.ok() || (!checkpoint_ && absl::IsPermissionDenied(noted))) return;
  progress_.Say(fmt::format("the backup is complete, but the gateway's metrics may not show it: {}",
                            StdView(noted.message())));
}

}  // namespace nokv::cli
