// The listening sockets of a gateway (command/endpoints.h). The event loop polls them as one.
//
// Thread-safety: none; the event loop's thread owns it.
#pragma once

#include "engine/base/status.h"
#include "gateway/clients/session.h"
#include "lib/net/socket/socket.h"

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

namespace nokv::server {

class Ports {
 public:
  // Returns the port's number, which must differ from the others. Errors name `flag`.
  absl::StatusOr<uint16_t> Listen(command::Endpoint endpoint, const net::Address& address,
                                  std::string_view flag);

  // This descriptor is readable while a client waits at any port.
  int poller() const { return poller_.number(); }

  // Returns a non-blocking socket, or -1 with errno. The ports take turns.
  int Accept();

  // An unknown port counts as the sentinel port, which allows least.
  command::Endpoint EndpointOf(uint16_t port) const;

  void Close() { sockets_.clear(); }

 private:
  net::Descriptor poller_;
  std::vector<net::Descriptor> sockets_;
  std::map<uint16_t, command::Endpoint> endpoints_;
};

}  // namespace nokv::server
