// Finds out why a connection to a server fails, because gRPC doesn't tell.
//
// Thread-safety: safe. The function blocks for at most its timeout.
#pragma once

#include "engine/base/status.h"
#include "lib/net/tls/certificates.h"

#include <absl/time/time.h>

#include <string>

namespace nokv::tls {

// Connects with TLS to HOST:PORT, as a client of gRPC. Returns
//   OK                 if both sides accept each other,
//   Unauthenticated    with the cause and the next step, if one side refuses a certificate or the
//                      server doesn't speak TLS,
//   Unavailable        if the server can't be reached in time.
absl::Status Probe(const Material& material, const std::string& address, absl::Duration timeout);

}  // namespace nokv::tls
