// Replaces backup_cluster.cc and backup_follow.cc in builds without cluster support.
#include "cmd/nokv/transfer/backup.h"

namespace nokv::cli {
namespace {

absl::Status NoClusterForBackups() {
  return WithHint(UnimplementedError("this `nokv` was built without cluster support"),
                  "use --workdir or --to, or build it with `cmake --preset cluster`");
}

}  // namespace

absl::StatusOr<std::string> BackupPdAddress(const BackupFlags& /*flags*/) {
  return NoClusterForBackups();
}

absl::Status RunBackupFollow(const BackupFlags& /*flags*/) { return NoClusterForBackups(); }

absl::Status WithClusterSnapshot(
    const BackupFlags& /*flags*/, backup::Progress& /*progress*/,
    const std::function<absl::Status(backup::ClusterSnapshot&)>& /*act*/) {
  return NoClusterForBackups();
}

}  // namespace nokv::cli
