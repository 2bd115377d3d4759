// The users of a cluster in backups and restores. PD keeps them, and a backup has them as rows
// (lib/auth/users/user_store.h).
//
// Thread-safety: none. Calls block.
#pragma once

#include "lib/auth/users/user_store.h"
#include "ops/backup/cluster/cluster_calls.h"
#include "ops/backup/cluster/cluster_restore.h"
#include "ops/backup/rows/row.h"

#include <string_view>
#include <vector>

namespace nokv::backup {

inline bool IsUserRow(std::string_view key) { return key.starts_with(users::kRowsStart); }

// Lets long work fail at its start. `work` is a text such as "a backup". Changes nothing.
absl::Status CheckIsAdministrator(const ClusterCalls& calls, std::string_view work);

// Returns the rows in order. A PD that is too old to know users has none.
absl::StatusOr<std::vector<users::UserRow>> ReadUserRows(const ClusterCalls& calls);

// Adds the source's users whose names the cluster lacks. Enables authentication if the source has
// it on and PD allows it. Then waits until the stores know the users. Can be repeated.
//
// PermissionDenied if the caller is no administrator once authentication is enabled.
absl::StatusOr<RestoredUsers> RestoreUsers(const ClusterCalls& calls, RowSource& source);

}  // namespace nokv::backup
