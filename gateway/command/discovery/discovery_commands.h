// The handlers of the commands with which clients find gateways. They only show what the membership
// has decided (host/gateway_membership.h).
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/command/referrals.h"

namespace nokv::command {

// cluster_commands.cc
absl::Status AcceptInClusterMode(Call& call);  // ASKING, READONLY and READWRITE.
absl::Status ClusterHelp(Call& call);
absl::Status ClusterInfo(Call& call);
absl::Status ClusterKeySlot(Call& call);
absl::Status ClusterMyId(Call& call);
absl::Status ClusterNodes(Call& call);
absl::Status ClusterShards(Call& call);
absl::Status ClusterSlots(Call& call);

// sentinel_commands.cc
absl::Status SentinelCheckQuorum(Call& call);
absl::Status SentinelConfigure(Call& call);
absl::Status SentinelFailover(Call& call);
absl::Status SentinelFlushConfig(Call& call);
absl::Status SentinelIsMasterDown(Call& call);
absl::Status SentinelMaster(Call& call);
absl::Status SentinelMasterAddress(Call& call);
absl::Status SentinelMasters(Call& call);
absl::Status SentinelMyId(Call& call);
absl::Status SentinelPendingScripts(Call& call);
absl::Status SentinelReplicas(Call& call);
absl::Status SentinelReset(Call& call);
absl::Status SentinelSentinels(Call& call);

}  // namespace nokv::command
