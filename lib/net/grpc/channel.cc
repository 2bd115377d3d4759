#include "lib/net/grpc/channel.h"

#include "lib/auth/authn/passwords.h"
#include "lib/net/tls/certificates.h"

#include <absl/strings/cord.h>
#include <absl/types/optional.h>

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/resource_quota.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server_builder.h>
#include <grpcpp/support/client_interceptor.h>
#include <string>
#include <utility>
#include <vector>

namespace nokv::net {
namespace {

constexpr int kKeepAliveMillis = 10'000;
constexpr int kCallerKeepAliveMillis = 6'000;
// Our servers answer a ping at once. A client may be busy, or read its socket only now and then.
constexpr int kServerAnswerMillis = 3'000;
constexpr int kClientAnswerMillis = 60'000;
constexpr int kReconnectMillisMin = 100;
constexpr int kReconnectMillisMax = 2'000;
constexpr int kLookUpMillisMin = 1'000;  // gRPC's own default is 30 s.
constexpr int kPingsMillisMin = 5'000;   // Callers that ping more often are disconnected.

std::shared_ptr<grpc::ChannelCredentials> CallerCredentials(const std::optional<Tls>& tls) {
  if (!tls) return grpc::InsecureChannelCredentials();
  grpc::SslCredentialsOptions options;
  options.pem_root_certs = tls->ca;
  options.pem_cert_chain = tls->certificate;
  options.pem_private_key = tls->key;
  return grpc::SslCredentials(options);
}

// Adds the password to each call. gRPC's credentials plug-ins would start threads for each channel,
// and a real interceptor would slow down each message.
class PasswordHeader final : public grpc::experimental::ClientInterceptorFactoryInterface {
 public:
  explicit PasswordHeader(const Credentials& credentials)
      : value_(
            users::ToAuthorization({.name = credentials.user, .password = credentials.password})) {}

  grpc::experimental::Interceptor* CreateClientInterceptor(
      grpc::experimental::ClientRpcInfo* call) override {
    call->client_context()->AddMetadata("authorization", value_);
    return nullptr;
  }

 private:
  const std::string value_;
};

std::shared_ptr<grpc::Channel> NewTlsChannel(const std::string& address,
                                             const Credentials& credentials,
                                             const grpc::ChannelArguments& arguments) {
  const std::shared_ptr<const tls::Material> material = credentials.certificates->Current();
  const Tls pems{
      .ca = material->ca_pem, .certificate = material->cert_pem, .key = material->key_pem};
  std::vector<std::unique_ptr<grpc::experimental::ClientInterceptorFactoryInterface>> headers;
  if (!credentials.user.empty()) headers.push_back(std::make_unique<PasswordHeader>(credentials));
  return grpc::experimental::CreateCustomChannelWithInterceptors(address, CallerCredentials(pems),
                                                                 arguments, std::move(headers));
}

}  // namespace

bool UsesTls(const Credentials& credentials) {
  return credentials.certificates != nullptr && credentials.certificates->connects_with_tls();
}

std::shared_ptr<grpc::Channel> NewChannel(const std::string& address,
                                          const ChannelOptions& options) {
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(options.message_bytes_max);
  arguments.SetMaxSendMessageSize(options.message_bytes_max);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, kCallerKeepAliveMillis);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kServerAnswerMillis);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kReconnectMillisMin);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kReconnectMillisMax);
  // Despite its name, this argument limits an attempt to connect, with its handshakes.
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS,
                   static_cast<int>(absl::ToInt64Milliseconds(kConnectTimeMax)));
  // Look up names often, because a process that moves keeps its name but gets a new address.
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, kLookUpMillisMin);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_CHANNELZ, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);  // Always connect directly.
  if (!options.authority.empty()) {
    arguments.SetString(GRPC_ARG_DEFAULT_AUTHORITY, options.authority);
  }
  if (!options.tls && UsesTls(options.credentials)) {
    return NewTlsChannel(address, options.credentials, arguments);
  }
  return grpc::CreateCustomChannel(address, CallerCredentials(options.tls), arguments);
}

void SetLimits(grpc::ServerBuilder& builder, const ListenOptions& options) {
  builder.SetMaxReceiveMessageSize(options.message_bytes_max);
  builder.SetMaxSendMessageSize(options.message_bytes_max);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, options.streams_max);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepAliveMillis);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kClientAnswerMillis);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS,
                             kPingsMillisMin);
  // Otherwise a second process could listen on the same address unnoticed, and calls would go to
  // either of them.
  builder.AddChannelArgument(GRPC_ARG_ALLOW_REUSEPORT, 0);
  builder.AddChannelArgument(GRPC_ARG_ENABLE_CHANNELZ, 0);
  // By itself gRPC would raise the window of every stream to 4 MiB or more.
  builder.AddChannelArgument(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, options.window_bytes);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_FRAME_SIZE, 1 << 20);
  grpc::ResourceQuota quota;
  quota.Resize(options.memory_bytes);
  quota.SetMaxThreads(16);  // Each stream of reflection has a thread.
  builder.SetResourceQuota(quota);
}

absl::Status FromGrpc(const grpc::Status& status) {
  if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED && status.error_message().empty()) {
    return UnimplementedError("the server does not know this call; check its address and version");
  }
  return {static_cast<absl::StatusCode>(status.error_code()), AbslView(status.error_message())};
}

grpc::Status ToGrpc(const absl::Status& status) {
  const absl::optional<absl::Cord> details = status.GetPayload(kStatusDetails);
  return {static_cast<grpc::StatusCode>(status.code()), std::string(StdView(status.message())),
          details ? std::string(*details) : std::string()};
}

}  // namespace nokv::net
