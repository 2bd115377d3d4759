#include "percolator/client/grpc/connection.h"

#include "engine/base/clock.h"
#include "engine/base/periodic_call.h"
#include "engine/base/random.h"
#include "engine/vfs/file_system.h"
#include "lib/net/grpc/poller_executor.h"
#include "lib/net/tls/certificates.h"
#include "pd/client/grpc/grpc_pd_client.h"
#include "pd/client/known_members.h"
#include "percolator/client/grpc/grpc_kv_network.h"
#include "percolator/client/grpc/relayed_kv_network.h"
#include "percolator/client/routing/admission_queue.h"
#include "percolator/client/routing/store_reach.h"
#include "percolator/client/routing/tick_timer.h"

#include <optional>
#include <utility>

namespace nokv::client {
namespace {

// Period of the timer's ticks. The client's waits are rounded up to it.
constexpr absl::Duration kTickPeriod = absl::Milliseconds(5);

constexpr absl::Duration kReloadPeriod = absl::Seconds(1);

bool NamesTlsFiles(const ConnectionOptions& options) {
  return options.certificates == nullptr &&
         !(options.tls_ca_file.empty() && options.tls_cert_file.empty() &&
           options.tls_key_file.empty());
}

absl::StatusOr<net::Credentials> CredentialsOf(const ConnectionOptions& options) {
  net::Credentials credentials{
      .certificates = options.certificates, .user = options.user, .password = options.password};
  if (NamesTlsFiles(options)) {
    const tls::Settings settings{.ca_file = options.tls_ca_file,
                                 .cert_file = options.tls_cert_file,
                                 .key_file = options.tls_key_file};
    ASSIGN_OR_RETURN(credentials.certificates,
                     tls::Certificates::Load(settings, vfs::PosixFileSystem(), SystemClock()));
  }
  if (options.user.empty() && !options.password.empty()) {
    return InvalidArgumentError("a password needs a user; set `user` too");
  }
  if (!options.user.empty() && !net::UsesTls(credentials)) {
    return InvalidArgumentError(
        "a password is never sent without TLS; give the CA's certificate in `tls_ca_file`");
  }
  return credentials;
}

}  // namespace

// The order of the members matters. They are destroyed in reverse order, so that each object is
// destroyed before those that it calls.
class Connection::Parts {
 public:
  Parts(const GrpcKvOptions& kv_options, const pd::GrpcPdOptions& pd_options,
        const ClientOptions& client_options, bool has_short_callbacks)
      : poller_(net::Poller::OfCalls()),
        executor_(has_short_callbacks ? net::NewPollerExecutor(poller_) : NewThreadPool(1)),
        timer_(SystemClock(), *executor_),
        direct_(kv_options, *executor_, SystemClock(), poller_),
        pd_(pd_options, *executor_, SystemClock(), poller_),
        network_([this] { return pd_.address(); },
                 {.direct = direct_,
                  .executor = *executor_,
                  .clock = SystemClock(),
                  .credentials = pd_options.credentials},
                 poller_),
        client_({.network = reach_,
                 .pd = pd_,
                 .timer = timer_,
                 .clock = SystemClock(),
                 .executor = *executor_},
                client_options) {}

  // After a failure the old certificates stay, so the files may be replaced one at a time.
  void KeepReloading(const std::shared_ptr<tls::Certificates>& certificates) {
    reloader_.emplace(kReloadPeriod, [certificates] { certificates->Reload().IgnoreError(); });
  }

  Client& client() { return client_; }

  pd::PdClient& pd() { return pd_; }

  StoreReach& reach() { return reach_; }

  Executor& executor() { return *executor_; }

 private:
  const std::shared_ptr<net::Poller> poller_;
  const std::unique_ptr<Executor> executor_;
  TickTimer timer_;
  GrpcKvNetwork direct_;
  pd::GrpcPdClient pd_;
  RelayedKvNetwork network_;
  StoreReach reach_{network_};
  Client client_;
  PeriodicCall ticker_{kTickPeriod, [this] { timer_.Tick(); }};
  std::optional<PeriodicCall> reloader_;
};

absl::StatusOr<std::unique_ptr<Connection>> Connection::Open(const ConnectionOptions& options) {
  ASSIGN_OR_RETURN(const net::Credentials credentials, CredentialsOf(options));
  const GrpcKvOptions kv_options{.seed = EntropySeed(), .credentials = credentials};
  RETURN_IF_ERROR(Validate(kv_options));
  RETURN_IF_ERROR(pd::CheckAddressList(options.pd_address));
  const pd::GrpcPdOptions pd_options{.address = options.pd_address,
                                     .cluster_id = options.expected_cluster_id,
                                     .credentials = credentials};
  const ClientOptions client_options{
      .seed = EntropySeed(),
      .key_owner = options.key_owner,
      .restore_id = options.restore_id,
      .write_bytes_max = options.queues_large_writes ? kWriteBytesInFlight : 0};
  auto parts =
      std::make_unique<Parts>(kv_options, pd_options, client_options, options.has_short_callbacks);
  if (NamesTlsFiles(options)) parts->KeepReloading(credentials.certificates);
  return std::unique_ptr<Connection>(new Connection(std::move(parts), options.timeout));
}

Connection::Connection(std::unique_ptr<Parts> parts, absl::Duration timeout)
    : Database(parts->client(), parts->executor(), timeout), parts_(std::move(parts)) {}

Connection::~Connection() = default;

Client& Connection::client() { return parts_->client(); }

pd::PdClient& Connection::pd() { return parts_->pd(); }

StoreReach& Connection::reach() { return parts_->reach(); }

Executor& Connection::executor() { return parts_->executor(); }

}  // namespace nokv::client
