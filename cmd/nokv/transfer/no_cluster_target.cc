// cluster_target.h in a build without cluster support.
#include "cmd/nokv/transfer/cluster_target.h"

namespace nokv::cli {
namespace {

absl::Status NoClusterTargetError() {
  return UnimplementedError(
      "this build of nokv has no cluster support\n"
      "build it with `cmake --preset release`, or choose a directory as the target");
}

}  // namespace

// NOLINTBEGIN(performance-unnecessary-value-param): the functions of a cluster change `options`.
absl::Status CheckClusterTarget(const std::string& /*pd_address*/,
                                const net::Credentials& /*credentials*/,
                                backup::RestoreOptions /*options*/) {
  return NoClusterTargetError();
}

absl::StatusOr<std::unique_ptr<backup::ClusterRestore>> BeginClusterTarget(
    const std::string& /*pd_address*/, const net::Credentials& /*credentials*/,
    backup::RestoreOptions /*options*/, backup::Progress& /*progress*/) {
  return NoClusterTargetError();
}

// NOLINTEND(performance-unnecessary-value-param)

}  // namespace nokv::cli
