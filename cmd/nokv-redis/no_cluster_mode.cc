// Stubs for builds without cluster support, whose command line has no flags for it.
#include "cmd/nokv-redis/modes.h"

namespace nokv::redis {

absl::Status ServeCluster(const Settings& /*settings*/, daemon::Security& /*security*/) {
  return UnimplementedError("this build serves no clusters");
}

absl::StatusOr<ClusterSettings> ReadTopology(const std::string& /*config*/,
                                             const std::string& /*scope*/) {
  return UnimplementedError("this build serves no clusters");
}

}  // namespace nokv::redis
