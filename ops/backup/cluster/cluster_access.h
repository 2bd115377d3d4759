// The connections through which backups and restores reach a cluster.
//
// Thread-safety: a value.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"

namespace nokv::client {
class Client;
}

namespace nokv::pd {
class PdClient;
}

namespace nokv::backup {

struct ClusterAccess {
  client::Client& client;  // Must allow system keys.
  pd::PdClient& pd;
  Executor& executor;  // Runs the callbacks of both.
  Clock& clock;
  // Only during ClusterRestore::Check() and Begin(): a client for system keys without a restore ID.
  // Only such a client can read a cluster that is still open. Null if `client` is one.
  client::Client* ordinary_client = nullptr;
};

}  // namespace nokv::backup
