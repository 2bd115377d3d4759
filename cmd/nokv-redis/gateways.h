// Connects this gateway with the other gateways of its cluster, so that they share pub/sub
// messages and agree on the format of the data. Also reports expired keys to the server, for
// keyspace events, and this gateway to PD.
//
// Thread-safety: call this on the program's first thread.
#pragma once

#include "cmd/nokv-redis/flags.h"
#include "cmd/nokv-redis/gateway_health.h"
#include "cmd/nokv-redis/watch.h"
#include "gateway/cluster/cluster_backend.h"
#include "gateway/command/host.h"
#include "gateway/server/server.h"
#include "lib/auth/users/user_set.h"
#include "percolator/client/grpc/connection.h"

#include <memory>

namespace nokv::redis {

struct ClusterParts {
  client::Connection& connection;
  const Settings& settings;
  cluster::ClusterBackend& backend;
  const users::Directory& directory;
  const Watch& readiness;
  const GatewayHealth& health;
};

// Call this before the server runs. Waits a moment for the list of gateways, so that the backend
// knows its format before the first command. The connection lasts as long as the result exists. All
// arguments must outlive it.
std::shared_ptr<void> JoinGateways(const ClusterParts& parts, server::Server& server,
                                   command::Host& host);

}  // namespace nokv::redis
