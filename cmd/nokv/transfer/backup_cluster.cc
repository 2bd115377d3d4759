// Connects `nokv backup` to a cluster.
#include "cmd/nokv/cluster_flags.h"
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/transfer/backup.h"
#include "cmd/serve/thread_priority.h"
#include "engine/base/clock.h"

namespace nokv::cli {

absl::StatusOr<std::string> BackupPdAddress(const BackupFlags& flags) {
  RETURN_IF_ERROR(CredentialsOf(flags.credentials, flags.config).status());
  PdFlags pd;
  pd.pd_address = flags.pd_address;
  pd.config = flags.config;
  pd.scope = flags.scope;
  return PdAddressOf(pd);
}

absl::Status WithClusterSnapshot(const BackupFlags& flags, backup::Progress& progress,
                                 const std::function<absl::Status(backup::ClusterSnapshot&)>& act) {
  // The backup's threads inherit this. On a store's host, its clients then come first.
  serve::LowerPriorityOfThread();
  ClusterFlags cluster;
  ASSIGN_OR_RETURN(cluster.pd_address, BackupPdAddress(flags));
  cluster.credentials = flags.credentials;  // They are loaded, also those from --config.
  cluster.key_owner = mvcc::KeyOwner::kSystem;
  return WithCluster(cluster, [&](client::Connection& connection, absl::Duration) -> absl::Status {
    const backup::ClusterAccess access{connection.client(), connection.pd(), connection.executor(),
                                       SystemClock()};
    ASSIGN_OR_RETURN(const auto snapshot, backup::ClusterSnapshot::Take(access, progress));
    return act(*snapshot);
  });
}

}  // namespace nokv::cli
