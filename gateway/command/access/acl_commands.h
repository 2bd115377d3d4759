// The handlers of ACL.
//
// Thread-safety: as Call.
#pragma once

#include "gateway/command/command.h"

namespace nokv::command {

// acl_commands.cc
absl::Status AclCat(Call& call);
absl::Status AclDryRun(Call& call);
absl::Status AclFile(Call& call);  // LOAD and SAVE.
absl::Status AclGenPass(Call& call);
absl::Status AclGetUser(Call& call);
absl::Status AclList(Call& call);
absl::Status AclLog(Call& call);
absl::Status AclUsers(Call& call);
absl::Status AclWhoAmI(Call& call);

// user_commands.cc
absl::Status AclDelUser(Call& call);
absl::Status AclSetUser(Call& call);

}  // namespace nokv::command
