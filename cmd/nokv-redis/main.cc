// nokv-redis: serves an embedded database or a cluster over the Redis protocol.
#include "cmd/nokv-redis/descriptors.h"
#include "cmd/nokv-redis/flags.h"
#include "cmd/nokv-redis/modes.h"
#include "ops/daemon/flags.h"
#include "ops/daemon/logging.h"
#include "ops/daemon/process_setup.h"

#include <spdlog/spdlog.h>

#include <cstdio>

namespace nokv::redis {
namespace {

// Lowers `clients_max` to what the limit on file descriptors allows.
size_t LimitClients(size_t clients_max, size_t handshakes_max) {
  const uint64_t allowed = DescriptorLimit();
  const size_t clients = ClientsWithin(allowed - handshakes_max, clients_max);
  if (clients < clients_max) {
    spdlog::warn(
        "this process may open only {} files, and the database needs some of them, so it serves at "
        "most {} clients at the same time; for {} clients, raise the limit to {} (ulimit -n)",
        allowed, clients, clients_max, clients_max + kReservedDescriptors + handshakes_max);
  }
  return clients;
}

absl::Status Serve(Settings& settings) {
  server::ServerOptions& limits = settings.server;
  limits.handshakes_max = HandshakesWithin(DescriptorLimit(), limits.handshakes_max);
  limits.clients_max = LimitClients(limits.clients_max, settings.tls ? limits.handshakes_max : 0);
  ASSIGN_OR_RETURN(const std::unique_ptr<daemon::Security> security,
                   daemon::Security::Start(settings.tls, settings.cluster.has_value()));
  return settings.cluster ? ServeCluster(settings, *security) : ServeEmbedded(settings, *security);
}

int Main(int argc, char** argv) {
  daemon::SetUpDaemon();
  CommandLine line = ReadCommandLine(argc, argv);
  if (line.exit_code) return *line.exit_code;
  absl::Status status = daemon::SetUpLogging(line.settings.log_level);
  if (!status.ok()) {
    fmt::print(stderr, "nokv-redis: {}\n", StdView(status.message()));
    return daemon::kExitUsage;
  }
  status = Serve(line.settings);
  if (status.ok()) return daemon::kExitOk;
  fmt::print(stderr, "nokv-redis: {}\n", StdView(status.message()));
  return daemon::kExitFailed;
}

}  // namespace
}  // namespace nokv::redis

int main(int argc, char** argv) { return nokv::redis::Main(argc, argv); }
