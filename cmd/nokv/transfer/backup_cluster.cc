// Connects `nokv backup` to a cluster.
#include "cmd/nokv/cluster_flags.h"
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/transfer/backup.h"
#include "cmd/serve/thread_priority.h"
#include "engine/base/clock.h"

namespace nokv::cli {

absl::StatusOr<std::string> BackupPdAddress(const BackupFlags& flags) {
  PdFlags pd;
  pd.pd_address = flags.pd_address;
  pd.config = flags.config;
  pd.scope = flags.scope;
  return PdAddressOf(pd);
}

absl::Status WithClusterSnapshot(const std::string& pd_address, backup::Progress& progress,
                                 const std::function<absl::Status(backup::ClusterSnapshot&)>& act) {
  // The backup's threads inherit this. On a store's host, its clients then come first.
  serve::LowerPriorityOfThread();
  ClusterFlags flags;
  flags.pd_address = pd_address;
  flags.key_owner = mvcc::KeyOwner::kSystem;
  return WithCluster(flags, [&](client::Connection& connection, absl::Duration) -> absl::Status {
    const backup::ClusterAccess access{connection.client(), connection.pd(), connection.executor(),
                                       SystemClock()};
    ASSIGN_OR_RETURN(const auto snapshot, backup::ClusterSnapshot::Take(access, progress));
    return act(*snapshot);
  });
}

}  // namespace nokv::cli
