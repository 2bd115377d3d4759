// Reaches stores directly if that is possible, and otherwise through PD (proto/relay.proto).
//
// If a store has never answered and a call to it fails, a test command is sent through PD. If that
// one is answered, later calls go through PD, until a direct test command is answered too. So a
// store that has only failed for a while is never called through PD.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/executor.h"
#include "lib/net/grpc/credentials.h"
#include "lib/net/grpc/poller.h"
#include "percolator/client/routing/kv_network.h"

#include <functional>
#include <memory>
#include <string>

namespace nokv::client {

class RelayedKvNetwork final : public KvNetwork {
 public:
  // The references must outlive the network. `executor` runs the callbacks.
  struct Dependencies {
    KvNetwork& direct;
    Executor& executor;
    Clock& clock;
    net::Credentials credentials = {};  // For the calls to PD.
  };

  // `pd_address` returns the member of PD to call. It is not called after the destructor.
  RelayedKvNetwork(std::function<std::string()> pd_address, const Dependencies& dependencies,
                   std::shared_ptr<net::Poller> poller);
  ~RelayedKvNetwork() override;

  void Call(const std::string& address, kv::v1::Command command, absl::Duration timeout,
            Done done) override;

 private:
  class Core;

  const std::shared_ptr<Core> core_;
};

}  // namespace nokv::client
