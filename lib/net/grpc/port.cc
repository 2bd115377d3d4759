#include "lib/net/grpc/port.h"

#include "engine/base/clock.h"
#include "lib/auth/authn/guard.h"
#include "lib/net/grpc/port_acceptor.h"
#include "lib/net/socket/listener.h"
#include "lib/net/tls/certificates.h"

#include <grpc/grpc.h>
#include <grpc/grpc_security.h>

#include <grpcpp/grpcpp.h>
#include <grpcpp/security/server_credentials.h>
#include <optional>
#include <utility>

namespace nokv::net {
namespace {

// A resumed session skips the check of the client's certificate, which may have expired meanwhile.
// A new configuration has new keys for sessions, so none can be resumed for longer than this.
constexpr uint64_t kConfigurationLifeNanos = 60'000'000'000;

// Gives gRPC the current certificates. gRPC asks at the start and for each connection, on one
// thread at a time.
class CertificateSource {
 public:
  explicit CertificateSource(std::shared_ptr<tls::Certificates> certificates)
      : certificates_(std::move(certificates)) {}

  // The caller owns the result, which must not be used after this object is gone.
  grpc_server_credentials* NewCredentials() {
    return grpc_ssl_server_credentials_create_with_options(
        grpc_ssl_server_credentials_create_options_using_config_fetcher(
            GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_AND_VERIFY, &Fetch, this));
  }

 private:
  static grpc_ssl_certificate_config_reload_status Fetch(
      void* source, grpc_ssl_server_certificate_config** configuration) {
    auto& self = *static_cast<CertificateSource*>(source);
    const std::shared_ptr<const tls::Material> material = self.certificates_->Current();
    const uint64_t now_nanos = SystemClock().MonotonicNanos();
    if (material == self.given_ && now_nanos < self.given_nanos_ + kConfigurationLifeNanos) {
      return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_UNCHANGED;
    }
    self.given_ = material;
    self.given_nanos_ = now_nanos;
    const grpc_ssl_pem_key_cert_pair own{.private_key = material->key_pem.c_str(),
                                         .cert_chain = material->cert_pem.c_str()};
    *configuration = grpc_ssl_server_certificate_config_create(
        material->ca_pem.empty() ? nullptr : material->ca_pem.c_str(), &own, 1);
    return GRPC_SSL_CERTIFICATE_CONFIG_RELOAD_NEW;
  }

  const std::shared_ptr<tls::Certificates> certificates_;
  std::shared_ptr<const tls::Material> given_;
  uint64_t given_nanos_ = 0;
};

// gRPC's C++ interface has no credentials that take new certificates from memory.
class ReloadingCredentials final : private CertificateSource, public grpc::ServerCredentials {
 public:
#if GRPC_CPP_VERSION_MAJOR * 1000 + GRPC_CPP_VERSION_MINOR >= 1063
  explicit ReloadingCredentials(std::shared_ptr<tls::Certificates> certificates)
      : CertificateSource(std::move(certificates)), grpc::ServerCredentials(NewCredentials()) {}
#else
  using CertificateSource::CertificateSource;

  void SetAuthMetadataProcessor(const std::shared_ptr<grpc::AuthMetadataProcessor>&) override {}

 private:
  int AddPortToServer(const std::string& address, grpc_server* server) override {
    grpc_server_credentials* const credentials = NewCredentials();
    const int port = grpc_server_add_http2_port(server, address.c_str(), credentials);
    grpc_server_credentials_release(credentials);
    return port;
  }
#endif
};

class AcceptingPort final : public Port {
 public:
  AcceptingPort(grpc::ServerBuilder& builder, Listeners listeners,
                const std::shared_ptr<tls::Certificates>& certificates)
      : listeners_(std::move(listeners)),
        plain_(AddAcceptor(builder, grpc::InsecureServerCredentials())),
        tls_(certificates == nullptr
                 ? nullptr
                 : AddAcceptor(builder, std::make_shared<ReloadingCredentials>(certificates))) {}

  void Start() override {
    if (listeners_.sockets.empty()) return;
    port_acceptor_.emplace(std::exchange(listeners_.sockets, {}), /*has_tls=*/tls_ != nullptr,
                           [this](Opening opening, Descriptor socket, const std::string& bytes) {
                             HandOver(opening == Opening::kTls ? *tls_ : *plain_, std::move(socket),
                                      bytes);
                           });
  }

  void Close() override {
    port_acceptor_.reset();
    listeners_.sockets.clear();
  }

  uint16_t number() const override { return listeners_.port; }

 private:
  using Acceptor = grpc::experimental::ExternalConnectionAcceptor;

  static std::unique_ptr<Acceptor> AddAcceptor(
      grpc::ServerBuilder& builder, std::shared_ptr<grpc::ServerCredentials> credentials) {
    return builder.experimental().AddExternalConnectionAcceptor(
        grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD,
        std::move(credentials));
  }

  // gRPC answers the bytes inside this call. So the handshake's signature doesn't delay the poller.
  static void HandOver(Acceptor& acceptor, Descriptor socket, const std::string& bytes) {
    const grpc::Slice slice(bytes);
    Acceptor::NewConnectionParameters connection;
    connection.fd = socket.Release();
    connection.read_buffer = grpc::ByteBuffer(&slice, 1);
    acceptor.HandleNewConnection(&connection);
  }

  Listeners listeners_;
  const std::unique_ptr<Acceptor> plain_;
  const std::unique_ptr<Acceptor> tls_;        // Null without certificates.
  std::optional<PortAcceptor> port_acceptor_;  // Last, because its thread uses the others.
};

}  // namespace

absl::StatusOr<std::unique_ptr<Port>> Port::Open(grpc::ServerBuilder& builder,
                                                 const std::string& address,
                                                 const ListenOptions& options,
                                                 const users::Guard* guard) {
  const std::shared_ptr<tls::Certificates> certificates =
      guard == nullptr ? nullptr : guard->certificates;
  if (certificates != nullptr && certificates->Current()->cert_pem.empty()) {
    return InvalidArgumentError("cannot listen on {} with TLS: give a certificate and its key",
                                address);
  }
  ASSIGN_OR_RETURN(Listeners listeners, ListenOnAll(address));
  SetLimits(builder, options);
  builder.AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS,
                             static_cast<int>(absl::ToInt64Milliseconds(kHandshakeTimeMax)));
  return std::make_unique<AcceptingPort>(builder, std::move(listeners), certificates);
}

}  // namespace nokv::net
