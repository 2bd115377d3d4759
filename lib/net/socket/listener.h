// Opens listening TCP sockets, which don't block. Port 0 selects a free port.
//
// Thread-safety: safe. The lookup of a name blocks.
#pragma once

#include "lib/net/socket/socket.h"

namespace nokv::net {

// Listens on the first usable IP address of the host. AlreadyExists if another program listens
// there, and otherwise Unavailable. The message says how to change `flag`.
absl::StatusOr<Descriptor> ListenOnFirst(const Address& address, std::string_view flag);

struct Listeners {
  std::vector<Descriptor> sockets = {};
  uint16_t port = 0;
};

// Listens on HOST:PORT as gRPC does: on all addresses of a name, and on IPv4 and IPv6 for 0.0.0.0
// and [::]. AlreadyExists if that fails.
absl::StatusOr<Listeners> ListenOnAll(std::string_view text);

// Returns 0 or the errno. Doesn't listen, so a server that starts now still gets the port.
int TryToBind(const Address& ip);

}  // namespace nokv::net
