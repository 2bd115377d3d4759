// A gRPC service that a server hosts in addition to its own, without knowing what it does.
//
// Thread-safety: the server's thread calls these functions; the service itself runs on its loops.
#pragma once

#include "lib/net/grpc/completion_loop.h"

#include <cstddef>
#include <memory>
#include <string>

namespace grpc {
class Service;
}  // namespace grpc

namespace nokv::net {

class HostedService {
 public:
  virtual ~HostedService() = default;

  // The full name, with its package.
  virtual std::string name() const = 0;

  // Register this service with the server.
  virtual grpc::Service& service() = 0;

  // The size of the largest message that clients may send or get. gRPC passes all messages up to
  // this size to the service. If the service can't handle such a message, it must refuse the
  // message itself.
  virtual size_t message_bytes_max() const = 0;

  // Called when the server runs. The service is used until the server has shut down and `loops` are
  // stopped.
  virtual void Start(const Loops& loops) = 0;
};

}  // namespace nokv::net
