// One TLS connection as a filter between bytes on the wire and plain text. It does no I/O, so an
// event loop can use any socket calls with it.
//
// Errors name the cause: an expired certificate, an unknown CA, a wrong host name. After an
// error, send the remaining `wire` bytes, which tell the peer the reason, and close the socket.
// All errors of a connection are Unauthenticated, and later calls repeat the first one. A stream
// stays valid when its Material is destroyed.
//
// Thread-safety: none. Another thread may take a stream over.
#pragma once

#include "engine/base/status.h"
#include "lib/net/tls/certificates.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace nokv::tls {

// True if the first byte that a client has sent begins a TLS handshake.
inline bool BeginsHandshake(char first_byte) { return first_byte == '\x16'; }

// A gateway asks for this protocol at another gateway's Redis port, to get the node's certificate.
inline constexpr std::string_view kNodeProtocol = "nokv-node";

class Stream {
 public:
  // The server agrees to `protocol` (ALPN) if the client offers it. gRPC needs "h2". With
  // `for_others`, clients that don't ask for just this protocol get that certificate instead.
  static absl::StatusOr<std::unique_ptr<Stream>> OfServer(const Material& material,
                                                          std::string_view protocol = {},
                                                          const Material* for_others = nullptr);

  // The server's certificate must name `host`, which is a DNS name or an IP address. If `host` is
  // empty, the caller must check peer() itself. Begin with Receive() of no bytes.
  static absl::StatusOr<std::unique_ptr<Stream>> OfClient(const Material& material,
                                                          const std::string& host,
                                                          std::string_view protocol = {});

  virtual ~Stream() = default;

  // Takes all of `received`. Appends the decrypted bytes to `plain`, and bytes that must be sent,
  // such as those of the handshake, to `wire`.
  virtual absl::Status Receive(std::string_view received, std::string& plain,
                               std::string& wire) = 0;

  // Encrypts all of `plain` and appends it to `wire`. Requires is_established().
  virtual absl::Status Send(std::string_view plain, std::string& wire) = 0;

  // Appends the message that ends the connection.
  virtual void Close(std::string& wire) = 0;

  virtual bool is_established() const = 0;
  virtual bool has_peer_closed() const = 0;

  // Unset before is_established(), and if the client has shown no certificate.
  virtual std::optional<Identity> peer() const = 0;
};

}  // namespace nokv::tls
