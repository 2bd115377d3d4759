// Connects `nokv backup` to a cluster.
#include "cmd/nokv/cluster_flags.h"
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/transfer/backup.h"
#include "cmd/serve/thread_priority.h"
#include "engine/base/clock.h"
#include "ops/backup/changes/times.h"

namespace nokv::cli {

absl::StatusOr<std::string> BackupPdAddress(const BackupFlags& flags) {
  RETURN_IF_ERROR(CredentialsOf(flags.credentials, flags.config).status());
  PdFlags pd;
  pd.pd_address = flags.pd_address;
  pd.config = flags.config;
  pd.scope = flags.scope;
  return PdAddressOf(pd);
}

absl::Status WithClusterAccess(
    const BackupFlags& flags,
    const std::function<absl::Status(const backup::ClusterAccess&)>& act) {
  ClusterFlags cluster;
  ASSIGN_OR_RETURN(cluster.pd_address, BackupPdAddress(flags));
  cluster.credentials = flags.credentials;  // They are loaded, also those from --config.
  cluster.key_owner = mvcc::KeyOwner::kSystem;
  return WithCluster(cluster, [&](client::Connection& connection, absl::Duration) -> absl::Status {
    return act({connection.client(), connection.pd(), connection.executor(), SystemClock()});
  });
}

absl::Status WithClusterSnapshot(const BackupFlags& flags, backup::Progress& progress,
                                 const std::function<absl::Status(backup::ClusterSnapshot&)>& act) {
  // The backup's threads inherit this. On a store's host, its clients then come first.
  serve::LowerPriorityOfThread();
  uint64_t at_ts = 0;
  if (flags.at) {
    ASSIGN_OR_RETURN(at_ts, backup::ParseTime(*flags.at, SystemClock().WallMillis()));
  }
  return WithClusterAccess(flags, [&](const backup::ClusterAccess& access) -> absl::Status {
    ASSIGN_OR_RETURN(const auto snapshot, backup::ClusterSnapshot::Take(access, progress, at_ts));
    return act(*snapshot);
  });
}

}  // namespace nokv::cli
