// Creates channels and listening servers, with the same limits, keep-alive and statuses everywhere.
//
// While it has a call, a channel detects within 9 s that its server has died or is unreachable. A
// server detects this of a client within 70 s. Nothing is compressed. Each channel
// has a connection of its own, so streams that must not wait for each other need separate channels.
//
// Thread-safety: pure functions.
#pragma once

#include "engine/base/status.h"
#include "lib/net/grpc/credentials.h"

#include <absl/time/time.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

namespace grpc {
class Channel;
class ServerBuilder;
class ServerCredentials;
class Status;
}  // namespace grpc

namespace nokv::net {

// The contents of PEM files. Both sides must present a certificate.
struct Tls {
  std::string ca = {};
  std::string certificate = {};
  std::string key = {};
};

struct ChannelOptions {
  int message_bytes_max = 16 << 20;
  std::optional<Tls> tls = {};
  Credentials credentials = {};  // Used unless `tls` is set.
  std::string authority = {};    // The server's HOST:PORT for TLS, if it differs from the address.
};

// The limit of one attempt to connect, with its handshakes.
inline constexpr absl::Duration kConnectTimeMax = absl::Seconds(3);

// Leaves names and reconnects to gRPC, so the product uses Connect() or Dialer instead. The channel
// keeps the certificates of this moment. The password is sent only over TLS.
std::shared_ptr<grpc::Channel> NewChannel(const std::string& address,
                                          const ChannelOptions& options);

// True if channels with these credentials use TLS.
bool UsesTls(const Credentials& credentials);

struct ListenOptions {
  int message_bytes_max = 16 << 20;
  int streams_max = 768;  // Streams and calls of one connection. More wait in the client.
  // For the receive buffers of all connections. The last resort: above it, gRPC resets any stream.
  uint64_t memory_bytes = 256 << 20;
  int window_bytes = 64 << 10;  // A client may send this much of a message that is not being read.
};

// Configures everything but the services and the address. Daemons listen with Port, because gRPC's
// own listener ends for ever when descriptors run out.
void SetLimits(grpc::ServerBuilder& builder, const ListenOptions& options);

// A payload of this name in an absl::Status is sent to the client as the trailer of the same name.
// By convention its bytes are a google.rpc.Status.
inline constexpr char kStatusDetails[] = "grpc-status-details-bin";

// Convert between the statuses of gRPC and Abseil, which have the same codes.
absl::Status FromGrpc(const grpc::Status& status);
grpc::Status ToGrpc(const absl::Status& status);

}  // namespace nokv::net
