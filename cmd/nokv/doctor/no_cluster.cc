// Stubs for builds without the cluster.
#include "cmd/nokv/doctor/observe.h"
#include "cmd/nokv/doctor/plan.h"

namespace nokv::doctor {

absl::Status AddNodeSettings(const Words& /*words*/, const config::Topology* /*topology*/,
                             Plan& /*plan*/) {
  return InvalidArgumentError(
      "this build has neither stores nor PD\nuse a build with the cluster, or check a database "
      "with `nokv doctor redis`");
}

std::optional<ClusterFacts> ObserveCluster(const Plan& /*plan*/, const Caller& /*caller*/,
                                           const Tick& /*tick*/) {
  return std::nullopt;
}

}  // namespace nokv::doctor
