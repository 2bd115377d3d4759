// The gRPC server of a store. It serves Kv, RaftTransport, health, reflection and the services in
// ServerDependencies on one port.
//
// The process's poller serves Raft and health checks. Its workers, if it has any, serve the other
// calls. They all post to the store's loop, and never wait for it.
//
// Thread-safety: safe. The destructor cancels all calls in progress.
#pragma once

#include "engine/base/clock.h"
#include "engine/base/status.h"
#include "lib/net/grpc/hosted_service.h"
#include "lib/net/grpc/poller.h"
#include "raftstore/rpc/kv_handler.h"
#include "raftstore/rpc/kv_service.h"
#include "raftstore/transport/network.h"

#include <absl/time/time.h>

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace nokv::rpc {

struct ServerOptions {
  std::string address = {};  // HOST:PORT. Port 0 selects a free port.
  KvLimits kv = {};
  // See net::ListenOptions.
  uint64_t receive_bytes_max = 512 << 20;
  int window_bytes = 64 << 10;
};

struct ServerDependencies {
  KvHandler& handler;
  Clock& clock;
  std::shared_ptr<transport::Acceptor> acceptor;   // For streams that other stores open.
  std::vector<net::HostedService*> services = {};  // More services. They must outlive the server.
  // Null admits everybody, without TLS. Each of `services` needs a gate of its own.
  const users::Guard* guard = nullptr;
};

class Server {
 public:
  virtual ~Server() = default;

  // Starts a server, which serves calls as soon as this function returns. `poller` must come from
  // net::Poller::OfServer() and must not serve another server. AlreadyExists if the server can't
  // listen on the address.
  static absl::StatusOr<std::unique_ptr<Server>> Start(const ServerOptions& options,
                                                       const ServerDependencies& dependencies,
                                                       std::shared_ptr<net::Poller> poller);

  virtual uint16_t port() const = 0;

  // Sets the status that the health service reports. It is true at first.
  virtual void SetServing(bool is_serving) = 0;

  // Stops accepting calls, and cancels calls that are still in progress after `time`. Blocks until
  // all calls have ended.
  virtual void Drain(absl::Duration time) = 0;
};

}  // namespace nokv::rpc
