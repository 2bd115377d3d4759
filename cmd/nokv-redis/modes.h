// Serves an embedded database, or a cluster if the build supports clusters.
//
// Thread-safety: none. Call these functions on the program's first thread.
#pragma once

#include "cmd/nokv-redis/flags.h"
#include "cmd/nokv-redis/metrics.h"
#include "cmd/nokv-redis/watch.h"
#include "gateway/backend/backend.h"
#include "gateway/command/host.h"
#include "gateway/server/server.h"
#include "lib/auth/users/user_store.h"
#include "ops/daemon/security.h"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace nokv::redis {

#ifdef NOKV_CLUSTER
inline constexpr bool kHasCluster = true;
#else
inline constexpr bool kHasCluster = false;
#endif

// These functions serve until the process gets a signal to stop. If they can't serve, they return
// an error.
absl::Status ServeEmbedded(const Settings& settings, daemon::Security& security);
absl::Status ServeCluster(const Settings& settings, daemon::Security& security);

// Returns PD's addresses and the TLS of a topology file. Returns InvalidArgument with all problems
// of the file if it isn't valid. `scope` is "host" or "docker".
absl::StatusOr<ClusterSettings> ReadTopology(const std::string& config, const std::string& scope);

// The arguments of ServeClients() that differ between the modes.
struct Service {
  backend::Backend& backend;
  daemon::Security& security;
  users::UserStore& user_store;
  DB* db = nullptr;        // For the metrics. Null for a cluster.
  std::string durability;  // "L1" or "L2".
  std::string ready;       // The end of the line that the program prints when it is ready.
  Watch& watch;
  std::function<absl::Status()> readiness;  // Returns the status for /readyz.
  std::function<HealthFaults()> faults = {};
  // If true, the gateway is ready despite `readiness`, unless another one may be better off.
  std::function<bool()> serves_partly = [] { return false; };
  // Sets whether each write is synced before its reply. Null if that can't be changed.
  std::function<void(bool)> sync_writes = {};
  std::function<void()> request_sync = {};  // For WAITAOF. Set together with `sync_writes`.
  // Connects the server with the other gateways of a cluster, as long as the result exists. Null
  // for an embedded database.
  std::function<std::shared_ptr<void>(server::Server& server, command::Host& host)> join = {};
  const std::atomic<uint64_t>* last_backup_ms = nullptr;  // For the metrics. Null for a cluster.
  const daemon::Scrub* scrub = nullptr;                   // Null for a cluster.
  backend::SizeLimit* size_limit = nullptr;               // Null for a cluster.
  std::function<std::vector<prometheus::MetricFamily>()> cluster_metrics = {};
};

// Serves clients until the process gets a signal to stop.
absl::Status ServeClients(const Settings& settings, const Service& service);

}  // namespace nokv::redis
