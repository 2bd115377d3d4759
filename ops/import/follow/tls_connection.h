// TLS over a connection to the server that is copied.
//
// Thread-safety: none.
#pragma once

#include "engine/base/status.h"
#include "lib/net/tls/certificates.h"
#include "ops/import/follow/connection.h"
#include "ops/import/follow/source_address.h"

#include <memory>

namespace nokv::backup {

// Makes the handshake. The server's certificate must name the host of `address`. PermissionDenied
// if one side refuses the other's certificate. With TLS 1.3, the server's refusal comes only with
// the first Receive().
absl::StatusOr<std::unique_ptr<Connection>> StartTls(std::unique_ptr<Connection> connection,
                                                     const tls::Material& material,
                                                     const SourceAddress& address);

}  // namespace nokv::backup
