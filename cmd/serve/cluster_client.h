// A client of the store's own cluster. The store uses it for transactions that it commits for
// clients, and for old locks that block garbage collection. Each poller that serves clients has
// one, and runs its callbacks.
//
// Thread-safety: safe. After the client is destroyed, the callbacks of running calls are never
// called.
#pragma once

#include "cmd/serve/local_network.h"
#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "lib/net/grpc/poller.h"
#include "pd/client/grpc/grpc_pd_client.h"
#include "percolator/client/client.h"
#include "percolator/client/grpc/grpc_kv_network.h"
#include "percolator/client/routing/tick_timer.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace nokv::serve {

struct ClusterClientOptions {
  std::string store_address = {};
  std::string pd_address = {};
  std::vector<std::string> remembered_pd_members = {};
  uint64_t cluster_id = 0;
  uint64_t seed = 1;
  net::Credentials credentials = {};
};

class ClusterClient {
 public:
  // `clock` must outlive the client.
  ClusterClient(const ClusterClientOptions& options, Clock& clock,
                const std::shared_ptr<net::Poller>& poller);

  // Runs the client's timers. Call this every few milliseconds.
  void Tick() {
    timer_.Tick();
    local_.Tick();
  }

  LocalNetwork& local() { return local_; }

  client::Client& client() { return client_; }

  // May also use the keys of the system, where gateways can leave locks.
  client::Client& system_client() { return system_client_; }

  // Returns a function that sends commands to a store's port. Call it only while the client exists.
  auto SenderTo(const std::string& address) {
    return std::bind_front(&client::KvNetwork::Call, &network_, address);
  }

 private:
  // Members are destroyed in reverse order, so callers are destroyed before the objects that they
  // call.
  const std::unique_ptr<Executor> executor_;
  client::TickTimer timer_;
  client::GrpcKvNetwork network_;
  LocalNetwork local_;
  pd::GrpcPdClient pd_;
  client::Client client_;
  client::Client system_client_;
};

}  // namespace nokv::serve
