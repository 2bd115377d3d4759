// The settings of the protocol, as OpenSSL's contexts. Only this folder includes it.
//
// Thread-safety: safe. A context doesn't change after it was created.
#pragma once

#include "engine/base/status.h"
#include "lib/net/tls/x509.h"

#include <memory>
#include <openssl/ssl.h>
#include <string>

namespace nokv::tls {

// The parsed files of a process. Each part may be empty.
struct ParsedFiles {
  CertificateList authorities = {};
  CertificateList chain = {};  // The process's own certificate is the first.
  OwnedKey key = {};
};

// The callbacks of a context find this in the application data of each connection.
struct Handshake {
  std::string host = {};      // A client expects this name in the server's certificate.
  std::string protocol = {};  // In the format of ALPN: a byte with the size, then the name.
  std::string refusal = {};   // Says why this side has refused the peer's certificate.
  // If set, a server shows this context's certificate to clients that don't ask for `protocol`.
  std::shared_ptr<SSL_CTX> public_context = {};
};

enum class Side : uint8_t { kServer, kClient };

// An error has only OpenSSL's reason, such as "ee key too small".
absl::StatusOr<std::shared_ptr<SSL_CTX>> NewContext(const ParsedFiles& files, Side side);

}  // namespace nokv::tls
