// Serves a cluster. The gateway stores no data and needs only PD's address.
#include "cmd/config/topology.h"
#include "cmd/nokv-redis/gateways.h"
#include "cmd/nokv-redis/modes.h"
#include "engine/vfs/file_system.h"
#include "gateway/cluster/cluster_backend.h"
#include "gateway/cluster/collection_sweep.h"
#include "gateway/cluster/region_watch.h"
#include "percolator/client/grpc/connection.h"

#include <absl/synchronization/mutex.h>
#include <spdlog/spdlog.h>

#include <atomic>

namespace nokv::redis {
namespace {

constexpr absl::Duration kRegionWatchPeriod = absl::Seconds(1);

std::vector<daemon::Problem> ProblemsOf(const cluster::ClusterState& state) {
  std::vector<daemon::Problem> problems;
  if (!state.has_pd) problems.push_back({.text = "PD can't be reached"});
  if (state.is_closed) {
    problems.push_back({.text = "the cluster is closed until a restore or an import is complete"});
  }
  for (const uint64_t region : state.lost_regions) {
    problems.push_back({.text = fmt::format("region {} can't be reached", region)});
  }
  return problems;
}

}  // namespace

absl::Status ServeCluster(const Settings& settings) {
  // Debian's Abseil detects deadlocks, which slows down every lock in gRPC. Switch this off.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  ASSIGN_OR_RETURN(const std::unique_ptr<client::Connection> connection,
                   client::Connection::Open({.pd_address = settings.cluster->pd_address,
                                             .key_owner = mvcc::KeyOwner::kSystem}));
  cluster::ClusterBackend backend(connection->client(), connection->executor(), SystemClock(),
                                  {.command_timeout = settings.cluster->command_timeout,
                                   .read_bytes_max = settings.command_limits.command_bytes_max});
  cluster::RegionWatch regions(connection->client(), connection->pd(), SystemClock());
  std::atomic<uint64_t> closed_looks = 0;
  Watch watch(
      [&regions, &closed_looks](const auto& is_stopping) {
        const cluster::ClusterState state = regions.Look(is_stopping);
        if (state.is_closed) ++closed_looks;
        return ProblemsOf(state);
      },
      kRegionWatchPeriod);
  cluster::CollectionSweep sweep(connection->client(), connection->executor());
  const Watch sweeper(
      [&sweep, &backend, &closed_looks](const auto& is_stopping) {
        // A restore counts as a write, because it brings collections that may expire.
        sweep.NoteWrites(backend.writes() + closed_looks);
        const absl::Status swept = sweep.Run(is_stopping);
        if (!swept.ok() && !client::IsBeingRestored(swept)) {
          spdlog::warn("deleted large values keep their space until the next sweep: {}",
                       StdView(swept.message()));
        }
        return std::vector<daemon::Problem>();
      },
      cluster::CollectionSweep::kPeriod);
  RETURN_IF_ERROR(ServeClients(
      settings, {.backend = backend,
                 .db = nullptr,
                 .durability = "L2",
                 .ready = fmt::format("placement driver at {}", settings.cluster->pd_address),
                 .watch = watch,
                 .readiness = [&watch] { return watch.status(); },
                 .join =
                     [&](server::Server& server, command::Host& host) {
                       return JoinGateways(*connection, settings, backend, server, host);
                     }}));
  spdlog::info("stopping: all received commands have been answered");
  return absl::OkStatus();
}

absl::StatusOr<std::string> PdAddressOf(const std::string& config, const std::string& scope) {
  ASSIGN_OR_RETURN(const config::Topology topology,
                   config::LoadFile(vfs::PosixFileSystem(), config));
  if (topology.tls) {
    return UnimplementedError("{}: \"tls\" is not supported by the gateway yet", config);
  }
  return topology.PdAddresses(scope == "docker" ? config::Scope::kDocker : config::Scope::kHost);
}

}  // namespace nokv::redis
