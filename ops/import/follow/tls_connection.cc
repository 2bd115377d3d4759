#include "ops/import/follow/tls_connection.h"

#include "lib/net/tls/stream.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace nokv::backup {
namespace {

class TlsConnection final : public Connection {
 public:
  TlsConnection(std::unique_ptr<Connection> connection, std::unique_ptr<tls::Stream> stream,
                std::string name)
      : connection_(std::move(connection)), stream_(std::move(stream)), name_(std::move(name)) {}

  absl::Status Shake() {
    constexpr size_t kHandshakeBytesMax = 256 << 10;
    RETURN_IF_ERROR(Decrypt({}));
    for (size_t total = 0; !stream_->is_established();) {
      const absl::StatusOr<size_t> bytes = connection_->Receive(received_, absl::Seconds(5));
      total += bytes.value_or(0);
      if (bytes.value_or(0) == 0 || total > kHandshakeBytesMax) {
        return UnavailableError("the TLS handshake got no answer; does this port use TLS?");
      }
      RETURN_IF_ERROR(Decrypt({received_.data(), *bytes}));
    }
    return absl::OkStatus();
  }

  absl::Status Send(std::string_view bytes) override {
    std::string wire;
    const absl::Status status = stream_->Send(bytes, wire);
    if (!status.ok()) return UnavailableError("{}", StdView(status.message()));
    const absl::Status sent = connection_->Send(wire);
    // A server that has refused this client's certificate has sent the reason before it closed.
    if (!sent.ok() && !has_worked_) RETURN_IF_ERROR(Fill(absl::ZeroDuration()));
    return sent;
  }

  absl::StatusOr<size_t> Receive(std::span<char> buffer, absl::Duration wait) override {
    if (plain_.empty()) RETURN_IF_ERROR(Fill(wait));
    const size_t size = std::min(buffer.size(), plain_.size());
    std::copy_n(plain_.begin(), size, buffer.begin());
    plain_.erase(0, size);
    return size;
  }

 private:
  absl::Status Fill(absl::Duration wait) {
    if (stream_->has_peer_closed()) return UnavailableError("the server has closed the connection");
    ASSIGN_OR_RETURN(const size_t bytes, connection_->Receive(received_, wait));
    return bytes == 0 ? absl::OkStatus() : Decrypt({received_.data(), bytes});
  }

  absl::Status Decrypt(std::string_view received) {
    std::string wire;
    const absl::Status status = stream_->Receive(received, plain_, wire);
    has_worked_ |= !plain_.empty();
    // If the connection is broken, the next call tells.
    if (!wire.empty()) connection_->Send(wire).IgnoreError();
    if (status.ok()) return status;
    if (has_worked_) return UnavailableError("{}", StdView(status.message()));
    return PermissionDeniedError(
        "no TLS connection to {}: {}\ncheck --from-tls-ca, --from-tls-cert and --from-tls-key",
        name_, StdView(status.message()));
  }

  const std::unique_ptr<Connection> connection_;
  const std::unique_ptr<tls::Stream> stream_;
  const std::string name_;
  std::vector<char> received_ = std::vector<char>(128 << 10);
  std::string plain_;        // Decrypted, but not returned yet.
  bool has_worked_ = false;  // The server has sent data, so it has accepted this client.
};

}  // namespace

absl::StatusOr<std::unique_ptr<Connection>> StartTls(std::unique_ptr<Connection> connection,
                                                     const tls::Material& material,
                                                     const SourceAddress& address) {
  ASSIGN_OR_RETURN(std::unique_ptr<tls::Stream> stream,
                   tls::Stream::OfClient(material, address.host));
  auto secured =
      std::make_unique<TlsConnection>(std::move(connection), std::move(stream), address.Name());
  RETURN_IF_ERROR(secured->Shake());
  return secured;
}

}  // namespace nokv::backup
