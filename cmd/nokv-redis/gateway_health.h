// Collects the faults and problems of a cluster's gateway, for its heartbeat, its membership, its
// metrics and /readyz.
//
// Thread-safety: safe.
#pragma once

#include "engine/base/mutex.h"
#include "gateway/cluster/region_watch.h"
#include "lib/auth/authn/guard.h"
#include "ops/daemon/problems.h"
#include "ops/daemon/process_health.h"
#include "proto/meta.pb.h"

#include <cstdint>
#include <string_view>
#include <vector>

namespace nokv::redis {

class GatewayHealth {
 public:
  GatewayHealth(Clock& clock, const users::Guard& guard, uint64_t expected_cluster_id)
      : process_(clock, guard.certificates, guard.redis_certificates),
        expected_cluster_id_(expected_cluster_id) {}

  // Takes the result of a check, and returns all problems. `users_problem` may be empty.
  std::vector<daemon::Problem> Note(const cluster::ClusterState& state,
                                    std::string_view users_problem);

  HealthFaults faults() const;
  meta::v1::ProcessHealth Report() const;

  // True if the gateway has served once, and its only problems are faults with which some commands
  // of new clients still work.
  bool serves_partly() const;

 private:
  const daemon::ProcessHealth process_;
  const uint64_t expected_cluster_id_;

  mutable Mutex mutex_;
  cluster::ClusterState state_ ABSL_GUARDED_BY(mutex_);
  bool has_served_ ABSL_GUARDED_BY(mutex_) = false;
  bool serves_partly_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace nokv::redis
