// Connects this gateway with the other gateways of its cluster, so that they share pub/sub
// messages. Also reports expired keys to the server, for keyspace events.
//
// Thread-safety: call this on the program's first thread.
#pragma once

#include "cmd/nokv-redis/flags.h"
#include "gateway/command/host.h"
#include "gateway/server/server.h"
#include "percolator/client/grpc/connection.h"

#include <memory>

namespace nokv::redis {

// Call this before the server runs. The connection lasts as long as the result exists. All
// arguments must outlive it.
std::shared_ptr<void> JoinGateways(client::Connection& connection, const Settings& settings,
                                   server::Server& server, command::Host& host);

}  // namespace nokv::redis
