// PD's gRPC server. It offers the services Pd and PdGroup, health checks and reflection on one
// port.
//
// The process's poller serves all calls. It never waits for the disk, because the member does such
// work on its executor.
//
// Thread-safety: safe. The destructor cancels running calls. Destroy the server while the member
// still ticks, because a call ends only after the member has answered it.
#pragma once

#include "engine/base/status.h"
#include "lib/net/grpc/hosted_service.h"
#include "lib/net/grpc/memory_queue.h"
#include "lib/net/grpc/poller.h"

#include <absl/time/time.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

namespace nokv::users {
struct Guard;
}

namespace nokv::net {
class Pass;
}

namespace nokv::pd {

class Member;

struct ServerLimits {
  size_t calls_max =
      4096;  // Concurrent unary calls of each service. Further calls get Unavailable.
  size_t streams_max = 16'384;
  net::MemoryLimits requests =
      {};  // Large unary requests of each service, until they are answered.
};

struct ServerOptions {
  std::string address = {};  // HOST:PORT. Port 0 selects a free port.
  ServerLimits limits = {};
  net::HostedService* hosted = nullptr;  // One more service. It must outlive the server.
  // It must outlive the server, and have the member's directory. Null admits everybody without TLS.
  const users::Guard* guard = nullptr;
};

// Call this before each request of an admitted caller goes to `member`. A member that didn't know
// the users at the admission may have taken the caller for an administrator.
absl::Status Readmit(Member& member, net::Pass& pass);

class Server {
 public:
  virtual ~Server() = default;

  // Starts the server, which accepts calls when this returns. `poller` must be created by
  // net::Poller::OfServer(), and serve only this server. Returns AlreadyExists if the address is in
  // use.
  static absl::StatusOr<std::unique_ptr<Server>> Start(const ServerOptions& options, Member& member,
                                                       std::shared_ptr<net::Poller> poller);

  virtual uint16_t port() const = 0;

  // Sets the answer to health checks, which is true at first.
  virtual void SetServing(bool is_serving) = 0;

  // Refuses new calls, waits for running calls for up to `time`, and then cancels them. Blocks.
  virtual void Drain(absl::Duration time) = 0;
};

}  // namespace nokv::pd
