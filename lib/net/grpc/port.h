// The port of a gRPC server, with or without TLS.
//
//   auto port = Port::Open(*builder, address, options, guard);
//   server = builder->BuildAndStart();
//   port->Start();
//   ...
//   port->Close();
//   server->Shutdown();
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "lib/net/grpc/channel.h"

#include <cstdint>
#include <memory>
#include <string>

namespace nokv::users {
struct Guard;
}

namespace nokv::net {

class Port {
 public:
  // Configures everything but the services. If `guard` has certificates, the port takes TLS and
  // plain text, and the Authorizer refuses calls in plain text where TLS is required. So their
  // clients learn the reason. `guard` may be null. AlreadyExists if the address is used.
  static absl::StatusOr<std::unique_ptr<Port>> Open(grpc::ServerBuilder& builder,
                                                    const std::string& address,
                                                    const ListenOptions& options,
                                                    const users::Guard* guard);

  virtual ~Port() = default;

  // Begins to accept connections. Call it once the server runs.
  virtual void Start() = 0;

  // Accepts no more connections. Call it before the server shuts down. It may be repeated.
  virtual void Close() = 0;

  virtual uint16_t number() const = 0;
};

}  // namespace nokv::net
