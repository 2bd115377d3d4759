// Connects `nokv user` and `nokv auth` to a cluster.
#include "cmd/nokv/pd_call.h"
#include "cmd/nokv/users/user_command.h"
#include "pd/client/pd_user_store.h"

namespace nokv::cli {

absl::Status WithClusterUsers(const UserFlags& flags, const UsersAction& act) {
  PdFlags pd_flags;
  pd_flags.pd_address = flags.pd_address;
  pd_flags.config = flags.config;
  pd_flags.scope = flags.scope;
  pd_flags.timeout = flags.timeout;
  pd_flags.credentials = flags.credentials;
  ASSIGN_OR_RETURN(const std::unique_ptr<PdCaller> caller, ConnectToPd(pd_flags));
  users::Directory directory;
  const absl::Status status = act(*pd::NewPdUserStore(caller->client(), directory));
  // The refusal came from PD if the store has closed the directory.
  const std::shared_ptr<const users::UserSet> known = directory.Current();
  const bool is_refused = known != nullptr && known->is_checking() && known->accounts().empty();
  if (!is_refused || !absl::IsPermissionDenied(status)) return WithPdHint(status);
  return WithHint(status,
                  "other users can't even change their own password: ask an administrator, or use "
                  "a node's certificate");
}

}  // namespace nokv::cli
