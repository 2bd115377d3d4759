// Replaces users_cluster.cc in builds without cluster support.
#include "cmd/nokv/users/user_command.h"

namespace nokv::cli {

absl::Status WithClusterUsers(const UserFlags& /*flags*/, const UsersAction& /*act*/) {
  return WithHint(UnimplementedError("this `nokv` was built without cluster support"),
                  "use --workdir, or build it with `cmake --preset cluster`");
}

}  // namespace nokv::cli
