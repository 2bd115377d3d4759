// The handlers of the commands with which clients find gateways. They only show what the roster
// has decided (host/gateway_roster.h).
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"
#include "gateway/command/host/gateway_roster.h"

#include <string>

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
absl::Status SentinelMaster(Call& call);
absl::Status SentinelMasterAddress(Call& call);
absl::Status SentinelMasters(Call& call);
absl::Status SentinelMyId(Call& call);
absl::Status SentinelReplicas(Call& call);
absl::Status SentinelSentinels(Call& call);

// Returns the host at which the client reaches the gateway. If this gateway doesn't know its own,
// that is the one to which the client has connected.
inline std::string HostFor(const Call& call, const GatewayCard& gateway) {
  if (!gateway.host.empty()) return gateway.host;
  const std::string& address = call.session.local_address;
  std::string host = address.substr(0, address.rfind(':'));
  std::erase_if(host, [](char letter) { return letter == '[' || letter == ']'; });
  return host;
}

}  // namespace nokv::command
