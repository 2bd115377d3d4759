#include "ops/import/follow/connection.h"

#include "lib/net/socket/tcp_client.h"

namespace nokv::backup {
namespace {

struct TcpConnection final : Connection {
  absl::Status Send(std::string_view bytes) override { return client.Send(bytes); }

  absl::StatusOr<size_t> Receive(std::span<char> buffer, absl::Duration wait) override {
    return client.ReceiveWithin(buffer, wait);
  }

  net::TcpClient client{SystemClock(), {.each = absl::Seconds(5)}};
};

}  // namespace

absl::StatusOr<std::unique_ptr<Connection>> ConnectByTcp(const std::string& host, uint16_t port) {
  auto connection = std::make_unique<TcpConnection>();
  RETURN_IF_ERROR(connection->client.Connect({host, port}));
  return connection;
}

}  // namespace nokv::backup
