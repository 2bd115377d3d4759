// Serves a cluster. The gateway stores no data and needs only PD's address.
#include "cmd/nokv-redis/gateways.h"
#include "cmd/nokv-redis/modes.h"
#include "cmd/nokv-redis/user_poll.h"
#include "engine/base/periodic_call.h"
#include "engine/vfs/file_system.h"
#include "gateway/cluster/cluster_backend.h"
#include "gateway/cluster/collection_sweep.h"
#include "gateway/cluster/region_watch.h"
#include "lib/net/grpc/log.h"
#include "ops/daemon/metrics.h"
#include "ops/topology/topology.h"
#include "percolator/client/grpc/connection.h"

#include <absl/synchronization/mutex.h>
#include <spdlog/spdlog.h>

#include <atomic>

namespace nokv::redis {
namespace {

constexpr absl::Duration kRegionWatchPeriod = absl::Seconds(1);

std::vector<prometheus::MetricFamily> MetricsOf(const cluster::Contention& contention) {
  return {daemon::Counter(
              {"nokv_gateway_conflicts_total", "Attempts that clients lost to other writes"},
              static_cast<double>(contention.conflicts)),
          daemon::Counter({"nokv_gateway_turns_total", "Requests for a turn at the stores"},
                          static_cast<double>(contention.turns)),
          daemon::Gauge({"nokv_gateway_command_attempts_max",
                         "Most attempts that a command has needed because of conflicts"},
                        static_cast<double>(contention.attempts_max))};
}

}  // namespace

absl::Status ServeCluster(const Settings& settings, daemon::Security& security) {
  // Debian's Abseil detects deadlocks, which slows down every lock in gRPC. Switch this off.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  if (const absl::Status& error = settings.cluster->topology_error; !error.ok()) {
    spdlog::warn("starting with --pd-addr, and without the \"tls\" that --config may have: {}",
                 StdView(error.message()));
  }
  net::SendLogTo([](std::string_view line) { spdlog::debug("grpc: {}", line); });
  net::SendWarningsTo([](std::string_view line) { spdlog::warn("{}", line); });
  ASSIGN_OR_RETURN(
      const std::unique_ptr<client::Connection> connection,
      client::Connection::Open({.pd_address = settings.cluster->pd_address,
                                .key_owner = mvcc::KeyOwner::kSystem,
                                .certificates = security.guard().certificates,
                                .has_short_callbacks = true,
                                .expected_cluster_id = settings.cluster->expected_cluster_id}));
  UserPoll user_poll(connection->pd(), security.guard().directory);
  user_poll.AwaitFirstUsers();
  cluster::ClusterBackend backend(connection->client(), connection->executor(), SystemClock(),
                                  {.command_timeout = settings.cluster->command_timeout,
                                   .read_bytes_max = settings.command_limits.command_bytes_max,
                                   .transactions_max = settings.transactions_max});
  cluster::RegionWatch regions(connection->client(), connection->pd(), SystemClock(),
                               &connection->reach());
  GatewayHealth health(SystemClock(), security.guard(), settings.cluster->expected_cluster_id);
  std::atomic<uint64_t> closed_looks = 0;
  Watch watch(
      [&regions, &closed_looks, &user_poll, &health](const auto& is_stopping) {
        const cluster::ClusterState state = regions.Look(is_stopping);
        if (state.is_closed) ++closed_looks;
        return health.Note(state, user_poll.problem(state.has_pd));
      },
      kRegionWatchPeriod);
  cluster::CollectionSweep sweep(connection->client(), connection->executor());
  const PeriodicCall sweeper([&sweep, &backend, &closed_looks](const auto& is_stopping) {
    // A restore counts as a write, because it brings collections that may expire.
    sweep.NoteWrites(backend.writes() + closed_looks);
    const absl::Status swept = sweep.Run(is_stopping);
    if (!swept.ok() && !client::IsBeingRestored(swept)) {
      spdlog::warn("deleted large values keep their space until the next sweep: {}",
                   StdView(swept.message()));
    }
    return cluster::CollectionSweep::kPeriod;
  });
  RETURN_IF_ERROR(ServeClients(
      settings, {.backend = backend,
                 .security = security,
                 .user_store = user_poll.store(),
                 .db = nullptr,
                 .durability = "L2",
                 .ready = fmt::format("placement driver at {}", settings.cluster->pd_address),
                 .watch = watch,
                 .readiness = [&watch] { return watch.status(); },
                 .faults = [&health] { return health.faults(); },
                 .serves_partly = [&health] { return health.serves_partly(); },
                 .join =
                     [&](server::Server& server, command::Host& host) {
                       return JoinGateways({*connection, settings, backend,
                                            security.guard().directory, watch, health},
                                           server, host);
                     },
                 .cluster_metrics = [&backend] { return MetricsOf(backend.contention()); }}));
  spdlog::info("stopping: no more commands run");
  return absl::OkStatus();
}

absl::StatusOr<ClusterSettings> ReadTopology(const std::string& config, const std::string& scope) {
  ASSIGN_OR_RETURN(const config::Topology topology,
                   config::LoadFile(vfs::PosixFileSystem(), config));
  return ClusterSettings{.pd_address = topology.PdAddresses(
                             scope == "docker" ? config::Scope::kDocker : config::Scope::kHost),
                         .tls = config::TlsSettingsOf(topology)};
}

}  // namespace nokv::redis
